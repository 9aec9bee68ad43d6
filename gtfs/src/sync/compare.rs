//! Decides the status of each departure.
//!
//! A departure without a trip is opened, unless the fleet has no vehicle for it, a sync finds that
//! it has arrived, the feed is damaged, or it overlaps a trip that stays on sale. One with a trip
//! is compared with it: a sync updates the trip, and a plain import refuses a difference. The
//! operator's own changes are no difference (`day_changes`). A sync changes no trip that is over.

use std::sync::atomic::Ordering;

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code, Problem};
use client_sdk::{Error, OpenTrip, TripView};

use super::changes::{Change, Step};
use super::closures::{Cause, Closure};
use super::day_changes::KeptChanges;
use super::layouts::LayoutChange;
use super::source_key::{KnownVehicle, SourceKey};
use super::stops::StopMatch;
use super::survey::{OnSale, Target};
use super::vehicles::Choice;
use super::{
    Importer, Mode, Outcome, Refusal, Status, classes, day_changes, difference, doubtful,
    has_passed, hash, progress, stops,
};
use crate::TripInstance;

/// How often to plan a change while new bookings keep outdating the plan.
const MAX_ATTEMPTS: usize = 10;

impl Importer<'_> {
    pub(super) async fn import_departure(
        &self,
        index: usize,
        instance: TripInstance,
        target: Target<'_>,
        step: Step,
    ) -> Outcome {
        let instance = &instance;
        let blockers = self.survey.blockers(index);
        let is_skipped = matches!(self.vehicles.choice(instance.trip), Choice::Skip);
        let mut outcome = match target {
            Target::Existing(trip) => self.follow(trip, Some(instance), &blockers, step).await,
            // Nothing is opened, so it does not matter whether another feed sells the departure.
            _ if is_skipped => {
                let mut outcome = Outcome::new(&instance.trip_key);
                outcome.status = Status::Skipped;
                outcome
            }
            // A feed that is renumbered and cut off would put the departure on sale twice.
            Target::New { id, has_rival: true }
                if self.damage.may_be_fragment(&instance.trip_key) =>
            {
                let mut outcome = Outcome::new(&id);
                outcome
                    .leave_unreadable("not opened: it may be the cut-off rest of a trip on sale");
                outcome
            }
            Target::New { id, .. } => {
                let mut outcome = Outcome::new(&id);
                let result = self.add(instance, None, &blockers, &mut outcome).await;
                outcome.with_result(result)
            }
            Target::Conflict(id, refusal) => {
                let mut outcome = Outcome::new(&id);
                outcome.status = Status::Conflict;
                outcome.refuse(refusal);
                outcome
            }
            Target::Unknown(error) => {
                let mut outcome = Outcome::new(&instance.trip_key);
                outcome.details.push("not opened: it may be a trip that cannot be read".into());
                outcome.with_result(Err(error.clone()))
            }
        };
        if outcome.status != Status::Past
            && let Some(repeat) = self.repeats.get(&instance.trip_key).cloned()
        {
            outcome.repeats = Some(repeat.trip);
            outcome.repeated_section = repeat.section;
        }
        outcome.rule = self.import.fleet.and(self.vehicles.rule(instance.trip));
        outcome.outside_range = !self.import.includes(instance.service_date, 0);
        outcome.departed = instance.stops[0].departure_ms.is_some_and(has_passed);
        outcome
    }

    /// Makes a trip match its departure, or cancels it if it has none.
    pub(super) async fn follow(
        &self,
        trip: &OnSale,
        instance: Option<&TripInstance>,
        blockers: &[&OnSale],
        step: Step,
    ) -> Outcome {
        // A buyer has booked between the preview and the change, so a new preview may succeed.
        let outdated =
            |error: &Error| matches!(error.code(), Code::VersionMismatch | Code::BookingsAffected);
        let mut attempts = 1;
        loop {
            let mut outcome = trip.outcome();
            let result = match instance {
                Some(instance) => self.compare(trip, instance, blockers, step, &mut outcome).await,
                None => self.cancel(trip, &mut outcome).await,
            };
            let needs_new_plan = !outcome.applied && result.as_ref().is_err_and(outdated);
            if needs_new_plan && attempts < MAX_ATTEMPTS {
                attempts += 1;
                continue;
            }
            // Departures that overlap this trip wait for its change. A dry run must release them
            // as the sync would, but a check changes nothing in either.
            let would_apply = self.import.mode == Mode::Preview
                && step != Step::Check
                && result.is_ok()
                && outcome.change.is_some();
            if outcome.applied || would_apply {
                trip.synced.store(true, Ordering::Relaxed);
            }
            return outcome.with_result(result);
        }
    }

    /// The trip's present state, unless its id has been opened again since it was matched.
    pub(super) async fn read(&self, trip: &OnSale) -> Result<pb::GetTripResponse, Error> {
        let current = self.client.trip(&trip.id, TripView::default()).await?;
        if current.incarnation != trip.incarnation {
            return Err(Problem::new(Code::TripNotFound, "deleted during the import").into());
        }
        Ok(current)
    }

    /// Handles a departure that is not on sale. It replaces the `withdrawn` trip, if there is one.
    async fn add(
        &self,
        instance: &TripInstance,
        withdrawn: Option<&pb::GetTripResponse>,
        blockers: &[&OnSale],
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        // The cluster keeps no record of archived trips, so a sync would open them again.
        let arrival = instance.stops.last().and_then(|stop| stop.arrival_ms);
        let has_arrived = arrival.is_some_and(has_passed);
        if self.import.mode != Mode::Open && has_arrived {
            outcome.status = Status::Past;
            return Ok(());
        }
        let template = match self.vehicles.choice(instance.trip) {
            Choice::Vehicle(template) => template,
            Choice::Skip => {
                outcome.status = Status::Skipped;
                return Ok(());
            }
            Choice::NoRule => {
                outcome.status = Status::NoRule;
                outcome.details.push(instance.title.to_string());
                outcome.refuse(Refusal::NoRule);
                return Ok(());
            }
        };
        if let Some(cause) = self.damage.of_times() {
            outcome.leave_unreadable(cause);
            return Ok(());
        }
        let rules = withdrawn.and_then(|trip| trip.rules);
        let mut wanted = self.request(&TripId::new(&outcome.trip)?, instance, rules);
        wanted.layout.clone_from(template.layout);
        outcome.status = Status::New;
        if outcome.trip != instance.trip_key {
            outcome.details.push(format!("id in the feed: {}", instance.trip_key));
        }
        if !blockers.is_empty() {
            hold_back(blockers, outcome);
            return Ok(());
        }
        if let Some(old) = withdrawn {
            outcome.details.push("runs again, with the import's layout".into());
            outcome.allocations =
                classes::losses_to_new_trip(&old.classes, template.classes, "the reopened trip");
        }
        let vehicle = self.vehicle_of(instance);
        let key = SourceKey::new(self.import.feed, instance, &wanted.stops, vehicle, false);
        let closures = self.closures_of(instance);
        self.open(wanted, template, key, &closures, withdrawn.is_some(), outcome).await
    }

    async fn compare(
        &self,
        trip: &OnSale,
        instance: &TripInstance,
        blockers: &[&OnSale],
        step: Step,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let template = self.vehicles.choice(instance.trip).template();
        outcome.outside_fleet = template.is_none() && !trip.cancelled;
        let mut feed_stops = stops::to_wire(instance);
        let vehicle = self.vehicle_of(instance);
        let key = SourceKey::new(self.import.feed, instance, &feed_stops, vehicle, false);
        let mut closures = self.closures_of(instance);
        let only_opens = self.import.mode == Mode::Open;
        let definition = || hash(&(&instance.title, &feed_stops, &key));
        // The definition does not show a vehicle that the operator has swapped.
        let may_undo_swap = self.import.discard_changes;
        let is_in_doubt = !closures.is_empty() || !trip.closed.is_empty() || template.is_none();
        if !only_opens && !may_undo_swap && !is_in_doubt && trip.definition == Some(definition()) {
            outcome.status = Status::Unchanged;
            return Ok(());
        }
        let mut current = self.read(trip).await?;
        if current.cancelled {
            // Only a trip that a sync has cancelled without any sales may open again.
            let may_reopen = SourceKey::of(&current).is_some_and(|key| key.withdrawn);
            if may_reopen {
                return self.add(instance, Some(&current), blockers, outcome).await;
            }
            outcome.status = Status::Cancelled;
            return Ok(());
        }
        // An interrupted import has opened the trip. It must not go on sale without its class
        // limits.
        let is_pending = classes::are_pending(current.rules);
        let classes = template.map(|it| it.classes).unwrap_or_default();
        if is_pending && classes.is_empty() {
            outcome.status = Status::Changed;
            outcome.refuse(Refusal::NeedsClasses);
            return Ok(());
        }
        if is_pending && self.import.mode != Mode::Preview {
            self.set_classes(&trip.id, classes).await?;
        }
        // A plain import also completes a trip that was never on sale.
        let only_opens = only_opens && !is_pending;
        // Other ids alone are no reason for a plain import to refuse a trip.
        let compares_ids = !only_opens;
        let mut recognized = self.stop_index.recognize(&current, Some(&feed_stops));
        let mut wanted = self.request(&trip.id, instance, current.rules);
        difference::keep_equivalent_names(&current, &mut wanted);
        // A plain import gives no key to a trip that lacks one, so nothing would end a change.
        let stores_keys = compares_ids || trip.has_key;
        let kept = if stores_keys {
            self.keep_changes(&current, &recognized, &mut wanted)
        } else {
            KeptChanges::default()
        };
        outcome.kept_changes = kept.lines;
        outcome.may_be_feed_changes = kept.are_unconfirmed && self.import.previous.is_none();
        let damage = self.damage.of_update(&key.trip, &recognized, &wanted);
        let stored_stops = current.stops.clone();
        if !compares_ids {
            stops::clear_ids(&mut current.stops);
            stops::clear_ids(&mut recognized);
            stops::clear_ids(&mut wanted.stops);
        }
        let matched = self.match_stops(&current, &recognized, &wanted);
        matched.keep_expected_times(&current.stops, &mut wanted.stops);
        let past_departures = self.keep_past_departures(&current, &mut wanted, &matched).await?;
        outcome.kept_changes.extend(past_departures);
        let layout = if only_opens {
            LayoutChange::keep(KnownVehicle::of(&current))
        } else {
            self.compare_vehicle(&trip.id, &current, instance, outcome).await?
        };
        closures.extend(layout.closure);
        // Ends that the sync closes for a moment must not pass for the operator's change later.
        if step != Step::Whole {
            // The operator's changes can give a stop another index than it has in the feed.
            let ends = matched.new_ends(&current.stops, &wanted.stops).into_iter();
            let ends = ends.filter_map(|at| stops::find_visit(&feed_stops, &wanted.stops[at]));
            let ends = Vec::from_iter(ends);
            stops::close(&mut feed_stops, &ends);
        }
        let is_unconfirmed = kept.are_unconfirmed;
        let key =
            SourceKey::new(self.import.feed, instance, &feed_stops, layout.known, is_unconfirmed);
        let key = if compares_ids { Some(key) } else { None };
        let change = Change { wanted, matched, key, swap: layout.swap };
        outcome.details = self.differences(&current, &change);
        if only_opens {
            outcome.details.extend(self.other_transport(&current, instance));
        }

        if outcome.details.is_empty() {
            outcome.status = Status::Unchanged;
            if only_opens && let Some(template) = template {
                let mut original = change.wanted.stops(stored_stops);
                original.layout.clone_from(template.layout);
                return self.check_layout(original, outcome).await;
            }
            // The next sync needs the baseline of this feed, even if the trip stays as it is.
            if !only_opens && step == Step::Whole && damage.is_none() {
                self.close(&trip.id, &current, change.key, &closures, outcome).await?;
            }
            return Ok(());
        }
        if !only_opens && !is_pending && progress::is_over(&current, instance) {
            trip.leave_as_over(outcome);
            return Ok(());
        }
        outcome.status = Status::Changed;
        // The difference may only be rows that the feed has lost.
        if let Some(cause) = damage {
            outcome.leave_unreadable(cause);
            return Ok(());
        }
        if only_opens {
            outcome.refuse(Refusal::Differs);
            return Ok(());
        }
        outcome.allocations.clone_from(&trip.lost_classes);
        self.update_or_close(&current, change, closures, blockers, step, outcome).await
    }

    /// Applies a change. If it has to wait, the rides that it affects go off sale.
    async fn update_or_close(
        &self,
        current: &pb::GetTripResponse,
        change: Change<'_>,
        mut closures: Vec<Closure>,
        blockers: &[&OnSale],
        step: Step,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let Change { wanted, matched, swap, .. } = &change;
        let trip = wanted.trip.clone();
        let swaps = swap.is_some();
        let pending =
            doubtful::pending(&current.stops, &wanted.stops, matched, swaps, &outcome.details);
        let closing = self.closing(current, &wanted.stops, &closures);
        let is_guessed = closing.find(Cause::Guess).is_some_and(|it| it.stops.is_empty());
        // The other steps put no new part on sale, so they need not wait for another trip.
        let would_sell_twice = step == Step::Whole && !blockers.is_empty();
        if is_guessed {
            outcome.refuse(Refusal::Guessed);
        } else if would_sell_twice {
            outcome.allocations.clear();
            hold_back(blockers, outcome);
        } else {
            self.update(current, change, closing, step, outcome).await?;
        }
        if outcome.error.is_none() {
            return Ok(());
        }
        closures.push(pending);
        self.close(&trip, current, None, &closures, outcome).await
    }

    /// Puts the operator's changes into `wanted`, unless the import discards them.
    pub(super) fn keep_changes(
        &self,
        current: &pb::GetTripResponse,
        recognized: &[pb::Stop],
        wanted: &mut OpenTrip,
    ) -> KeptChanges {
        if self.import.discard_changes {
            return KeptChanges::default();
        }
        let matched = self.match_stops(current, recognized, wanted);
        let key = SourceKey::or_from_id(self.import.feed, current);
        day_changes::keep(current, &key, &self.previous, wanted, &matched)
    }

    fn match_stops(
        &self,
        current: &pb::GetTripResponse,
        recognized: &[pb::Stop],
        wanted: &OpenTrip,
    ) -> StopMatch {
        let rename = self.import.rename_stops;
        StopMatch::new(&current.stops, recognized, &wanted.stops, &self.stop_names, rename)
    }

    /// One line for each difference. Those in stored ids and coordinates are named only if nothing
    /// else shows that the trip needs an update.
    fn differences(&self, current: &pb::GetTripResponse, change: &Change<'_>) -> Vec<String> {
        let Change { wanted, matched, key, swap } = change;
        let mut lines = difference::describe(current, wanted, matched);
        if let Some(template) = swap {
            lines.push(format!("vehicle: {}", template.layout.name));
        }
        if let Some(key) = key {
            lines.extend(difference::describe_key(current, key));
        }
        if lines.is_empty() && current.stops != wanted.stops {
            lines.push("stop ids added".into());
        }
        if lines.is_empty()
            && let Some(key) = key
        {
            lines.extend(difference::describe_stored(current, key));
        }
        if current.source != self.import.source {
            lines.push("feed id added".into());
        }
        lines
    }

    /// The departure as a trip, without a layout.
    pub(super) fn request(
        &self,
        trip: &TripId,
        instance: &TripInstance,
        rules: Option<pb::SaleRules>,
    ) -> OpenTrip {
        let mut base = rules.unwrap_or_default();
        if classes::are_pending(rules) {
            base.sale_opens_at_ms = 0;
        }
        OpenTrip::with_wire_layout(trip, pb::Layout::default())
            .title(&*instance.title)
            .stops(stops::to_wire(instance))
            .rules((self.import.rules)(base))
    }
}

/// Refuses a departure that would be on sale twice.
fn hold_back(blockers: &[&OnSale], outcome: &mut Outcome) {
    let lines = blockers.iter().map(|trip| format!("overlaps {}, which stays on sale", trip.id));
    outcome.details.splice(..0, lines);
    let is_foreign = blockers.iter().any(|trip| trip.owner.is_foreign());
    outcome.status = if is_foreign { Status::Conflict } else { Status::Ambiguous };
    outcome.refuse(if is_foreign { Refusal::OtherFeed } else { Refusal::Overlaps });
}
