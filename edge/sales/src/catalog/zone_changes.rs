//! Carries a show's prices over to the zones of a new layout.
//!
//! A price follows the update's own mapping. Where that leaves a doubt, the zone has no price until
//! staff give it one, so its places never become cheaper or go on sale by accident.
//!
//! A new zone's *sources* are the old zones that the update has mapped to it, and the vanished
//! zones whose places it may have. For an added zone, they are also the remaining zones whose seats
//! it has taken. The first rule that applies decides:
//!
//! 1. A zone without a source of another name stays as it is. If it is new, it costs the default.
//! 2. If a source has no price, the zone needs one, unless it has a price of its own.
//! 3. A mapped zone whose sources are all sold alike takes their price.
//! 4. Any other zone keeps its present price, unless that puts places on sale that were not, or is
//!    a default below the price of a source.
//!
//! A zone also needs a price if a price rule or the fare table cannot follow it.
//!
//! For example, VIP costs 90.00 and the default is 20.00. If VIP is renamed to Premium, Premium
//! costs 90.00. If VIP is merged into Stalls with its own price of 50.00, all its seats cost 50.00.
//! If Stalls has only the default, it needs a price.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use base::error::{Error, Result};
use client_sdk::pb;
use client_sdk::plan::Plan;
use tokio::task::spawn_blocking;

use super::offer::Offer;
use super::pricing::{Price, PricedZone};
use super::shows::{self, Show, Terms};
use super::{definitions, fare_tables};
use crate::app::App;

/// The earlier names of each renamed zone, the latest first.
pub(super) type FormerNames = BTreeMap<String, Vec<String>>;

/// Bounds a show's row. A trip's zone is rarely renamed twice.
const MAX_FORMER_NAMES: usize = 8;

/// Where each zone of a new layout comes from.
pub struct ZoneChange {
    /// In the order of the layout.
    zones: Vec<NewZone>,
    /// The old and new zones that a price rule or the fare table names.
    named_elsewhere: BTreeSet<String>,
    /// The zones that get an earlier name back, although a rule or the fare table knows them only
    /// by a later one.
    known_by_undone_name: BTreeSet<String>,
}

struct NewZone {
    name: String,
    /// The old zones that the update has mapped to it.
    mapped: Vec<String>,
    /// The other old zones whose places it has, or may have.
    inherited: Vec<String>,
}

/// Whether the old prices decide what a new zone costs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Carried {
    /// The price list applies to the zone as it stands.
    Decided,
    /// Staff must choose a price.
    NeedsPrice,
}

impl ZoneChange {
    /// `mapping` has each old zone with its new name. A zone has vanished if it has none, or if the
    /// layout lacks that name.
    #[base::boxed]
    pub async fn new(
        app: &App,
        show: &Show,
        layout: &pb::Layout,
        mapping: &BTreeMap<String, Option<String>>,
    ) -> Result<Self> {
        let mut sources = HashMap::<&String, Vec<String>>::new();
        for (old, new) in mapping {
            if let Some(new) = new {
                sources.entry(new).or_default().push(old.clone());
            }
        }
        let mut zones = Vec::new();
        for zone in &layout.zones {
            let mapped = sources.remove(&zone.name).unwrap_or_default();
            zones.push(NewZone { name: zone.name.clone(), mapped, inherited: Vec::new() });
        }
        let unmapped = mapping.iter().filter(|(_, new)| new.is_none()).map(|(old, _)| old.clone());
        let vanished = BTreeSet::from_iter(unmapped.chain(sources.into_values().flatten()));
        let has_labels = layout.geometry.as_ref().is_some_and(|it| !it.seat_labels.is_empty());
        let is_hall = has_labels && show.terms.stops.len() <= 2;
        // Outside a hall, only a zone that the update has added can inherit.
        let has_added_zone = zones.iter().any(NewZone::is_added);
        if has_added_zone || (is_hall && !vanished.is_empty()) {
            let old = definitions::find(&app.store, &show.id).await?.map(|it| it.layout);
            let new = layout.clone();
            let compare = move || {
                find_inherited(&mut zones, old.as_ref(), &new, &vanished, is_hall);
                zones
            };
            zones = spawn_blocking(compare).await.map_err(Error::internal)?;
        }
        let mut named_elsewhere = BTreeSet::new();
        for zone in zones.iter().filter(|zone| zone.has_other_sources()) {
            for name in zone.others().chain([&zone.name]) {
                if is_named_elsewhere(app, show, name).await? {
                    named_elsewhere.insert(name.clone());
                }
            }
        }
        let mut known_by_undone_name = BTreeSet::new();
        for zone in &zones {
            let [old] = &zone.mapped[..] else { continue };
            let former = show.terms.former_names(old);
            let Some(at) = former.iter().position(|name| *name == zone.name) else { continue };
            // The zone keeps this name and the older ones, and forgets the later ones.
            let mut is_still_known = false;
            for name in &former[at..] {
                is_still_known |= is_name_used(app, show, name).await?;
            }
            if named_elsewhere.contains(old) && !is_still_known {
                known_by_undone_name.insert(zone.name.clone());
            }
        }
        Ok(Self { zones, named_elsewhere, known_by_undone_name })
    }

