//! Output form of a hold or booking.

use client_sdk::{booking_note, pb, seat_changes};
use serde::Serialize;

use crate::base::exchange_links::ExchangeView;
use crate::base::output::{Show, optional, pairs};
use crate::base::places::{NO_PLACE, SegmentView, segments_text};
use crate::base::ride::RideView;
use crate::base::value::{self, non_zero, unix_ms_text};
use crate::seller::options::rules::Entitlement;

#[derive(Debug, Default, Serialize)]
pub(crate) struct HoldView {
    pub(crate) trip: String,
    pub(crate) hold: String,
    pub(crate) state: String,
    pub(crate) buyer: String,
    pub(crate) reference: String,
    pub(crate) channel: String,
    entitlements: Vec<String>,
    seats: Vec<String>,
    zone: String,
    quantity: u32,
    pub(crate) legs: Option<String>,
    fence: u64,
    revision: u64,
    granted_at_ms: u64,
    expires_at_ms: u64,
    pub(crate) fare_class: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    segments: Vec<SegmentView>,
    /// The seat changes in words, where the stops are known.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changes: Vec<String>,
    #[serde(flatten)]
    links: Links,
    #[serde(flatten)]
    ride_note: RideNote,
    #[serde(skip_serializing_if = "Option::is_none")]
    ride: Option<RideView>,
    /// The last two fields in words.
    #[serde(skip)]
    ride_text: String,
}

/// What updates on the day of travel have done to a hold.
#[derive(Debug, Default, Serialize)]
pub(crate) struct RideNote {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) booked_to_stop: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) former_places: bool,
}

/// Joins the notes that are not empty.
fn join_notes(notes: [String; 3]) -> String {
    Vec::from_iter(notes.into_iter().filter(|note| !note.is_empty())).join("; ")
}

/// The split booking or bundle that a hold belongs to, and the other side of its exchanges.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Links {
    #[serde(skip_serializing_if = "String::is_empty")]
    split_of: String,
    /// The lead trip of the bundle.
    #[serde(skip_serializing_if = "String::is_empty")]
    bundle_trip: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    exchange: Option<ExchangeView>,
}

impl Links {
    pub(crate) fn new(
        split_of: &[u8],
        bundle_trip: String,
        exchange: Option<&pb::ExchangeLinks>,
    ) -> Self {
        let exchange = exchange.map(ExchangeView::from);
        Self { split_of: value::id_text(split_of), bundle_trip, exchange }
    }

    /// What the hold is a part of.
    pub(crate) fn text(&self) -> String {
        // Every exchange is a bundle, most of them with one part.
        let is_from_exchange = self.exchange.as_ref().is_some_and(|it| !it.replaces.is_empty());
        match (self.split_of.as_str(), self.bundle_trip.as_str()) {
            ("", "") => String::new(),
            ("", _) if is_from_exchange => String::new(),
            ("", lead) => format!("part of a bundle with lead trip {lead}"),
            (booking, _) => format!("segment of {booking}"),
        }
    }

    /// See [`ExchangeView::text`].
    pub(crate) fn exchange_text(&self, is_partial: bool) -> String {
        optional(self.exchange.as_ref().map(|exchange| exchange.text(is_partial)))
    }

    pub(crate) fn is_replaced(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| !exchange.replaced_by.is_empty())
    }
}

impl Show for HoldView {
    fn text(&self) -> String {
        pairs(&[
            ("hold", self.hold.clone()),
            ("state", self.state.clone()),
            ("buyer", self.buyer.clone()),
            ("reference", self.reference.clone()),
            ("channel", self.channel.clone()),
            ("class", self.fare_class.clone()),
            ("entitled", self.entitlements.join(", ")),
            ("seats", self.seats.join(" ")),
            ("zone", self.zone.clone()),
            ("quantity", optional(non_zero(self.quantity.into()))),
            ("legs", self.legs()),
            ("segments", segments_text(&self.segments)),
            ("changes", self.changes.join("; ")),
            ("sold", optional(self.ride.as_ref().map(RideView::sold_text))),
            ("note", join_notes([self.links.text(), self.exchange_text(), self.ride_text.clone()])),
            ("fence", optional(non_zero(self.fence))),
            ("revision", optional(non_zero(self.revision))),
            match self.state.as_str() {
                "held" | "paying" => ("expires", unix_ms_text(self.expires_at_ms)),
                "expired" => ("expired", unix_ms_text(self.expires_at_ms)),
                _ => ("expires", String::new()),
            },
        ])
    }
}

