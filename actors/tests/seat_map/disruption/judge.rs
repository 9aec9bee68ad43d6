//! Compares the outcome of a new command with what the rules for displaced bookings say.

use proto::ids::HoldId;
use seatgrid_actors::feed::FeedChange;
use seatgrid_actors::seat_map::*;

use super::world::World;
use crate::bookings::{Booking, Bookings};
use crate::plan_check::{assert_follows, is_refused};

fn code(outcome: &Outcome) -> &'static str {
    outcome.as_ref().map_or_else(Refusal::code, |_| "OK")
}

fn is_displaced(map: &SeatMap, booking: &Booking) -> bool {
    let departed_stops = map.departed_stops(map.clock());
    booking.ride.as_ref().is_some_and(|ride| ride.is_displaced_after(departed_stops))
}

/// The hold or booking that a command changes.
fn target(body: &CommandBody) -> Option<HoldId> {
    match (body.base(), body.manage()) {
        (CommandBody::Cancel(Cancel { hold, .. }), _)
        | (CommandBody::Confirm(Confirm { hold, .. }), _)
        | (CommandBody::BeginPayment(BeginPayment { hold, .. }), _)
        | (CommandBody::Release(Release { hold }), _)
        | (CommandBody::Swap(Swap { hold, .. }), _)
        | (_, Some(Manage::Transfer(Transfer { hold, .. }))) => Some(*hold),
        (CommandBody::Batch(commands), _) => target(&commands.first()?.body),
        _ => None,
    }
}

impl World {
    pub(super) fn judge(
        &mut self,
        before: &SeatMap,
        old: &Bookings,
        body: &CommandBody,
        outcome: &Outcome,
    ) {
        if let Some(Manage::Update(update)) = body.manage() {
            self.judge_update(before, old, update, outcome);
        } else if let Some(id) = target(body) {
            self.judge_change(old, id, body, outcome);
        } else if let (Some(Manage::CancelTripWith(_)), Ok(_)) = (body.manage(), outcome) {
            let departed_stops = self.venue.map.departed_stops(self.venue.now);
            assert!(self.bookings.values().all(|it| !it.has_remaining_place(departed_stops)));
            self.note("trip: displaced", !self.bookings.is_empty());
        }
        if outcome.is_err() {
            assert_eq!(self.bookings, *old);
        }
        let seats_nobody = self.settings.is_closed || before.is_cancelled();
        let is_update =
            matches!(body.manage(), Some(Manage::Update(_) | Manage::CancelTripWith(_)));
        if seats_nobody && !is_update {
            for (id, was) in old.iter().filter(|(id, _)| target(body) != Some(**id)) {
                assert_eq!(self.bookings.get(id), Some(was));
            }
        }
    }

    fn judge_change(&mut self, old: &Bookings, id: HoldId, body: &CommandBody, outcome: &Outcome) {
        let was = &old[&id];
        let required = body.conditions().if_revision;
        if required != 0 {
            let is_stale = required != was.revision;
            assert!(outcome.is_err() || !is_stale);
            assert!(code(outcome) != "VERSION_MISMATCH" || is_stale);
            self.note("revision: refused", code(outcome) == "VERSION_MISMATCH");
            self.note("revision: accepted", outcome.is_ok());
            if is_stale {
                return;
            }
        }
        let is = self.bookings.get(&id);
        if let CommandBody::Cancel(cancel) = body.base() {
            self.judge_cancel(was, is, &cancel.part, outcome);
        }
        if let (Some(is), Ok(_)) = (is, outcome) {
            self.ledger.amend(&self.venue.map, id, is);
        }
    }

    fn judge_cancel(&self, was: &Booking, is: Option<&Booking>, part: &Part, outcome: &Outcome) {
        let map = &self.venue.map;
        let is_certain = *part == Part::All || *part == Part::Quantity(1) && is_displaced(map, was);
        assert!(outcome.is_ok() || !is_certain, "{was:?}");
        let Ok(Reply::Cancelled { left, .. }) = outcome else { return };
        let remaining = if *part == Part::All { 0 } else { was.size - 1 };
        assert_eq!((*left, is.map_or(0, |it| it.size)), (remaining, remaining));
        let Some(is) = is.filter(|_| was.ride.is_some()) else { return };
        self.note(
            if *part == Part::Quantity(1) { "cancel: by quantity" } else { "cancel: by seats" },
            true,
        );
        if *part == Part::Quantity(1) && was.ride.as_ref().is_some_and(|it| it.groups.len() == 1) {
            // Those without a place go first.
            for leg in is.remaining_legs(map.departed_stops(map.clock())) {
                assert!(
                    is.lacking_on(leg) <= was.lacking_on(leg).saturating_sub(1),
                    "{was:?} is {is:?}"
                );
            }
        }
    }

