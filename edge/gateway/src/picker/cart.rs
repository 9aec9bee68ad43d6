//! A token's places with their prices, and the version of that list.
//!
//! A version stands for exactly one digest. A read that finds another digest takes the next
//! version, so a change counts whichever interface or process has made it.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::error::{Code, Error, Result};
use base::ids;
use base::store::columns::to_json;
use client_sdk::pb;
use serde::Serialize;
use tokio::time::Instant;
use utoipa::ToSchema;

use super::prices::is_same_name;
use super::tokens::{Quote, StoredPlace, Token, in_flight};
use crate::app::App;
use crate::inventory::seating::Directory;
use crate::inventory::views::{id_text, non_empty};

/// A read starts again whenever it overlaps a change.
const MAX_READS: usize = 20;

/// How old the zones and labels of seats may be. Holds are always current.
#[derive(Clone, Copy)]
pub(super) enum Layouts {
    Cached,
    Current,
}

pub(super) struct Cart {
    pub(super) token: Token,
    pub(super) holds: Vec<CartHold>,
}

pub(super) struct CartHold {
    pub(super) id: String,
    pub(super) hold: pb::GetHoldResponse,
    /// Whether the cluster chose the seats.
    pub(super) chosen: bool,
    pub(super) places: Vec<Place>,
    pub(super) directory: Arc<Directory>,
}

/// Everything about a place that the version covers.
#[derive(Clone, Serialize, ToSchema)]
#[schema(as = PickerPlace)]
pub(super) struct Place {
    /// Stays the same when other places change, and when the place is reseated.
    pub(super) id: String,
    pub(super) trip_id: String,
    /// Null for general admission.
    pub(super) seat: Option<String>,
    /// The seat or zone as the buyer sees it.
    label: String,
    pub(super) zone: String,
    pub(super) from_stop: u32,
    pub(super) to_stop: u32,
    fare_class: Option<String>,
    pub(super) ticket_type: Option<String>,
    /// In minor units. Null if the token has no price for the place.
    pub(super) price: Option<u64>,
}

impl Cart {
    #[base::boxed]
    pub(super) async fn read(app: &App, token: Token, layouts: Layouts) -> Result<Self> {
        let mut token = token;
        for _ in 0..MAX_READS {
            if let Some(contents) = Contents::read(app, &token, layouts).await? {
                let Contents { holds, digest, trip_versions } = contents;
                if digest == token.row.cart_digest
                    || (is_repeatable(app, &token, &digest).await?
                        && token.save_version(app, &digest, trip_versions).await?)
                {
                    return Ok(Self { token, holds });
                }
            }
            token = token.reload(app).await?;
        }
        Err(in_flight())
    }

    /// Like [`Self::read`], at a time when no change is running.
    pub(super) async fn read_unlocked(
        app: &App,
        mut token: Token,
        started: Instant,
    ) -> Result<Self> {
        loop {
            token = token.unlocked(app, started).await?;
            let cart = Self::read(app, token, Layouts::Current).await?;
            if !cart.token.is_locked() {
                return Ok(cart);
            }
            token = cart.token;
        }
    }

    pub(super) fn version(&self) -> u32 {
        self.token.row.cart_version
    }

    pub(super) fn places(&self) -> impl Iterator<Item = &Place> {
        self.holds.iter().flat_map(|hold| &hold.places)
    }

    pub(super) fn size(&self) -> u32 {
        self.places().count() as u32
    }

    /// Refuses a request that is based on another version.
    pub(super) fn check_version(&self, seen: u32) -> Result<()> {
        if seen == self.version() {
            return Ok(());
        }
        let message = format!("the cart has version {}, not {seen}", self.version());
        Err(Code::new("CART_CHANGED", 409).error(message))
    }

    pub(super) fn check_open(&self) -> Result<()> {
        match self.token.row.checkout_version {
            None => Ok(()),
            Some(_) => Err(Code::new("CART_FROZEN", 409).error("the cart is in checkout")),
        }
    }

    /// The hold of a place that the buyer may change.
    pub(super) fn changeable(&self, field: &str, id: &str) -> Result<(&CartHold, &Place)> {
        let mut all = self.holds.iter().flat_map(|it| it.places.iter().map(move |at| (it, at)));
        match all.find(|(_, place)| place.id == id) {
            None => Err(Error::invalid(field, format!("the cart has no place {id:.64}"))),
            Some((hold, place)) if hold.is_held() => Ok((hold, place)),
            Some((_, place)) => {
                Err(Code::CONFLICT.error(format!("{} is being paid for or sold", place.label)))
            }
        }
    }

    /// The price of the places that are not confirmed.
    pub(super) fn due(&self) -> Option<u64> {
        let unsold = self.holds.iter().filter(|it| it.hold.state() != pb::HoldState::Confirmed);
        unsold.flat_map(|hold| &hold.places).map(|place| place.price).sum()
    }

    /// Paying and confirmed places keep their prices.
    pub(super) fn stored_places(&self) -> Vec<StoredPlace> {
        self.quoted_places(|hold| !hold.is_held())
    }

    pub(super) fn quoted_places(&self, is_quoted: fn(&CartHold) -> bool) -> Vec<StoredPlace> {
        let of_hold = |hold: &CartHold| {
            Vec::from_iter(hold.places.iter().map(|place| StoredPlace {
                quote: is_quoted(hold).then_some(Quote { price: place.price }),
                ..place.stored(&hold.id, hold.chosen)
            }))
        };
        self.holds.iter().flat_map(of_hold).collect()
    }
}

