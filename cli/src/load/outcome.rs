//! Explains why a run ended early or measured nothing.

use client_sdk::pb::Code;

use super::tally::{Tally, code_name};
use crate::failure::{Exit, Failure};

/// Whether a run that ran out of seats did so because they are held or booked. Workers also stop
/// requesting a seat after an unknown outcome or another refusal, such as a closed sale.
pub(super) fn all_seats_taken(tally: &Tally) -> bool {
    let mut refusals = tally.refusals.keys().chain(&tally.warmup_refusals);
    tally.unknown == 0 && refusals.all(|&code| code == Code::SeatTaken)
}

/// The error for a run without any answer after the warm-up.
pub(super) fn nothing_measured(tally: &Tally, sold_out: bool) -> Failure {
    let mut message = match (sold_out, tally.warmup_answers) {
        (true, 0) => "the trips were sold out before the run began".to_owned(),
        (true, n) => format!("the trips sold out during the warm-up, after {n} commands"),
        (false, 0) => "no replies were received".to_owned(),
        (false, n) => format!("{n} commands were answered during the warm-up and none after it"),
    };
    if !tally.warmup_refusals.is_empty() {
        let codes: Vec<_> = tally.warmup_refusals.iter().copied().map(code_name).collect();
        message += &format!(" (refusals: {})", codes.join(", "));
    }
    let failure = Failure::with_exit(Exit::Unavailable, message);
    if !sold_out {
        return failure;
    }
    failure.hint(
        "open more trips, then reuse seats with `--confirm 0 --release 100` \
         or measure the sell-out with `--warmup 0s`",
    )
}
