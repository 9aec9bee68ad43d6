//! Explains why a run ended early or measured nothing.

use client_sdk::pb::Code;

use super::stats::{Stats, code_name};
use crate::base::failure::{Exit, Failure};

/// Whether a run that ran out of seats did so because they are held or booked. Workers also stop
/// requesting a seat after an unknown outcome or another refusal, such as a closed sale.
pub(super) fn all_seats_taken(stats: &Stats) -> bool {
    let mut refusals = stats.refusals.keys().chain(&stats.warmup_refusals);
    stats.unknown == 0 && refusals.all(|&code| code == Code::SeatTaken)
}

/// The error for a run without any answer after the warm-up.
pub(super) fn nothing_measured(stats: &Stats, sold_out: bool) -> Failure {
    let mut message = match (sold_out, stats.warmup_answers) {
        (true, 0) => "the trips were sold out before the run began".to_owned(),
        (true, n) => format!("the trips sold out during the warm-up, after {n} commands"),
        (false, 0) => "no replies were received".to_owned(),
        (false, n) => format!("{n} commands were answered during the warm-up and none after it"),
    };
    if !stats.warmup_refusals.is_empty() {
        let codes: Vec<_> = stats.warmup_refusals.iter().copied().map(code_name).collect();
        message += &format!(" (refusals: {})", codes.join(", "));
    }
    let failure = Failure::with_exit(Exit::Unavailable, message);
    if !sold_out {
        return failure;
    }
    failure.hint(
        "open more trips, then reuse seats by omitting `--confirm` and `--release`, \
         or measure the sell-out with `--warmup 0s`",
    )
}