    /// Rewrites an offer for the old zones as one for the new.
    pub fn apply(&self, offer: &mut Offer) {
        let old = offer.clone();
        let moved = self.moved_names();
        offer.prices.retain(|price| price.zone().is_none_or(|zone| !moved.contains(zone)));
        offer.unpriced.clear();
        for zone in &self.zones {
            let carried = zone.carry_price(&old, &mut offer.prices);
            if carried == Carried::NeedsPrice || !self.can_follow_elsewhere(zone) {
                offer.unpriced.insert(zone.name.clone());
            }
        }
        offer.set_zones(None, self.zones.iter().map(|zone| zone.name.clone()));
    }

    /// The old zones whose entries leave the price list. A zone that is merged or dropped keeps its
    /// entry, for a later layout that has it again.
    fn moved_names(&self) -> BTreeSet<&str> {
        let mut moved = BTreeSet::new();
        for zone in &self.zones {
            for old in zone.mapped.iter().filter(|old| **old != zone.name) {
                let is_renamed = zone.mapped.len() == 1;
                // The entry would price the other zone that now has this name.
                let is_name_reused = self.has(old);
                if is_renamed || is_name_reused {
                    moved.insert(old.as_str());
                }
            }
        }
        moved
    }

    fn has(&self, name: &str) -> bool {
        self.zones.iter().any(|zone| zone.name == name)
    }

    /// Price rules and fare tables are shared by many trips, so they cannot be rewritten. They find
    /// a zone by a former name, unless several zones were merged or another zone has that name.
    fn can_follow_elsewhere(&self, zone: &NewZone) -> bool {
        // The rule was either edited for this zone, or is meant for other trips. Only staff know.
        if self.known_by_undone_name.contains(&zone.name) {
            return false;
        }
        for old in zone.others().filter(|old| self.named_elsewhere.contains(*old)) {
            // A rule for the old name would now apply to other places.
            let is_name_reused = self.has(old);
            if is_name_reused {
                return false;
            }
            // Without a single former name, the rules must know the zone by its present one.
            let has_one_former_name = zone.mapped.len() == 1;
            let is_named_itself = self.named_elsewhere.contains(&zone.name);
            if !has_one_former_name && !is_named_itself {
                return false;
            }
        }
        true
    }

    /// The show as it would be after the change, with this `offer`. It is only for a preview.
    pub async fn preview(&self, app: &App, show: &Show, offer: &Offer) -> Result<Show> {
        let mut followed = show.terms.offer();
        self.apply(&mut followed);
        let former_names = self.former_names(&show.terms, &followed);
        let names = Vec::from_iter(self.zones.iter().map(|zone| &zone.name));
        let mut after = shows::get(&app.store, &show.id).await?;
        after.terms.replace_zones(&names, offer, former_names);
        Ok(after)
    }

