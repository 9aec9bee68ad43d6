//! Compares the outcome of a command with what the rules for exchanges and pauses say.

use proto::ids::{HoldId, LogPosition, SeatNo};
use seatgrid_actors::seat_map::*;

use super::world::{Before, ExchangePart, OldBooking, Stage, World, code, unconfirmed};
use crate::bookings::Booking;
use crate::venue::commands::*;
use crate::{plan_check, promises};

fn id_of(end: &Replacement) -> HoldId {
    HoldId::from_slice(&end.hold).unwrap()
}

/// The argument of the cancel that frees the same places.
fn places_of(end: &Replacement) -> String {
    if end.quantity > 0 { end.quantity.to_string() } else { end.seats.join(" ") }
}

fn is_displaced(booking: &Booking) -> bool {
    booking.ride.as_ref().is_some_and(|ride| ride.is_displaced)
}

/// Whether the grant keeps a place that `end` gives up, and moves it into the channel's quota.
fn enters_quota(before: &Before, end: &Replacement, channel: &str, grant: &Grant) -> bool {
    let map = &before.map;
    let has_quota = map.channels().any(|(spec, _)| spec.name == channel && spec.quota > 0);
    if !has_quota || map.view().hold_options(id_of(end)).channel == channel {
        return false;
    }
    let is_given = |seat: &SeatNo| {
        let name = map.layout().seats()[seat.index()].name.to_string();
        end.seats.is_empty() || end.seats.contains(&name)
    };
    let is_kept = |old: &Places| match (old, &grant.places) {
        (Places::Quantity { zone, .. }, Places::Quantity { zone: new, .. }) => zone == new,
        (old, new) => old.seats().iter().any(|seat| is_given(seat) && new.seats().contains(seat)),
    };
    let booking = &before.bookings[&id_of(end)];
    (grant.legs.from()..grant.legs.to()).any(|leg| booking.places_on(leg).any(is_kept))
}

impl World {
    pub(super) fn judge(&mut self, before: &Before, body: &CommandBody, outcome: &Outcome) {
        let was_pinned = self.has_pinned_part();
        if code(outcome) == "PINNED" {
            assert!(was_pinned || self.is_paused());
        }
        if outcome.is_err() {
            assert_eq!(self.rig.map().version(), before.map.version());
            assert_eq!(self.bookings, before.bookings);
        }
        if self.is_paused() && !matches!(body.manage(), Some(Manage::PauseSales(_))) {
            self.judge_pause(before, body, outcome);
        }
        match (body.manage(), self.part_options.take()) {
            (Some(Manage::Bundle(step)), _) => return self.judge_step(before, body, step, outcome),
            (_, Some(options)) => self.judge_hold(before, body, &options, outcome),
            (Some(Manage::Update(update)), _) => self.judge_update(before, update, outcome),
            (Some(&Manage::PauseSales(SalesPause { owner, duration_ms })), _) => {
                self.pauses.insert(owner, self.rig.now.plus_ms(duration_ms.min(MAX_PAUSE_MS)));
            }
            (Some(Manage::CancelTripWith(_)), _) => {
                assert_eq!(code(outcome), if was_pinned { "PINNED" } else { "OK" });
                assert!(was_pinned || unconfirmed(self.rig.map()).is_empty());
                let had_parts = !unconfirmed(&before.map).is_empty();
                self.note("cancellation: ends a part", had_parts && !was_pinned);
            }
            _ => self.judge_change(before, body, outcome),
        }
        // A payment that a trip cancellation would displace is released if it is for an exchange.
        if !matches!(body.manage(), Some(Manage::CancelTripWith(_))) {
            promises::assert_step(&before.map, body, self.rig.map());
        }
    }

