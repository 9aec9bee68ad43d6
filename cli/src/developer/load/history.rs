//! Records every call for `seatgrid-chaos verify`, as JSON Lines in the format of
//! `chaos/HISTORY.md`.

use std::fmt::Write as _;
use std::time::Duration;

use client_sdk::pb::Position;

use super::buyer::{Buyer, Stage};
use crate::base::line_file::{LineBuffer, push_name};

/// The result of a call.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CallResult {
    /// `ok`, `refused`, `failed` or `unknown`.
    pub(crate) outcome: &'static str,
    /// The code of a refusal.
    pub(crate) code: &'static str,
    /// Log position of the decision.
    pub(crate) position: Option<Position>,
    /// Fencing token.
    pub(crate) fence: u64,
    /// Log time at which the hold expires, in Unix milliseconds.
    pub(crate) expires_at_ms: u64,
    /// The confirm reacquired the seats of an expired hold.
    pub(crate) reacquired: bool,
}

/// One call, with times relative to the start of the run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call<'a> {
    pub(crate) trip: &'a str,
    pub(crate) buyer: &'a Buyer,
    pub(crate) ttl_ms: u64,
    pub(crate) invoked: Duration,
    pub(crate) completed: Duration,
    pub(crate) ended: CallResult,
}

/// Writes the header. The history is marked incomplete because other clients may use the trips.
pub(crate) fn write_header(to: &mut LineBuffer) {
    to.text().push_str("{\"history\":1,\"complete\":false,\"deadlines_move\":true}\n");
    to.end_line();
}

/// Writes one call. Formats JSON directly, because this runs for every command.
pub(crate) fn write(to: &mut LineBuffer, call: Call<'_>) {
    let Call { trip, buyer, ttl_ms, invoked, completed, ended } = call;
    let CallResult { outcome, code, position, fence, expires_at_ms, reacquired } = ended;
    let kind = match buyer.stage {
        Stage::Hold => "hold",
        Stage::Confirm => "confirm",
        Stage::Release => "release",
    };
    let text = to.text();
    let _ = write!(text, "{{\"kind\":\"{kind}\",\"outcome\":\"{outcome}\",\"trip\":\"");
    push_name(text, trip);
    text.push_str("\",\"hold\":\"");
    for byte in &buyer.id {
        let _ = write!(text, "{byte:02x}");
    }
    let _ = write!(text, "\",\"seats\":[{}]", buyer.place.seat);
    if let Some((from, to)) = buyer.place.legs {
        let _ = write!(text, ",\"legs\":[{from},{to}]");
    }
    let invoked_us = invoked.as_micros();
    let completed_us = completed.as_micros();
    let _ = write!(text, ",\"invoked_us\":{invoked_us},\"completed_us\":{completed_us}");
    if !code.is_empty() {
        let _ = write!(text, ",\"code\":\"{code}\"");
    }
    if let Some(Position { shard, index }) = position {
        let _ = write!(text, ",\"shard\":{shard},\"position\":{index},\"fence\":{fence}");
    }
    if expires_at_ms > 0 {
        let _ = write!(text, ",\"ttl_ms\":{ttl_ms},\"expires_at_ms\":{expires_at_ms}");
    }
    if reacquired {
        text.push_str(",\"reacquired\":true");
    }
    text.push_str("}\n");
    to.end_line();
}
