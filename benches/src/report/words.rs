//! What the numbers mean, in sentences that the text and the page share.

use super::figures::{count, times};
use super::sections::{PEAK_P99_US, Role, Section, ratio, throughput};
use crate::results::Spread;
use crate::system::System;

/// The title of a report.
pub(super) const TITLE: &str = "Seatgrid beside other systems";

/// How to read the figures: a term, and what it means.
pub(super) fn terms() -> Vec<(&'static str, String)> {
    let limit = count(PEAK_P99_US / 1e3);
    vec![
        (
            "answers",
            "a yes (every seat is held), a no (some seat was taken), or that a hold has ended as \
             asked for. “Yes” is the share of holds that were granted. What a system could not \
             answer is counted as failed, never as an answer."
                .to_owned(),
        ),
        (
            "closed loop",
            "each caller asks again as soon as it has an answer: lanes are callers, each with a \
             connection of its own (those of Seatgrid’s pipelines share what its SDK keeps open), \
             and depth is how many requests each has in flight. It shows what a system can do at \
             most; a slow system is asked less."
                .to_owned(),
        ),
        (
            "open loop",
            "requests arrive at a rate, whether earlier ones were answered or not, and a latency \
             counts from the arrival, of everybody who arrived in the time that is measured. It \
             shows what buyers feel."
                .to_owned(),
        ),
        (
            "peak",
            format!(
                "the highest median throughput in a closed loop among the loads whose median p99 \
                 is at most {limit} ms."
            ),
        ),
        (
            "figures",
            "each system has a turn in every round. A figure is the median of its turns; from–to \
             are the least and the most of them."
                .to_owned(),
        ),
        (
            "Seatgrid ÷ it",
            "Seatgrid's throughput divided by the other's, in each round: above 1 Seatgrid is \
             faster. The figure is the median of the rounds, and from–to are the least and the \
             most of them; where 1 lies within, the two cannot be told apart. It is Seatgrid as it \
             is asked best, a hold a request; “same caller” is Seatgrid asked in the other’s way. \
             Only what took turns in the same run is compared."
                .to_owned(),
        ),
        (
            "server µs, client µs",
            "processor time of all servers, and of the caller, for each answer. “µs in all” is the median of their sum \
             in each turn, with the least and the most."
                .to_owned(),
        ),
        (
            "MiB",
            "memory of all servers at the end of a turn; what processes share counts once."
                .to_owned(),
        ),
        (
            "slope",
            "by how much a figure of a long run changes in a minute, in its own unit: the line that fits the pieces \
             best, ± its standard error. A piece resembles its neighbours, so that the true error is larger. A run \
             begins with an empty cluster, whose memory and disk fill first."
                .to_owned(),
        ),
        (
            "stolen",
            "the share of the processors' time that the host of the virtual machine gave to others \
             although it was wanted. Nobody is answered meanwhile: 1 % is enough for a long p99."
                .to_owned(),
        ),
    ]
}

/// How a ratio is meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    /// Ours is faster in every round.
    Faster,
    /// Ours is faster in some rounds.
    Same,
    /// Ours is slower in every round.
    Slower,
}

impl Side {
    pub(super) fn of(ratio: &Spread) -> Self {
        match ratio {
            Spread { least, .. } if *least > 1.0 => Self::Faster,
            Spread { most, .. } if *most < 1.0 => Self::Slower,
            _ => Self::Same,
        }
    }
}

/// What is asked for, in a few words.
pub(super) fn title(section: &Section<'_>) -> String {
    let seats = if section.per_hold == 1 { "seat" } else { "seats" };
    let legs = match section.legs {
        0 | 1 => String::new(),
        legs => format!(", {legs} legs a trip"),
    };
    let run = section.run.map_or(String::new(), |run| format!(" (run {})", run + 1));
    let awake = if section.awake { ", processors awake" } else { "" };
    format!("{}: {} {seats} a hold{legs}{awake}{run}", section.workload, section.per_hold)
}

/// What is asked for, in a sentence or two.
pub(super) fn about(section: &Section<'_>) -> String {
    let what = match section.workload {
        "spread" => "Everybody wants something else: nearly every answer is a yes. ",
        "hot" => "Everybody wants one trip, which was sold out before: every answer is a no. ",
        "lapse" => "Holds are asked for, and expire after some seconds, without end. ",
        "turnover" => "Every hold is given back at once, without end. ",
        "life" => "Holds are asked for, and then end: the whole life of a hold. ",
        _ => "",
    };
    let legs = match section.legs {
        0 | 1 => "",
        _ => "A trip has several legs, and a hold takes its seats on some of them. ",
    };
    let turns = || section.closed.iter().chain(&section.open).map(|row| row.turns.len());
    let (least, most) = (turns().min().unwrap_or(0), turns().max().unwrap_or(0));
    let turns = match (least, most) {
        (1, 1) => "One turn at each load.".to_owned(),
        _ if least == most => format!("{least} turns at each load."),
        _ => format!("{least} to {most} turns at each load."),
    };
    format!("{what}{legs}{turns}")
}

