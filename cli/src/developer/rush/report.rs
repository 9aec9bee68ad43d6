//! The result of a rush.

use serde::Serialize;

use super::audit::Audit;
use super::run::Outcome;
use super::scratch::Cpu;
use crate::base::escape;
use crate::base::output::{Show, optional, pairs, table, table_text};

const CLEAN: &str = "clean";

#[derive(Serialize)]
pub(super) struct Report {
    pub(super) verdict: &'static str,
    pub(super) trip: String,
    #[serde(flatten)]
    pub(super) outcome: Outcome,
    /// From the end of the sale until no job was left.
    pub(super) jobs_s: Option<f64>,
    /// For the sale and its jobs.
    pub(super) cpu_s: Option<Cpu>,
    pub(super) audit: Audit,
    pub(super) kept: Vec<String>,
}

/// While jobs are left, money and tickets may differ without a fault.
pub(super) fn verdict(outcome: &Outcome, jobs_done: bool, audit: &Audit) -> &'static str {
    let left_seats_unsold = outcome.turned_away > 0 && outcome.sold_out_s.is_none();
    let is_complete = jobs_done
        && outcome.failed + outcome.unfinished == 0
        && !left_seats_unsold
        && audit.unchecked.is_empty();
    match audit.violation_count {
        1.. if jobs_done => "violated",
        0 if is_complete => CLEAN,
        _ => "incomplete",
    }
}

impl Report {
    pub(super) fn passed(&self) -> bool {
        self.verdict == CLEAN
    }

    fn summary(&self) -> String {
        let Outcome {
            seats, seats_bought, buyers, bought, turned_away, failed, unfinished, ..
        } = self.outcome;
        let Outcome { sold_out_s, all_arrived_s, elapsed_s, declined, abandoned, .. } =
            self.outcome;
        let Outcome { orders_per_s, first_half_orders_per_s, .. } = self.outcome;
        let sold_out = match sold_out_s {
            Some(s) => {
                format!("{seats} seats in {s:.1} s ({:.0} orders/min)", bought as f64 * 60.0 / s)
            }
            None => format!("no: {seats_bought} of {seats} seats in {elapsed_s:.1} s"),
        };
        let lag = self.outcome.max_arrival_lag_s.map(|s| format!(", at most {s:.1} s late"));
        let arrivals = |s: f64| format!("{buyers} in {s:.1} s{}", lag.unwrap_or_default());
        let orders =
            format!("{orders_per_s:.1} per second, {first_half_orders_per_s:.1} in the first half");
        let mut served = format!("{bought} bought");
        if declined > 0 {
            served = format!("{served} ({declined} with a second card)");
        }
        if abandoned > 0 {
            served = format!("{served}, {abandoned} abandoned");
        }
        let served = format!("{served}, {turned_away} turned away");
        let cpu = |Cpu { edges, nodes, buyers }| {
            format!("edges {edges:.1} s, nodes {nodes:.1} s, buyers {buyers:.1} s")
        };
        pairs(&[
            ("trip", self.trip.clone()),
            ("sold out", sold_out),
            ("orders", orders),
            ("arrivals", optional(all_arrived_s.map(arrivals))),
            ("buyers", format!("{served}, {failed} failed, {unfinished} unfinished")),
            ("jobs", self.jobs_s.map_or("not done".into(), |s| format!("done {s:.1} s later"))),
            ("CPU", optional(self.cpu_s.map(cpu))),
            ("kept", self.kept.join(", ")),
        ])
    }

    fn steps(&self) -> String {
        let mut steps =
            table(["STEP", "REQUESTS", "P50_MS", "P99_MS", "MAX_MS", "REFUSED", "ERRORS"]);
        let mut notes = Vec::new();
        for it in &self.outcome.steps {
            let [p50, p99, max] = [it.p50_ms, it.p99_ms, it.max_ms].map(|ms| format!("{ms:.1}"));
            let [refused, errors] =
                [&it.refusals, &it.errors].map(|codes| codes.values().sum::<u64>().to_string());
            steps.add_row([
                it.step.into(),
                it.requests.to_string(),
                p50,
                p99,
                max,
                refused,
                errors,
            ]);
            let codes = it.refusals.iter().chain(&it.errors);
            notes.extend(codes.map(|(code, count)| format!("{}: {count} × {code}", it.step)));
        }
        let failures = self.outcome.failures.iter();
        notes.extend(failures.map(|(error, count)| format!("failed buyers: {count} × {error}")));
        if self.outcome.timed_out {
            notes.push("the sale reached --time-limit".to_owned());
        }
        table_text(&steps) + &lines("", &notes)
    }
}

impl Show for Audit {
    fn text(&self) -> String {
        let [captured, value] = [self.captured, self.ticket_value]
            .map(|cents| edge::money::format(cents, "EUR").unwrap_or_default());
        let totals = pairs(&[
            ("tickets", format!("{} for {} seats sold", self.tickets, self.seats_sold)),
            ("money", format!("{captured} captured for tickets worth {value}")),
            ("cluster", format!("{} shard replicas compared", self.replicas_compared)),
            ("violations", self.violation_count.to_string()),
        ]);
        totals + &lines("violation: ", &self.violations) + &lines("not checked: ", &self.unchecked)
    }
}

impl Show for Report {
    fn text(&self) -> String {
        let verdict = format!("verdict: {}", self.verdict);
        [self.summary(), self.steps(), self.audit.text(), verdict].join("\n\n")
    }
}

fn lines(prefix: &str, texts: &[String]) -> String {
    texts.iter().fold(String::new(), |all, text| all + "\n" + prefix + &escape::inline(text))
}
