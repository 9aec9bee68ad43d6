//! The main help, which lists the commands by task.

use clap::{Arg, Command};

use crate::base::connection::GLOBAL_HEADING;

/// Each heading and its commands. A build may lack some of them.
pub(super) const GROUPS: &[(&str, &[&str])] = &[
    ("Getting started", &["dev", "trip", "hold", "confirm"]),
    (
        "Holds and bookings",
        &[
            "lookup", "holds", "extend", "pay", "release", "cancel", "swap", "exchange",
            "transfer", "enquire", "waitlist", "bundle", "season", "booking",
        ],
    ),
    (
        "Inventory",
        &["layout", "seat", "sale", "block", "unblock", "blocks", "channel", "class", "feed"],
    ),
    ("HTTP API and shop", &["edge", "user", "api-key", "check-in", "saga"]),
    (
        "Running a cluster",
        &["node", "cluster", "member", "top", "check", "backup", "data", "debug"],
    ),
    ("Security", &["certs", "token", "tenant", "audit"]),
    ("Testing", &["load", "rush", "bench", "capacity", "fault", "clock"]),
    ("Shell setup", &["completions", "man"]),
];

const OPTIONS_PER_LINE: usize = 4;

const NEXT_STEPS: &str =
    "Run `seatgrid <COMMAND> --help` for all its options, or `seatgrid --version`.";

/// The help template of the root command. clap itself lists all commands under one heading.
pub(super) fn template(root: &Command) -> String {
    let mut sections = vec!["{about}".to_owned(), "{usage-heading} {usage}".to_owned()];
    for (heading, names) in GROUPS {
        let lines = command_lines(root, names);
        if !lines.is_empty() {
            sections.push(section(root, heading, &lines));
        }
    }
    sections.push(section(root, GLOBAL_HEADING, &option_lines(root)));
    sections.push(NEXT_STEPS.to_owned());
    sections.join("\n\n") + "{after-help}"
}

fn section(root: &Command, heading: &str, lines: &[String]) -> String {
    let header = root.get_styles().get_header();
    format!("{header}{heading}:{header:#}\n  {}", lines.join("\n  "))
}

fn command_lines(root: &Command, names: &[&str]) -> Vec<String> {
    let literal = root.get_styles().get_literal();
    let all_names = GROUPS.iter().flat_map(|(_, names)| names.iter());
    let width = all_names.map(|name| name.len()).max().unwrap_or(0);
    let mut lines = Vec::new();
    for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
        let name = command.get_name();
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        lines.push(format!("{literal}{name:width$}{literal:#}  {about}"));
    }
    lines
}

/// Only the names, which keeps the overview short. The help of every command explains them.
fn option_lines(root: &Command) -> Vec<String> {
    let literal = root.get_styles().get_literal();
    let names = root.get_arguments().filter_map(Arg::get_long);
    let options = Vec::from_iter(names.map(|name| format!("{literal}--{name}{literal:#}")));
    options.chunks(OPTIONS_PER_LINE).map(|line| line.join("  ")).collect()
}
