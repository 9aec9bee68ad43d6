//! The rules of the verdict, and their results.

use anyhow::Result;
use parking_lot::Mutex;
use serde::Serialize;

use super::journal::Clock;
use crate::verify::RuleReport;

macro_rules! rules {
    ($($variant:ident, $name:literal, $unit:literal, $demands:literal;)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum Rule { $($variant),* }

        /// In the order of the variants.
        fn empty_reports() -> Vec<RuleReport> {
            vec![$(
                RuleReport { rule: $name, unit: $unit, demands: $demands, ..Default::default() }
            ),*]
        }
    };
}

rules! {
    SoldOnce, "sold_once", "tickets",
        "no two valid tickets are for the same seat on the same leg";
    Tickets, "tickets_match", "bookings and holds",
        "the shop's bookings and tickets equal the cluster's bookings";
    Durable, "paid_bookings_stay", "bookings",
        "a booking that was confirmed to its buyer keeps its places, unless it was cancelled or is \
         newer than a restored database";
    Money, "money", "balances",
        "orders, tickets, refunds and the sales report add up to the provider's ledger";
    Limits, "buyer_limits", "buyers",
        "no buyer exceeds the organisation's limits";
    Told, "buyers_told", "bookings",
        "the buyer of a confirmed booking gets an e-mail";
    CheckIn, "check_in", "scans",
        "valid tickets are admitted once, and void tickets are refused";
    Answers, "typed_answers", "responses",
        "an edge never answers 500";
    Feed, "feed_complete", "changes",
        "the consumer prints every change of the present history";
    Archive, "archive_restores", "archives",
        "the archive keeps up, verifies and restores, and the archiver refuses a new history";
    Processes, "no_crash", "processes",
        "no process panics or exits by itself";
    KeepsSelling, "keeps_selling", "edges",
        "an edge that can reach the database and a majority of nodes sells during a fault";
    SellsAgain, "sells_again", "recoveries",
        "after a fault the operator's commands succeed, the cluster is healthy, and every edge is \
         ready and completes a purchase";
    Health, "honest_health", "probes",
        "an edge that cannot sell is not ready, and a cluster without a majority is not healthy";
}

/// A breach of a rule.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Violation {
    /// The rule's name.
    pub rule: &'static str,
    /// When it was found, in milliseconds since the run began.
    pub at_ms: u64,
    /// What was found.
    pub text: String,
}

impl std::fmt::Display for Violation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.rule, self.text)
    }
}

/// The error of a check whose violation has been recorded.
#[derive(Debug)]
pub(super) struct Recorded;

impl std::fmt::Display for Recorded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a rule was violated")
    }
}

impl std::error::Error for Recorded {}

pub(super) struct Findings {
    clock: Clock,
    pub(super) rules: Mutex<Vec<RuleReport>>,
    pub(super) violations: Mutex<Vec<Violation>>,
}

impl Findings {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, rules: Mutex::new(empty_reports()), violations: Mutex::default() }
    }

    pub(super) fn count(&self, rule: Rule, checked: usize) {
        self.rules.lock()[rule as usize].checked += checked as u64;
    }

    /// Counts one check, and records its failure.
    pub(super) fn check<T>(&self, rule: Rule, result: Result<T>) -> Option<T> {
        let report = &mut self.rules.lock()[rule as usize];
        report.checked += 1;
        if let Err(error) = &result {
            report.contradictions += 1;
            let at_ms = self.clock.now_ms();
            let text = format!("{error:#}");
            self.violations.lock().push(Violation { rule: report.rule, at_ms, text });
        }
        result.ok()
    }

    /// Like [`Self::check`], for a failure after which the run cannot continue.
    pub(super) fn require<T>(&self, rule: Rule, result: Result<T>) -> Result<T> {
        Ok(self.check(rule, result).ok_or(Recorded)?)
    }
}
