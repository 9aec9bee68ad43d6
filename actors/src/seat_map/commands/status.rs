//! Relates an outcome to the present state of its hold.

use std::sync::Arc;

use proto::ids::{HoldId, LogPosition};

use crate::seat_map::encoding::history::{self, Item};
use crate::seat_map::model::{
    ChangeKind, Command, CommandRef, HoldPlaces, Manage, OpRef, Outcome, Record, Refusal, Reply,
    ReplyStatus, hold_of,
};
use crate::seat_map::state::{SeatMap, shown_places};

impl SeatMap {
    /// The status of an outcome. `original` is its position if replayed; otherwise the command
    /// must be the last one applied.
    pub fn status(
        &self,
        command: &Command,
        outcome: &Outcome,
        original: Option<LogPosition>,
    ) -> ReplyStatus {
        self.status_ref(&command.borrowed(), outcome, original)
    }

    pub(crate) fn status_ref(
        &self,
        command: &CommandRef<'_>,
        outcome: &Outcome,
        original: Option<LogPosition>,
    ) -> ReplyStatus {
        match outcome {
            Ok(reply) => self.reply_status(command, reply, original),
            Err(refusal) => ReplyStatus {
                replayed: original.is_some() && *refusal != Refusal::IdReused,
                ..ReplyStatus::default()
            },
        }
    }

    /// False if a live hold is certain to have exactly the places and legs of its grant.
    pub(crate) fn may_have_moved(&self, hold: HoldId) -> bool {
        self.registry
            .live_slot(hold)
            .is_some_and(|slot| self.may_differ(self.registry.record(slot)))
    }

    fn may_differ(&self, record: &Record) -> bool {
        record.extra.as_ref().is_some_and(|extra| extra.first.is_some())
            || record.split().is_some()
            || self.revisions.last().is_some_and(|old| old.until_position > record.decided_at())
    }

    fn present_places(&self, record: &Record) -> Option<HoldPlaces> {
        let is_move = |item| matches!(item, Item::Step(step) if step.kind == ChangeKind::SwappedIn);
        let has_moved = |record: &Record| history::items(record.history()).any(is_move);
        record.state.counts_for_buyer().then(|| HoldPlaces {
            places: shown_places(record),
            ride: self.shown_ride(record).map(Box::new),
            legs: self.legs_of(record),
            layout: Arc::clone(&self.definition_of(record).layout),
            moved: has_moved(record) || self.segment_records(record).any(|one| has_moved(&one)),
            segments: self.segments_of(record),
        })
    }

    fn reply_status(
        &self,
        command: &CommandRef<'_>,
        reply: &Reply,
        original: Option<LogPosition>,
    ) -> ReplyStatus {
        let mut status = ReplyStatus { replayed: original.is_some(), ..ReplyStatus::default() };
        if let (OpRef::Batch(commands), Reply::Batch(replies)) = (&command.body.op, reply) {
            for (index, (command, reply)) in commands.iter().zip(replies).enumerate() {
                let part = self.report.replayed_parts().iter().find(|(part, _)| *part == index);
                status.parts.push(self.reply_status(
                    command,
                    reply,
                    original.or(part.map(|part| part.1)),
                ));
            }
        }
        let created =
            matches!(reply, Reply::Held(_) | Reply::Blocked { .. }).then(|| command.id.into());
        let offer = match command.body.manage() {
            Some(Manage::JoinWaitlist(join)) if self.waitlist_entry(join.hold).is_none() => {
                Some(join.hold)
            }
            _ => None,
        };
        let Some(hold) = created.or(offer).or(hold_of(&command.body)) else { return status };
        let found = self.registry.find_hold(hold, self.clock);
        status.state = found.as_ref().map(|found| found.record.state);
        status.fare_class = found.as_ref().map_or("", |found| found.record.fare_class()).to_owned();
        // The two most frequent replies leave out what their caller already knows.
        let is_frequent = matches!(reply, Reply::Held(_) | Reply::Confirmed { .. });
        if let Some(record) = found.as_ref().map(|found| &*found.record)
            && (!is_frequent || command.body.names_stops() || self.may_differ(record))
        {
            status.places = self.present_places(record);
        }
        let ended_it = matches!(
            reply,
            Reply::Released { .. }
                | Reply::Cancelled { left: 0, .. }
                | Reply::Unblocked { left: 0, .. }
        );
        status.superseded = !ended_it
            && original.is_some_and(|position| {
                found.is_none_or(|found| {
                    let mut later = self.segment_records(&found.record).skip(1);
                    has_changed(&found.record, reply, position)
                        || later.any(|segment| has_lost_places(&segment, position))
                })
            });
        status
    }
}

fn has_lost_places(record: &Record, since: LogPosition) -> bool {
    use ChangeKind::{Cancelled, SwappedOut, Transferred, Unblocked};
    history::items(record.history()).any(|item| match item {
        Item::Step(step) => {
            step.pos > since
                && matches!(step.kind, Cancelled | Unblocked | SwappedOut | Transferred)
        }
        Item::BuyerReplaced(_) | Item::Outcome(_) => false,
    })
}

fn has_changed(record: &Record, reply: &Reply, since: LogPosition) -> bool {
    // Records from before cluster version 3 have no complete history.
    let differs = record.version == 0
        && match reply {
            Reply::Held(grant) | Reply::Swapped(grant) => grant.places != record.places,
            Reply::Confirmed { fence, .. } => {
                *fence != record.fence
                    || record.places.count() < record.first_grant().places.count()
            }
            Reply::Blocked { count: left, .. }
            | Reply::Cancelled { left, .. }
            | Reply::Unblocked { left, .. } => *left != record.places.count(),
            _ => false,
        };
    record.state.class().is_none() || differs || has_lost_places(record, since)
}
