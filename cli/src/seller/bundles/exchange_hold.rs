//! The new hold of `seatgrid exchange`: what its options say, and otherwise what the booking has.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::builder::{NonEmptyStringValueParser, TypedValueParser as _};
use client_sdk::ids::{BuyerId, Legs, TripId};
use client_sdk::{Error, Hold, HoldBest, HoldQuantity, HoldWith, pb};

use crate::base::failure::Failure;
use crate::base::value;
use crate::seller::inventory::class::Fare;
use crate::seller::options::names::Names;
use crate::seller::options::rules::Entitlement;
use crate::seller::options::stops::Ride;

/// How the new booking differs from the old one.
#[derive(Debug, clap::Args)]
pub(super) struct Changes {
    /// The new seats. Default: its own on the same trip, and otherwise the best of its zone.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    seats: Vec<String>,
    /// The new trip. Default: the same one.
    #[arg(long, value_name = "TRIP")]
    pub(super) to_trip: Option<TripId>,
    #[command(flatten)]
    ride: Ride,
    /// The new leg range, such as 0..2.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    /// Take the best places of this zone.
    #[arg(long, conflicts_with = "seats", value_parser = NonEmptyStringValueParser::new())]
    zone: Option<String>,
    /// Take the best seats, also on the same trip.
    #[arg(long, conflicts_with = "seats")]
    reseat: bool,
    /// Take the best seats that are adjacent.
    #[arg(long, conflicts_with = "seats")]
    adjacent: bool,
    /// The new number of places. Default: as many as are given up.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    party: Option<u32>,
    /// The new buyer id.
    #[arg(long, value_parser = NonEmptyStringValueParser::new().try_map(|id| BuyerId::new(&id)))]
    buyer: Option<BuyerId>,
    /// The new order number.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    reference: Option<String>,
    /// Sell from the allocation of this channel, or with '' from general sale.
    #[arg(long)]
    channel: Option<String>,
    #[command(flatten)]
    fare: Fare,
    /// Restricted seats that the buyer may take, or `none`.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND,…")]
    entitled: Vec<Entitlement>,
    /// Skip the selection rules, and the limit and sale window of the fare class.
    #[arg(long)]
    override_rules: bool,
    /// Allow it although the trip closes at departure, as for a passenger on board.
    #[arg(long)]
    after_departure: bool,
    /// Time to live with --hold-only. Default: the trip's default.
    #[arg(long, requires = "hold_only", value_parser = value::lifetime)]
    ttl: Option<Duration>,
    #[command(flatten)]
    names: Names,
}

/// The places of the old booking that the exchange replaces.
#[derive(Debug, clap::Args)]
pub(super) struct Given {
    /// Give up only these seats. Default: the whole booking.
    #[arg(long, value_delimiter = ',', value_name = "SEAT,…")]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(super) give: Vec<String>,
    /// Give up only this many places of general admission, or of a displaced booking.
    #[arg(long, value_name = "N", conflicts_with = "give")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) give_quantity: Option<u32>,
}

/// The booking that is exchanged.
pub(super) struct OldBooking<'a> {
    pub(super) booking: &'a pb::GetHoldResponse,
    /// With its seats.
    pub(super) trip: &'a pb::GetTripResponse,
    pub(super) given: &'a Given,
}

impl Changes {
    /// Whether the new booking would only be a copy of the old one.
    pub(super) fn is_empty(&self) -> bool {
        let changes_ride = self.to_trip.is_some() || self.names_ride();
        let changes_places = !self.seats.is_empty() || self.asks_for_best();
        let changes_owner = self.buyer.is_some() || self.reference.is_some();
        let changes_fare = self.fare.class.is_some() || self.fare.cheapest;
        let changes_rights = self.channel.is_some() || !self.entitled.is_empty();
        !(changes_ride || changes_places || changes_owner || changes_fare || changes_rights)
    }

    fn names_ride(&self) -> bool {
        self.legs.is_some() || self.ride.from.is_some() || self.ride.to.is_some()
    }

