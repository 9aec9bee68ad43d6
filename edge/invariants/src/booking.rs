//! Bookings and tickets as the HTTP API shows them.

use jiff::Timestamp;
use serde::{Deserialize, Deserializer};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Booking {
    pub id: String,
    /// Absent in the responses of earlier releases.
    hold_id: Option<String>,
    journey_id: Option<String>,
    pub trip_id: String,
    pub title: String,
    pub status: String,
    /// Present while it is unpaid.
    pub version: Option<String>,
    pub seats: Vec<String>,
    #[serde(default)]
    pub seat_changes: Vec<SeatChange>,
    pub quantity: u32,
    pub origin: String,
    pub destination: String,
    /// Present if the ride was shortened.
    pub booked_to_stop: Option<String>,
    pub disruption: Option<Disruption>,
    /// In Unix milliseconds, like the other times.
    #[serde(deserialize_with = "unix_ms")]
    pub departs_at: i64,
    #[serde(deserialize_with = "unix_ms")]
    pub arrives_at: i64,
    #[serde(deserialize_with = "unix_ms")]
    pub created_at: i64,
    pub fares: Vec<Fare>,
    pub fare_class: Option<String>,
    pub season_title: Option<String>,
    pub amount: i64,
    pub payment_id: Option<String>,
    pub payment_method: Option<String>,
    pub end_reason: Option<String>,
    pub refund_policy: Option<serde_json::Value>,
    pub exchange: Option<Exchange>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct SeatChange {
    pub stop_name: String,
    pub seats: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Disruption {
    pub displaced: bool,
    pub served: bool,
    pub booked_from_stop: Option<String>,
    pub booked_zones: Vec<String>,
    pub full_refund: bool,
    pub refund_due: i64,
    pub tickets: Vec<TicketPlaces>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct TicketPlaces {
    pub numbers: Vec<u32>,
    pub places: Vec<Stretch>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Stretch {
    pub from_stop: u32,
    pub to_stop: u32,
    pub seat: Option<String>,
    pub zone: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Exchange {
    pub from_booking_id: String,
    pub tickets: Vec<String>,
    pub fee: i64,
    pub credit: i64,
    pub amount_due: i64,
    pub refund: i64,
    pub completed: bool,
}

/// A time that the trip does not have never comes.
fn unix_ms<'de, D: Deserializer<'de>>(value: D) -> Result<i64, D::Error> {
    let Some(text) = Option::<String>::deserialize(value)? else { return Ok(i64::MAX) };
    let time = text.parse::<Timestamp>();
    time.map(Timestamp::as_millisecond).map_err(serde::de::Error::custom)
}

impl Booking {
    pub fn order_id(&self) -> &str {
        self.journey_id.as_ref().unwrap_or(&self.id)
    }

    /// The id of its hold, which is unique only on its trip.
    pub fn hold_id(&self) -> &str {
        self.hold_id.as_ref().unwrap_or(&self.id)
    }

    pub fn is_confirmed(&self) -> bool {
        self.status == "confirmed"
    }

    pub fn was_transferred(&self) -> bool {
        self.end_reason.as_deref() == Some("the booking was transferred to another buyer")
    }

    pub fn paid_places(&self) -> u32 {
        if self.is_confirmed() { self.quantity } else { 0 }
    }

    /// What it will get back once its ride is over.
    pub fn refund_due(&self) -> i64 {
        self.disruption.as_ref().map_or(0, |it| it.refund_due)
    }

    pub fn awaits_payment(&self) -> bool {
        matches!(&*self.status, "reserved" | "paying")
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Fare {
    pub passenger: String,
    pub quantity: u32,
    pub price: i64,
    pub single_price: Option<i64>,
}

#[derive(Clone, Debug, Deserialize)]
pub struct Ticket {
    pub id: String,
    pub seat: Option<String>,
    pub passenger: String,
    pub code: String,
}
