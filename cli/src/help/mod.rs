//! What the help adds to clap's: the overview of all commands, usage lines and examples.

mod examples;
mod overview;
#[cfg(test)]
mod tests;
mod usage;

use clap::{Command, CommandFactory as _};

use crate::args::Cli;

/// The command-line definitions with their complete help.
pub(crate) fn command() -> Command {
    let root = document(Cli::command(), "");
    let template = overview::template(&root);
    root.help_template(template)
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