    /// Only a rebooking and the displaced bookings get free places.
    fn judge_pause(&self, before: &Before, body: &CommandBody, outcome: &Outcome) {
        let exchange = self.part_options.as_ref().and_then(|options| options.exchange.as_ref());
        let is_rebooking = exchange.is_some_and(|it| it.is_rebooking);
        let is_new_hold = |(id, booking): (&HoldId, &Booking)| {
            booking.state.can_expire() && !before.bookings.contains_key(id)
        };
        let has_new_hold = self.bookings.iter().any(is_new_hold);
        assert!(is_rebooking || !has_new_hold);
        assert!(!matches!(outcome, Ok(Reply::Swapped(_) | Reply::Batch(_))));
        self.note("hold: during a pause", has_new_hold);
        let is_hold = matches!(body.base(), CommandBody::Hold(_));
        self.note("pause: delays a hold", is_hold && code(outcome) == "PINNED");
    }

    /// Whether a pinned part is about to end the booking.
    fn is_protected(&self, booking: HoldId) -> bool {
        let pinned = self.parts.values().filter(|part| part.is_pinned());
        pinned.flat_map(|part| &part.old).any(|old| old.id == booking)
    }

    fn judge_change(&self, before: &Before, body: &CommandBody, outcome: &Outcome) {
        match (body.base(), body.manage()) {
            (CommandBody::Cancel(Cancel { hold, .. }), _)
            | (_, Some(Manage::Transfer(Transfer { hold, .. }))) => {
                let is_protected = self.is_protected(*hold);
                assert!(outcome.is_err() || !is_protected);
                assert!(code(outcome) != "PINNED" || is_protected);
                self.note("pin: protects the old booking", code(outcome) == "PINNED");
            }
            (CommandBody::Swap(swap), _) => {
                assert!(outcome.is_err() || !self.is_protected(swap.hold));
            }
            (CommandBody::Batch(commands), _) if outcome.is_ok() => {
                for command in commands {
                    let CommandBody::Swap(Swap { hold, .. }) = &command.body else { continue };
                    assert!(!self.is_protected(*hold));
                    assert!(self.bookings[hold].fence > before.bookings[hold].fence);
                }
                self.note("trade", true);
            }
            _ => {}
        }
    }

    fn judge_hold(
        &mut self,
        before: &Before,
        body: &CommandBody,
        options: &HoldOptions,
        outcome: &Outcome,
    ) {
        let exchange = options.exchange.as_ref().unwrap();
        for (id, was) in &before.bookings {
            assert_eq!(self.bookings.get(id), Some(was), "the old side stays as it is");
        }
        if exchange.ends.iter().any(|end| self.is_protected(id_of(end))) {
            return assert_eq!(outcome.as_ref().ok(), None);
        }
        self.compare_with_batch(before, body, options.clone(), outcome);
        let Ok(Reply::Held(grant)) = outcome else { return };
        let old = |end: &Replacement| {
            let &Booking { revision, size, .. } = &before.bookings[&id_of(end)];
            let named = end.quantity + end.seats.len() as u32;
            let left = if named == 0 { 0 } else { size - named };
            OldBooking { id: id_of(end), revision, size, left }
        };
        let stored = self.rig.map().view().hold_options(grant.hold).exchange.unwrap();
        let part = ExchangePart {
            stage: Stage::Held,
            form: stored.form(),
            old: exchange.ends.iter().map(old).collect(),
            takes_block: stored.ends.len() > exchange.ends.len(),
        };
        self.parts.insert(grant.hold, part);
    }

