//! Answers an enquiry: whether a ride is on sale, and how many places a seller can hold on it.
//!
//! [`answer`] reads no record, so it runs on an active trip and on a summary alike. It counts with
//! the rules of a hold, and seats a party with the search of `HoldBest`.
//!
//! Example: 1B is booked from stop 0 to 1, in a row of 1A, 1B and 1C. From stop 0 to 2 the zone has
//! two places, and a party of two cannot sit together. From stop 1 to 2 it has three, and it can.

use std::sync::Arc;

use proto::ids::{BuyerId, Legs, Timestamp, ZoneNo};
use smallvec::SmallVec;
use smol_str::SmolStr;

use super::availability::{Seller, Supply, class_statuses, zones};
use super::hold_best::BestRequest;
use super::{grant, hold_best};
use crate::seat_map::commands::fares::class_limits::Fares;
use crate::seat_map::commands::resolve::ride;
use crate::seat_map::model::limits::{MAX_BEST_QUANTITY, MAX_STOP_NAME_BYTES};
use crate::seat_map::model::{
    Adjacent, Attributes, Conditions, HoldBest, HoldOptions, InvalidOption, Layout, OptionsRef,
    Refusal, Span, ZoneRef,
};
use crate::seat_map::state::SeatMap;

/// A question about one ride.
#[derive(Clone, Debug, PartialEq)]
pub struct Enquiry {
    /// The ride, as in a hold.
    pub legs: Span,
    /// The boarding stop by id, station or name; empty for any.
    pub from_stop: String,
    /// Likewise, the alighting stop.
    pub to_stop: String,
    /// The options of the seller's holds; `None` for general sale.
    pub seller: Option<Box<HoldOptions>>,
    /// The passengers who want to sit together, or 0.
    pub party_size: u32,
}

impl Default for Enquiry {
    fn default() -> Self {
        let none = String::new;
        Self { legs: Span::Whole, from_stop: none(), to_stop: none(), seller: None, party_size: 0 }
    }
}

impl Enquiry {
    /// Checks the names of the stops and the size of the party.
    pub fn validate(&self) -> Result<(), InvalidOption> {
        if self.party_size > MAX_BEST_QUANTITY {
            let reason = format!("must be at most {MAX_BEST_QUANTITY}");
            return Err(InvalidOption { field: "party_size", reason });
        }
        InvalidOption::check_text("from_stop", &self.from_stop, MAX_STOP_NAME_BYTES)?;
        InvalidOption::check_text("to_stop", &self.to_stop, MAX_STOP_NAME_BYTES)
    }
}

/// Whether a ride can be held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SaleStatus {
    /// It can.
    Open,
    /// The sale opens later.
    NotYetOpen,
    /// The trip is frozen, or the ride is suspended.
    Frozen,
    /// The sale has ended for good.
    Closed,
    /// The trip was cancelled.
    Cancelled,
}

/// The answer to an [`Enquiry`].
#[derive(Clone, Debug, PartialEq)]
pub struct EnquiryAnswer {
    /// The state of the sale.
    pub sale: SaleStatus,
    /// The ride that was counted.
    pub legs: Legs,
    /// How many changes the trip has seen.
    pub version: u64,
    /// The trip's names id, whatever the cluster version.
    pub names_id: u64,
    /// Has the names of the zones.
    pub layout: Arc<Layout>,
    /// In layout order.
    pub zones: SmallVec<ZonePlaces, 4>,
    /// Ordered by zone, then cheapest first.
    pub classes: Vec<ClassPlaces>,
}

/// The places of one zone on a ride.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ZonePlaces {
    /// The most that the seller gets if it leaves the choice of seats to the cluster.
    pub available: u32,
    /// Those that nobody has on any of the legs.
    pub free: u32,
    /// Those that are neither free nor blocked.
    pub taken: u32,
    /// Whether the party can sit together; `None` without a party.
    pub together: Option<bool>,
}

/// The places that a seller can hold in one entry of a fare class.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassPlaces {
    /// The class.
    pub name: SmolStr,
    /// Empty for all zones.
    pub zone: SmolStr,
    /// Lower is cheaper.
    pub rank: u32,
    /// The most that the seller can hold.
    pub available: u32,
}

