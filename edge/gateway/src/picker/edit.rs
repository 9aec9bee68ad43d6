//! The bodies that add and remove places, and the one form that they are turned into.

use base::error::{Error, Result};
use client_sdk::ids::{Legs, TripId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::terms::Terms;
use crate::inventory::holds::legs;
use crate::inventory::names::NamesId;
use crate::inventory::seating::MAX_SELECTED_PLACES;

const MAX_STANDING_ZONES: usize = 16;

/// Places to add to a cart and to remove from it, all or none.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PickerCartChange)]
pub(super) struct CartChange {
    /// The version of the cart that the buyer sees.
    pub(super) version: u32,
    /// The ids of held places on this trip.
    #[serde(default)]
    #[schema(max_items = 100)]
    remove: Vec<String>,
    #[serde(default)]
    add: Vec<PickerNewPlace>,
    best: Option<PickerBest>,
    /// With `to_stop`: the legs of the added places.
    from_stop: Option<u16>,
    to_stop: Option<u16>,
    /// The `names_id` of the seating that the buyer sees.
    #[serde(skip_serializing_if = "Option::is_none")]
    if_names: Option<NamesId>,
}

/// Either a seat, or one place in a general-admission zone.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerNewPlace {
    seat: Option<String>,
    zone: Option<String>,
    /// Defaults to the first type that the zone offers.
    ticket_type: Option<String>,
}

/// All places that the buyer wants on the trip. None releases them.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = PickerSelection)]
pub(super) struct Selection {
    seats: Vec<String>,
    #[schema(max_items = 16)]
    standing: Vec<PickerStanding>,
    best: Option<PickerBest>,
    from_stop: Option<u16>,
    to_stop: Option<u16>,
    /// The `names_id` of the seating that the buyer sees.
    #[serde(skip_serializing_if = "Option::is_none")]
    if_names: Option<NamesId>,
}

/// Places in a general-admission zone.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerStanding {
    zone: String,
    #[schema(minimum = 1)]
    quantity: u32,
}

/// Further seats, which the cluster chooses. The fields mean what they do in a hold.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PickerBest {
    #[schema(minimum = 1)]
    pub(super) quantity: u32,
    pub(super) zone: Option<String>,
    #[serde(default)]
    pub(super) adjacent: bool,
    #[serde(default)]
    pub(super) require: Vec<String>,
    #[serde(default)]
    pub(super) avoid: Vec<String>,
    #[serde(default)]
    pub(super) prefer: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ticket_type: Option<String>,
}

pub(super) struct Edit {
    pub(super) trip: TripId,
    /// What the seats, zones and legs refer to. `None` for the present names.
    pub(super) if_names: Option<NamesId>,
    /// Of the added places. `None` for the token's ride.
    pub(super) legs: Option<Legs>,
    /// The ids of places. `None` for all that are held on the trip.
    pub(super) remove: Option<Vec<String>>,
    /// Each with its ticket type.
    pub(super) seats: Vec<(String, Option<String>)>,
    pub(super) best: Option<PickerBest>,
    pub(super) standing: Vec<Standing>,
}

pub(super) struct Standing {
    pub(super) zone: String,
    pub(super) quantity: u32,
    /// Of the first places. The others get the default.
    pub(super) ticket_types: Vec<Option<String>>,
}

impl Edit {
    fn new(terms: &Terms, trip: &str, from: Option<u16>, to: Option<u16>) -> Result<Self> {
        terms.index_of(trip)?;
        let trip = trip.parse()?;
        let legs = legs(from, to)?;
        let seats = Vec::new();
        let standing = Vec::new();
        Ok(Self { trip, if_names: None, legs, remove: None, seats, best: None, standing })
    }

    pub(super) fn of_selection(terms: &Terms, trip: &str, body: Selection) -> Result<Self> {
        let mut edit = Self::new(terms, trip, body.from_stop, body.to_stop)?;
        edit.seats = body.seats.into_iter().map(|seat| (seat, None)).collect();
        edit.best = body.best;
        edit.if_names = body.if_names;
        for PickerStanding { zone, quantity } in body.standing {
            edit.push_zone("standing", Standing { zone, quantity, ticket_types: Vec::new() })?;
        }
        Ok(edit)
    }

    pub(super) fn of_change(terms: &Terms, trip: &str, body: CartChange) -> Result<Self> {
        let mut edit = Self::new(terms, trip, body.from_stop, body.to_stop)?;
        if body.remove.len() > MAX_SELECTED_PLACES as usize {
            return Err(Error::invalid("remove", format!("at most {MAX_SELECTED_PLACES} places")));
        }
        edit.remove = Some(body.remove);
        edit.best = body.best;
        edit.if_names = body.if_names;
        for PickerNewPlace { seat, zone, ticket_type } in body.add {
            match (seat, zone) {
                (Some(seat), None) => edit.seats.push((seat, ticket_type)),
                (None, Some(zone)) => edit.add_standing(zone, ticket_type)?,
                _ => return Err(Error::invalid("add", "give each place either a seat or a zone")),
            }
        }
        Ok(edit)
    }

    fn add_standing(&mut self, zone: String, ticket_type: Option<String>) -> Result<()> {
        let Some(part) = self.standing.iter_mut().find(|part| part.zone == zone) else {
            let ticket_types = vec![ticket_type];
            return self.push_zone("add", Standing { zone, quantity: 1, ticket_types });
        };
        part.quantity += 1;
        part.ticket_types.push(ticket_type);
        Ok(())
    }

    fn push_zone(&mut self, field: &str, part: Standing) -> Result<()> {
        if self.standing.len() == MAX_STANDING_ZONES {
            return Err(Error::invalid(field, format!("at most {MAX_STANDING_ZONES} zones")));
        }
        self.standing.push(part);
        Ok(())
    }

    /// The number of places to add.
    pub(super) fn added(&self) -> u64 {
        let standing = self.standing.iter().map(|part| u64::from(part.quantity)).sum::<u64>();
        self.seats.len() as u64 + standing + self.best.as_ref().map_or(0, |it| it.quantity.into())
    }
}