    fn asks_for_best(&self) -> bool {
        self.reseat || self.adjacent || self.zone.is_some() || self.party.is_some()
    }

    /// Whether the command, and not its user, asks for the seats that the booking has.
    pub(super) fn keeps_seats(&self, old: &OldBooking<'_>, target: &pb::GetTripResponse) -> bool {
        let booking = old.booking;
        let has_one_set_of_seats =
            !booking.seats.is_empty() && booking.segments.len() <= 1 && booking.has_plain_places();
        let asks_for_others = !self.seats.is_empty() || self.asks_for_best();
        booking.trip_id == target.trip_id
            && has_one_set_of_seats
            && old.given.give_quantity.is_none()
            && !asks_for_others
    }

    pub(super) fn hold(
        &self,
        old: &OldBooking<'_>,
        target: &pb::GetTripResponse,
    ) -> Result<HoldWith, Failure> {
        let booking = old.booking;
        let class = match &self.fare {
            Fare { class: Some(class), .. } => class.as_str(),
            Fare { cheapest: true, .. } => "",
            Fare { .. } => &booking.fare_class,
        };
        let entitlements = match &self.entitled[..] {
            [] => booking.entitlements,
            kinds => Entitlement::mask(kinds),
        };
        let hold = self
            .with_ride(self.places(old, target)?, old, target)?
            .buyer(self.buyer.clone().unwrap_or_default())
            .reference(self.reference.as_deref().unwrap_or_default())
            .channel(self.channel.as_ref().unwrap_or(&booking.channel))
            .fare_class(class)
            .cheapest_class(self.fare.cheapest)
            .entitlements(entitlements)
            .override_rules(self.override_rules)
            .after_departure(self.after_departure)
            .if_names(self.names_id(target));
        Ok(self.ttl.into_iter().fold(hold, HoldWith::ttl))
    }

    /// What the command has derived from the trip is guarded by the names that it has read. Those
    /// say nothing about the legs that the user has chosen earlier.
    fn names_id(&self, target: &pb::GetTripResponse) -> u64 {
        match self.names.id() {
            0 if self.legs.is_none() => target.names_id,
            id => id,
        }
    }

    fn places(
        &self,
        old: &OldBooking<'_>,
        target: &pb::GetTripResponse,
    ) -> Result<HoldWith, Failure> {
        let trip = TripId::new(&target.trip_id).map_err(Error::from)?;
        let party = self.party.unwrap_or_else(|| old.party_size());
        if self.keeps_seats(old, target) {
            return Ok(Hold::seats(&trip, old.seats()).into());
        }
        if !self.seats.is_empty() {
            let named = self.seats.len();
            // Otherwise a forgotten --give would cancel the places of the rest of the party.
            if named != party as usize {
                let hint = format!(
                    "--give names the seats to give up; --party {named} changes the party's size"
                );
                let message = format!("{named} new seat(s) for a party of {party}");
                return Err(Failure::usage(message).hint(hint));
            }
            return Ok(Hold::seats(&trip, &self.seats).into());
        }
        let groups = old.groups()?;
        let zone = match &self.zone {
            Some(zone) => zone.clone(),
            None => common(groups.iter().map(|group| group.zone.clone())).ok_or_else(|| {
                Failure::usage("the party has places in several zones")
                    .hint("name the new seats or a --zone, or exchange each part with --give")
            })?,
        };
        if target.zones.iter().any(|it| it.zone == zone && it.general_admission) {
            return Ok(HoldQuantity::new(&trip, zone, party).into());
        }
        // Anybody can sit on a companion or women-only seat unless it needs an entitlement.
        let restricted = target.rules.as_ref().map_or(0, |rules| rules.entitlements);
        let needed = restricted | Entitlement::mask(&[Entitlement::Accessible]);
        let require = common(groups.iter().map(|group| group.needs & needed)).ok_or_else(|| {
            Failure::usage("the members of the party need different kinds of seat")
                .hint("name the new seats, or exchange each part with --give")
        })?;
        let adjacent = self.adjacent;
        Ok(HoldBest { zone, require, adjacent, ..HoldBest::new(&trip, party) }.into())
    }

