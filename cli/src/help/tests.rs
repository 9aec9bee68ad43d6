//! Checks that the help is complete and short, and that what it prints is accepted.

use clap::{ArgMatches, Command, CommandFactory as _, FromArgMatches as _};

use crate::args::Cli;

const SCREEN_LINES: usize = 40;
const SCREEN_COLUMNS: usize = 80;
const HOLD_ID: &str = "0190f3a2-7b1c-7def-8123-456789abcdef";

/// Every visible command below the root, at any depth.
fn commands() -> Vec<Command> {
    fn add_children(parent: &Command, found: &mut Vec<Command>) {
        for child in parent.get_subcommands().filter(|child| !child.is_hide_set()) {
            found.push(child.clone());
            add_children(child, found);
        }
    }
    let mut root = super::command();
    root.build();
    let mut found = Vec::new();
    add_children(&root, &mut found);
    found
}

/// Parses a command line, and returns the arguments of its innermost command.
fn parse(root: &Command, words: &[String]) -> Result<ArgMatches, clap::Error> {
    let matches = root.clone().try_get_matches_from(words)?;
    Cli::from_arg_matches(&matches)?;
    let mut innermost = &matches;
    while let Some((_, inner)) = innermost.subcommand() {
        innermost = inner;
    }
    Ok(innermost.clone())
}

/// Splits `text` at each `separator` that is not between angle brackets.
fn split_outside_brackets(text: &str, separator: char) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    for (at, character) in text.char_indices() {
        if character == '<' {
            depth += 1;
        } else if character == '>' {
            depth -= 1;
        } else if character == separator && depth == 0 {
            parts.push(&text[start..at]);
            start = at + separator.len_utf8();
        }
    }
    parts.push(&text[start..]);
    parts
}

/// The ways to write one part of a usage line, each as a list of words.
fn alternatives(part: &str) -> Vec<Vec<&str>> {
    if part == "[OPTIONS]" {
        return vec![vec![], vec!["--timeout", "5s"]];
    }
    if part.starts_with('[') {
        return vec![vec![], vec![part]];
    }
    let is_choice = part.starts_with('<') && part.contains("--");
    if is_choice {
        let choices = split_outside_brackets(&part[1..part.len() - 1], '|');
        return choices.into_iter().map(|choice| choice.split(' ').collect()).collect();
    }
    vec![vec![part]]
}

/// Every list of words that a usage line allows, in the printed order.
fn expand(usage: &str) -> Vec<Vec<&str>> {
    let mut lines: Vec<Vec<&str>> = vec![Vec::new()];
    for part in split_outside_brackets(usage, ' ') {
        let mut longer = Vec::new();
        for line in &lines {
            for alternative in alternatives(part) {
                longer.push([line.clone(), alternative].concat());
            }
        }
        lines = longer;
    }
    lines
}

/// The name of a placeholder, such as `SEATS` for `<SEATS>...`. `None` for a literal word.
fn placeholder(word: &str) -> Option<&str> {
    let name = word.trim_matches(['<', '>', '[', ']', '.']);
    name.starts_with(|first: char| first.is_ascii_uppercase()).then_some(name)
}

/// Replaces a placeholder with a valid value. Free text differs from name to name.
fn fill(word: &str) -> String {
    let Some(name) = placeholder(word) else { return word.to_owned() };
    let value = match name {
        "BLOCK" | "BUNDLE" | "HOLD" => HOLD_ID,
        "COUNT" | "DAYS" | "FAULT" | "ID" | "N" | "OFFSET" | "QUANTITY" | "SHARD" | "WEIGHT" => "1",
        "BY" | "DURATION" => "10s",
        "FROM" => "2030-01-07",
        "RESOLUTION" => "paid",
        "ROLE" => "booking",
        "SHELL" => "bash",
        "START" => "oldest",
        "TIME" => "2030-01-07T09:30:00Z",
        "TRIP,…" => "first,second",
        text => text,
    };
    value.to_owned()
}

