//! What a buyer asks for on one trip, and what it costs.

use std::borrow::Cow;
use std::sync::Arc;

use base::error::{Code, Error, Result};
use base::time::Time;
use client_sdk::ids::{HoldId, Legs};
use client_sdk::pb;
use client_sdk::pb::pipeline_command::Command;
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use gateway::inventory::holds::{self, HoldRequest};
use gateway::inventory::views::Entitlement;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use crate::app::App;
use crate::catalog::classes::REGULAR;
use crate::catalog::names::{self, NamesId};
use crate::catalog::no_price;
use crate::catalog::pricing::PricedZone;
use crate::catalog::sale_state;
use crate::catalog::shows::{self, Show};
use crate::catalog::stop_indexes;
use crate::orders::ride::Ride;
use crate::payments::records::PaymentMethod;
use crate::pricing::season::SeasonDate;
use crate::pricing::{ClassFilter, Fares, Passenger, Places, Tariff};

/// A trip or show, with named seats or a quantity in a zone.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"trip_id": "coach-101", "seats": ["1A", "1B"]}))]
pub struct ReserveRequest {
    pub trip_id: Option<String>,
    pub show_id: Option<String>,
    #[serde(default)]
    pub seats: Vec<String>,
    /// May be omitted if the show has one zone.
    pub zone: Option<String>,
    /// Defaults to the number of passengers.
    pub quantity: Option<u32>,
    /// One per ticket, in the order of `seats`. Defaults to adults.
    #[serde(default)]
    pub passengers: Vec<Passenger>,
    pub from_stop: Option<u16>,
    pub to_stop: Option<u16>,
    /// A passenger needs a wheelchair place. The party may then book the accessible and companion
    /// seats that are kept for this. Name the seats, unless the quantity is 1.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub wheelchair: bool,
    /// With a quantity: allows seat changes if no seats are free for the whole ride.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub split_seats: bool,
    /// The `names_id` of the show that the seats, zone and stops were chosen from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub if_names: Option<NamesId>,
}

impl ReserveRequest {
    pub(crate) fn stops(&self) -> [Option<u16>; 2] {
        [self.from_stop, self.to_stop]
    }

    /// Whether an update of the trip can make the shop refuse it with `NAMES_CHANGED` for good.
    pub(super) fn depends_on_names(&self) -> bool {
        self.if_names.is_some() || self.from_stop.is_some()
    }

    pub(crate) fn show_id(&self) -> Result<Cow<'_, str>> {
        match (&self.trip_id, &self.show_id) {
            (Some(trip), None) => Ok(shows::id_of(trip).into()),
            (None, Some(id)) => Ok(id.into()),
            _ => Err(Error::invalid("trip_id", "give either trip_id or show_id")),
        }
    }
}

/// A well-formed request for a ride that is on sale.
pub struct Item {
    pub show: Arc<Show>,
    pub legs: Legs,
    pub request: ReserveRequest,
    pub(super) tickets: u32,
    /// The tickets of the reservation that this changes, which the buyer's limits count already.
    pub(super) reserved: u32,
    /// Replaces the configured lifetime of the hold.
    pub(super) ttl_ms: Option<u64>,
    /// Sells from this channel's places. Only staff can name one.
    pub(crate) channel: Option<String>,
    /// Staff can choose another than `Online`.
    pub(crate) method: PaymentMethod,
    /// Whether the places replace tickets that the buyer has from this seller.
    pub(crate) replaces: bool,
    /// Whether those tickets are for the same show, so that its limit per buyer does not apply.
    pub(crate) replaces_in_show: bool,
    /// Stored with the hold.
    pub(crate) reference: Option<String>,
    /// Staff sell after the departure, and are exempt from the selection rules.
    by_staff: bool,
    /// Set if the places are one date of a season ticket.
    pub(crate) season: Option<SeasonDate>,
}

