//! Open: creates the state of a trip.

use std::sync::Arc;

use proto::ids::{CommandId, LogPosition, Timestamp};

use super::{dedup, restore};
use crate::seat_map::model::{
    ChangeKind, Command, Manage, Open, Opening, Refusal, Reply, TripPolicy,
};
use crate::seat_map::state::SeatMap;

impl SeatMap {
    /// Creates the state that results from the `Open` command `id`.
    pub fn open(
        at: Timestamp,
        pos: LogPosition,
        id: CommandId,
        open: &Arc<Open>,
    ) -> Result<Self, Refusal> {
        apply(at, pos, id, Opening::plain(open))
    }

    /// Like [`SeatMap::open`], with a policy.
    pub fn open_with(
        at: Timestamp,
        pos: LogPosition,
        id: CommandId,
        open: &Arc<Open>,
        policy: TripPolicy,
    ) -> Result<Self, Refusal> {
        apply(at, pos, id, Opening { open, policy, details: None })
    }

    /// Like [`SeatMap::open`], for any command that opens a trip. Others get `TripNotFound`.
    pub fn open_by(at: Timestamp, pos: LogPosition, command: &Command) -> Result<Self, Refusal> {
        let body = command.body.borrowed();
        let mut map = apply(at, pos, command.id, body.opening().ok_or(Refusal::TripNotFound)?)?;
        map.first_definition = dedup::file_fingerprint(&body);
        if let Some(Manage::Restore(step)) = body.manage() {
            restore::opened(&mut map, step);
        }
        Ok(map)
    }

    /// The reply to the `Open` command.
    pub fn opened(&self) -> Reply {
        dedup::opened(&self.open)
    }
}

fn apply(
    at: Timestamp,
    pos: LogPosition,
    id: CommandId,
    opening: Opening<'_>,
) -> Result<SeatMap, Refusal> {
    opening.check()?;
    let mut map = SeatMap::empty(Arc::clone(opening.open), id);
    map.policy = opening.policy;
    map.clock = at;
    map.position = pos;
    map.opened_at = pos;
    map.decided_at = pos;
    map.record_trip_change(at, pos, ChangeKind::Opened);
    map.trip_details = opening.details_or_default();
    map.refresh_route();
    Ok(map)
}