    /// The net effect of an exchange is that of a batch which cancels and then holds.
    fn compare_with_batch(
        &self,
        before: &Before,
        body: &CommandBody,
        mut options: HoldOptions,
        outcome: &Outcome,
    ) {
        let exchange = options.exchange.take().unwrap();
        let only_ends = matches!(body.base(), CommandBody::Hold(hold) if hold.buyer.is_anonymous());
        // Which places such a party keeps is decided only at the confirm.
        let reduces_party = |end: &Replacement| {
            before.bookings[&id_of(end)].ride.is_some() && !places_of(end).is_empty()
        };
        let has_other_rules = exchange.is_rebooking || exchange.takes_blocked || only_ends;
        if has_other_rules || exchange.ends.iter().any(reduces_party) {
            return;
        }
        options.bundle = None;
        let channel = options.channel.clone();
        let hold = as_seen(&before.map, body.base().clone().with_options(options).unwrap());
        let cancels = exchange.ends.iter().map(|end| cancel(id_of(end), &places_of(end)));
        let expected = self.last_outcome(before, cancels.chain([hold.clone()]).collect());
        // A batch may not take the places that it frees while a displaced booking could use them.
        if code(&expected) == "NOT_SUPPORTED" {
            return;
        }
        if let Ok(Reply::Held(grant)) = &expected
            && exchange.ends.iter().any(|end| enters_quota(before, end, &channel, grant))
        {
            self.note("hold: refused for a kept place that enters a quota", true);
            return assert_eq!(code(outcome), "NOT_SUPPORTED");
        }
        let places = |outcome: &Outcome| match outcome {
            Ok(Reply::Held(grant)) => Ok((grant.places.clone(), grant.legs)),
            other => Err(code(other)),
        };
        assert_eq!(places(outcome), places(&expected));
        self.note("hold: like a cancel and a hold", outcome.is_ok());
        self.note("hold: refused like a cancel and a hold", outcome.is_err());
        let alone = self.last_outcome(before, vec![hold]);
        let is_limited = ["MAX_PER_BUYER_EXCEEDED", "CLASS_CLOSED"].contains(&code(&alone));
        self.note("hold: needs the old share of a limit", outcome.is_ok() && is_limited);
    }

    /// Runs a batch on a copy of the trip. Returns its refusal, or the reply of its last command.
    fn last_outcome(&self, before: &Before, bodies: Vec<CommandBody>) -> Outcome {
        let command = |(number, body)| Command { id: id(number).into(), body };
        let batch = command((100, CommandBody::Batch((101..).zip(bodies).map(command).collect())));
        let position = LogPosition::from_packed(before.map.position().packed() + 1);
        match before.map.clone().apply(self.rig.now, position, &batch) {
            Ok(Reply::Batch(mut replies)) => Ok(replies.pop().unwrap()),
            Err(Refusal::InBatch { refusal, .. }) => Err(*refusal),
            other => other,
        }
    }

    fn judge_step(
        &mut self,
        before: &Before,
        body: &CommandBody,
        step: &BundleStep,
        outcome: &Outcome,
    ) {
        use BundleAction::{Abort, Begin, Commit, Confirm, Pin};
        let id = step.bundle;
        let part = self.parts[&id].clone();
        let (expected, next) = match (part.stage, &step.action) {
            (stage, Begin(_)) => ("OK", stage),
            (stage @ (Stage::Committed | Stage::Confirmed), Abort { .. }) => {
                ("HOLD_CONFIRMED", stage)
            }
            (_, Abort { .. }) => ("OK", Stage::Aborted),
            (Stage::Aborted, _) => ("HOLD_RELEASED", Stage::Aborted),
            (Stage::Held, Pin(_)) => {
                self.judge_pin(before, id, &part, outcome);
                (code(outcome), if outcome.is_ok() { Stage::Pinned } else { Stage::Held })
            }
            (Stage::Pinned, Commit) => ("OK", Stage::Committed),
            (_, Confirm) => ("OK", Stage::Confirmed),
            (stage, _) => ("OK", stage),
        };
        assert_eq!(code(outcome), expected, "at {:?}", part.stage);
        self.parts.get_mut(&id).unwrap().stage = next;
        self.note("abort: while pinned", part.is_pinned() && next == Stage::Aborted);
        if part.is_pinned() && next == Stage::Confirmed {
            self.judge_confirm(before, id, &part);
        } else {
            promises::assert_step(&before.map, body, self.rig.map());
        }
    }

    fn judge_pin(&self, before: &Before, id: HoldId, part: &ExchangePart, outcome: &Outcome) {
        let revision = |old: &OldBooking| before.bookings.get(&old.id).map(|it| it.revision);
        let has_changed = part.old.iter().any(|old| revision(old) != Some(old.revision));
        let is_contested = part.old.iter().any(|old| self.is_protected(old.id));
        let HoldDetails { hold, ride, .. } = before.map.hold_details(id).unwrap();
        let is_curtailed = ride.is_some_and(|ride| ride.is_displaced || ride.is_shortened());
        let has_expired = hold.state == HoldState::Expired;
        let is_lost = hold.state == HoldState::Released
            || is_curtailed
            || (has_expired && part.form == PartForm::Sharing);
        if has_changed || is_contested || is_lost {
            assert_eq!(outcome.as_ref().ok(), None);
            self.note("pin: the old booking has changed", has_changed);
            self.note("pin: another exchange is pinned", is_contested && !has_changed);
            return;
        }
        // Others may have taken its places or lifted its block.
        let may_fail = (has_expired && part.form == PartForm::Plain) || part.takes_block;
        assert!(may_fail || outcome.is_ok(), "{outcome:?}");
        self.note("pin: after expiry", has_expired && outcome.is_ok());
    }

