//! Turns an edit of a cart into commands.
//!
//! Added places are new holds. The cluster cannot release a part of a hold, so a hold that loses a
//! place is released, and its other places are held again in the same batch.

use std::sync::Arc;

use base::error::{Error, Result};
use base::ids;
use base::time::Time;
use client_sdk::ids::{HoldId, Legs};
use client_sdk::pb::pipeline_command::Command;
use client_sdk::{new_command_id, pb};

use super::cart::Cart;
use super::edit::{Edit, PickerBest};
use super::places::{CartHold, Place, place_id};
use super::terms::Terms;
use super::tokens::{Position, StoredPlace, ms_until};
use super::updates::terms_outdated;
use crate::app::App;
use crate::inventory::cache::ReadQuery;
use crate::inventory::holds::{HoldRequest, wire_id};
use crate::inventory::names::{NamesId, names_changed};
use crate::inventory::seating::Directory;

/// The cluster's limit for one batch.
const MAX_COMMANDS: usize = 64;

pub(super) struct Batch<'a> {
    edit: &'a Edit,
    fingerprint: &'a str,
    /// What the terms, the cart and the directory refer to. Every hold requires it.
    names_id: Option<NamesId>,
    /// Has the seats to add.
    directory: Arc<Directory>,
    commands: Vec<Command>,
    /// The holds that the commands create, and their places.
    holds: Vec<HoldId>,
    places: Vec<StoredPlace>,
}

/// A place that stays, with its present hold.
type Kept<'a> = (&'a CartHold, &'a Place);

/// A retry has the same hold ids.
pub(super) fn hold_id(fingerprint: &str, index: usize) -> HoldId {
    ids::derive(&[fingerprint, &index.to_string()]).into()
}

impl<'a> Batch<'a> {
    pub(super) async fn new(
        app: &App,
        cart: &Cart,
        edit: &'a Edit,
        fingerprint: &'a str,
    ) -> Result<Self> {
        let id = &edit.trip;
        let terms = &cart.token.terms;
        // The terms may have been replaced since the request arrived.
        terms.index_of(id.as_str())?;
        let trip = cart.token.trip(id.as_str())?;
        let rules = trip.rules.unwrap_or_default();
        let names_id = NamesId::from_wire(trip.names_id);
        NamesId::check(edit.if_names, names_id)?;
        let mut legs = None;
        let on_trip = cart.holds.iter().filter(|it| it.is_held() && it.hold.trip_id == id.as_str());
        let held = Vec::from_iter(on_trip);
        let removed = removed_places(cart, &held, edit)?;
        if edit.added() > 0 {
            let asked = edit.legs.map_or_else(ReadQuery::default, ReadQuery::of_legs);
            legs = terms.permit(id.as_str(), asked)?.1.legs()?;
            app.auth.credentials.ensure_trip_active(id)?;
            let on_trip: u32 = held.iter().map(|hold| hold.places.len() as u32).sum();
            let size = u64::from(on_trip) - removed.len() as u64 + edit.added();
            terms.check_limit(size, cart.size() - on_trip)?;
        }
        let names = Vec::from_iter(edit.seats.iter().map(|(name, _)| name));
        let directory = match names.is_empty() {
            true => Arc::default(),
            false => {
                Directory::with_seats(app, id, &trip, &names, 0).await?.ok_or_else(names_changed)?.0
            }
        };
        check_offer(terms, edit, &directory)?;
        let holds = Default::default();
        let mut batch = Self {
            edit,
            fingerprint,
            names_id,
            directory,
            commands: Default::default(),
            holds,
            places: Default::default(),
        };
        batch.remove(&trip, &held, &removed);
        // Not beyond the token, so that removing and adding a place cannot outlast it.
        let ttl_ms = rules.default_hold_ttl_ms.min(ms_until(cart.token.row.expires_at));
        batch.add(terms, legs, ttl_ms.max(rules.min_hold_ttl_ms))?;
        if batch.commands.len() > MAX_COMMANDS && !batch.holds.is_empty() {
            let reason = format!("one change can release and create {MAX_COMMANDS} holds at most");
            return Err(Error::invalid("remove", reason));
        }
        Ok(batch)
    }