/// The holds are read one by one, so a running change can show half of its effect. A change that
/// starts after the row was read keeps the version from being saved.
async fn is_repeatable(app: &App, token: &Token, digest: &str) -> Result<bool> {
    if token.row.locked_by.is_none() {
        return Ok(true);
    }
    Ok(Contents::read(app, token, Layouts::Cached).await?.is_some_and(|it| it.digest == digest))
}

struct Contents {
    holds: Vec<CartHold>,
    digest: String,
    trip_versions: Vec<(String, u64)>,
}

impl Contents {
    /// `None` if a trip was deleted or got another layout during the read.
    async fn read(app: &App, token: &Token, layouts: Layouts) -> Result<Option<Self>> {
        let live = token.holds(app).await?;
        let mut seats = BTreeMap::<&str, Vec<&String>>::new();
        for hold in live.iter().filter(|hold| !hold.seats.is_empty()) {
            seats.entry(&hold.trip_id).or_default().extend(&hold.seats);
        }
        let (mut directories, mut trip_versions) = (BTreeMap::new(), Vec::new());
        for (trip, seats) in seats {
            // Another process must not return to an older layout from its cache.
            let seen = token.row.trip_versions.iter().find(|(id, _)| id == trip);
            let min_version = match layouts {
                Layouts::Cached => seen.map_or(0, |(_, version)| *version),
                Layouts::Current => u64::MAX,
            };
            let (directory, version) =
                match Directory::with_seats(app, &trip.parse()?, &seats, min_version).await {
                    Err(error) if error.status() == 404 => return Ok(None),
                    found => found?,
                };
            directories.insert(trip.to_owned(), directory);
            trip_versions.push((trip.to_owned(), version));
        }
        let holds = live.into_iter().map(|hold| {
            let directory = directories.get(&hold.trip_id).cloned().unwrap_or_default();
            CartHold::new(token, hold, directory)
        });
        let Some(holds) = holds.collect::<Option<Vec<_>>>() else { return Ok(None) };
        let places = Vec::from_iter(holds.iter().flat_map(|hold| &hold.places));
        let digest = match places.is_empty() {
            true => String::new(),
            false => ids::hash(to_json(&(places, token.terms.currency()))),
        };
        Ok(Some(Self { holds, digest, trip_versions }))
    }
}

impl CartHold {
    /// `None` if the directory lacks one of the seats.
    fn new(token: &Token, hold: pb::GetHoldResponse, directory: Arc<Directory>) -> Option<Self> {
        let id = id_text(&hold.hold_id).unwrap_or_default();
        let stored = Vec::from_iter(token.row.places.iter().filter(|place| place.hold_id == id));
        let chosen = !hold.seats.is_empty() && stored.iter().any(|place| place.chosen);
        let pb::Legs { from, to } = hold.legs.unwrap_or_default();
        let mut places = Vec::new();
        for (index, stored) in match_places(&hold, &directory, stored).into_iter().enumerate() {
            let seat = hold.seats.get(index);
            let (zone, label) = match seat {
                Some(seat) => (&directory.get(seat)?.zone, directory.label(seat)),
                None => (&hold.zone, None),
            };
            let prices = token.terms.prices(&hold.trip_id, zone);
            let wanted = stored.and_then(|it| it.ticket_type.as_deref());
            let (price, ticket_type) = match stored.and_then(|it| it.quote) {
                Some(quote) if hold.state() != pb::HoldState::Held => {
                    (quote.price, wanted.map(str::to_owned))
                }
                _ => {
                    let offered = prices.ticket_type(wanted);
                    (prices.price(&hold.fare_class, offered.as_deref(), to - from), offered)
                }
            };
            places.push(Place {
                id: stored.map_or_else(|| place_id(&id, index), |it| it.id.clone()),
                trip_id: hold.trip_id.clone(),
                seat: seat.cloned(),
                label: label.unwrap_or_else(|| seat.unwrap_or(zone).clone()),
                zone: zone.clone(),
                from_stop: from,
                to_stop: to,
                fare_class: non_empty(&hold.fare_class),
                price,
                ticket_type,
            });
        }
        Some(Self { id, hold, chosen, places, directory })
    }

    pub(super) fn is_held(&self) -> bool {
        self.hold.state() == pb::HoldState::Held
    }
}

impl Place {
    pub(super) fn stored(&self, hold_id: &str, chosen: bool) -> StoredPlace {
        let (id, seat, ticket_type) =
            (self.id.clone(), self.seat.clone(), self.ticket_type.clone());
        let zone = Some(self.zone.clone());
        StoredPlace {
            id,
            hold_id: hold_id.to_owned(),
            seat,
            zone,
            ticket_type,
            chosen,
            quote: None,
        }
    }
}

pub(super) fn place_id(first_hold_id: &str, index: usize) -> String {
    format!("{first_hold_id}.{index}")
}

/// The entry of each place of a hold: by its seat, or after a reseating by its zone, or else in
/// order. Earlier releases stored none.
fn match_places<'a>(
    hold: &pb::GetHoldResponse,
    directory: &Directory,
    mut stored: Vec<&'a StoredPlace>,
) -> Vec<Option<&'a StoredPlace>> {
    let mut matched = vec![None; hold.seats.len().max(hold.quantity as usize)];
    let mut pass = |fits: &dyn Fn(&str, &StoredPlace) -> bool| {
        for (index, entry) in matched.iter_mut().enumerate().filter(|(_, it)| it.is_none()) {
            let seat = hold.seats.get(index).map_or("", String::as_str);
            *entry = stored.iter().position(|it| fits(seat, it)).map(|at| stored.remove(at));
        }
    };
    pass(&|seat, it| it.seat.as_ref().is_some_and(|own| is_same_name(own, seat)));
    pass(&|seat, it| directory.get(seat).is_some_and(|seat| it.zone.as_ref() == Some(&seat.zone)));
    pass(&|_, _| true);
    matched
}
