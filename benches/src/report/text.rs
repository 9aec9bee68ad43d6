//! Explanatory text shared by the Markdown and HTML reports.

use super::format::{count, times};
use super::sections::{Role, Section, ratio, throughput};
use crate::results::Spread;
use crate::system::System;

/// The title of a report.
pub(super) const TITLE: &str = "Seatgrid benchmark comparison";

/// The glossary, as terms and definitions.
pub(super) fn terms() -> Vec<(&'static str, String)> {
    vec![
        (
            "replies",
            "granted holds, refused holds, confirms and releases. “Granted” is the fraction of \
             holds that succeeded. Failed requests are counted separately."
                .to_owned(),
        ),
        (
            "closed loop",
            "each client sends its next request as soon as it gets a reply. Lanes are clients \
             with their own connection (Seatgrid pipelines share the SDK’s connections), and \
             depth is the requests in flight per lane. This measures maximum throughput; a slower \
             system receives fewer requests."
                .to_owned(),
        ),
        (
            "open loop",
            "requests arrive at a set rate regardless of replies. Latency counts from arrival and \
             covers every request that arrived during the measurement, so it reflects what users \
             experience."
                .to_owned(),
        ),
        (
            "peak",
            "the highest median throughput in a closed loop, at any latency.".to_owned(),
        ),
        (
            "trials",
            "each system runs one trial per round. Values are medians over trials, and min–max is \
             their range."
                .to_owned(),
        ),
        (
            "speedup",
            "Seatgrid’s throughput divided by the other system’s in the same round and run, shown \
             as the median and range. Above 1, Seatgrid is faster; a range that includes 1 is \
             inconclusive. It uses Seatgrid’s fastest mode with one ordinary call per hold, while “same \
             caller” uses the other system’s calling mode."
                .to_owned(),
        ),
        (
            "server µs, client µs",
            "CPU time per reply of all servers and of the client. “Total µs” is the median and \
             range of their per-trial sum."
                .to_owned(),
        ),
        ("MiB", "memory of all servers at the end of a trial; shared pages count once.".to_owned()),
        (
            "slope",
            "change per minute during a long run: a least-squares fit ± its standard error. \
             Adjacent intervals are correlated, so the true error is larger. Runs start with an \
             empty cluster, so memory and disk grow at first."
                .to_owned(),
        ),
        (
            "CPU steal",
            "the fraction of CPU time that the hypervisor withheld from the virtual machine. Even \
             1 % can inflate p99 latency."
                .to_owned(),
        ),
    ]
}

/// The outcome of a comparison over all rounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// Seatgrid is faster in every round.
    Faster,
    /// The range of ratios includes 1.
    Same,
    /// Seatgrid is slower in every round.
    Slower,
}

impl Outcome {
    pub(super) fn of(ratio: &Spread) -> Self {
        match ratio {
            Spread { least, .. } if *least > 1.0 => Self::Faster,
            Spread { most, .. } if *most < 1.0 => Self::Slower,
            _ => Self::Same,
        }
    }
}

/// The heading of a section.
pub(super) fn title(section: &Section<'_>) -> String {
    let seats = if section.per_hold == 1 { "seat" } else { "seats" };
    let legs = match section.legs {
        0 | 1 => String::new(),
        legs => format!(", {legs} legs per trip"),
    };
    let run = section.run.map_or(String::new(), |run| format!(" (run {})", run + 1));
    let awake = if section.awake { ", CPU sleep disabled" } else { "" };
    format!("{}: {} {seats} per hold{legs}{awake}{run}", section.workload, section.per_hold)
}

/// Describes a section's workload and trial count.
pub(super) fn about(section: &Section<'_>) -> String {
    // A delay between the servers follows the name.
    let what = match section.workload.split(',').next().unwrap_or_default() {
        "spread" => "Requests target distinct seats, so nearly all are granted. ",
        "hot" => "All requests target one sold-out trip and are refused. ",
        "lapse" => "Holds expire after a few seconds and their seats are reused. ",
        "turnover" => "Every hold is released at once and its seats are reused. ",
        "life" => "Each hold is confirmed, released or left to expire. ",
        _ => "",
    };
    let legs = match section.legs {
        0 | 1 => "",
        _ => "A trip has several legs, and a hold takes its seats on some of them. ",
    };
    let turns = || section.closed.iter().chain(&section.open).map(|row| row.turns.len());
    let least = turns().min().unwrap_or(0);
    let most = turns().max().unwrap_or(0);
    let turns = match (least, most) {
        (1, 1) => "One trial per load.".to_owned(),
        _ if least == most => format!("{least} trials per load."),
        _ => format!("{least} to {most} trials per load."),
    };
    format!("{what}{legs}{turns}")
}