impl SeatMap {
    /// Answers an enquiry at `at`. Refuses a ride, channel or class that a hold could not name.
    #[doc(hidden)]
    pub fn enquire(&self, at: Timestamp, enquiry: &Enquiry) -> Result<EnquiryAnswer, Refusal> {
        let legs = ride::legs_of(
            self.route(),
            self.served_stops(),
            enquiry.legs,
            &enquiry.from_stop,
            &enquiry.to_stop,
        )?;
        answer(self, at, enquiry, legs)
    }
}

/// Answers an enquiry whose stops have been resolved to `legs`.
pub(super) fn answer(
    map: &SeatMap,
    at: Timestamp,
    enquiry: &Enquiry,
    legs: Legs,
) -> Result<EnquiryAnswer, Refusal> {
    let at = at.max(map.clock);
    grant::check_legs(map, legs)?;
    if !map.terms.serves_all_stops {
        grant::check_stops(map, legs)?;
    }
    let options = &enquiry.seller.as_deref().map(HoldOptions::borrowed).unwrap_or_default();
    let seller = Seller::new(map, at, legs, options)?.of_best_seats();
    let fares = Fares::of(map, at, options, legs)?;
    let sale = sale_status(map, at, legs, options);
    let has_ended = matches!(sale, SaleStatus::Closed | SaleStatus::Cancelled);
    // A frozen ride, or one whose sale opens later, will have its places. A suspended one may not.
    let has_no_places = has_ended || grant::check_unsuspended(map, legs).is_err();
    let party = Party { map, at, legs, options, size: enquiry.party_size };

    let mut supplies = SmallVec::<Supply, 4>::new();
    let mut places = SmallVec::new();
    for zone in zones(map) {
        let free = map.view().free(zone, legs);
        let supply = seller.supply_of(zone, free);
        let limit = fares.as_ref().map_or(u32::MAX, |fares| fares.limit_in(zone));
        let available = if has_no_places { 0 } else { supply.count(limit) };
        places.push(ZonePlaces {
            available,
            free,
            taken: map.layout().capacity(zone) - free - map.count_blocked(zone, legs),
            together: (party.size > 0).then(|| party.can_sit_together(zone, available)),
        });
        supplies.push(supply);
    }

    let mut classes = Vec::new();
    if !map.classes.is_empty() {
        classes.extend(class_statuses(map, at, legs, &supplies).map(|status| ClassPlaces {
            name: status.class.name.as_str().into(),
            zone: status.class.zone.as_str().into(),
            rank: status.class.rank,
            available: if has_no_places { 0 } else { status.available },
        }));
    }
    Ok(EnquiryAnswer {
        sale,
        legs,
        version: map.version,
        names_id: map.terms.names_id,
        layout: Arc::clone(&map.terms.layout),
        zones: places,
        classes,
    })
}

/// In the order in which [`grant::check`] refuses a hold.
fn sale_status(map: &SeatMap, at: Timestamp, legs: Legs, options: &OptionsRef<'_>) -> SaleStatus {
    if map.cancelled {
        SaleStatus::Cancelled
    } else if grant::is_closed(map, at, legs, options) {
        SaleStatus::Closed
    } else if map.terms.sale_opens_at > at {
        SaleStatus::NotYetOpen
    } else if map.frozen || grant::check_unsuspended(map, legs).is_err() {
        SaleStatus::Frozen
    } else {
        SaleStatus::Open
    }
}

/// An anonymous party on one ride.
#[derive(Clone, Copy)]
struct Party<'a> {
    map: &'a SeatMap,
    at: Timestamp,
    legs: Legs,
    options: &'a OptionsRef<'a>,
    size: u32,
}

impl Party<'_> {
    /// Whether one hold gets it adjacent seats, one compartment or general admission, in a zone
    /// that has `available` places for its seller.
    fn can_sit_together(self, zone: ZoneNo, available: u32) -> bool {
        let Self { map, at, legs, options, size } = self;
        if size > available.min(map.terms.max_seats_per_hold) {
            return false;
        }
        if !map.layout().is_numbered(zone) {
            return true;
        }
        let best = &HoldBest {
            buyer: BuyerId::default(),
            quantity: size,
            zone: Some(ZoneRef::Number(zone)),
            required: Attributes::NONE,
            wanted: Attributes::NONE,
            avoided: Attributes::NONE,
            adjacent: Adjacent::Required,
            legs: Span::Legs(legs),
            ttl_ms: 0,
        };
        hold_best::search(map, at, BestRequest { best, options, conditions: Conditions::NONE })
            .is_ok()
    }
}