    /// The former names of the new zones, from those of the old ones. `offer` is for the new zones.
    pub(super) fn former_names(&self, old: &Terms, offer: &Offer) -> FormerNames {
        let old_offer = old.offer();
        let mut former = FormerNames::new();
        for zone in &self.zones {
            let Some(source) = zone.predecessor(&old_offer, offer) else { continue };
            let earlier = old.former_names(source);
            let mut names = Vec::from_iter([source].into_iter().chain(earlier).cloned());
            // A zone that gets an earlier name back is as it was then.
            if let Some(at) = names.iter().position(|name| *name == zone.name) {
                names.drain(..=at);
            }
            names.truncate(MAX_FORMER_NAMES);
            if !names.is_empty() {
                former.insert(zone.name.clone(), names);
            }
        }
        former
    }
}

impl NewZone {
    /// The zones of another name whose places it has.
    fn others(&self) -> impl Iterator<Item = &String> {
        self.mapped.iter().chain(&self.inherited).filter(|it| **it != self.name)
    }

    fn has_other_sources(&self) -> bool {
        self.others().next().is_some()
    }

    /// Whether the update has mapped no old zone to it.
    fn is_added(&self) -> bool {
        self.mapped.is_empty()
    }

    /// The old zone whose names it continues. `offer` is for the new zones.
    fn predecessor(&self, old: &Offer, offer: &Offer) -> Option<&String> {
        if let Some(survivor) = self.mapped.iter().find(|old| **old == self.name) {
            return Some(survivor);
        }
        let is_one_zone = self.mapped.len() == 1 || !offer.unpriced.contains(&self.name);
        if !is_one_zone {
            return None;
        }
        // Merged zones count as the cheapest of them, so the others' passengers get the difference.
        self.mapped.iter().min_by_key(|zone| old.price_of(zone).map_or(i64::MAX, |it| it.price(1)))
    }

    /// Adds its price to `prices`, if it takes that of its sources.
    fn carry_price(&self, old: &Offer, prices: &mut Vec<Price>) -> Carried {
        let was_unpriced = old.unpriced.contains(&self.name);
        let has_own_price = has_entry(prices, &self.name);

        if !self.has_other_sources() {
            // Only staff end the wait for a price. An added zone just has the same name.
            let is_still_unpriced = was_unpriced && !self.is_added();
            return if is_still_unpriced { Carried::NeedsPrice } else { Carried::Decided };
        }

        let sources = self.mapped.iter().chain(&self.inherited);
        let Some(sources) = sources.map(|it| old.price_of(it)).collect::<Option<Vec<_>>>() else {
            // A source has no price to compare the default with.
            let is_priced_by_staff = has_own_price && !was_unpriced;
            return if is_priced_by_staff { Carried::Decided } else { Carried::NeedsPrice };
        };

        // A rename, or a merge of zones with one price, changes the price of no place.
        let are_sold_alike = sources.windows(2).all(|pair| pair[0].is_sold_like(&pair[1]));
        if !self.is_added() && are_sold_alike {
            // Sources that all cost the default leave no entry to copy.
            if let Some(source) = sources.iter().find(|it| has_entry(&old.prices, &it.name)) {
                prices.retain(|price| price.zone() != Some(&self.name));
                prices.push(source.to_price().for_zone(&self.name));
            }
            return Carried::Decided;
        }

        // A zone that has neither a price nor a default, or is off sale, sells nothing by accident.
        let Some(present) = PricedZone::new(prices, &self.name, false) else {
            return Carried::Decided;
        };
        if present.is_off_sale {
            return Carried::Decided;
        }
        let puts_places_on_sale = sources.iter().any(|source| source.is_off_sale);
        if puts_places_on_sale {
            return Carried::NeedsPrice;
        }
        // Staff have chosen a zone's own price, so only the default can be too low by accident.
        let lowers_a_price = sources.iter().any(|source| !present.is_at_least(source));
        if lowers_a_price && !has_own_price {
            return Carried::NeedsPrice;
        }
        Carried::Decided
    }
}

