//! What a price rule can read.

use super::Passenger;
use crate::rules::Variable;

/// Ten years: rules about a near departure then do not apply to a trip without times.
pub(super) const NO_DEPARTURE_MINUTES: i64 = 10 * 365 * 24 * 60;

#[derive(Clone, Default)]
pub(super) struct Ticket {
    pub(super) price: i64,
    pub(super) base_price: i64,
    pub(super) currency: String,
    pub(super) zone: String,
    pub(super) passenger: Passenger,
    pub(super) legs: i64,
    pub(super) origin: String,
    pub(super) destination: String,
    pub(super) occupancy_percent: i64,
    pub(super) seats_left: i64,
    pub(super) minutes_to_departure: i64,
    pub(super) weekday: i64,
    pub(super) hour: i64,
    /// No rule can read this and the remaining fields.
    pub(super) has_own_price: bool,
    /// The earlier names of the two stops that a rule may know.
    pub(super) former_origins: Vec<String>,
    pub(super) former_destinations: Vec<String>,
    /// The names that the zone had before `zone`.
    pub(super) former_zones: Vec<String>,
}

pub(super) static VARIABLES: [Variable<Ticket>; 15] = [
    Variable::int("price", "The price after the rules above, in minor units", |it| it.price),
    Variable::int("base_price", "The zone's fare for these legs", |it| it.base_price),
    Variable::string("currency", "Such as 'EUR'", |it| &it.currency),
    Variable::string("zone", "The seat's zone", |it| &it.zone),
    Variable::<Ticket>::string("passenger", "'adult', 'child', 'student' or 'senior'", |it| {
        it.passenger.name()
    })
    .one_of(&["adult", "child", "student", "senior"]),
    Variable::int("legs", "The number of legs travelled", |it| it.legs),
    Variable::string("origin", "The boarding stop's name", |it| &it.origin),
    Variable::string("destination", "The alighting stop's name", |it| &it.destination),
    Variable::int("occupancy_percent", "Places held or sold on these legs, 0 to 100", |it| {
        it.occupancy_percent
    }),
    Variable::int("seats_left", "Free places in the zone on these legs", |it| it.seats_left),
    Variable::int("minutes_to_departure", "From the boarding stop", |it| it.minutes_to_departure),
    Variable::int("hours_to_departure", "Rounded down", |it| it.minutes_to_departure / 60),
    Variable::int("days_to_departure", "Rounded down", |it| it.minutes_to_departure / 1440),
    Variable::int("weekday", "Of the departure, local: 1 is Monday, 7 Sunday", |it| it.weekday),
    Variable::int("hour", "Of the departure, local: 0 to 23", |it| it.hour),
];