    fn with_ride(
        &self,
        hold: HoldWith,
        old: &OldBooking<'_>,
        target: &pb::GetTripResponse,
    ) -> Result<HoldWith, Failure> {
        let Ride { from, to } = self.ride.clone();
        if let Some(legs) = self.legs {
            return Ok(hold.legs(legs).between(from.unwrap_or_default(), to.unwrap_or_default()));
        }
        let is_same_ride = old.booking.trip_id == target.trip_id && !self.names_ride();
        // Legs stay unambiguous on a trip that visits a stop twice.
        if is_same_ride && let Some(legs) = old.booking.ride_legs() {
            let legs = Legs::new(legs.from as u16, legs.to as u16).map_err(Error::from)?;
            return Ok(hold.legs(legs));
        }
        let [old_from, old_to] = old.sold_stops().map(|stop| stop_key(&stop, &target.stops));
        Ok(hold.between(from.unwrap_or(old_from), to.unwrap_or(old_to)))
    }
}

impl OldBooking<'_> {
    fn seats(&self) -> &[String] {
        if self.given.give.is_empty() { &self.booking.seats } else { &self.given.give }
    }

    fn party_size(&self) -> u32 {
        match (self.given.give.len(), self.given.give_quantity) {
            (_, Some(quantity)) => quantity,
            (0, None) => self.booking.party_size(),
            (seats, None) => seats as u32,
        }
    }

    /// The zones and kinds of the places that are given up.
    fn groups(&self) -> Result<Vec<pb::RideGroup>, Failure> {
        let booking = self.booking;
        if self.given.give.is_empty() {
            if let Some(ride) = &booking.ride {
                return Ok(ride.groups.clone());
            }
            if booking.seats.is_empty() {
                let zone = booking.zone.clone();
                return Ok(vec![pb::RideGroup { zone, quantity: booking.quantity, needs: 0 }]);
            }
        }
        let group = |name: &String| {
            let Some(seat) = self.trip.seats.iter().find(|seat| seat.name == *name) else {
                let message = format!("there is no seat {name}");
                return Err(Error::from(pb::Problem::new(pb::Code::UnknownSeat, message)));
            };
            Ok(pb::RideGroup { zone: seat.zone.clone(), quantity: 1, needs: seat.attributes })
        };
        Ok(self.seats().iter().map(group).collect::<Result<_, _>>()?)
    }

    /// Where it boards and alights. A stop that the trip has lost has only its name, and those of a
    /// trip without stops have nothing.
    fn sold_stops(&self) -> [pb::Stop; 2] {
        let stops = &self.trip.stops;
        if let Some(ride) = &self.booking.ride {
            return [&ride.from_stop, &ride.to_stop].map(|name| {
                let known = stops.iter().find(|stop| stop.name == *name).cloned();
                known.unwrap_or_else(|| pb::Stop { name: name.clone(), ..Default::default() })
            });
        }
        let pb::Legs { from, to } = self.booking.ride_legs().unwrap_or_default();
        [from, to].map(|index| stops.get(index as usize).cloned().unwrap_or_default())
    }
}

/// The text that selects a stop among those of another trip: its id, else station, else name.
fn stop_key(stop: &pb::Stop, others: &[pb::Stop]) -> String {
    let is_known = |key: &&String| {
        !key.is_empty() && others.iter().any(|other| other.id == **key || other.station == **key)
    };
    [&stop.id, &stop.station].into_iter().find(is_known).unwrap_or(&stop.name).clone()
}

/// The value that all items have.
fn common<T: Ord>(items: impl Iterator<Item = T>) -> Option<T> {
    let mut distinct = BTreeSet::from_iter(items);
    if distinct.len() == 1 { distinct.pop_first() } else { None }
}
