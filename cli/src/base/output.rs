//! Table and JSON output.

use std::io::{IsTerminal as _, Write as _};
use std::time::Duration;

use clap::ValueEnum;
use comfy_table::presets;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;

use super::escape;
use super::failure::Failure;

/// Output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    /// Human-readable text.
    Table,
    /// One JSON value, or one per line for streams.
    Json,
}

/// A result with a human-readable form.
pub(crate) trait Show {
    /// Renders the result without a trailing newline. Stored text must pass through [`table`],
    /// [`pairs`] or [`escape::inline`].
    fn text(&self) -> String;
}

impl Output {
    /// Writes a failure to standard error.
    pub(crate) fn report(self, failure: &Failure) {
        if failure.is_quiet() {
            return;
        }
        match self {
            Self::Json => eprintln!("{}", escape::json(&failure.as_json().to_string())),
            Self::Table => eprint!("{}", escape::lines(&failure.as_text())),
        }
    }

    /// Writes a result to standard output.
    pub(crate) fn print<T: Show + Serialize>(self, result: &T) -> Result<(), Failure> {
        line(&self.render(result)?)
    }

    /// Formats a result without a trailing newline.
    pub(crate) fn render<T: Show + Serialize>(self, result: &T) -> Result<String, Failure> {
        Ok(match self {
            Self::Table => escape::lines(&result.text()),
            Self::Json => serde_json::to_string(result)
                .map(|json| escape::json(&json))
                .map_err(|error| Failure::new(format!("cannot encode the result: {error}")))?,
        })
    }

    /// Reports a completed action: `message` as a status, or `json` on standard output.
    pub(crate) fn done(self, message: &str, json: &serde_json::Value) -> Result<(), Failure> {
        self.status(message);
        if self == Self::Json { line(&escape::json(&json.to_string())) } else { Ok(()) }
    }

    /// Writes a problem that does not fail the command to standard error.
    pub(crate) fn warn(self, message: &str) {
        let json = serde_json::json!({ "warning": message });
        match self {
            Self::Json => eprintln!("{}", escape::json(&json.to_string())),
            Self::Table => eprintln!("warning: {}", escape::inline(message)),
        }
    }

    /// Writes a status message to standard error, except in JSON mode.
    pub(crate) fn status(self, message: &str) {
        if self == Self::Table {
            eprintln!("{}", escape::inline(message));
        }
    }
}

/// Writes a line to standard output, ignoring a broken pipe (as with `head`).
pub(crate) fn line(text: &str) -> Result<(), Failure> {
    try_line(text).map(drop)
}

/// Like [`line()`], but returns `false` after a broken pipe.
pub(crate) fn try_line(text: &str) -> Result<bool, Failure> {
    match writeln!(std::io::stdout().lock(), "{text}") {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => Err(error.into()),
        written => Ok(written.is_ok()),
    }
}

/// A table that escapes its cells.
pub(crate) struct Table(comfy_table::Table);

impl Table {
    pub(crate) fn add_row(&mut self, cells: impl IntoIterator<Item: AsRef<str>>) -> &mut Self {
        self.0.add_row(cells.into_iter().map(|cell| escape::inline(cell.as_ref())));
        self
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Creates a borderless table, suitable for `cut` and `sort`.
pub(crate) fn table<'a>(header: impl IntoIterator<Item = &'a str>) -> Table {
    let mut table = comfy_table::Table::new();
    table.load_style(presets::NOTHING).set_header(Vec::from_iter(header));
    Table(table)
}

/// Renders a table without trailing whitespace.
pub(crate) fn table_text(table: &Table) -> String {
    let lines: Vec<String> = table
        .0
        .lines()
        .map(|line| line.strip_prefix(' ').unwrap_or(&line).trim_end().to_owned())
        .collect();
    lines.join("\n")
}

/// Renders aligned name-value lines, omitting empty values.
pub(crate) fn pairs(pairs: &[(&str, String)]) -> String {
    let shown = pairs.iter().filter(|(_, value)| !value.is_empty());
    let width = shown.clone().map(|(name, _)| name.len()).max().unwrap_or(0);
    let lines: Vec<String> =
        shown.map(|(name, value)| escape::inline(&format!("{name:width$}  {value}"))).collect();
    lines.join("\n")
}

/// Formats a value, or returns an empty string, which [`pairs`] omits.
pub(crate) fn optional(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// Creates a progress bar on standard error, hidden unless that is a terminal.
pub(crate) fn progress(length: u64, template: &str) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(Some(length), ProgressDrawTarget::stderr_with_hz(4));
    if !std::io::stderr().is_terminal() {
        bar.set_draw_target(ProgressDrawTarget::hidden());
    }
    let style = ProgressStyle::with_template(template);
    bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar.enable_steady_tick(Duration::from_millis(250));
    bar
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_can_be_cut_and_sorted() {
        let mut table = table(["TRIP", "SHARD"]);
        table.add_row(["a-long-trip", "1"]).add_row(["b", "22"]);
        assert_eq!(table_text(&table), "TRIP         SHARD\na-long-trip  1\nb            22");
    }

    #[test]
    fn empty_values_are_left_out() {
        let text = pairs(&[("hold", "1".into()), ("zone", String::new()), ("expires", "2".into())]);
        assert_eq!(text, "hold     1\nexpires  2");
    }
}