/// Checks that the words are accepted, and that each value reaches the argument that it stands for.
fn check_usage(root: &Command, command: &Command, words: &[&str]) {
    let filled = Vec::from_iter(words.iter().copied().map(fill));
    let matches = parse(root, &filled).unwrap_or_else(|error| panic!("{words:?}: {error}"));
    for argument in command.get_positionals() {
        let name = argument.get_value_names().unwrap()[0].as_str();
        if words.iter().any(|word| placeholder(word) == Some(name)) {
            let values = matches.get_raw(argument.get_id().as_str());
            let value = values.and_then(|mut values| values.next()?.to_str());
            assert_eq!(value, Some(fill(name).as_str()), "{name} in {words:?}");
        }
    }
}

#[test]
fn every_usage_line_is_accepted_in_its_printed_order() {
    let root = super::command();
    for mut command in commands() {
        let usage = command.render_usage().to_string();
        let lines = usage.trim_start_matches("Usage: ").lines().map(str::trim);
        // The subcommands have their own lines.
        for line in lines.filter(|line| !line.ends_with("<COMMAND>")) {
            for words in expand(line) {
                check_usage(&root, &command, &words);
            }
        }
    }
}

#[test]
#[should_panic(expected = "TRIP in")]
fn a_usage_line_with_the_seats_before_the_trip_is_noticed() {
    let root = super::command();
    let hold = commands().into_iter().find(|it| it.get_bin_name() == Some("seatgrid hold"));
    let lines = expand("seatgrid hold <SEATS|--best <N>> <TRIP>");
    check_usage(&root, &hold.unwrap(), &lines[0]);
}

#[test]
fn every_example_is_accepted_by_its_command() {
    let root = super::command();
    for command in commands() {
        let Some(examples) = command.get_after_help().map(ToString::to_string) else { continue };
        for line in examples.lines().skip(1) {
            // clap would wrap a longer line, which could then not be copied.
            assert!(line.chars().count() <= SCREEN_COLUMNS, "too long: {line}");
            let line = line.trim_start();
            if line.starts_with('#') {
                continue;
            }
            assert!(line.starts_with(command.get_bin_name().unwrap()), "misplaced: {line}");
            let words = Vec::from_iter(line.split(' ').map(|word| word.replace("HOLD", HOLD_ID)));
            if let Err(error) = parse(&root, &words) {
                panic!("{line}: {error}");
            }
        }
    }
}

#[test]
fn the_main_help_lists_every_command_once_on_two_screens() {
    let mut root = super::command().term_width(SCREEN_COLUMNS);
    let help = root.render_long_help().to_string();
    assert!(help.lines().count() <= 2 * SCREEN_LINES, "{help}");
    for line in help.lines() {
        assert!(line.chars().count() <= SCREEN_COLUMNS, "too long: {line}");
    }
    assert_eq!(help.lines().find(|line| line.ends_with(':')), Some("Getting started:"));
    for command in root.get_subcommands().filter(|command| !command.is_hide_set()) {
        let entry = format!("\n  {} ", command.get_name());
        assert_eq!(help.matches(&entry).count(), 1, "{entry}");
    }
}

#[test]
fn global_options_follow_the_options_of_a_command() {
    let root = Cli::command();
    for mut command in commands() {
        let help = command.render_help().to_string();
        let (own, global) = help.split_once("\nGlobal options:\n").expect(&help);
        for argument in command.get_arguments().filter(|argument| !argument.is_hide_set()) {
            let Some(name) = argument.get_long() else { continue };
            let is_global = root.get_arguments().any(|global| global == argument);
            let section = if is_global { global } else { own };
            assert!(section.contains(&format!("--{name}")), "--{name} in {help}");
        }
    }
}

/// A renamed command would otherwise lose its usage lines and examples unnoticed.
#[test]
#[cfg(all(feature = "bench", feature = "edge"))]
fn the_tables_name_only_commands_that_exist() {
    let commands = commands();
    let grouped = super::overview::GROUPS.iter().flat_map(|(_, names)| names.iter());
    let documented = super::usage::FORMS.iter().chain(super::examples::EXAMPLES);
    for path in grouped.chain(documented.map(|(path, _)| path)) {
        let name = format!("seatgrid {path}");
        assert!(commands.iter().any(|it| it.get_bin_name() == Some(name.as_str())), "{name}");
    }
}
