//! The best seats of a season had no owner on any date when the dates were read.

use std::collections::BTreeMap;

use actors::ids::HoldId;
use actors::seat_map::{LayoutDigest, Reply};

use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct SeasonSeats {
    /// For each bundle that is not held yet, the lead trip's layout and the taken seats.
    reads: BTreeMap<HoldId, (LayoutDigest, Vec<String>)>,
}

impl Invariant for SeasonSeats {
    fn name(&self) -> &'static str {
        "season_seats"
    }

    fn demands(&self) -> &'static str {
        "a season's best seats were not already taken on another date"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn unit(&self) -> &'static str {
        Observation::SEASONS
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        if let Observation::SeasonRead { bundle, layout, taken } = *observation {
            self.reads.insert(bundle, (layout, taken.to_vec()));
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, outcome: Ok(Reply::Held(grant)), map, .. } = event
        else {
            return Ok(());
        };
        // The first part that is held is the lead part. A new vehicle makes the read meaningless.
        let read = self.reads.remove(&grant.hold).filter(|(it, _)| *it == map.layout().digest());
        let Some((_, taken)) = read else { return Ok(()) };
        for seat in grant.places.seats() {
            let id = grant.hold;
            let name = map.layout().seats()[seat.index()].name.to_string();
            if taken.contains(&name) {
                return Err(format!(
                    "trip {trip} at {position}: season {id} got taken seat {name}"
                ));
            }
        }
        Ok(())
    }
}
