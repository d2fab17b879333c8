//! Commands, flags and environment variables of both programs, with their defaults.

use clap::{Arg, ArgAction, Command, CommandFactory};
use kubectl_entente::arguments::Arguments;
use serde_json::{Map, Value, json};

use super::kept::{kept, sets};
use super::release::all;

/// What can be typed today: each command, and each of its arguments.
pub fn today() -> Value {
    let mut lines = Map::new();
    for mut program in [entente_operator::settings::Cli::command(), Arguments::command()] {
        program.build();
        let name = program.get_name().to_owned();
        command(&name, &program, true, &mut lines);
    }
    lines.into()
}

fn command(line: &str, command: &Command, is_program: bool, lines: &mut Map<String, Value>) {
    lines.insert(line.to_owned(), json!({}));
    for argument in command.get_arguments() {
        // One for all subcommands is listed once.
        let elsewhere = argument.is_global_set() && !is_program;
        let is_help =
            matches!(argument.get_action(), ArgAction::Help | ArgAction::HelpShort | ArgAction::HelpLong | ArgAction::Version);
        if !elsewhere && !is_help {
            lines.insert(format!("{line} {}", name(argument)), self::argument(argument));
        }
    }
    for further in command.get_subcommands().filter(|command| command.get_name() != "help") {
        self::command(&format!("{line} {}", further.get_name()), further, false, lines);
    }
}

/// As it is typed; of one without a name its place.
fn name(argument: &Arg) -> String {
    argument.get_long().map_or_else(|| format!("<{}>", argument.get_index().unwrap_or_default()), |long| format!("--{long}"))
}

fn argument(argument: &Arg) -> Value {
    let mut properties = Map::new();
    let mut record = |what: &str, value: Option<Value>| properties.extend(value.map(|value| (what.to_owned(), value)));
    record("short", argument.get_short().map(|short| json!(short)));
    record("variable", argument.get_env().map(|name| json!(name.to_string_lossy())));
    let defaults: Vec<_> = argument.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
    record("default", (!defaults.is_empty()).then(|| json!(defaults.join(","))));
    // A required one may become optional, and not the other way round.
    record("optional", (!argument.is_required_set()).then_some(json!(true)));
    let values: Vec<String> = argument.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect();
    record("values", (!values.is_empty()).then(|| json!(values)));
    properties.into()
}

#[test]
fn every_command_line_is_understood() {
    let today = today();
    for release in all() {
        let (old, mut breaks) = (release.read("commands.yaml"), Vec::new());
        kept("command:", &sets(&old), &sets(&today), &mut breaks);
        for (line, argument) in today.as_object().unwrap() {
            let (command, name) = line.rsplit_once(' ').unwrap_or_default();
            let must_be_given = name.starts_with(['-', '<']) && argument.get("optional").is_none();
            if must_be_given && old.get(command).is_some() && old.get(line).is_none() {
                breaks.push(format!("command: {line} is new, and has to be given"));
            }
        }
        release.check_breaks(&breaks);
    }
}