    fn judge_update(
        &mut self,
        before: &SeatMap,
        old: &Bookings,
        update: &Update,
        outcome: &Outcome,
    ) {
        let plan = match before.preview(update) {
            Ok(plan) => plan,
            Err(refusal) => return assert_eq!(code(outcome), refusal.code()),
        };
        for (displace, force) in [(false, false), (true, false), (false, true)] {
            let mut other = update.clone();
            other.displace = displace;
            other.force = force;
            assert_eq!(before.preview(&other).unwrap().plan_id, plan.plan_id);
        }
        assert_eq!(
            code(outcome),
            if is_refused(&plan, update) { "BOOKINGS_AFFECTED" } else { "OK" }
        );
        self.note("update: refused without consent", outcome.is_err());
        let Ok(Reply::Managed(receipt)) = outcome else { return };
        let after = &self.venue.map;
        assert_follows(&plan, update, [before, after]);
        assert_eq!(receipt.displaced, after.displaced_totals(after.clock()).bookings);
        assert_eq!(receipt.block().is_some(), update.block.is_some());
        assert!(update.unblock.iter().all(|id| after.view().live().iter().all(|it| it.id != *id)));
        self.note("update: lifts a block", !update.unblock.is_empty());

        let ends_bookings = update.force && !update.displace;
        let has_consent = update.force || update.displace;
        let mut seated = 0;
        for (id, was) in old {
            let listed = plan.moves.iter().find(|one| one.from.hold.id == *id);
            let is_doomed =
                listed.and_then(|one| one.kept.as_ref()).is_some_and(|it| it.ends_if_forced);
            let Some(is) = self.bookings.get(id) else {
                assert!(has_consent && (is_doomed || !was.is_paid()), "{was:?}");
                self.note("update: ends by force", was.is_paid());
                continue;
            };
            assert!(!(is_doomed && ends_bookings), "{was:?}");
            assert_eq!(is.fence, was.fence);
            let [was_displaced, is_displaced] =
                [is_displaced(before, was), is_displaced(after, is)];
            let [was_short, is_short] =
                [was, is].map(|it| it.ride.as_ref().is_some_and(Ride::is_shortened));
            let keeps_progress = plan.departures.as_ref().is_some_and(|it| it.reopened.is_empty());
            let is_displaced_now = is_displaced && !was_displaced && keeps_progress;
            // A ride that gets a stop back loses nothing, even if it finds no place there.
            assert!(has_consent || !is_displaced_now || was_short, "{was:?} is {is:?}");
            assert!(has_consent || update.shorten_rides || was_short || was_displaced || !is_short);
            seated += u32::from(was_displaced && !is_displaced);
            self.note("update: displaces", is_displaced_now);
            self.note("update: shortens", is_short && !was_short);
            self.note("update: blocks a sold place", is_displaced_now && update.block.is_some());
            // Other zones are allowed only to those who lack a place.
            let lacks_place = is.ride.as_ref().is_some_and(|ride| ride.is_displaced);
            if lacks_place && !update.other_zones.is_empty() {
                self.ledger.allow(*id, &update.other_zones);
            }
        }
        let keeps_times = update.departed_stops.is_none()
            && update.stops.is_none()
            && update.stop_patches.is_empty();
        if !ends_bookings && keeps_times {
            assert_eq!(
                (plan.displaced as u32, plan.seated as u32),
                (receipt.displaced, receipt.seated)
            );
            assert_eq!(receipt.seated, seated);
        }
    }

    /// The feed has the last ride of each booking that changes, and cancels only what is cancelled.
    pub(super) fn check_feed(&self, old: &Bookings, changes: &[FeedChange]) {
        for (id, is) in &self.bookings {
            let Some(was) = old.get(id) else { continue };
            let is_own = |one: &&FeedChange| one.change.hold == Some(*id);
            let own = Vec::from_iter(changes.iter().filter(is_own));
            let is_cancelled = own.iter().any(|one| one.change.kind == ChangeKind::Cancelled);
            assert!(!is_cancelled || is.size < was.size, "{was:?} is {is:?}");
            let Some(last) = own.last() else {
                assert_eq!((is.size, is.ride.is_some()), (was.size, was.ride.is_some()));
                continue;
            };
            assert!(is.revision > was.revision, "{was:?} is {is:?}");
            let told = last.owner.as_ref().unwrap().ride.as_deref();
            let lack = |ride: &Ride| (ride.legs(), ride.quantity(), ride.missing.clone());
            assert_eq!(told.map(lack), is.ride.as_ref().map(lack), "{own:?}");
        }
    }

    pub(super) fn note_seating(&self, body: &CommandBody, has_seated: bool) {
        let situation = match body.base() {
            CommandBody::Cancel(_) => "seated: by a cancel",
            CommandBody::Unblock(_) => "seated: by an unblock",
            _ if matches!(body.manage(), Some(Manage::Update(_))) => "seated: by an update",
            _ => return,
        };
        self.note(situation, has_seated);
    }

    pub(super) fn note_bookings(&self, old: &Bookings) {
        for (id, booking) in &self.bookings {
            let Some(ride) = &booking.ride else {
                self.note("booking: whole again", old.get(id).is_some_and(|it| it.ride.is_some()));
                continue;
            };
            let gaps = || ride.missing.iter();
            self.note("booking: no place", booking.segments.is_empty());
            self.note("booking: a gap", gaps().any(|gap| Some(gap.legs()) != ride.legs()));
            self.note("booking: part of the party", gaps().any(|gap| gap.count < booking.size));
            self.note("booking: in another zone", !ride.other_zones.is_empty());
            self.note("booking: no legs", ride.legs().is_none());
            self.note(
                "booking: paying and displaced",
                booking.state == HoldState::Paying && ride.is_displaced,
            );
        }
    }
}
