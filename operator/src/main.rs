//! The Entente operator.

use std::io::{Write, stdout};
use std::os::unix::process::CommandExt;

use clap::Parser;
use entente_operator::k8s::crds;
use entente_operator::run::End;
use entente_operator::settings::{Cli, Command, CrdsCommand};
use entente_operator::{relay, run, telemetry};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let Cli { command, log, log_format } = Cli::parse();
    let _telemetry = telemetry::start(&log, log_format)?;
    // The Kubernetes client needs a process-wide crypto provider.
    let _ = rustls::crypto::ring::default_provider().install_default();
    match command {
        Command::Run(settings) => match run::run(*settings).await? {
            End::Stopped => Ok(()),
            End::LeadershipLost(reason) => {
                tracing::warn!(reason, "lost the leadership; restarting the process to wait for leadership again");
                Err(restart())
            }
        },
        Command::Relay(settings) => relay::run(&settings).await,
        Command::Crds { command: CrdsCommand::Apply } => crds::apply(kube::Client::try_default().await?).await,
        Command::Crds { command: CrdsCommand::Print } => Ok(stdout().write_all(crds::yaml()?.as_bytes())?),
    }
}

/// Replaces this process by a new one of the same program, so that no work continues. Returns only if this fails.
///
/// An exit would end the work, too, but Kubernetes restarts a container that exits often only after minutes.
fn restart() -> anyhow::Error {
    let program = match std::env::current_exe() {
        Ok(program) => program,
        Err(error) => return error.into(),
    };
    std::process::Command::new(program).args(std::env::args_os().skip(1)).exec().into()
}
