//! The segments of a split booking are all live or all ended. Live ones cover one ride without
//! gaps, and agree in everything but their seats and legs. An update can join segments.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::HoldId;
use actors::seat_map::{ChangeKind, HoldView};

use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct SplitSegments {
    /// The segments of each split booking, in travel order.
    bookings: BTreeMap<HoldId, Vec<HoldId>>,
    /// The holds and bookings that the apply being decided has changed.
    changed: BTreeSet<HoldId>,
    /// The later segments that it has left without seats.
    joined: BTreeSet<HoldId>,
}

impl Invariant for SplitSegments {
    fn name(&self) -> &'static str {
        "split_segments"
    }

    fn demands(&self) -> &'static str {
        "the segments of a split booking are always in step"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        let Observation::Emitted { change, .. } = *observation else { return Ok(()) };
        let booking = change.options.split_of();
        // A segment that is swapped out and not in again has been joined to the earlier ones.
        match (change.change.kind, booking.and(change.change.hold)) {
            (ChangeKind::SwappedOut, Some(segment)) => _ = self.joined.insert(segment),
            (ChangeKind::SwappedIn, Some(segment)) => _ = self.joined.remove(&segment),
            _ => {}
        }
        if let Some(booking) = booking.filter(|_| change.change.kind == ChangeKind::Held) {
            let segments = self.bookings.entry(booking).or_insert_with(|| vec![booking]);
            segments.extend(change.change.hold);
        }
        self.changed.extend(booking.or(change.change.hold));
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, map, .. } = *event else { return Ok(()) };
        for booking in std::mem::take(&mut self.changed) {
            let Some(ids) = self.bookings.get_mut(&booking) else { continue };
            ids.retain(|id| !self.joined.remove(id));
            let holds = ids.iter().filter_map(|id| map.view().hold(*id));
            let live = Vec::from_iter(holds.filter(|hold| hold.state.class().is_some()));
            if !live.is_empty() && (live.len() < ids.len() || !live.is_sorted_by(is_continued_by)) {
                let count = ids.len();
                return Err(format!("trip {trip} at {position}: {count} segments, live: {live:?}"));
            }
        }
        Ok(())
    }
}

fn is_continued_by(first: &HoldView, next: &HoldView) -> bool {
    let shared = |it: &HoldView| (it.state, it.fence, it.expires_at, it.places.count());
    first.legs.to() == next.legs.from()
        && first.buyer == next.buyer
        && shared(first) == shared(next)
}
