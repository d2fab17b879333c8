//! `kubectl entente`: shows people on call what is wrong and what to do. It also checks schemas and filters, and writes documents
//! of ServiceContracts; these commands need no cluster, so they also run in CI.
//!
//! kubectl finds plugins by name: `kubectl entente …` works if this binary is in a directory of `PATH`. The binary also runs
//! without kubectl.

mod access;
pub mod arguments;
mod audit_event;
mod cluster;
mod comparison_text;
mod complete;
mod console;
mod contract;
mod document;
mod files;
mod filter;
mod messages;
mod output;
mod output_format;
mod plan;
mod purge;
mod queue_name;
mod redrive;
mod remedies;
mod report;
mod retry_now;
mod send;
mod status;
mod text;
mod top;

use std::process::ExitCode;

use clap::{CommandFactory, Parser};

use arguments::{Arguments, Command, ContractCommand, FilterCommand};

/// The result of a command. The number is the exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    /// The versions are compatible, the filter is valid or matches, or nothing needs attention.
    Yes = 0,
    /// The versions are incompatible, the filter does not match, or something needs attention.
    No = 1,
    /// The input cannot be used. clap exits with the same code if the command line is wrong.
    Unusable = 2,
}

/// Runs the program.
pub fn main() -> ExitCode {
    let mut words = std::env::args();
    if words.next().is_some_and(|program| program.ends_with(complete::PROGRAM)) {
        let words: Vec<String> = words.collect();
        return ExitCode::from(run(async {
            Ok(output::print(&complete::complete(&Arguments::command(), &words).await, Outcome::Yes))
        }) as u8);
    }
    let outcome = match Arguments::parse().command {
        Command::Status(arguments) => run(status::status(&arguments)),
        Command::Top(arguments) => run(top::top(&arguments)),
        Command::Messages(arguments) => run(messages::messages(&arguments)),
        Command::Redrive(arguments) => run(redrive::redrive(&arguments)),
        Command::RetryNow(arguments) => run(retry_now::retry_now(&arguments)),
        Command::Send(arguments) => run(send::send(&arguments)),
        Command::Purge(arguments) => run(purge::purge(&arguments)),
        Command::Plan(arguments) => run(plan::plan(&arguments)),
        Command::Report(arguments) => run(report::report(&arguments)),
        Command::Console(arguments) => run(console::console(&arguments)),
        Command::Contract(ContractCommand::Check(check)) => contract::check(&check),
        Command::Contract(ContractCommand::Document(arguments)) => document::document(&arguments),
        Command::Filter(FilterCommand::Test(test)) => filter::test(&test),
    };
    ExitCode::from(outcome as u8)
}

/// Runs a command that talks to a cluster.
fn run(command: impl Future<Output = anyhow::Result<Outcome>>) -> Outcome {
    let runtime = match tokio::runtime::Runtime::new() {
        Ok(runtime) => runtime,
        Err(error) => return output::print_error(&format!("threads cannot be started: {error}")),
    };
    runtime.block_on(command).unwrap_or_else(|error| output::print_error(&format!("{error:#}")))
}