#[derive(Clone)]
pub struct Quote {
    /// `None` if the seats are in several zones.
    pub zone: Option<String>,
    general_admission: bool,
    pub fares: Fares,
    /// The class that the cluster has granted, or that the hold is to name.
    pub(super) fare_class: Option<String>,
    /// Which classes lower the fare. `None` if the places take no class.
    classes: Option<ClassFilter>,
    asks_for_class: bool,
}

impl Quote {
    pub(super) fn asks_for_cheapest_class(&self) -> bool {
        self.asks_for_class
    }

    /// For a hold in this class, or in none.
    pub(super) fn in_class(self, fare_class: Option<String>) -> Self {
        Self { fare_class, asks_for_class: false, ..self }
    }
}

impl Item {
    pub async fn resolve(app: &App, request: ReserveRequest) -> Result<Self> {
        let show = app.shows.get(&request.show_id()?).await?;
        let show = stop_indexes::as_seen(app, show, request.if_names, request.stops()).await?;
        Self::new(show, request)
    }

    /// Checks what needs no call to the cluster.
    pub fn new(show: Arc<Show>, request: ReserveRequest) -> Result<Self> {
        Self::checked(show, request, |show, legs| show.has_departed(legs.from()))
    }

    /// Staff also sell to latecomers, until the ride or show is over.
    pub(crate) fn for_staff(app: &App, show: Arc<Show>, request: ReserveRequest) -> Result<Self> {
        let item = Self::checked(show, request, |show, legs| {
            Ride::new(show, legs.from(), legs.to(), &app.config).is_over(Time::now())
        })?;
        // Also before the departure, so that a later retry is the same command.
        Ok(Self { by_staff: true, ..item })
    }

    fn checked(
        show: Arc<Show>,
        mut request: ReserveRequest,
        is_too_late: impl FnOnce(&Show, Legs) -> bool,
    ) -> Result<Self> {
        if !show.is_listed() {
            return Err(Error::not_found("show"));
        }
        NamesId::check(request.if_names, show.terms.names_id)?;
        let legs = show.terms.legs(holds::legs(request.from_stop, request.to_stop)?)?;
        if is_too_late(&show, legs) {
            return Err(sale_state::departed());
        }
        let passengers = request.passengers.len() as u32;
        if request.seats.is_empty() && passengers > 0 {
            request.quantity.get_or_insert(passengers);
        }
        let tickets = match (request.seats.len(), request.quantity) {
            (0, Some(quantity)) => quantity,
            (seats @ 1.., None) if request.zone.as_ref().is_none_or(String::is_empty) => {
                seats as u32
            }
            _ => {
                return Err(Error::invalid(
                    "seats",
                    "give either seats, or a quantity and its zone",
                ));
            }
        };
        if passengers > 0 && passengers != tickets {
            return Err(Error::invalid("passengers", format!("must list all {tickets} tickets")));
        }
        if request.wheelchair && request.quantity.is_some_and(|quantity| quantity > 1) {
            return Err(Error::invalid("seats", "must be named for a party with a wheelchair"));
        }
        Ok(Self {
            show,
            legs,
            request,
            tickets,
            reserved: 0,
            ttl_ms: None,
            channel: None,
            method: PaymentMethod::Online,
            replaces: false,
            replaces_in_show: false,
            reference: None,
            by_staff: false,
            season: None,
        })
    }

    /// The tickets that the buyer gains.
    pub(super) fn added(&self) -> u32 {
        self.tickets.saturating_sub(self.reserved)
    }

    /// Complimentary and season tickets have their own price, and use up no limited places.
    pub(crate) fn takes_class(&self) -> bool {
        self.show.terms.sells_by_class
            && self.method != PaymentMethod::Complimentary
            && self.season.is_none()
    }

    /// The ordinary fare. It does not depend on whether the cluster has granted the hold already.
    pub(crate) async fn quote(&self, app: &App, is_held: bool) -> Result<Quote> {
        self.priced(app, is_held, None).await
    }

