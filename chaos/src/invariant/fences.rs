//! A trip's fencing tokens strictly increase with each grant.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{CommandId, Fence, TripId};
use actors::seat_map::{Lateness, Reply};

use super::{Event, Invariant, Subject};

#[derive(Default)]
pub(super) struct Fences {
    newest: BTreeMap<TripId, Fence>,
    seen: BTreeSet<(TripId, CommandId)>,
}

impl Invariant for Fences {
    fn name(&self) -> &'static str {
        "fences"
    }

    fn demands(&self) -> &'static str {
        "fencing tokens strictly increase"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, .. } = event else { return Ok(()) };
        let fence = match outcome {
            Ok(Reply::Held(grant)) => grant.fence,
            Ok(Reply::Confirmed { fence, late: Lateness::Reacquired, .. }) => *fence,
            _ => return Ok(()),
        };
        if !self.seen.insert(((*trip).clone(), command.id)) {
            return Ok(());
        }
        let newest = self.newest.entry((*trip).clone()).or_default();
        if fence <= *newest {
            let trip = trip.as_str();
            return Err(format!("trip {trip} at {position}: fence {fence} follows {newest}"));
        }
        *newest = fence;
        Ok(())
    }
}
