//! Previews and applies changes. A change fails if it would affect other bookings than it listed.
//!
//! Each change first lists what it affects. Then the first rule that applies decides:
//!
//! 1. A dry run applies nothing.
//! 2. With a plan, a change that differs from its dry run is refused.
//! 3. A change that takes from a booking or an allocation is refused without consent.
//! 4. The change is sent, on the condition that the trip is still as it was listed.
//!
//! For example, a trip runs from Central over Riverside to Coast, and seat 1A is booked to Coast. A
//! feed that makes the trip 5 minutes later lists 1A as retimed, and is applied. A feed that ends
//! the trip at Riverside shortens the ride, so it needs `--shorten-rides`, `--displace` or
//! `--force`. The booking then ends at Riverside, and keeps its seat.

use std::collections::HashSet;

use client_sdk::ids::TripId;
use client_sdk::pb;
use client_sdk::{CancelTrip, DeleteTrip, Error, OpenTrip, UpdateTrip};
use futures::TryStreamExt as _;

use super::closures::{Cause, Closing, Closure, Marks};
use super::progress::{has_arrived, has_past_departures};
use super::source_key::SourceKey;
use super::stops::StopMatch;
use super::survey::OnSale;
use super::vehicles::Template;
use super::{Importer, Mode, Outcome, Refusal, Status, classes, doubtful, effects, hash, stops};

/// How much of an update to apply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Nothing, but the outcome says whether the update would be refused.
    Check,
    /// The update, without boarding or alighting on a new start or end of the trip.
    WithClosedEnds,
    Whole,
}

/// What a trip on sale is to become.
pub(super) struct Change<'a> {
    /// Its title, stops and rules.
    pub(super) wanted: OpenTrip,
    pub(super) matched: StopMatch,
    /// `None` for a plain import, which changes no trip.
    pub(super) key: Option<SourceKey>,
    /// Its new vehicle.
    pub(super) swap: Option<&'a Template<'a>>,
}

