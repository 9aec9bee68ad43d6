//! The holds and bookings of a trip as their buyers see them, each with all its segments.

use std::collections::BTreeMap;

use proto::ids::{BuyerId, Fence, HoldId, Legs};
use seatgrid_actors::seat_map::*;

pub(crate) type Bookings = BTreeMap<HoldId, Booking>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Booking {
    pub(crate) state: HoldState,
    pub(crate) buyer: BuyerId,
    pub(crate) fence: Fence,
    pub(crate) revision: u64,
    pub(crate) channel: String,
    pub(crate) is_part: bool,
    pub(crate) ride: Option<Ride>,
    /// The number of passengers.
    pub(crate) size: u32,
    /// The part of its ride that the trip serves.
    pub(crate) legs: Option<Legs>,
    /// The places that it occupies, in travel order.
    pub(crate) segments: Vec<(Legs, Places)>,
    /// The ids of its records, including those that occupy nothing.
    pub(crate) records: Vec<HoldId>,
}

impl Booking {
    /// Whether it is a booking or a payment in progress, and not an unpaid hold.
    pub(crate) fn is_paid(&self) -> bool {
        matches!(self.state, HoldState::Sold | HoldState::Paying)
    }

    pub(crate) fn places_on(&self, leg: u16) -> impl Iterator<Item = &Places> {
        let covers = move |legs: &Legs| (legs.from()..legs.to()).contains(&leg);
        self.segments.iter().filter(move |(legs, _)| covers(legs)).map(|(_, places)| places)
    }

    /// The legs that are served and not past. The trip is on the one after the last stop it left.
    pub(crate) fn remaining_legs(&self, departed_stops: u16) -> impl Iterator<Item = u16> + use<> {
        let first = departed_stops.saturating_sub(1);
        self.legs.into_iter().flat_map(move |legs| legs.from().max(first)..legs.to())
    }

    /// How many of its party have no place on a leg.
    pub(crate) fn lacking_on(&self, leg: u16) -> u32 {
        let seated: u32 = self.places_on(leg).map(Places::count).sum();
        self.size.checked_sub(seated).unwrap_or_else(|| panic!("too many places: {self:?}"))
    }

    pub(crate) fn has_remaining_place(&self, departed_stops: u16) -> bool {
        self.remaining_legs(departed_stops).any(|leg| self.places_on(leg).next().is_some())
    }
}

/// Asserts that the segments of each booking agree. An exchange that shares places with its old
/// booking is left out until its confirm.
pub(crate) fn of(map: &SeatMap) -> Bookings {
    let mut records = map.list_holds(&HoldFilter::default(), usize::MAX);
    records.retain(|it| it.options.exchange.as_ref().is_none_or(|it| it.form() == PartForm::Plain));
    records.sort_by_key(|record| {
        let hold = &record.hold;
        (record.options.split_of().is_some(), hold.legs.from(), hold.places.seats().is_empty())
    });
    let mut bookings = Bookings::new();
    for record in records {
        let HoldDetails { hold, options, revision, .. } = &record;
        let ride = record.ride.clone();
        let id = options.split_of().unwrap_or(hold.id);
        let booking = bookings.entry(id).or_insert_with(|| Booking {
            state: hold.state,
            buyer: hold.buyer.clone(),
            fence: hold.fence,
            revision: *revision,
            channel: options.channel.clone(),
            is_part: options.bundle.is_some(),
            size: ride.as_ref().map_or(hold.places.count(), Ride::quantity),
            legs: ride.as_ref().map_or(Some(hold.legs), Ride::legs),
            ride: ride.clone(),
            segments: Vec::new(),
            records: Vec::new(),
        });
        assert_eq!(
            (hold.state, &hold.buyer, *revision, &ride),
            (booking.state, &booking.buyer, booking.revision, &booking.ride)
        );
        if ride.is_none() {
            booking.legs = booking.legs.and_then(|it| Legs::new(it.from(), hold.legs.to()).ok());
        }
        if !options.is_unseated() {
            booking.segments.push((hold.legs, hold.places.clone()));
        }
        booking.records.push(hold.id);
    }
    bookings
}

/// The trip and its records, for the message of a failed check.
pub(crate) fn describe(map: &SeatMap) -> String {
    let stops = map.trip().stops.iter().map(|it| (&it.name, it.boarding, it.alighting));
    let seats = map
        .layout()
        .seats()
        .iter()
        .map(|it| format!("{}/{}/{}", it.name, it.zone, it.attributes.bits()));
    let mut text = format!(
        "stops {:?}\n{:?}\nseats {:?}\n{:?}\n{:?}\n",
        Vec::from_iter(stops),
        map.progress(map.clock()).map(|it| it.departed_stops),
        Vec::from_iter(seats),
        map.policy(),
        Vec::from_iter(map.channels()),
    );
    let mut filter = HoldFilter::default();
    filter.states = vec![HoldState::Held, HoldState::Paying, HoldState::Sold, HoldState::Blocked];
    for HoldDetails { hold, options, ride, .. } in map.list_holds(&filter, usize::MAX) {
        let HoldView { id, state, legs, places, .. } = hold;
        let booking = options.split_of().unwrap_or(id);
        let former = if options.is_unseated() { "formerly " } else { "" };
        text += &format!(
            "  {booking} {state:?} {legs} {former}{places:?} {} {ride:?}\n",
            options.channel
        );
    }
    text
}

/// Prints a trip and its next command if a check fails.
pub(crate) struct Report<'a> {
    pub(crate) before: &'a SeatMap,
    pub(crate) command: &'a Command,
}

impl Drop for Report<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("{}{:?}", describe(self.before), self.command);
        }
    }
}
