//! What the help adds to clap's: the overview of all commands, usage lines and examples.

mod examples;
mod overview;
#[cfg(test)]
mod tests;
mod usage;

use std::ffi::OsString;

use clap::{Command, CommandFactory as _};

use crate::args::Cli;

/// The command-line definitions with their complete help.
pub(crate) fn command() -> Command {
    let root = document(Cli::command(), "");
    let template = overview::template(&root);
    root.help_template(template)
}

/// Turns `seatgrid help trip open` into `seatgrid trip open --help`. clap's own `help` command
/// would appear in every list of subcommands.
pub(crate) fn rewrite_help_command(mut words: Vec<OsString>) -> Vec<OsString> {
    if words.get(1).is_some_and(|word| word == "help") {
        words.remove(1);
        words.push("--help".into());
    }
    words
}

/// Adds usage lines and examples to the command at `path`, such as `trip open`, and below it.
fn document(command: Command, path: &str) -> Command {
    let mut command = command.mut_subcommands(|child| {
        let child_path = format!("{path} {}", child.get_name());
        document(child, child_path.trim_start())
    });
    if let Some(usage) = usage::text(path) {
        command = command.override_usage(usage);
    }
    if let Some(examples) = examples::text(path) {
        let header = *command.get_styles().get_header();
        command = command.after_help(format!("{header}Examples:{header:#}\n{examples}"));
    }
    command
}