    fn remove(&mut self, trip: &pb::GetTripResponse, held: &[&CartHold], removed: &[&Place]) {
        let rules = trip.rules.unwrap_or_default();
        let is_removed = |place: &Place| removed.iter().any(|it| it.id == place.id);
        let mut groups = Vec::<Vec<Kept<'_>>>::new();
        for &hold in held {
            // The gap rule judges one hold, so the seats that stay in the row become one.
            let joins = rules.no_single_gaps && shares_row(hold, removed);
            if !joins && !hold.places.iter().any(is_removed) {
                continue;
            }
            self.commands.push(Command::Release(pb::ReleaseRequest {
                trip_id: self.edit.trip.to_string(),
                hold_id: hold.hold.hold_id.clone(),
                command_id: wire_id(new_command_id()),
                if_revision: 0,
            }));
            let kept = hold.places.iter().filter(|place| !is_removed(place));
            let kept = Vec::from_iter(kept.map(|place| (hold, place)));
            match groups.iter_mut().find(|group| joins && can_merge(&group[0].0.hold, &hold.hold)) {
                Some(group) => group.extend(kept),
                None if kept.is_empty() => {}
                None => groups.push(kept),
            }
        }
        let max_size = rules.max_seats_per_hold.max(1) as usize;
        for group in groups.iter().flat_map(|group| group.chunks(max_size)) {
            let id = self.next_hold();
            self.places.extend(group.iter().map(|(_, place)| place.stored(&id.to_string(), false)));
            self.commands.push(hold_again(trip, id, group));
        }
    }

    fn add(&mut self, terms: &Terms, legs: Option<Legs>, ttl_ms: u64) -> Result<()> {
        let Edit { seats, best, standing, .. } = self.edit;
        let if_names = self.names_id;
        let common = || HoldRequest {
            buyer_id: Some(terms.buyer_id.clone()),
            reference: terms.reference.clone(),
            channel: terms.channel.clone(),
            entitlements: terms.entitlements.clone(),
            fare_class: terms.fare_class.clone(),
            cheapest_class: terms.cheapest_class,
            ttl_ms: Some(ttl_ms),
            from_stop: legs.map(|legs| legs.from()),
            to_stop: legs.map(|legs| legs.to()),
            if_names,
            ..HoldRequest::default()
        };
        if !seats.is_empty() {
            let (seats, types): (Vec<_>, Vec<_>) = seats.iter().cloned().unzip();
            self.hold(HoldRequest { seats, ..common() }, &types, false)?;
        }
        if let Some(PickerBest { quantity, zone, adjacent, require, avoid, prefer, ticket_type }) =
            best
        {
            let request = HoldRequest {
                quantity: Some(*quantity),
                zone: zone.clone(),
                adjacent: *adjacent,
                require: require.clone(),
                avoid: avoid.clone(),
                prefer: prefer.clone(),
                ..common()
            };
            self.hold(request, &vec![ticket_type.clone(); *quantity as usize], false)?;
        }
        for part in standing {
            let zone = Some(part.zone.clone());
            let quantity = Some(part.quantity);
            self.hold(HoldRequest { zone, quantity, ..common() }, &part.ticket_types, true)?;
        }
        Ok(())
    }

    fn hold(&mut self, hold: HoldRequest, types: &[Option<String>], standing: bool) -> Result<()> {
        let id = self.next_hold();
        let hold_id = id.to_string();
        let position = |seat: Option<&String>| Position {
            names_id: self.names_id,
            seat: seat.cloned(),
            label: seat.map(|seat| self.directory.text(seat)),
            zone: match seat {
                Some(seat) => self.directory.get(seat).map(|it| it.zone.clone()),
                None => hold.zone.clone(),
            },
        };
        self.places.extend(types.iter().enumerate().map(|(index, ticket_type)| StoredPlace {
            id: place_id(&hold_id, index),
            hold_id: hold_id.clone(),
            position: position(hold.seats.get(index)),
            ticket_type: ticket_type.clone(),
            chosen: !standing && hold.seats.is_empty(),
            quote: None,
        }));
        self.commands.push(hold.into_command(&self.edit.trip, id, standing)?);
        Ok(())
    }

    fn next_hold(&mut self) -> HoldId {
        let id = hold_id(self.fingerprint, self.holds.len());
        self.holds.push(id);
        id
    }

    /// The holds and places that the token has before the batch, and those that it may have after.
    pub(super) fn with_cart(&self, cart: &Cart) -> (Vec<(String, String)>, Vec<StoredPlace>) {
        let old = cart.holds.iter().map(|it| (it.hold.trip_id.clone(), it.id.clone()));
        let new = self.holds.iter().map(|id| (self.edit.trip.to_string(), id.to_string()));
        (old.chain(new).collect(), [cart.stored_places(), self.places.clone()].concat())
    }

    /// A refusal leaves the cart as it is. Only releases can need more than one batch.
    pub(super) async fn send(&self, app: &App) -> Result<()> {
        let trip = &self.edit.trip;
        for commands in self.commands.chunks(MAX_COMMANDS) {
            let commands = Vec::from_iter((0..).zip(commands).map(|(tag, command)| {
                pb::PipelineCommand { tag, command: Some(command.clone()), ..Default::default() }
            }));
            let trip_id = trip.to_string();
            let command_id = wire_id(new_command_id());
            let batch = Command::Batch(pb::BatchRequest { trip_id, command_id, commands });
            let sent = app.cluster.call(trip, |client| client.execute_outcome(trip, &batch)).await;
            sent.map_err(without_batch)?;
            app.trips.record_write(trip);
        }
        Ok(())
    }
}

