//! What was released keeps working: today's version against each folder of `e2e/released`.
//!
//! A folder holds what one version offered, as files that people can read. What is new does not matter here; what is gone, or asks for more than
//! before, breaks somebody. `docs/compatibility.md` says what users may rely on, `e2e/released/README.md` how a version is added.

// Helpers of tests are tests, too.
#![allow(clippy::unwrap_used, clippy::panic)]

mod chart;
mod clients;
mod commands;
mod crds;
mod definitions;
mod kept;
mod metrics;
mod nodes;
mod objects;
mod public_names;
mod release;
mod schema;
mod world;

/// Writes what this version's command lines and metrics are, for `e2e/released/freeze.sh`.
#[test]
#[ignore = "writes into the folder FREEZE"]
fn freeze() {
    let folder = std::path::PathBuf::from(std::env::var_os("FREEZE").unwrap());
    for (file, value) in [("commands.yaml", commands::today()), ("metrics.yaml", metrics::today())] {
        std::fs::write(folder.join(file), serde_yaml::to_string(&value).unwrap()).unwrap();
    }
}