/// Whether the zone has a price of its own, not the default.
fn has_entry(prices: &[Price], zone: &str) -> bool {
    prices.iter().any(|price| price.zone() == Some(zone))
}

/// A new zone inherits from the vanished zones whose places it has. In a hall, it also inherits
/// from those with places that cannot be found, because an edit may have relabelled them.
///
/// An added zone also inherits from the remaining zones whose seats it has taken.
///
/// A zone that the update has mapped inherits only seats, and only in a hall. In another vehicle,
/// a seat of the same name is another seat.
fn find_inherited(
    zones: &mut [NewZone],
    old: Option<&pb::Layout>,
    new: &pb::Layout,
    vanished: &BTreeSet<String>,
    is_hall: bool,
) {
    let old = old.map(Plan::from_layout);
    let new = Plan::from_layout(new);
    // By what a visitor reads for a seat. All standing places count as the same place.
    let mut former = HashMap::<Option<String>, BTreeSet<&String>>::new();
    let mut seat_zones = HashMap::<String, &String>::new();
    for (place, zone) in old.iter().flat_map(places) {
        seat_zones.extend(place.clone().map(|seat| (seat, zone)));
        former.entry(place).or_default().extend(vanished.get(zone));
    }
    let is_added = BTreeMap::from_iter(zones.iter().map(|it| (it.name.clone(), it.is_added())));
    let mut inherited = HashMap::<&String, BTreeSet<&String>>::new();
    let mut found = HashSet::new();
    for (place, zone) in places(&new) {
        let is_in_added_zone = is_added.get(zone) == Some(&true);
        let is_seat_of_hall = is_hall && place.is_some();
        if is_in_added_zone || is_seat_of_hall {
            inherited.entry(zone).or_default().extend(former.get(&place).into_iter().flatten());
        }
        if is_in_added_zone && let Some(seat) = &place {
            inherited.entry(zone).or_default().extend(seat_zones.get(seat).copied());
        }
        found.insert(place);
    }
    // The vanished zones whose places may be in any added zone.
    let missing: BTreeSet<&String> = if old.is_none() {
        // Without the old layout, no place can be traced.
        vanished.iter().collect()
    } else if is_hall {
        let not_found = former.iter().filter(|(place, _)| !found.contains(*place));
        not_found.flat_map(|(_, zones)| zones.iter().copied()).collect()
    } else {
        // The seats that are missing have left with the other vehicle.
        BTreeSet::new()
    };
    for zone in zones {
        let mut sources = inherited.remove(&zone.name).unwrap_or_default();
        if zone.is_added() {
            sources.extend(missing.iter().copied());
        }
        zone.inherited = sources.into_iter().cloned().collect();
    }
}

/// The text of each seat, and `None` for each standing area, with the name of its zone.
fn places(plan: &Plan) -> impl Iterator<Item = (Option<String>, &String)> {
    let seats = plan.seats.iter().enumerate();
    let seats = seats.map(|(at, seat)| (Some(plan.seat_text(at)), &plan.zones[seat.zone].name));
    let standing = plan.zones.iter().filter(|zone| zone.capacity.is_some());
    seats.chain(standing.map(|zone| (None, &zone.name)))
}

async fn is_named_elsewhere(app: &App, show: &Show, zone: &str) -> Result<bool> {
    for name in show.terms.names_of(zone) {
        if is_name_used(app, show, name).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn is_name_used(app: &App, show: &Show, name: &str) -> Result<bool> {
    Ok(fare_tables::names_zone(app, show, name).await?
        || app.pricing.names_zone(&show.tenant_id, name).await?)
}
