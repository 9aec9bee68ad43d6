//! What the reply of a trip says about its part of a bundle.

use actors::ids::TripId;
use actors::seat_map::{BundleMark, BundleStage};
use prost::Message as _;
use proto::pb::{self, Code, HoldState, Problem, RunPartResponse};

pub(super) fn overall_state(parts: &[pb::GetHoldResponse], is_committed: bool) -> HoldState {
    use HoldState::{Cancelled, Confirmed, Expired, Held, Paying, Released, Unspecified};
    let has = |state: &HoldState| parts.iter().any(|part| part.state() == *state);
    if is_committed || has(&Confirmed) || has(&Cancelled) {
        return if has(&Confirmed) || has(&Paying) { Confirmed } else { Cancelled };
    }
    [Released, Expired, Unspecified, Held].into_iter().find(has).unwrap_or(Paying)
}

fn state(part: &RunPartResponse) -> HoldState {
    part.hold.as_ref().map(|hold| hold.state()).unwrap_or_default()
}

pub(super) fn is_live(part: &RunPartResponse) -> bool {
    matches!(state(part), HoldState::Held | HoldState::Paying)
}

pub(super) fn was_confirmed(part: &RunPartResponse) -> bool {
    matches!(state(part), HoldState::Confirmed | HoldState::Cancelled)
}

pub(super) fn is_pinned(part: &RunPartResponse) -> bool {
    is_live(part) && mark_of(part).is_ok_and(|mark| mark.stage() != BundleStage::Open)
}

pub(super) fn mark_of(part: &RunPartResponse) -> Result<BundleMark, Problem> {
    let mark = BundleMark::decode(&part.mark[..]).ok().filter(|mark| !mark.lead_trip.is_empty());
    mark.ok_or_else(|| Problem::new(Code::NotSupported, "the hold is not a part of a bundle"))
}

pub(super) fn trip_id(text: &str) -> Result<TripId, Problem> {
    TripId::new(text).map_err(|why| Problem::new(Code::Internal, why.to_string()))
}
