//! The file that describes a service.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use serde::Deserialize;
use toml::Spanned;

use super::phase::{Kind, PHASES, Phase};
use super::rule::Rule;
use super::step::Action;
use super::text::printable;
use crate::real::PlanError;
use crate::real::plan::file::{Invalid, within, wrong};
use crate::real::plan::{parse_with, read_text};

/// A node accepts 64 faults, and a phase needs up to four.
const MAX_PARALLEL: usize = 12;

/// The commands of a service, its time limits, and what to run.
#[derive(Clone, Debug)]
pub struct Config {
    /// The working directory of the commands.
    pub(super) directory: PathBuf,
    pub(super) start: String,
    pub(super) ready: Option<String>,
    buy: String,
    buy_declined: Option<String>,
    buy_journey: Option<String>,
    refund: Option<String>,
    exchange: Option<String>,
    pub(super) orders: String,
    pub(super) payments: Option<String>,
    bookings: Option<String>,
    /// Whether the purchase requests with one `$REQUEST` must make one order.
    pub(super) idempotent_buy: bool,
    pub(super) parallel: usize,
    pub(super) fault: Duration,
    pub(super) settle: Duration,
    pub(super) timeout: Duration,
    skip: Vec<String>,
    pub(super) selection: Selection,
}

#[derive(Clone, Debug)]
pub(super) enum Selection {
    All,
    Phases(Vec<String>),
    /// No seed begins after the duration.
    Seeds(Range<u64>, Option<Duration>),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    start: Spanned<String>,
    ready: Option<Spanned<String>>,
    buy: Spanned<String>,
    buy_declined: Option<Spanned<String>>,
    buy_journey: Option<Spanned<String>>,
    refund: Option<Spanned<String>>,
    exchange: Option<Spanned<String>>,
    orders: Spanned<String>,
    payments: Option<Spanned<String>>,
    bookings: Option<Spanned<String>>,
    #[serde(default)]
    idempotent_buy: bool,
    parallel: Option<Spanned<usize>>,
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

    /// Runs only the first purchase and these phases.
    ///
    /// # Errors
    /// If a phase is unknown, or the file excludes it.
    pub fn with_phases(self, names: &[String]) -> anyhow::Result<Self> {
        for name in names {
            let phase = PHASES.iter().find(|phase| phase.name == name).with_context(|| {
                let known = Vec::from_iter(PHASES.iter().map(|phase| phase.name)).join(", ");
                format!("there is no phase {name:?}; expected one of {known}")
            })?;
            if let Some(why) = self.skips(phase) {
                anyhow::bail!("the phase {name} is skipped: {why}");
            }
        }
        Ok(Self { selection: Selection::Phases(names.to_vec()), ..self })
    }

    /// Runs a random mix for each seed instead of the phases. No seed begins after `duration`.
    #[must_use]
    pub fn with_seeds(self, seeds: Range<u64>, duration: Option<Duration>) -> Self {
        Self { selection: Selection::Seeds(seeds, duration), ..self }
    }

    pub(super) fn selects(&self, phase: &Phase) -> bool {
        match &self.selection {
            Selection::Phases(names) => names.iter().any(|name| name == phase.name),
            Selection::All | Selection::Seeds(..) => true,
        }
    }

    /// Why the file excludes a phase, if it does.
    pub(super) fn skips(&self, phase: &Phase) -> Option<String> {
        let is_listed = |name: &str| self.skip.iter().any(|listed| listed == name);
        if is_listed(phase.name) {
            return Some("listed in `skip`".to_owned());
        }
        let mut actions = phase.steps.iter().filter_map(|step| step.action);
        if let Some(missing) = actions.find_map(|it| self.command_for(it, phase.kind).err()) {
            return Some(missing.to_string());
        }
        if phase.restores()
            && let Err(missing) = self.bookings_command()
        {
            return Some(missing.to_string());
        }
        let base = phase.builds_on().into_iter().find(|name| is_listed(name))?;
        Some(format!("`skip` lists {base}"))
    }

    /// The key and the text of the command for an action.
    pub(super) fn command_for(
        &self,
        action: Action,
        kind: Kind,
    ) -> anyhow::Result<(&'static str, &str)> {
        let (key, line) = match action {
            _ if action.is_refund() => ("refund", self.refund.as_ref()),
            Action::Exchange => ("exchange", self.exchange.as_ref()),
            Action::Decline => ("buy_declined", self.buy_declined.as_ref()),
            _ if kind == Kind::Journey => ("buy_journey", self.buy_journey.as_ref()),
            _ => ("buy", Some(&self.buy)),
        };
        Ok((key, line.with_context(|| format!("there is no `{key}` command"))?))
    }

    /// The command that prints the service's bookings for `seatgrid booking load`.
    pub(super) fn bookings_command(&self) -> anyhow::Result<&str> {
        self.bookings.as_deref().context("there is no `bookings` command")
    }

    /// Names the key without which a rule cannot be checked, if it is missing.
    pub(super) fn lacks_key_for(&self, rule: Rule) -> Option<&'static str> {
        let (is_set, why) = match rule {
            Rule::RefundedButSold | Rule::WrongRefund => (self.refund.is_some(), "needs `refund`"),
            Rule::DuplicateOrder => (self.idempotent_buy, "needs `idempotent_buy`"),
            Rule::PartialJourney => (self.buy_journey.is_some(), "needs `buy_journey`"),
            Rule::BrokenExchange => (self.exchange.is_some(), "needs `exchange`"),
            Rule::TicketWithoutCharge
            | Rule::ChargedTwice
            | Rule::ChargeNotRefunded
            | Rule::RefundedTwice => (self.payments.is_some(), "needs `payments`"),
            _ => return None,
        };
        (!is_set).then_some(why)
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
        let optional = |key, line: Option<_>| line.map(|line| command(key, &line)).transpose();
        let config = Config {
            directory: PathBuf::new(),
            start: command("start", &self.start)?,
            ready: optional("ready", self.ready)?,
            buy: command("buy", &self.buy)?,
            buy_declined: optional("buy_declined", self.buy_declined)?,
            buy_journey: optional("buy_journey", self.buy_journey)?,
            refund: optional("refund", self.refund)?,
            exchange: optional("exchange", self.exchange)?,
            orders: command("orders", &self.orders)?,
            payments: optional("payments", self.payments)?,
            bookings: optional("bookings", self.bookings)?,
            idempotent_buy: self.idempotent_buy,
            parallel: within(self.parallel.as_ref(), "parallel", 1, 1..=MAX_PARALLEL)?,
            fault: Duration::from_millis(fault_ms),
            settle: Duration::from_millis(settle_ms),
            timeout: Duration::from_millis(timeout_ms),
            skip: self.skip.iter().map(fault_name).collect::<Result<_, _>>()?,
            selection: Selection::All,
        };
        if faults().all(|phase| config.skips(phase).is_some()) {
            let at = self.skip.first().map(|name| name.span().start);
            return Err(Invalid { at, reason: "skip leaves no fault to test".to_owned() });
        }
        Ok(config)
    }
}

fn faults() -> impl Iterator<Item = &'static Phase> {
    PHASES.iter().filter(|phase| phase.kind != Kind::Baseline)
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
    let found = name.get_ref();
    let known = Vec::from_iter(faults().map(|phase| phase.name));
    if known.contains(&found.as_str()) {
        return Ok(found.clone());
    }
    Err(wrong(name, format!("skip has {found:?}; expected one of {}", known.join(", "))))
}