impl From<pb::GetHoldResponse> for HoldView {
    /// Gives stops by number.
    fn from(hold: pb::GetHoldResponse) -> Self {
        Self { changes: Vec::new(), ..Self::with_stops(hold, &[]) }
    }
}

impl HoldView {
    /// Also describes the seat changes, and names the stops.
    pub(crate) fn with_stops(hold: pb::GetHoldResponse, stops: &[pb::Stop]) -> Self {
        let changes =
            if hold.has_plain_places() { seat_changes(&hold.segments, stops) } else { Vec::new() };
        Self {
            ride_text: booking_note(&hold, stops),
            state: value::state_text(hold.state()),
            trip: hold.trip_id,
            hold: value::id_text(&hold.hold_id),
            buyer: hold.buyer_id,
            reference: hold.reference,
            channel: hold.channel,
            entitlements: Entitlement::names(hold.entitlements),
            seats: hold.seats,
            zone: hold.zone,
            quantity: hold.quantity,
            legs: hold.legs.map(value::legs_text),
            fence: hold.fence,
            revision: hold.revision,
            granted_at_ms: hold.granted_at_ms,
            expires_at_ms: hold.expires_at_ms,
            fare_class: hold.fare_class,
            segments: hold.segments.into_iter().map(SegmentView::from).collect(),
            changes,
            links: Links::new(&hold.split_of, hold.bundle_trip_id, hold.exchange.as_deref()),
            ride: hold.ride.as_deref().map(RideView::from),
            ride_note: RideNote {
                booked_to_stop: hold.booked_to_stop,
                former_places: hold.former_places,
            },
        }
    }

    pub(crate) fn places(&self) -> String {
        match value::places_text(&self.seats, &self.zone, self.quantity) {
            none if none.is_empty() && self.ride.is_some() => NO_PLACE.to_owned(),
            places => places,
        }
    }

    /// Whether it is a later segment of a split booking.
    pub(crate) fn is_segment(&self) -> bool {
        !self.links.split_of.is_empty()
    }

    /// The id, and for a later segment the booking.
    pub(crate) fn name(&self) -> String {
        match self.is_segment() {
            true => format!("{} ({})", self.hold, self.links.text()),
            false => self.hold.clone(),
        }
    }

    pub(crate) fn legs(&self) -> String {
        match &self.ride {
            Some(ride) if !ride.is_served() => "none".to_owned(),
            _ => optional(self.legs.as_ref()),
        }
    }

    /// Where to change seats, or else what the hold belongs to, and what has become of its ride.
    pub(crate) fn note(&self) -> String {
        let links = self.links.text();
        let seats = if !self.changes.is_empty() {
            self.changes.join("; ")
        } else if links.is_empty() && self.segments.len() > 1 {
            format!("split: {}", segments_text(&self.segments))
        } else {
            links
        };
        join_notes([seats, self.exchange_text(), self.ride_text.clone()])
    }

    /// Whether an exchange has replaced any of its places.
    pub(crate) fn is_replaced(&self) -> bool {
        self.links.is_replaced()
    }

    pub(crate) fn exchange_text(&self) -> String {
        self.links.exchange_text(self.state == "confirmed")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_live_and_expired_holds_show_a_deadline() {
        let text = |state: &str| {
            HoldView { state: state.into(), expires_at_ms: 1_000, ..HoldView::default() }.text()
        };
        for (state, label) in [("held", "expires"), ("paying", "expires"), ("expired", "expired")] {
            assert!(text(state).ends_with(&format!("{label}  1970-01-01T00:00:01Z")), "{state}");
        }
        for state in ["confirmed", "released", "cancelled"] {
            assert_eq!(text(state), format!("state  {state}"));
        }
    }
}