    fn judge_confirm(&mut self, before: &Before, id: HoldId, part: &ExchangePart) {
        let map = self.rig.map();
        let changes = &self.rig.last_changes;
        for (other, was) in &before.bookings {
            let size = self.bookings.get(other).map_or(0, |it| it.size);
            let Some(old) = part.old.iter().find(|old| old.id == *other) else {
                assert_eq!(size, was.size, "{other}");
                continue;
            };
            assert_eq!(size, old.left, "{other}");
            self.replaced.insert(old.id, old.left);
            let own = changes.iter().filter(|one| one.change.hold == Some(old.id));
            let cancelled = own.clone().find(|one| one.change.kind == ChangeKind::Cancelled);
            for options in [&cancelled.unwrap().options, &map.view().hold_options(old.id)] {
                let successor = options.exchange.as_ref().unwrap().successor.as_ref().unwrap();
                assert_eq!(successor.hold, id.as_bytes());
                assert_eq!(successor.position, map.position().packed());
            }
            self.note("confirm: some of the places", old.left > 0);
            self.note("confirm: a displaced booking", is_displaced(was));
            self.note("confirm: a booking with seat changes", was.segments.len() > 1);
        }
        let own = changes.iter().filter(|one| one.change.hold == Some(id));
        let kinds = Vec::from_iter(own.map(|one| one.change.kind));
        let (situation, expected): (_, &[ChangeKind]) = match part.form {
            PartForm::Plain => ("confirm: plain", &[ChangeKind::Confirmed]),
            PartForm::Sharing => {
                ("confirm: shared places", &[ChangeKind::Held, ChangeKind::Confirmed])
            }
            PartForm::Ending => ("confirm: only ends bookings", &[]),
        };
        assert_eq!(kinds, expected);
        self.note(situation, true);
        self.note("confirm: a blocked seat", part.takes_block);
        if part.form == PartForm::Ending {
            return assert!(!self.bookings.contains_key(&id));
        }
        let [was, is] = [&before.map, map].map(|map| map.hold_details(id).unwrap());
        assert_eq!(is.hold.state, HoldState::Sold);
        assert_eq!((&is.hold.places, is.hold.legs), (&was.hold.places, was.hold.legs));
        let [asked, links] = [was, is].map(|it| it.options.exchange.unwrap());
        assert_eq!((links.is_unconfirmed_part(), &links.replaces), (false, &asked.replaces));
    }

    /// An update ends a part that shares places only with consent, and as its plan says.
    fn judge_update(&self, before: &Before, update: &Update, outcome: &Outcome) {
        if outcome.is_err() {
            return;
        }
        let after = self.rig.map();
        let plan = before.map.preview(update).unwrap();
        plan_check::assert_follows(&plan, update, [&before.map, after]);
        let state = |map: &SeatMap, id: HoldId| map.view().hold(id).map(|hold| hold.state);
        for (&id, part) in self.parts.iter().filter(|(_, part)| part.form != PartForm::Plain) {
            if !state(&before.map, id).is_some_and(HoldState::can_expire) {
                continue;
            }
            let has_ended = state(after, id) != state(&before.map, id);
            let is_listed = plan.moves.iter().any(|one| one.from.hold.id == id);
            assert_eq!(has_ended, is_listed, "{id}");
            if part.form == PartForm::Ending {
                assert!(!has_ended, "{id}");
                continue;
            }
            assert!(!has_ended || update.force || update.displace, "{id}");
            self.note("update: ends a sharing part", has_ended);
            self.note("update: keeps a sharing part", !has_ended);
        }
    }
}
