//! The option `--output` of most commands.

use clap::ValueEnum;

/// Whether the output is for people or for programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Output {
    /// For people.
    Human,
    /// For programs.
    Json,
}

impl Output {
    /// Returns a short result in this format.
    pub fn choose(self, human: String, json: &serde_json::Value) -> String {
        match self {
            Self::Human => human,
            Self::Json => format!("{json:#}"),
        }
    }
}
