//! A token's places with their prices, and the version of that list.
//!
//! A version stands for exactly one digest. A read that finds another digest takes the next
//! version, so a change counts whichever interface or process has made it.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::error::{Code, Error, Result};
use base::ids;
use base::store::columns::to_json;
use client_sdk::ids::TripId;
use client_sdk::pb;
use tokio::time::Instant;

use super::places::{CartHold, Place, TripNames};
use super::tokens::{Quote, StoredPlace, Token, in_flight};
use super::updates::{mapping_to, terms_outdated};
use crate::app::App;
use crate::inventory::names::NamesId;
use crate::inventory::seating::Directory;
use crate::inventory::views::id_text;

/// A read starts again whenever it overlaps a change.
const MAX_READS: usize = 20;

/// How old the zones and labels of seats may be before cluster version 6. From then on, the
/// `names_id` tells whether they are current. Holds always are.
#[derive(Clone, Copy)]
pub(super) enum Layouts {
    Cached,
    Current,
}

pub(super) struct Cart {
    pub(super) token: Token,
    pub(super) holds: Vec<CartHold>,
}

impl Cart {
    #[base::boxed]
    pub(super) async fn read(app: &App, token: Token, layouts: Layouts) -> Result<Self> {
        let mut token = token;
        for _ in 0..MAX_READS {
            if let Some(contents) = Contents::read(app, &mut token, layouts).await? {
                let Contents { holds, digest, trip_versions } = contents;
                if digest == token.row.cart_digest
                    || (is_repeatable(app, &mut token, &digest).await?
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

    /// Refuses to charge for a place that an update has left without a price.
    pub(super) fn check_priced(&self) -> Result<()> {
        match self.unsold().find(|place| place.outdated) {
            Some(place) => Err(terms_outdated(&place.trip_id, &place.label)),
            None => Ok(()),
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
        self.unsold().map(|place| place.price).sum()
    }

    fn unsold(&self) -> impl Iterator<Item = &Place> {
        let unsold = self.holds.iter().filter(|it| it.hold.state() != pb::HoldState::Confirmed);
        unsold.flat_map(|hold| &hold.places)
    }

    /// Paying and confirmed places keep their prices.
    pub(super) fn stored_places(&self) -> Vec<StoredPlace> {
        self.quoted_places(|hold| !hold.is_held())
    }

    pub(super) fn quoted_places(&self, is_quoted: fn(&CartHold) -> bool) -> Vec<StoredPlace> {
        let of_hold = |hold: &CartHold| {
            Vec::from_iter(hold.places.iter().map(|place| StoredPlace {
                quote: (is_quoted(hold) && !place.outdated).then_some(Quote { price: place.price }),
                ..place.stored(&hold.id, hold.chosen)
            }))
        };
        self.holds.iter().flat_map(of_hold).collect()
    }
}

/// The holds are read one by one, so a running change can show half of its effect. A change that
/// starts after the row was read keeps the version from being saved.
async fn is_repeatable(app: &App, token: &mut Token, digest: &str) -> Result<bool> {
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
    /// `None` if a trip was deleted or updated during the read.
    async fn read(app: &App, token: &mut Token, layouts: Layouts) -> Result<Option<Self>> {
        let Some(live) = read_holds(app, token).await? else { return Ok(None) };
        let mut by_trip = BTreeMap::<&str, Vec<&pb::GetHoldResponse>>::new();
        for hold in &live {
            by_trip.entry(&hold.trip_id).or_default().push(hold);
        }
        let mut trips = BTreeMap::new();
        let mut trip_versions = Vec::new();
        for (trip, holds) in by_trip {
            let (names, version) = match read_names(app, token, &holds, layouts).await {
                Err(error) if error.status() == 404 => return Ok(None),
                Ok(None) => return Ok(None),
                Ok(Some(found)) => found,
                Err(error) => return Err(error),
            };
            trips.insert(trip.to_owned(), names);
            trip_versions.extend(version.map(|version| (trip.to_owned(), version)));
        }
        let holds = live.into_iter().map(|hold| {
            let trip = trips.get(&hold.trip_id)?;
            CartHold::new(token, hold, trip)
        });
        let Some(holds) = holds.collect::<Option<Vec<_>>>() else { return Ok(None) };
        Ok(Some(Self { digest: digest(token, &holds), holds, trip_versions }))
    }
}

/// The holds, in the names that the token's terms have afterwards. A hold does not say which names
/// it has, so the trip must have the same ones before and after it is read.
async fn read_holds(app: &App, token: &mut Token) -> Result<Option<Vec<pb::GetHoldResponse>>> {
    // The first attempt compares with the names that the terms were written in.
    for _ in 0..2 {
        let holds = token.holds(app).await?;
        if token.follow_updates(app, &holds).await? {
            return Ok(Some(holds));
        }
    }
    Ok(None)
}

/// The names of the trip that `holds` are on, and the version of the seats if they were read.
async fn read_names(
    app: &App,
    token: &Token,
    holds: &[&pb::GetHoldResponse],
    layouts: Layouts,
) -> Result<Option<(TripNames, Option<u64>)>> {
    let id: TripId = holds[0].trip_id.parse()?;
    let read = match token.terms.trip(id.as_str()) {
        Some(_) => token.trip(id.as_str())?,
        // A late confirm can bring back a hold on a trip that new terms have left out.
        None => app.trips.current(&id).await?,
    };
    let mut names = TripNames { read, directory: Arc::default(), mappings: Vec::new() };
    let seats = Vec::from_iter(holds.iter().flat_map(|hold| &hold.seats));
    if seats.is_empty() {
        return Ok(Some((names, None)));
    }
    // Another process must not return to an older layout from its cache.
    let seen = token.row.trip_versions.iter().find(|(trip, _)| trip == id.as_str());
    let min_version = match layouts {
        Layouts::Cached => seen.map_or(0, |(_, version)| *version),
        Layouts::Current => u64::MAX,
    };
    let found = Directory::with_seats(app, &id, &names.read, &seats, min_version).await?;
    let Some((directory, version)) = found else { return Ok(None) };
    names.directory = directory;
    let hold_ids = Vec::from_iter(holds.iter().filter_map(|hold| id_text(&hold.hold_id)));
    let stored = token.row.places.iter().filter(|place| hold_ids.contains(&place.hold_id));
    let present = NamesId::from_wire(names.read.names_id);
    for since in Vec::from_iter(stored.filter_map(|place| place.position.names_id)) {
        if Some(since) != present && names.mappings.iter().all(|(known, _)| *known != since) {
            let mapping = mapping_to(app, &id, Some(since), &names.read).await?;
            let Some(mapping) = mapping else { return Ok(None) };
            names.mappings.push((since, mapping));
        }
    }
    Ok(Some((names, Some(version))))
}

fn digest(token: &Token, holds: &[CartHold]) -> String {
    let places = Vec::from_iter(holds.iter().flat_map(|hold| &hold.places));
    if places.is_empty() {
        return String::new();
    }
    let priced = to_json(&(places, token.terms.currency()));
    // Earlier releases left out the stops' names. Their carts keep the version that buyers saw.
    let without_stops = ids::hash(&priced);
    if without_stops == token.row.cart_digest {
        return without_stops;
    }
    ids::hash(priced + &to_json(&Vec::from_iter(holds.iter().map(|hold| &hold.stops))))
}