    /// Turns the ordinary `quote` into that of the class that the hold has, if it has one.
    pub(crate) async fn granted(&self, app: &App, mut quote: Quote, class: &str) -> Result<Quote> {
        let is_allowed = quote.classes.as_ref().is_none_or(|filter| filter.allows(class));
        if !class.is_empty() && class != REGULAR && is_allowed {
            let price = self.class_price(app, class).await?;
            match Box::pin(self.priced(app, true, price)).await {
                // The occupancy has changed since the quote, whose price is still right.
                Err(error) if no_price::is_refusal(&error) => {}
                priced => quote = priced?,
            }
        }
        Ok(Quote { fare_class: (!class.is_empty()).then(|| class.to_owned()), ..quote })
    }

    async fn class_price(&self, app: &App, class: &str) -> Result<Option<u32>> {
        match self.show.class_prices.of(class) {
            // The class can be newer than the cached show.
            None => {
                Ok(Box::pin(shows::get(&app.store, &self.show.id)).await?.class_prices.of(class))
            }
            price => Ok(price),
        }
    }

    /// Whether the hold for `asked` has got places of a class that does not lower their fare.
    pub(super) async fn wastes(&self, app: &App, asked: &Quote, class: &str) -> Result<bool> {
        let Some(filter) = &asked.classes else { return Ok(false) };
        if !asked.asks_for_class || class == REGULAR {
            return Ok(false);
        }
        Ok(!filter.is_discount(class, self.class_price(app, class).await?))
    }

    /// Asks for no class if only those without a discount have room. That saves a second hold.
    pub(super) async fn skip_full_fare_classes(&self, app: &App, quote: &mut Quote) {
        let trip = &self.show.trip_id;
        let prices = &self.show.class_prices;
        let Some(filter) = &quote.classes else { return };
        let is_discount = |class: &str| filter.is_discount(class, prices.of(class));
        if !quote.asks_for_class || prices.names().all(is_discount) {
            return;
        }
        let query = ReadQuery::of_legs(self.legs);
        let read = Box::pin(app.trips.get(trip, query, Detail::Totals, Audience::Public)).await;
        let Ok(read) = read else { return };
        let has_room = |class: &pb::FareClass| {
            let in_zone = class.zone.is_empty() || quote.zone.as_ref() == Some(&class.zone);
            in_zone && class.available >= self.tickets && is_discount(&class.name)
        };
        // The read does not tell what a class has for a party in several zones or with changes.
        let is_known = quote.zone.is_some() && !self.request.split_seats;
        if is_known && !read.trip.classes.iter().any(has_room) {
            quote.asks_for_class = false;
        }
    }

    async fn priced(&self, app: &App, is_held: bool, class_price: Option<u32>) -> Result<Quote> {
        let places = self.places(app).await?;
        let held = if is_held { places.as_slice() } else { &[] };
        let mut classes = None;
        let mut fares = match &self.season {
            Some(date) => date.fares.clone(),
            None => {
                let mut tariff = Tariff::load(app, &self.show, self.legs, held).await?;
                let fares = tariff.fares(&places, class_price)?;
                if self.takes_class() {
                    let zones = Vec::from_iter(places.iter().map(|places| places.zone));
                    classes = Some(ClassFilter::new(app, &self.show, &tariff.base, &zones).await?);
                }
                fares
            }
        };
        if self.method == PaymentMethod::Complimentary {
            fares.0.iter_mut().for_each(|fare| fare.price = 0);
        }
        let zone = common_zone(&places);
        let prices = &self.show.class_prices;
        let asks_for_class = classes.as_ref().is_some_and(|filter| {
            prices.names().any(|class| filter.is_discount(class, prices.of(class)))
        });
        Ok(Quote {
            zone: zone.map(|zone| zone.name.clone()),
            general_admission: zone.is_some_and(|zone| zone.general_admission),
            fares,
            fare_class: None,
            classes,
            asks_for_class,
        })
    }

    /// The `zone` that its quote has, also if the places have no price.
    pub(crate) async fn zone_name(&self, app: &App) -> Result<Option<String>> {
        Ok(common_zone(&self.places(app).await?).map(|zone| zone.name.clone()))
    }