/// What servers that decide nothing come to, where they were measured: nothing that is asked in these ways can be
/// faster.
pub(super) fn ceiling(section: &Section<'_>) -> Option<String> {
    let peak = |system: &System| {
        let row = section.peak_of(&system.name())?;
        Some((row.system.as_str(), count(throughput(row).median)))
    };
    let frames = peak(&System::Null).map(|(name, peak)| {
        format!(
            "A server that decides nothing and says yes at once ({name}) gives {peak} answers a \
             second over a connection like those of Redis: as much as such a caller and the \
             kernel allow."
        )
    });
    let calls = peak(&System::NullCall).map(|(name, peak)| {
        format!(
            "A gRPC server that decides nothing ({name}) answers {peak} single calls a second: \
             whoever asks so cannot have more."
        )
    });
    let told: Vec<String> = frames.into_iter().chain(calls).collect();
    (!told.is_empty()).then(|| told.join(" "))
}

/// What came of everything, in a sentence.
pub(super) fn verdict(sections: &[Section<'_>]) -> String {
    let times = match (range(sections, true), range(sections, false)) {
        (Some(kept), Some(lost)) => format!(
            "{kept} as many answers a second as the fastest other system that keeps holds through \
             a crash, and {lost} as many as the fastest that does not"
        ),
        (Some(kept), None) => format!(
            "{kept} as many answers a second as the fastest other system that keeps holds through \
             a crash"
        ),
        (None, Some(lost)) => format!(
            "{lost} as many answers a second as the fastest other system, which loses holds in a \
             crash"
        ),
        (None, None) => return nothing_to_compare(sections).to_owned(),
    };
    format!("At its peak Seatgrid gives {times}.")
}

/// How many times as much ours is, over all workloads, beside the fastest that keep their holds through a crash, or
/// beside the fastest that do not.
fn range(sections: &[Section<'_>], kept: bool) -> Option<String> {
    let compared = sections.iter().filter_map(|section| {
        ratio(section.ours()?, section.best_other(kept)?).map(|ratio| ratio.median)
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
        (true, true) => "No workload has a peak of Seatgrid and one of another system.",
        (true, false) => "Seatgrid was measured alone: there is nothing to compare it with.",
        (false, true) => "Seatgrid was not measured.",
        (false, false) => "No closed loop was measured: there is no peak to compare.",
    }
}

#[cfg(test)]
mod tests {
    use super::super::made_up::row;
    use super::super::sections::sections;
    use super::*;
    use crate::results::{Results, Row};

    fn told(rows: &[Row]) -> String {
        let mut results = Results::default();
        rows.iter().for_each(|row| results.note(row.clone()));
        verdict(&sections(&results))
    }

    #[test]
    fn a_verdict_says_how_many_times_as_much() {
        let hot = |row: Row| Row { workload: "hot".to_owned(), ..row };
        let mut rows = vec![row("Seatgrid", 1, &[300.0]), row("Redis", 1, &[150.0])];
        let one = "At its peak Seatgrid gives 2.00× as many answers a second as the fastest other \
                   system that keeps holds through a crash.";
        assert_eq!(told(&rows), one);
        rows.push(hot(row("Seatgrid", 1, &[90.0])));
        rows.push(hot(row("Redis", 1, &[100.0])));
        rows.push(row("Redis SET NX, no persistence", 1, &[600.0]));
        let two = "At its peak Seatgrid gives 0.90× to 2.00× as many answers a second as the \
                   fastest other system that keeps holds through a crash, and 0.50× as many as the \
                   fastest that does not.";
        assert_eq!(told(&rows), two);
    }

    #[test]
    fn a_verdict_without_a_comparison_says_why() {
        assert_eq!(told(&[]), "Nothing was measured.");
        assert_eq!(told(&[row("Redis", 1, &[1.0])]), "Seatgrid was not measured.");
        assert!(told(&[row("Seatgrid", 1, &[1.0])]).contains("alone"));
        let open = Row { rate: Some(1.0), ..row("Seatgrid", 1, &[1.0]) };
        assert!(told(&[open]).contains("no peak"));
    }

    #[test]
    fn who_is_faster_in_some_rounds_only_is_not_told_apart() {
        let of = |least, most| Side::of(&Spread { least, median: 1.1, most });
        assert_eq!(of(1.05, 1.2), Side::Faster);
        assert_eq!(of(0.95, 1.2), Side::Same);
        assert_eq!(of(0.7, 0.9), Side::Slower);
    }
}