/// Describes the upper bounds set by the null servers, if they were measured.
pub(super) fn ceiling(section: &Section<'_>) -> Option<String> {
    let peak = |system: &System| {
        let row = section.peak_of(&system.name())?;
        Some((row.system.as_str(), count(throughput(row).median)))
    };
    let frames = peak(&System::Null).map(|(name, peak)| {
        format!(
            "A no-op server ({name}) reaches {peak} replies/s over Redis-style connections, which \
             is the limit of the client and the kernel."
        )
    });
    let calls = peak(&System::NullCall).map(|(name, peak)| {
        format!(
            "A no-op gRPC server ({name}) reaches {peak} calls/s, which is the limit for unary \
             clients."
        )
    });
    let shown: Vec<String> = frames.into_iter().chain(calls).collect();
    (!shown.is_empty()).then(|| shown.join(" "))
}

/// The report's one-sentence summary.
pub(super) fn verdict(sections: &[Section<'_>]) -> String {
    let times = match (range(sections, true), range(sections, false)) {
        (Some(durable), Some(volatile)) => format!(
            "{durable} that of the fastest durable alternative and {volatile} that of the fastest \
             non-durable one"
        ),
        (Some(durable), None) => format!("{durable} that of the fastest durable alternative"),
        (None, Some(volatile)) => format!("{volatile} that of the fastest non-durable alternative"),
        (None, None) => return nothing_to_compare(sections).to_owned(),
    };
    format!("Seatgrid’s peak throughput is {times}.")
}

/// The range of speedups across workloads, over the fastest durable or non-durable system.
fn range(sections: &[Section<'_>], durable: bool) -> Option<String> {
    let compared = sections.iter().filter_map(|section| {
        ratio(section.ours()?, section.best_other(durable)?).map(|ratio| ratio.median)
    });
    let compared: Vec<f64> = compared.collect();
    let least = compared.iter().copied().reduce(f64::min).map(times)?;
    let most = compared.iter().copied().reduce(f64::max).map(times)?;
    Some(if least == most { least } else { format!("{least} to {most}") })
}

fn nothing_to_compare(sections: &[Section<'_>]) -> &'static str {
    let closed = || sections.iter().flat_map(|section| &section.closed);
    let has = |role| closed().any(|row| Role::of(&row.system) == role);
    match (has(Role::Ours), has(Role::Other)) {
        _ if sections.is_empty() => "Nothing was measured.",
        (true, true) => "No workload has a peak for both Seatgrid and another system.",
        (true, false) => "Seatgrid was measured alone: there is nothing to compare it with.",
        (false, true) => "Seatgrid was not measured.",
        (false, false) => "No closed loop was measured: there is no peak to compare.",
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::row;
    use super::super::sections::sections;
    use super::*;
    use crate::results::{Results, Row};

    fn shown(rows: &[Row]) -> String {
        let mut results = Results::default();
        rows.iter().for_each(|row| results.record(row.clone()));
        verdict(&sections(&results))
    }

    #[test]
    fn the_verdict_states_the_speedup() {
        let hot = |row: Row| Row { workload: "hot".to_owned(), ..row };
        let mut rows = vec![row("Seatgrid", 1, &[300.0]), row("Redis", 1, &[150.0])];
        let one = "Seatgrid’s peak throughput is 2.00× that of the fastest durable alternative.";
        assert_eq!(shown(&rows), one);
        rows.push(hot(row("Seatgrid", 1, &[90.0])));
        rows.push(hot(row("Redis", 1, &[100.0])));
        rows.push(row("Redis SET NX, no persistence", 1, &[600.0]));
        let two = "Seatgrid’s peak throughput is 0.90× to 2.00× that of the fastest durable \
         alternative and 0.50× that of the fastest non-durable one.";
        assert_eq!(shown(&rows), two);
    }

    #[test]
    fn a_verdict_without_a_comparison_says_why() {
        assert_eq!(shown(&[]), "Nothing was measured.");
        assert_eq!(shown(&[row("Redis", 1, &[1.0])]), "Seatgrid was not measured.");
        assert!(shown(&[row("Seatgrid", 1, &[1.0])]).contains("alone"));
        let open = Row { rate: Some(1.0), ..row("Seatgrid", 1, &[1.0]) };
        assert!(shown(&[open]).contains("no peak"));
    }

    #[test]
    fn a_range_that_includes_one_is_inconclusive() {
        let of = |least, most| Outcome::of(&Spread { least, median: 1.1, most });
        assert_eq!(of(1.05, 1.2), Outcome::Faster);
        assert_eq!(of(0.95, 1.2), Outcome::Same);
        assert_eq!(of(0.7, 0.9), Outcome::Slower);
    }
}
