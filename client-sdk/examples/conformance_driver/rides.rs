//! The patches of an update, and the rides and plans that result.

use seatgrid_client_sdk::ids::HoldId;
use seatgrid_client_sdk::pb;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::protocol::{Result, legs_json, segments_json};

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct StopPatch {
    stop: String,
    index: Option<u32>,
    arrival_ms: Option<u64>,
    departure_ms: Option<u64>,
    expected_arrival_ms: Option<u64>,
    expected_departure_ms: Option<u64>,
    platform: Option<String>,
    no_boarding: Option<bool>,
    no_alighting: Option<bool>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct NewBlock {
    seats: Vec<String>,
    legs: Option<(u32, u32)>,
    reason: String,
}

impl From<StopPatch> for pb::StopPatch {
    fn from(patch: StopPatch) -> Self {
        Self {
            stop: patch.stop,
            index: patch.index,
            arrival_ms: patch.arrival_ms,
            departure_ms: patch.departure_ms,
            expected_arrival_ms: patch.expected_arrival_ms,
            expected_departure_ms: patch.expected_departure_ms,
            platform: patch.platform,
            no_boarding: patch.no_boarding,
            no_alighting: patch.no_alighting,
        }
    }
}

impl From<NewBlock> for pb::NewBlock {
    fn from(block: NewBlock) -> Self {
        let legs = block.legs.map(|(from, to)| pb::Legs { from, to });
        Self { legs, reason: block.reason, ..Self::of_seats(block.seats) }
    }
}

pub(crate) fn ride_json(ride: Option<&pb::Ride>) -> Value {
    let Some(ride) = ride else { return Value::Null };
    json!({
        "from_stop": ride.from_stop,
        "to_stop": ride.to_stop,
        "legs": legs_json(ride.legs),
        "shortened": ride.shortened,
        "quantity": ride.quantity,
        "groups": Vec::from_iter(ride.groups.iter().map(|group| (&group.zone, group.quantity))),
        "missing": Vec::from_iter(ride.missing.iter().map(|it| (legs_json(it.legs), it.quantity))),
        "displaced": ride.displaced,
        "other_zones": ride.other_zones,
    })
}

pub(crate) fn plan_json(plan: &pb::PreviewUpdateResponse) -> Result<Value> {
    let mut moves = Vec::new();
    for one in &plan.moves {
        let id = one.hold.as_ref().map_or(&[][..], |hold| &hold.hold_id);
        moves.push(json!({
            "hold_id": HoldId::from_slice(id)?.to_string(),
            "is_kept": one.is_kept,
            "ends_if_forced": one.ends_if_forced,
            "new_ride": ride_json(one.new_ride.as_deref()),
            "new_segments": segments_json(&one.new_segments),
        }));
    }
    Ok(json!({
        "displaced": plan.displaced, "seated": plan.seated, "ends_if_forced": plan.ends_if_forced,
        "only_shortened": plan.only_shortened, "moves": moves,
    }))
}
