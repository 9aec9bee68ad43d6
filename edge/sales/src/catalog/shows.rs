//! Shows: trips that are on sale in the shop.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use base::config::Config;
use base::error::{Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use base::{ids, validate};
use client_sdk::ids::{Legs, TripId};
use client_sdk::pb;
use gateway::inventory::names::NamesId;
use gateway::inventory::views::Stop;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;

use super::classes::{ClassPrices, REGULAR};
use super::earlier_prices::EarlierPrices;
use super::events::Status;
use super::late_swap::LateSwap;
use super::no_price::NOT_FOR_SALE;
use super::offer::Basis;
use super::pricing::{NamedZones, Price, PricedZone};
use super::progress::Progress;
use super::refund_policy::RefundPolicy;
use super::seating::SeatingHash;
use super::spelling;
use super::swap_prices::SwapPrices;
use super::time_zones::TimeZones;
use super::trip_restore;
use super::zone_changes::FormerNames;

pub use super::offer::Offer;
pub use gateway::history::blocked::RECENT_S;

pub struct Show {
    pub id: String,
    /// The id of the trip's organisation, or `tenant::PLATFORM`.
    pub tenant_id: String,
    pub trip_id: TripId,
    pub event_id: Option<String>,
    pub title: String,
    pub venue: String,
    pub status: Status,
    pub terms: Terms,
    pub trip_state: TripState,
    /// Changes whenever the terms or the layout may have changed.
    pub(crate) revision: i64,
    pub bus_id: Option<String>,
    /// Whether staff have moved the trip to its vehicle.
    pub(super) has_own_vehicle: bool,
    pub(super) hall_id: Option<String>,
    pub route_id: Option<String>,
    pub schedule_id: Option<String>,
    /// `None` if the trip has no schedule, or was edited by itself.
    pub schedule_revision: Option<i64>,
    pub cancel_reason: Option<String>,
    /// Swaps between vehicles with the same layout.
    swaps: i64,
    /// 1 while its organisation is suspended.
    pub(super) suspended: i64,
    /// A limit on the buyers that the waiting room admits.
    pub admit_per_minute: Option<u32>,
    /// The load above which the waiting room switches itself on. `None` is the shop's default.
    pub auto_per_minute: Option<u32>,
    /// Until when the waiting room has switched itself on.
    pub auto_until: Option<Time>,
    pub(crate) refund_policy: Option<RefundPolicy>,
    pub(crate) class_prices: ClassPrices,
    /// A copy from its event, so that reserving needs no further read.
    pub(crate) max_total_per_user: Option<u32>,
}
row!(Show: id, tenant_id, trip_id, event_id, title, venue, status, terms, trip_state, revision,
    has_own_vehicle, hall_id,
    bus_id, schedule_id, schedule_revision, cancel_reason, swaps, suspended, admit_per_minute,
    auto_per_minute, auto_until, refund_policy, class_prices, route_id, max_total_per_user);

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TripState {
    Open,
    /// A zone has no price.
    Unpriced,
    Cancelled,
    /// Deleted or archived. A new trip with the same id must be published again, unless it is a
    /// restore of this one.
    Removed,
}
text_enum!(TripState);

/// A trip's definition together with its offer.
#[derive(Serialize, Deserialize)]
pub struct Terms {
    /// At least two.
    pub stops: Vec<Stop>,
    /// Absent in older rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) progress: Option<Progress>,
    pub currency: String,
    /// Those that are for sale.
    pub zones: Vec<PricedZone>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub off_sale: Vec<PricedZone>,
    /// The zones without a price.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unpriced: BTreeSet<String>,
    /// What the stops' indexes and the zones' names mean. Absent in older rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub names_id: Option<NamesId>,
    #[serde(default)]
    pub(super) reuses_stop_indexes: bool,
    #[serde(default, skip_serializing_if = "FormerNames::is_empty")]
    pub(super) former_names: FormerNames,
    /// The zones of earlier layouts and trips, as they were priced last. The latest come first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) dropped_zones: Vec<PricedZone>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) earlier_prices: Vec<EarlierPrices>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) swap_prices: Option<Box<SwapPrices>>,
    /// Only about the latest change of layout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) late_swap: Option<LateSwap>,
    /// Identifies the latest restore of the trip that the show has followed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) restore_fence: Option<u64>,
    pub waiting_room: bool,
    pub min_hold_ttl_ms: u64,
    pub max_hold_ttl_ms: u64,
    pub max_payment_window_ms: u64,
    /// As published, for the zones of a later layout. Absent in older rows, as is `incarnation`.
    prices: Option<Vec<Price>>,
    #[serde(skip)]
    named_zones: OnceLock<Arc<NamedZones>>,
    pub incarnation: Option<u64>,
    /// The `incarnation` that was published. It stays if a restore opens the trip again, and so
    /// tells the trip from another one with its id. Absent in older rows.
    pub(crate) published_incarnation: Option<u64>,
    /// The places of all zones.
    #[serde(default)]
    pub capacity: u32,
    #[serde(default)]
    pub(super) time_zones: TimeZones,
    /// See [`layout_hash`].
    layout: Option<u64>,
    /// Absent in older rows, until they are written again.
    pub(crate) seating: Option<SeatingHash>,
    /// 0 if the layout has no geometry.
    #[serde(default)]
    pub geometry_id: u64,
    /// Whether the trip's own prices replace its route's fare table.
    #[serde(default)]
    pub ignores_fare_table: bool,
    /// Whether holds ask for the cheapest fare class.
    #[serde(default)]
    pub sells_by_class: bool,
    #[serde(default)]
    pub(crate) has_selection_rules: bool,
}
stored_as!(Terms, String, to_json, from_json);

impl Terms {
    /// Leaves out zones without a price. The trip must have been read with its seats.
    pub(super) fn new(trip: &pb::GetTripResponse, offer: &Offer) -> Self {
        let priced = |zone: &pb::ZoneTotals| {
            Some(offer.price_of(&zone.zone)?.with_general_admission(zone.general_admission))
        };
        let unpriced = trip.zones.iter().filter(|zone| priced(zone).is_none());
        let (off_sale, zones) = trip.zones.iter().filter_map(priced).partition(|it| it.is_off_sale);
        let rules = trip.rules.unwrap_or_default();
        let stops = stops_of(trip);
        Self {
            time_zones: offer.time_zones.of_stops(&stops),
            stops,
            progress: trip.progress.as_ref().map(Progress::from),
            capacity: trip.totals.unwrap_or_default().capacity,
            currency: offer.currency.clone(),
            zones,
            off_sale,
            unpriced: unpriced.map(|zone| zone.zone.clone()).collect(),
            names_id: NamesId::from_wire(trip.names_id),
            reuses_stop_indexes: trip.reuses_stop_indexes,
            former_names: FormerNames::new(),
            dropped_zones: Vec::new(),
            earlier_prices: Vec::new(),
            swap_prices: None,
            late_swap: None,
            restore_fence: trip_restore::fence(trip),
            waiting_room: offer.waiting_room,
            min_hold_ttl_ms: rules.min_hold_ttl_ms,
            max_hold_ttl_ms: rules.max_hold_ttl_ms,
            max_payment_window_ms: rules.max_payment_window_ms,
            prices: Some(offer.prices.clone()),
            named_zones: OnceLock::new(),
            incarnation: Some(trip.incarnation),
            published_incarnation: Some(trip.incarnation),
            layout: Some(layout_hash(trip)),
            seating: Some(SeatingHash::of_trip(trip)),
            geometry_id: trip.geometry_id,
            ignores_fare_table: offer.ignores_fare_table,
            sells_by_class: trip.classes.iter().any(|class| class.name == REGULAR),
            has_selection_rules: rules.whole_units || rules.no_single_gaps,
        }
    }

    /// Gives the terms the zones of another layout, for a preview. Never store the result.
    pub(super) fn replace_zones(&mut self, names: &[&String], offer: &Offer, former: FormerNames) {
        self.dropped_zones = self.present_and_dropped_zones().cloned().collect();
        let priced = names.iter().filter_map(|name| offer.price_of(name));
        (self.off_sale, self.zones) = priced.partition(|zone| zone.is_off_sale);
        let unpriced = names.iter().filter(|name| offer.price_of(name).is_none());
        self.unpriced = unpriced.map(|&name| name.clone()).collect();
        self.former_names = former;
        self.prices = Some(offer.prices.clone());
        self.named_zones = OnceLock::new();
        self.ignores_fare_table = offer.ignores_fare_table;
    }

    pub fn offer(&self) -> Offer {
        let by_zone = || self.zones.iter().map(PricedZone::to_price).collect();
        let prices = self.prices.clone().unwrap_or_else(by_zone);
        let is_withheld = |zone: &&String| PricedZone::new(&prices, zone, false).is_some();
        Offer {
            currency: self.currency.clone(),
            unpriced: self.unpriced.iter().filter(is_withheld).cloned().collect(),
            basis: Some(self.basis()),
            prices,
            waiting_room: self.waiting_room,
            ignores_fare_table: self.ignores_fare_table,
            close_at_departure: false,
            time_zones: Arc::new(self.time_zones.clone()),
        }
    }

    pub(super) fn named_zones(&self) -> Arc<NamedZones> {
        self.named_zones.get_or_init(|| Arc::new(NamedZones::new(&self.offer().prices))).clone()
    }

    pub(super) fn basis(&self) -> Basis {
        Basis { names_id: self.names_id, zones: self.zone_names().cloned().collect() }
    }

    /// Also those without a price.
    pub fn zone_names(&self) -> impl Iterator<Item = &String> {
        self.all_zones().map(|zone| &zone.name).chain(&self.unpriced)
    }

    /// The value for the `if_names` of a command that these terms have priced.
    pub fn if_names(&self) -> u64 {
        NamesId::to_wire(self.names_id)
    }

    /// Whether a read of the trip with this `names_id` is known to be of another definition.
    pub(crate) fn has_other_names(&self, names_id: u64) -> bool {
        self.names_id.is_some() && self.if_names() != names_id
    }

    pub(crate) fn renamed_zones(&self) -> impl Iterator<Item = &String> {
        self.former_names.keys()
    }

    /// The zone's earlier names, the latest first.
    pub fn former_names(&self, zone: &str) -> &[String] {
        self.former_names.get(zone).map_or(&[], Vec::as_slice)
    }

    /// The names by which a price rule or a fare table can mean the zone: its own, and then the
    /// former ones that no zone has now.
    pub(crate) fn names_of<'a>(&'a self, zone: &'a str) -> Vec<&'a str> {
        let is_free = |name: &&String| self.zone_names().all(|present| present != *name);
        let former = self.former_names(zone).iter().filter(is_free).map(String::as_str);
        [zone].into_iter().chain(former).collect()
    }

    /// The renamed zones that something knows only by a former name, each with that name.
    pub(crate) fn known_by_former_name(&self, knows: impl Fn(&str) -> bool) -> Vec<(&str, &str)> {
        let known = self.former_names.keys().filter_map(|zone| {
            Some((zone.as_str(), self.names_of(zone).into_iter().find(|name| knows(name))?))
        });
        known.filter(|(zone, name)| zone != name).collect()
    }

    pub fn ensure_for_sale(&self, zone: &str) -> Result<()> {
        match self.off_sale.iter().find(|it| it.name.nfc().eq(zone.nfc())) {
            Some(PricedZone { name, .. }) => {
                Err(NOT_FOR_SALE.error(format!("{name} is not for sale")).detail("zone", &**name))
            }
            None => Ok(()),
        }
    }

    /// Those that are for sale, then the others.
    pub fn all_zones(&self) -> impl Iterator<Item = &PricedZone> {
        self.zones.iter().chain(&self.off_sale)
    }

    /// Then come the zones of earlier layouts, the latest first.
    pub(crate) fn present_and_dropped_zones(&self) -> impl Iterator<Item = &PricedZone> {
        self.all_zones().chain(&self.dropped_zones)
    }

    /// The zone at this index of [`Self::all_zones`].
    pub(crate) fn zone_at(&self, index: usize) -> &PricedZone {
        self.zones.get(index).unwrap_or_else(|| &self.off_sale[index - self.zones.len()])
    }

    /// The trip's free places, without those that are not for sale.
    pub fn free_for_sale(&self, trip: &pb::GetTripResponse) -> u32 {
        let off_sale = trip.zones.iter().filter(|it| self.ensure_for_sale(&it.zone).is_err());
        let unsold: u32 = off_sale.map(|zone| zone.totals.unwrap_or_default().free).sum();
        trip.totals.unwrap_or_default().free.saturating_sub(unsold)
    }

    pub(crate) fn off_sale_names(&self) -> Vec<String> {
        self.off_sale.iter().map(|zone| zone.name.clone()).collect()
    }

    /// False if the trip was deleted and its id opened again.
    pub fn describe(&self, trip: &pb::GetTripResponse) -> bool {
        self.incarnation.is_none_or(|known| known == trip.incarnation)
    }

    /// Whether the `newer` terms are for other seats.
    pub fn was_swapped(&self, newer: &Self) -> bool {
        self.layout.is_some() && self.layout != newer.layout
    }

    pub(super) fn time_zone(&self, stop: &Stop, config: &Config) -> TimeZone {
        self.time_zones.get(stop).or_else(|| config.time_zone().ok()).unwrap_or(TimeZone::UTC)
    }

    /// The date at the first stop. Empty without a time, or without a time zone of its own.
    pub(super) fn starts_on(&self) -> String {
        let start = self.time_zones.get(&self.stops[0]).zip(self.boarding_ends(0));
        start.map_or_else(String::new, |(zone, at)| {
            zone.to_datetime(at.timestamp()).date().to_string()
        })
    }

    pub fn leg_count(&self) -> u16 {
        self.stops.len() as u16 - 1
    }

    /// The requested legs, or the whole trip.
    pub fn legs(&self, requested: Option<Legs>) -> Result<Legs> {
        let legs = requested.map_or(Legs::new(0, self.leg_count()), Ok)?;
        validate::number("to_stop", legs.to().into(), 1..=self.leg_count().into())?;
        Ok(legs)
    }

    /// When the trip is due to leave this stop. A stop without times uses the next stop that has
    /// one. [`Self::left_at`] tells whether it has.
    pub fn boarding_ends(&self, stop: u16) -> Option<Time> {
        self.stops.iter().skip(stop.into()).find_map(|stop| stop.departure.or(stop.arrival))
    }
}

pub fn stops_of(trip: &pb::GetTripResponse) -> Vec<Stop> {
    trip.stops.iter().map(|stop| Stop::from(&as_expected(stop))).collect()
}

/// A stop with its expected times in place of the planned ones, as the shop shows it.
pub fn as_expected(stop: &pb::Stop) -> pb::Stop {
    let time = |expected, planned| if expected == 0 { planned } else { expected };
    pb::Stop {
        arrival_ms: time(stop.expected_arrival_ms, stop.arrival_ms),
        departure_ms: time(stop.expected_departure_ms, stop.departure_ms),
        expected_arrival_ms: 0,
        expected_departure_ms: 0,
        ..stop.clone()
    }
}

/// Identifies the seats of a trip, whatever their state.
pub(super) fn layout_hash(trip: &pb::GetTripResponse) -> u64 {
    let mut hasher = xxhash_rust::xxh3::Xxh3::new();
    for seat in &trip.seats {
        for text in [&seat.name, &seat.zone] {
            hasher.update(text.as_bytes());
            hasher.update(&[0]);
        }
        hasher.update(&seat.attributes.to_le_bytes());
    }
    hasher.digest()
}

impl Show {
    /// The local time zone of one of its stops.
    pub fn time_zone(&self, stop: &Stop, config: &Config) -> TimeZone {
        self.terms.time_zone(stop, config)
    }

    /// Changes with the layout, and with every vehicle swap.
    pub fn vehicle(&self) -> Option<u64> {
        self.terms.layout.map(|layout| layout.wrapping_add_signed(self.swaps))
    }

    /// What [`Self::vehicle`] would be for this trip, which must have been read with its seats.
    pub(crate) fn vehicle_of(&self, trip: &pb::GetTripResponse) -> u64 {
        layout_hash(trip).wrapping_add_signed(self.swaps)
    }

    /// Whether reserving needs a pass at present.
    pub fn needs_pass(&self) -> bool {
        self.terms.waiting_room || self.auto_until.is_some_and(|until| !until.has_passed())
    }

    /// The requests per minute above which the waiting room switches itself on, if it does.
    pub fn auto_threshold(&self, config: &Config) -> Option<u32> {
        let threshold = self.auto_per_minute.unwrap_or(config.waiting_room.auto_per_minute);
        (threshold > 0 && !self.terms.waiting_room).then_some(threshold)
    }
}

/// A trip has at most one show, so its id is derived and either id finds it.
pub fn id_of(trip: &str) -> String {
    ids::derive(&["show", trip]).to_string()
}

pub async fn get(store: &Store, id: &str) -> Result<Show> {
    find(store, id).await?.ok_or_else(|| Error::not_found("show"))
}

/// The shows of other organisations look as if they did not exist.
pub async fn of_org(store: &Store, org: &str, id: &str) -> Result<Show> {
    let show = find(store, id).await?.filter(|show| show.tenant_id == org);
    show.ok_or_else(|| Error::not_found("trip"))
}

pub async fn find(store: &Store, id: &str) -> Result<Option<Show>> {
    sql!("SELECT * FROM shows WHERE id = $1", id).optional(&store.reader).await
}

/// The trips that are yet to depart or may still be under way.
pub async fn recent_trips(store: &Store) -> Result<Vec<TripId>> {
    let select = "SELECT trip_id FROM shows WHERE listed_until > $1
        UNION ALL SELECT trip_id FROM shows WHERE listed_until IS NULL";
    let trips = sql!(select, Time::now().minus_s(RECENT_S)).all::<(String,)>(&store.reader).await?;
    trips.into_iter().map(|(trip,)| Ok(trip.parse()?)).collect()
}

/// Folded here, because SQLite folds only ASCII.
pub(super) fn search_text<'a>(parts: impl IntoIterator<Item = &'a String>) -> String {
    let parts = Vec::from_iter(parts.into_iter().map(|part| spelling::fold(part)));
    parts.join(" ").replace(char::is_control, " ")
}

/// Matches the `search_text` that contains `text`, given `ESCAPE '!'`.
pub fn like_pattern(text: &str) -> String {
    format!("%{}%", spelling::fold(text).replace('!', "!!").replace('%', "!%").replace('_', "!_"))
}
