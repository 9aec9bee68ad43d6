//! Previews and applies changes. A change fails if it would affect other bookings than it listed.
//!
//! Each change first lists what it affects. Then the first rule that applies decides:
//!
//! 1. A dry run applies nothing.
//! 2. With a plan, a change that differs from its dry run is refused.
//! 3. A change that ends a booking or takes from an allocation is refused without `--force`.
//! 4. The change is sent, on the condition that the trip is still as it was listed.
//!
//! For example, a trip runs from Central over Riverside to Coast, and seat 1A is booked to Coast. A
//! feed that makes the trip 5 minutes later lists 1A as retimed, and is applied. A feed that ends
//! the trip at Riverside would end the booking, so it needs `--force`. With `--shorten-rides`,
//! the booking ends at Riverside instead, and keeps its seat.

use std::collections::{HashMap, HashSet};

use client_sdk::ids::TripId;
use client_sdk::pb;
use client_sdk::{CancelTrip, DeleteTrip, Error, OpenTrip, UpdateTrip};
use futures::TryStreamExt as _;

use super::difference::time;
use super::progress::has_past_departures;
use super::source_key::SourceKey;
use super::stops::StopMatch;
use super::survey::OnSale;
use super::vehicles::Template;
use super::{
    AffectedBooking, Importer, Mode, Outcome, Refusal, Status, classes, has_passed, hash, stops,
};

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
    /// ends bookings or shrinks allocations.
    fn approve(&self, needs_consent: bool, outcome: &mut Outcome) -> bool {
        if self.import.mode == Mode::Preview {
            return false;
        }
        // With a plan, `--force` consents only to what the operator has reviewed.
        let differs_from_plan = self.import.plan.is_some_and(|plan| !plan.allows(outcome));
        // Ended bookings are never restored.
        let lacks_consent = needs_consent && !self.import.force;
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
        key: &SourceKey,
        replaces: bool,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        outcome.change = Some(hash(&(self.hash_of(&wanted), template.hash)));
        let needs_consent = !outcome.allocations.is_empty();
        let is_approved = self.approve(needs_consent, outcome);
        if !is_approved {
            return Ok(());
        }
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
        self.client.open_trip_with(wanted.source(source).source_key(key.encode())).await?;
        if has_classes {
            self.start_sale(&trip, rules, template.classes).await?;
        }
        outcome.applied = true;
        Ok(())
    }

    /// Updates a trip and lists the bookings that end or are retimed.
    pub(super) async fn update(
        &self,
        current: &pb::GetTripResponse,
        Change { mut wanted, matched, key, swap }: Change<'_>,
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
            source_key: key.map(|key| key.encode()),
            layout: swap.map(|template| template.layout.clone()),
            // The trip can leave another stop after it was compared.
            keep_past_departures: has_past_departures(current),
            shorten_rides: self.import.shorten_rides,
            ..rules.unwrap_or_default()
        };
        let preview = self.client.preview_update(&wanted.trip, &update).await?;
        outcome.change = Some(change);
        outcome.kept = preview.kept;
        outcome.allocations.extend(losses(&preview));
        let carried = preview.classes.iter().filter_map(|it| it.new_class.as_ref());
        outcome.details.extend(carried.map(|it| classes::describe_legs(it, &wanted.stops)));
        for change in preview.moves {
            match change.new_legs.filter(|_| change.shortened) {
                Some(legs) => {
                    let end = &wanted.stops[legs.to as usize];
                    outcome.shortened.push(shortened(change, end));
                }
                None => outcome.bookings.push(moved(change)),
            }
        }
        if preview.shortened > 0 {
            outcome.details.insert(0, format!("shortened rides: {}", preview.shortened));
        }
        outcome.retimed = preview.retimings.into_iter().map(retimed).collect();
        outcome.drop_waitlist(preview.waitlist_dropped);
        let names = matched.new_names(&current.stops, &wanted.stops);
        if !names.is_empty() {
            let holds = self.holds(&wanted.trip).await?;
            let listed: HashSet<_> = outcome.bookings.iter().map(|it| &it.hold).collect();
            let all = holds.into_iter().filter_map(|hold| renamed(hold, &current.stops, &names));
            outcome.renamed = all.filter(|it| !listed.contains(&it.hold)).collect();
        }
        // Bookings would end, so the operator must learn if `--rename-stops` could keep them.
        if preview.unfit > 0 {
            for &(old, new) in &matched.possible_renames {
                let old = &current.stops[old].name;
                let new = &wanted.stops[new].name;
                outcome.details.push(format!("{new}: another stop, or a new name of {old}"));
                outcome.may_be_renamed = true;
            }
        }
        // The same goes for `--shorten-rides`.
        if preview.unfit > 0 && !update.shorten_rides {
            let shortening = pb::TripUpdate { shorten_rides: true, ..update.clone() };
            let other = self.client.preview_update(&wanted.trip, &shortening).await?;
            outcome.may_be_shortened = other.shortened > 0;
        }
        let ends = preview.unfit > 0 || preview.shrunk > 0;
        let needs_consent = ends || !outcome.allocations.is_empty();
        // A check needs the refusal too.
        let is_approved = self.approve(needs_consent, outcome);
        if !is_approved || step == Step::Check {
            return Ok(());
        }
        // The update can carry the old ids, which make the node pair the stops. The feed's ids
        // follow.
        let lacks_ids = update.stops != wanted.stops;
        let request = UpdateTrip::new(&wanted.trip, update).force(ends).if_plan(preview.plan_id);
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

    /// Stores a key that differs in nothing that concerns the operator or a buyer.
    pub(super) async fn store_key(&self, trip: &TripId, key: &SourceKey) -> Result<(), Error> {
        let update = pb::TripUpdate { source_key: Some(key.encode()), ..Default::default() };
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
        outcome.status = Status::Vanished;
        outcome.change = Some(current.incarnation);
        outcome.allocations = [allocations(&current), trip.lost_classes.clone()].concat();
        let ended = |hold| AffectedBooking::new(hold, "ends with the trip".into());
        outcome.bookings = self.holds(&trip.id).await?.into_iter().map(ended).collect();
        let trip_id = trip.id.to_string();
        let request = pb::ListWaitlistRequest { trip_id, page_size: 1, ..Default::default() };
        outcome.drop_waitlist(self.client.list_waitlist_page(request).await?.length);
        let is_approved = self.approve(outcome.affects_sales(), outcome);
        if !is_approved {
            return Ok(());
        }
        // A sale that the operator has stopped must not start again with a later feed.
        let is_stopped = current.closed || current.frozen;
        let may_reopen = !outcome.affects_sales() && !is_stopped;
        let version = self.mark_withdrawn(&trip.id, &current, may_reopen).await?;
        let request = CancelTrip::new(&trip.id).if_version(version);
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
        let source_key = Some(SourceKey { withdrawn, ..key }.encode());
        let request = UpdateTrip::new(trip, pb::TripUpdate { source_key, ..Default::default() });
        Ok(self.client.update_trip(request.if_version(current.version)).await?.version)
    }
}