    async fn places(&self, app: &App) -> Result<Vec<Places<'_>>> {
        let Self { show, request, .. } = self;
        if let Some(quantity) = request.quantity {
            let zone = self.zone()?;
            if request.passengers.is_empty() {
                return Ok(vec![Places { zone, passenger: Passenger::Adult, quantity }]);
            }
            let one = |&passenger| Places { zone, passenger, quantity: 1 };
            return Ok(request.passengers.iter().map(one).collect());
        }
        let zones = app.shows.seat_zones(&app.cluster, show).await?;
        if zones.is_of_other_names {
            names::refreshed(app, show).await?;
            return Err(names::changed());
        }
        let places = request.seats.iter().enumerate().map(|(position, seat)| {
            let index = zones.get(seat).or_else(|| zones.get(&String::from_iter(seat.nfc())));
            let index = index.ok_or_else(|| unknown(pb::Code::UnknownSeat, "seat", seat))?;
            let zone = show.terms.zone_at(*index);
            show.terms.ensure_for_sale(&zone.name)?;
            let passenger = request.passengers.get(position).copied().unwrap_or_default();
            Ok(Places { zone, passenger, quantity: 1 })
        });
        places.collect()
    }

    fn zone(&self) -> Result<&PricedZone> {
        self.request.zone.iter().try_for_each(|zone| self.show.terms.ensure_for_sale(zone))?;
        match (&self.request.zone, self.show.terms.zones.as_slice()) {
            (None, [only]) => Ok(only),
            (None, _) => Err(Error::invalid("zone", "is required with a quantity")),
            (Some(name), zones) => zones
                .iter()
                .find(|zone| zone.name == *name || zone.name.nfc().eq(name.nfc()))
                .ok_or_else(|| unknown(pb::Code::UnknownZone, "zone", name)),
        }
    }

    pub fn command(&self, app: &App, user: &str, id: HoldId, quote: &Quote) -> Result<Command> {
        let terms = &self.show.terms;
        let ttl_ms = self.ttl_ms.or(app.config.checkout.hold_ttl_ms);
        let mut hold = HoldRequest {
            zone: self.request.quantity.and_then(|_| quote.zone.clone()),
            seats: self.request.seats.clone(),
            quantity: self.request.quantity,
            buyer_id: Some(user.to_owned()),
            ttl_ms: ttl_ms.map(|ms| ms.clamp(terms.min_hold_ttl_ms, terms.max_hold_ttl_ms)),
            from_stop: Some(self.legs.from()),
            to_stop: Some(self.legs.to()),
            channel: self.channel.clone(),
            reference: self.reference.clone(),
            after_departure: self.by_staff,
            split_seats: self.request.split_seats,
            fare_class: quote.fare_class.clone(),
            cheapest_class: quote.asks_for_cheapest_class(),
            override_rules: self.by_staff && terms.has_selection_rules,
            if_names: terms.names_id,
            ..HoldRequest::default()
        };
        if self.request.wheelchair {
            if quote.general_admission {
                return Err(Error::invalid("zone", "has no numbered wheelchair places"));
            }
            hold.entitlements = Entitlement::WHEELCHAIR.to_vec();
            hold.require.extend(hold.quantity.map(|_| "accessible".to_owned()));
        }
        hold.into_command(&self.show.trip_id, id, quote.general_admission)
    }
}

/// `None` if the places are in several zones.
fn common_zone<'a>(places: &[Places<'a>]) -> Option<&'a PricedZone> {
    let first = places.first()?.zone;
    places.iter().all(|it| it.zone.name == first.name).then_some(first)
}

fn unknown(code: pb::Code, what: &str, name: &str) -> Error {
    Code::from(code).error(format!("there is no {what} {name:.64}"))
}

/// Names the trip of a journey that an error is about.
pub fn in_trip(error: Error, position: usize, trips: usize) -> Error {
    if trips > 1 { error.detail("trip", position) } else { error }
}
