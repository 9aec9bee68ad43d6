//! The file that describes a service.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use toml::Spanned;

use super::phase::{PHASES, Phase};
use super::text::printable;
use crate::real::PlanError;
use crate::real::plan::file::{Invalid, within, wrong};
use crate::real::plan::{parse_with, read_text};

/// The commands of a service, and its time limits.
#[derive(Clone, Debug)]
pub struct Config {
    /// The working directory of the commands.
    pub(super) directory: PathBuf,
    pub(super) start: String,
    pub(super) ready: Option<String>,
    pub(super) buy: String,
    pub(super) refund: Option<String>,
    pub(super) orders: String,
    pub(super) fault: Duration,
    pub(super) settle: Duration,
    pub(super) timeout: Duration,
    skip: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    start: Spanned<String>,
    ready: Option<Spanned<String>>,
    buy: Spanned<String>,
    refund: Option<Spanned<String>>,
    orders: Spanned<String>,
    fault_ms: Option<Spanned<u64>>,
    settle_ms: Option<Spanned<u64>>,
    timeout_ms: Option<Spanned<u64>>,
    #[serde(default)]
    skip: Vec<Spanned<String>>,
}

impl Config {
    /// Reads and checks a file.
    ///
    /// # Errors
    /// If it cannot be read, or as [`Config::parse`].
    pub fn read(path: &Path) -> Result<Self, PlanError> {
        Self::parse(path, &read_text(path)?)
    }

    /// Parses and checks the text of the file at `path`.
    ///
    /// # Errors
    /// On missing or unknown keys, empty commands, and values out of range.
    pub fn parse(path: &Path, text: &str) -> Result<Self, PlanError> {
        let config = parse_with(path, text, File::check)
            .map_err(|error| PlanError { reason: printable(&error.reason), ..error })?;
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        Ok(Self { directory: parent.unwrap_or(Path::new(".")).to_owned(), ..config })
    }

    /// Why a phase does not run, if it does not.
    pub(super) fn skips(&self, phase: &Phase) -> Option<&'static str> {
        if self.skip.iter().any(|name| name == phase.name) {
            return Some("listed in `skip`");
        }
        (phase.is_refund() && self.refund.is_none()).then_some("there is no `refund` command")
    }
}

impl File {
    fn check(self) -> Result<Config, Invalid> {
        // The default outlasts the 5 s that the SDKs allow for a call.
        let fault_ms = within(self.fault_ms.as_ref(), "fault_ms", 6_000, 100..=60_000)?;
        let settle_ms = within(self.settle_ms.as_ref(), "settle_ms", 30_000, 100..=300_000)?;
        let timeouts = fault_ms + 1..=240_000;
        let timeout_ms =
            within(self.timeout_ms.as_ref(), "timeout_ms", fault_ms + 60_000, timeouts)?;
        let config = Config {
            directory: PathBuf::new(),
            start: command("start", &self.start)?,
            ready: self.ready.map(|line| command("ready", &line)).transpose()?,
            buy: command("buy", &self.buy)?,
            refund: self.refund.map(|line| command("refund", &line)).transpose()?,
            orders: command("orders", &self.orders)?,
            fault: Duration::from_millis(fault_ms),
            settle: Duration::from_millis(settle_ms),
            timeout: Duration::from_millis(timeout_ms),
            skip: self.skip.iter().map(fault_name).collect::<Result<_, _>>()?,
        };
        if faults().all(|phase| config.skips(phase).is_some()) {
            let at = self.skip.first().map(|name| name.span().start);
            return Err(Invalid { at, reason: "skip leaves no fault to test".to_owned() });
        }
        Ok(config)
    }
}

fn faults() -> impl Iterator<Item = &'static Phase> {
    PHASES.iter().filter(|phase| phase.is_fault())
}

fn command(key: &str, line: &Spanned<String>) -> Result<String, Invalid> {
    // A multi-line string keeps the line ends of a file that was saved on Windows.
    match line.get_ref().replace("\r\n", "\n") {
        text if text.trim().is_empty() => {
            Err(wrong(line, format!("{key} is empty; expected a shell command")))
        }
        text if text.contains('\0') => Err(wrong(line, format!("{key} has a NUL character"))),
        text => Ok(text),
    }
}

fn fault_name(name: &Spanned<String>) -> Result<String, Invalid> {
    let (found, known) = (name.get_ref(), Vec::from_iter(faults().map(|phase| phase.name)));
    if known.contains(&found.as_str()) {
        return Ok(found.clone());
    }
    Err(wrong(name, format!("skip has {found:?}; expected one of {}", known.join(", "))))
}