fn removed_places<'a>(
    cart: &'a Cart,
    held: &[&'a CartHold],
    edit: &Edit,
) -> Result<Vec<&'a Place>> {
    let all = held.iter().flat_map(|hold| &hold.places);
    let Some(ids) = &edit.remove else { return Ok(all.collect()) };
    for id in ids {
        if cart.changeable("remove", id)?.1.trip_id != edit.trip.as_str() {
            return Err(Error::invalid("remove", format!("the place {id} is on another trip")));
        }
    }
    Ok(all.filter(|place| ids.contains(&place.id)).collect())
}

/// Refuses zones that are not for sale, and ticket types that a zone does not offer.
fn check_offer(terms: &Terms, edit: &Edit, directory: &Directory) -> Result<()> {
    let trip = edit.trip.as_str();
    let check = |zone: &str, ticket_type: &Option<String>| {
        terms.check_for_sale(trip, zone)?;
        ticket_type.as_ref().map_or(Ok(()), |wanted| terms.prices(trip, zone).check(wanted))
    };
    let is_restricted =
        !terms.not_for_sale(trip).is_empty() || !terms.unpriced_zones(trip).is_empty();
    for part in &edit.standing {
        check(&part.zone, &None)?;
        part.ticket_types.iter().try_for_each(|ticket_type| check(&part.zone, ticket_type))?;
    }
    match &edit.best {
        Some(PickerBest { zone: Some(zone), ticket_type, .. }) => check(zone, ticket_type)?,
        Some(_) if !terms.outdated_zones(trip).is_empty() => {
            return Err(terms_outdated(trip, "some of its zones"));
        }
        Some(best) if is_restricted || best.ticket_type.is_some() => {
            let reason = "is needed with a ticket type, and if some zones are not for sale";
            return Err(Error::invalid("best.zone", reason));
        }
        _ => {}
    }
    // The cluster refuses an unknown seat.
    edit.seats.iter().try_for_each(|(name, ticket_type)| {
        directory.get(name).map_or(Ok(()), |seat| check(&seat.zone, ticket_type))
    })
}

fn shares_row(hold: &CartHold, places: &[&Place]) -> bool {
    let row = |place: &Place| hold.directory.get(place.seat.as_ref()?)?.row;
    let mut own = hold.places.iter().filter_map(row);
    own.any(|own| places.iter().any(|place| row(place) == Some(own)))
}

fn can_merge(a: &pb::GetHoldResponse, b: &pb::GetHoldResponse) -> bool {
    (a.legs, &a.zone, &a.fare_class, &a.channel, &a.reference, a.entitlements)
        == (b.legs, &b.zone, &b.fare_class, &b.channel, &b.reference, b.entitlements)
}

/// Holds places with the class and the deadline that they have. They are the buyer's already, so
/// the command is exempt from the buyer limit and the end of the sale.
fn hold_again(trip: &pb::GetTripResponse, id: HoldId, places: &[Kept<'_>]) -> Command {
    let old = places[0].0.hold.clone();
    let rules = trip.rules.unwrap_or_default();
    let deadline = places.iter().map(|(hold, _)| hold.hold.expires_at_ms).min().unwrap_or(0);
    let left_ms = Time::from_wire(deadline).map_or(0, ms_until);
    let has_selection_rules = !old.seats.is_empty() && (rules.whole_units || rules.no_single_gaps);
    macro_rules! request {
        ($message:ident { $($fields:tt)* }) => {
            pb::$message {
                trip_id: old.trip_id,
                hold_id: wire_id(id),
                buyer_id: old.buyer_id,
                legs: old.legs,
                ttl_ms: left_ms.min(rules.max_hold_ttl_ms).max(rules.min_hold_ttl_ms),
                reference: old.reference,
                channel: old.channel,
                after_departure: rules.close_at_departure,
                after_close: trip.closed,
                override_buyer_limit: rules.max_seats_per_buyer > 0,
                override_rules: !old.fare_class.is_empty() && !has_selection_rules,
                fare_class: old.fare_class,
                if_names: trip.names_id,
                $($fields)*,
                ..Default::default()
            }
        };
    }
    if old.seats.is_empty() {
        let quantity = places.len() as u32;
        return Command::HoldQuantity(request!(HoldQuantityRequest { zone: old.zone, quantity }));
    }
    let seats = places.iter().filter_map(|(_, place)| place.seat.clone()).collect();
    Command::Hold(request!(HoldRequest { seats, entitlements: old.entitlements }))
}

/// The message is shown to a buyer, who has sent no batch.
fn without_batch(mut error: Error) -> Error {
    if let Some((_, reason)) = error.message.split_once(" of the batch: ") {
        error.message = reason.to_owned();
        error.details.remove("field");
    }
    error
}