impl Importer<'_> {
    /// Whether to apply a change, and otherwise records why not. A change `needs_consent` if it
    /// takes from bookings or allocations.
    fn approve(&self, needs_consent: bool, outcome: &mut Outcome) -> bool {
        if self.import.ends_bookings() {
            outcome.end_forced_bookings();
        }
        if self.import.mode == Mode::Preview {
            return false;
        }
        // With a plan, consent covers only what the operator has reviewed.
        let differs_from_plan = self.import.plan.is_some_and(|plan| !plan.allows(outcome));
        // A feed can be wrong, and a later one does not bring back a cancelled trip's places.
        let lacks_consent = needs_consent && !self.import.displace && !self.import.force;
        if differs_from_plan {
            outcome.refuse(Refusal::Outdated);
        } else if lacks_consent {
            outcome.refuse(Refusal::BookingsAffected);
        }
        outcome.error.is_none()
    }

    /// Opens a trip. If it `replaces` a cancelled one, that is deleted first.
    pub(super) async fn open(
        &self,
        mut wanted: OpenTrip,
        template: &Template<'_>,
        mut key: SourceKey,
        closures: &[Closure],
        replaces: bool,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        outcome.change = Some(hash(&(self.hash_of(&wanted), template.hash)));
        let needs_consent = !outcome.allocations.is_empty();
        let is_approved = self.approve(needs_consent, outcome);
        let closing = self.closing(&pb::GetTripResponse::default(), &wanted.stops, closures);
        if outcome.error.is_none() {
            outcome.closed = closing.closed;
        }
        if !is_approved {
            return Ok(());
        }
        key.marks = closing.marks;
        let trip = wanted.trip.clone();
        let source = self.import.source;
        let rules = wanted.rules;
        // The trip must refuse holds until it has its class limits.
        let has_classes = !template.classes.is_empty();
        if has_classes {
            wanted.rules = classes::pending_rules(rules);
        }
        if replaces {
            self.client.delete_trip(DeleteTrip::new(&trip)).await?;
        }
        let request = wanted.source(source).source_key(key.encode());
        self.client.open_trip_with(request.suspensions(closing.suspend)).await?;
        if has_classes {
            self.start_sale(&trip, rules, template.classes).await?;
        }
        outcome.applied = true;
        Ok(())
    }

    /// Updates a trip and lists the bookings that it affects.
    pub(super) async fn update(
        &self,
        current: &pb::GetTripResponse,
        Change { mut wanted, matched, key, swap }: Change<'_>,
        closing: Closing,
        step: Step,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let vehicle = swap.map(|template| template.hash);
        let change = hash(&(self.hash_of(&wanted), current.incarnation, &matched.indexes, vehicle));
        if step != Step::Whole {
            let ends = matched.new_ends(&current.stops, &wanted.stops);
            stops::close(&mut wanted.stops, &ends);
        }
        let has_other_rules = current.rules != Some(wanted.rules);
        let rules = has_other_rules.then(|| pb::TripUpdate::of_all_rules(wanted.rules));
        let update = pb::TripUpdate {
            rename_stops: matched.by_position,
            title: Some(wanted.title.clone()),
            stops: matched.for_update(&current.stops, &wanted.stops),
            source: Some(self.import.source),
            source_key: key.map(|key| SourceKey { marks: closing.marks, ..key }.encode()),
            suspend: closing.suspend.clone(),
            resume: closing.resume.clone(),
            layout: swap.map(|template| template.layout.clone()),
            // The trip can leave another stop after it was compared.
            keep_past_departures: has_past_departures(current),
            shorten_rides: self.import.shorten_rides,
            ..rules.unwrap_or_default()
        };
        let preview = self.client.preview_update(&wanted.trip, &update).await?;
        let guessed = closing.find(Cause::Guess).map(|it| &it.stops[..]).unwrap_or_default();
        let guessed = Vec::from_iter(wanted.stops.iter().filter(|it| guessed.contains(&it.name)));
        // The passengers would be told a time that the feed does not have.
        if doubtful::retimes_at(&preview.retimings, &guessed) {
            outcome.refuse(Refusal::Guessed);
            return Ok(());
        }
        outcome.change = Some(change);
        outcome.kept = preview.kept;
        outcome.allocations.extend(effects::losses(&preview));
        let carried = preview.classes.iter().filter_map(|it| it.new_class.as_ref());
        outcome.details.extend(carried.map(|it| classes::describe_legs(it, &wanted.stops)));
        for change in preview.moves {
            let list = match effects::is_only_shortened(&change) {
                true => &mut outcome.shortened,
                false => &mut outcome.bookings,
            };
            list.push(effects::moved(change, &wanted.stops));
        }
        for (what, count) in [
            ("shortened rides", preview.shortened),
            ("displaced bookings that get their places", preview.seated),
            ("displaced bookings", preview.displaced),
        ] {
            if count > 0 {
                outcome.details.insert(0, format!("{what}: {count}"));
            }
        }
        outcome.retimed = preview.retimings.into_iter().map(effects::retimed).collect();
        outcome.drop_waitlist(preview.waitlist_dropped);
        let names = matched.new_names(&current.stops, &wanted.stops);
        if !names.is_empty() {
            let holds = self.holds(&wanted.trip).await?;
            let listed: HashSet<_> = outcome.bookings.iter().map(|it| &it.hold).collect();
            let all =
                holds.into_iter().filter_map(|hold| effects::renamed(hold, &current.stops, &names));
            outcome.renamed = all.filter(|it| !listed.contains(&it.hold)).collect();
        }
        // Bookings would lose a stop, so the operator must learn if it is only renamed.
        if preview.unfit > 0 {
            for &(old, new) in &matched.possible_renames {
                let old = &current.stops[old].name;
                let new = &wanted.stops[new].name;
                outcome.details.push(format!("{new}: another stop, or a new name of {old}"));
                outcome.may_be_renamed = true;
            }
        }
        outcome.may_be_shortened = preview.only_shortened > 0;
        let has_losses = preview.unfit > 0 || preview.shrunk > 0;
        let needs_consent = has_losses || !outcome.allocations.is_empty();
        // A check needs the refusal too.
        let is_approved = self.approve(needs_consent, outcome);
        if outcome.error.is_none() {
            outcome.closed = closing.closed;
        }
        if !is_approved || step == Step::Check {
            return Ok(());
        }
        // The update can carry the old ids, which make the node pair the stops. The feed's ids
        // follow.
        let lacks_ids = update.stops != wanted.stops;
        let request = UpdateTrip::new(&wanted.trip, update)
            .displace(has_losses && self.import.displace)
            .force(has_losses && self.import.ends_bookings())
            .if_plan(preview.plan_id);
        self.client.update_trip(request).await?;
        outcome.applied = true;
        if lacks_ids {
            self.set_ids(&wanted.trip, wanted.stops).await?;
        }
        Ok(())
    }

    async fn holds(&self, trip: &TripId) -> Result<Vec<pb::GetHoldResponse>, Error> {
        let request = pb::ListHoldsRequest { trip_id: trip.to_string(), ..Default::default() };
        self.client.list_holds(request).try_collect().await
    }

    /// Stores the ids of the stops that a trip already has.
    async fn set_ids(&self, trip: &TripId, stops: Vec<pb::Stop>) -> Result<(), Error> {
        let update = pb::TripUpdate { stops, rename_stops: true, ..Default::default() };
        self.client.update_trip(UpdateTrip::new(trip, update)).await.map(drop)
    }

    fn hash_of(&self, wanted: &OpenTrip) -> u64 {
        hash(&(&wanted.title, &wanted.stops, wanted.rules, self.import.source))
    }

    /// Cancels a trip and lists its holds, bookings and allocations.
    pub(super) async fn cancel(&self, trip: &OnSale, outcome: &mut Outcome) -> Result<(), Error> {
        let current = self.read(trip).await?;
        if current.cancelled {
            outcome.status = Status::Ignored;
            return Ok(());
        }
        // It may have arrived since the survey.
        if has_arrived(&current) {
            trip.leave_as_over(outcome);
            return Ok(());
        }
        outcome.status = Status::Vanished;
        outcome.change = Some(current.incarnation);
        outcome.allocations = [effects::allocations(&current), trip.lost_classes.clone()].concat();
        let progress = current.progress.clone().unwrap_or_default();
        let holds = self.holds(&trip.id).await?.into_iter();
        outcome.bookings = holds.map(|hold| effects::cancelled(hold, &progress)).collect();
        let trip_id = trip.id.to_string();
        let request = pb::ListWaitlistRequest { trip_id, page_size: 1, ..Default::default() };
        outcome.drop_waitlist(self.client.list_waitlist_page(request).await?.length);
        let is_approved = self.approve(outcome.affects_sales(), outcome);
        if outcome.error.is_some() {
            let reason = "the timetable no longer has it, and its cancellation waits for consent";
            return self.close_unmatched(trip, reason.into(), outcome).await;
        }
        outcome.closed.clear();
        if !is_approved {
            return Ok(());
        }
        // A sale that the operator has stopped must not start again with a later feed.
        let is_stopped = current.closed || current.frozen;
        let may_reopen = !outcome.affects_sales() && !is_stopped;
        let version = self.mark_withdrawn(&trip.id, &current, may_reopen).await?;
        let keeps_bookings = outcome.bookings.iter().any(|booking| !booking.ends);
        let request = CancelTrip::new(&trip.id).displace(keeps_bookings).if_version(version);
        self.client.cancel_trip(request.if_incarnation(current.incarnation)).await?;
        outcome.applied = true;
        Ok(())
    }

    /// Returns the trip's version afterwards.
    async fn mark_withdrawn(
        &self,
        trip: &TripId,
        current: &pb::GetTripResponse,
        withdrawn: bool,
    ) -> Result<u64, Error> {
        let key = SourceKey::or_from_id(self.import.feed, current);
        if key.withdrawn == withdrawn {
            return Ok(current.version);
        }
        let source_key = Some(SourceKey { withdrawn, marks: Marks::default(), ..key }.encode());
        let request = UpdateTrip::new(trip, pb::TripUpdate { source_key, ..Default::default() });
        Ok(self.client.update_trip(request.if_version(current.version)).await?.version)
    }
}