/// The blocks and unreleased channels that would end with a trip.
pub(super) fn allocations(trip: &pb::GetTripResponse) -> Vec<String> {
    let channels = trip
        .channels
        .iter()
        .filter(|it| it.release_at_ms == 0 || !has_passed(it.release_at_ms.cast_signed()));
    let channels = channels.map(|it| loss(&it.name, it.quota.max(it.seats.len() as u32), 0));
    let mut losses = Vec::from_iter(channels);
    let blocked = trip.totals.unwrap_or_default().blocked;
    if blocked > 0 {
        losses.push(loss("", blocked, 0));
    }
    losses
}

/// What an update takes away besides bookings.
fn losses(preview: &pb::PreviewUpdateResponse) -> impl Iterator<Item = String> {
    let classes = preview.classes.iter().filter(|it| it.needs_force).flat_map(|it| &it.old_class);
    let units = preview.units.iter().filter(|it| it.needs_force).flat_map(|it| &it.hold);
    let parties = preview.waitlist.iter().filter(|it| it.needs_force).map(|it| {
        format!("waiting party of {} (buyer {:?}): {}", it.quantity, it.buyer_id, it.drop_reason)
    });
    let allocations = preview.allocations.iter().filter_map(shrunk);
    allocations
        .chain(classes.map(|it| format!("limits of class {}: lost", it.name)))
        .chain(units.map(|it| format!("party in {}: loses its own unit", it.seats.join(" "))))
        .chain(parties)
}

fn shrunk(change: &pb::AllocationChange) -> Option<String> {
    if change.new_places >= change.places {
        return None;
    }
    Some(loss(&change.channel, change.places, change.new_places))
}

fn loss(channel: &str, before: u32, after: u32) -> String {
    match channel {
        "" => format!("blocked places: {after} (was {before})"),
        name => format!("places of channel {name}: {after} (was {before})"),
    }
}

fn moved(change: pb::Move) -> AffectedBooking {
    let reason = match change.unfit_reason.as_str() {
        "" if change.ride_over => "its ride is over, so it gets no other place".to_owned(),
        "" if change.joined => "no longer changes to these seats".to_owned(),
        "" if change.new_seats.is_empty() => format!("moves to {}", change.new_zones.join(", ")),
        "" => format!("moves to {}", change.new_seats.join(" ")),
        why => format!("ends with the update: {why}"),
    };
    AffectedBooking::new(change.hold.unwrap_or_default(), reason)
}

fn shortened(change: pb::Move, end: &pb::Stop) -> AffectedBooking {
    let mut reason = format!("shortened to {}", end.name);
    if !change.same_seats && !change.new_seats.is_empty() {
        reason = format!("{reason}, and moves to {}", change.new_seats.join(" "));
    }
    AffectedBooking::new(change.hold.unwrap_or_default(), reason)
}

/// `None` if the hold neither starts nor ends at a stop that gets one of the new `names`.
fn renamed(
    hold: pb::GetHoldResponse,
    stops: &[pb::Stop],
    names: &HashMap<usize, &str>,
) -> Option<AffectedBooking> {
    let legs = hold.legs?;
    let ends = [("boards", legs.from as usize), ("alights", legs.to as usize)];
    let parts = Vec::from_iter(ends.into_iter().filter_map(|(what, at)| {
        names.get(&at).map(|name| format!("{what} at {name} (was {})", stops[at].name))
    }));
    if parts.is_empty() {
        return None;
    }
    Some(AffectedBooking::new(hold, parts.join(", ")))
}

fn retimed(change: pb::Retiming) -> AffectedBooking {
    let times = [
        ("departs", change.departure_ms, change.new_departure_ms),
        ("arrives", change.arrival_ms, change.new_arrival_ms),
    ];
    let changed = times.into_iter().filter(|(_, old, new)| old != new);
    let parts = changed.map(|(what, old, new)| format!("{what} {} (was {})", time(new), time(old)));
    AffectedBooking::new(change.hold.unwrap_or_default(), Vec::from_iter(parts).join(", "))
}
