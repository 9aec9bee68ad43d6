//! `seatgrid lookup` and `holds`.

use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{HoldId, Legs, TripId};
use client_sdk::pb::{self, HoldState};
use futures::{StreamExt as _, TryStreamExt as _};
use proto::limits::MAX_PAGE_SIZE;
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::{Show, optional, pairs, table, table_text};
use crate::base::places::{SegmentView, named_changes, segments_text};
use crate::base::value;
use crate::base::value::unix_ms_text;
use crate::context::Context;
use crate::seller::options::rules::Entitlement;

#[derive(Debug, clap::Args)]
pub(crate) struct LookupArgs {
    /// Trip id.
    trip: TripId,
    /// Hold or booking id.
    hold: HoldId,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Trip id. Default: search all trips.
    trip: Option<TripId>,
    /// Only trips whose id starts with this prefix.
    #[arg(long, conflicts_with = "trip")]
    prefix: Option<String>,
    /// Only this buyer.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    buyer: Option<String>,
    /// Only this order number.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    reference: Option<String>,
    /// Only these states. Default: held, paying and confirmed. Ended holds are listed for at most
    /// a day.
    #[arg(long, value_enum, value_delimiter = ',')]
    state: Vec<State>,
    /// Only holds that overlap this leg range, such as 0..2.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    /// Maximum number of holds to list.
    #[arg(long, default_value_t = 100)]
    limit: u32,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum State {
    Held = HoldState::Held as isize,
    Paying = HoldState::Paying as isize,
    Confirmed = HoldState::Confirmed as isize,
    Released = HoldState::Released as isize,
    Expired = HoldState::Expired as isize,
    Cancelled = HoldState::Cancelled as isize,
}

/// Output form of a hold or booking.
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
    granted_at_ms: u64,
    expires_at_ms: u64,
    pub(crate) fare_class: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    segments: Vec<SegmentView>,
    /// The seat changes in words, where the stops are known.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) changes: Vec<String>,
    #[serde(flatten)]
    links: Links,
    #[serde(flatten)]
    ride: RideNote,
}

/// What updates on the day of travel have done to a hold.
#[derive(Debug, Default, Serialize)]
pub(crate) struct RideNote {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) booked_to_stop: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) former_places: bool,
}

impl RideNote {
    pub(crate) fn text(&self) -> String {
        client_sdk::ride_note(&self.booked_to_stop, self.former_places)
    }
}

/// Joins the notes that are not empty.
fn join_notes(notes: [String; 2]) -> String {
    Vec::from_iter(notes.into_iter().filter(|note| !note.is_empty())).join("; ")
}

/// The split booking or bundle that a hold belongs to.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Links {
    #[serde(skip_serializing_if = "String::is_empty")]
    split_of: String,
    /// The lead trip of the bundle.
    #[serde(skip_serializing_if = "String::is_empty")]
    bundle_trip: String,
}

impl Links {
    pub(crate) fn new(split_of: &[u8], bundle_trip: String) -> Self {
        Self { split_of: value::id_text(split_of), bundle_trip }
    }

    pub(crate) fn text(&self) -> String {
        match (self.split_of.as_str(), self.bundle_trip.as_str()) {
            ("", "") => String::new(),
            ("", lead) => format!("part of a bundle with lead trip {lead}"),
            (booking, _) => format!("segment of {booking}"),
        }
    }
}

impl Show for HoldView {
    fn text(&self) -> String {
        let positive = |number: u64, text: String| if number > 0 { text } else { String::new() };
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
            ("quantity", positive(self.quantity.into(), self.quantity.to_string())),
            ("legs", self.legs.clone().unwrap_or_default()),
            ("segments", segments_text(&self.segments)),
            ("changes", self.changes.join("; ")),
            ("note", join_notes([self.links.text(), self.ride.text()])),
            ("fence", positive(self.fence, self.fence.to_string())),
            match self.state.as_str() {
                "held" | "paying" => ("expires", unix_ms_text(self.expires_at_ms)),
                "expired" => ("expired", unix_ms_text(self.expires_at_ms)),
                _ => ("expires", String::new()),
            },
        ])
    }
}

impl From<pb::GetHoldResponse> for HoldView {
    fn from(hold: pb::GetHoldResponse) -> Self {
        Self {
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
            granted_at_ms: hold.granted_at_ms,
            expires_at_ms: hold.expires_at_ms,
            fare_class: hold.fare_class,
            segments: hold.segments.into_iter().map(SegmentView::from).collect(),
            changes: Vec::new(),
            links: Links::new(&hold.split_of, hold.bundle_trip_id),
            ride: RideNote {
                booked_to_stop: hold.booked_to_stop,
                former_places: hold.former_places,
            },
        }
    }
}

impl HoldView {
    pub(crate) fn places(&self) -> String {
        value::places_text(&self.seats, &self.zone, self.quantity)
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
        optional(self.legs.as_ref())
    }

    /// Where to change seats, or else what the hold belongs to, and what has become of its ride.
    pub(crate) fn note(&self) -> String {
        let links = self.links.text();
        let seats = if !self.changes.is_empty() {
            self.changes.join("; ")
        } else if links.is_empty() && !self.segments.is_empty() {
            format!("split: {}", segments_text(&self.segments))
        } else {
            links
        };
        join_notes([seats, self.ride.text()])
    }
}

pub(crate) async fn lookup(context: &Context, args: LookupArgs) -> Result<(), Failure> {
    let client = context.client().await?;
    let found = client.get_hold(&args.trip, args.hold).await?;
    let changes = named_changes(&client, &args.trip, &found.segments).await;
    context.print(&HoldView { changes, ..found.into() })
}

#[derive(Debug, Serialize)]
struct Listing {
    holds: Vec<HoldView>,
    truncated: bool,
}

impl Show for Listing {
    fn text(&self) -> String {
        holds_text(&self.holds)
    }
}

pub(crate) fn holds_text(holds: &[HoldView]) -> String {
    let mut table =
        table(["TRIP", "HOLD", "STATE", "PLACES", "LEGS", "BUYER", "REFERENCE", "CLASS", "NOTE"]);
    for view in holds {
        let HoldView { trip, hold, state, buyer, reference, fare_class, .. } = view;
        let places = view.places();
        let legs = view.legs();
        let note = view.note();
        table.add_row([trip, hold, state, &places, &legs, buyer, reference, fare_class, &note]);
    }
    table_text(&table)
}

pub(crate) async fn list(context: &Context, args: ListArgs) -> Result<(), Failure> {
    let limit = args.limit as usize;
    let wanted = args.limit.saturating_add(1);
    let request = pb::ListHoldsRequest {
        trip_id: optional(args.trip),
        trip_prefix: args.prefix.unwrap_or_default(),
        buyer_id: args.buyer.unwrap_or_default(),
        reference: args.reference.unwrap_or_default(),
        states: args.state.iter().map(|&state| state as i32).collect(),
        legs: args.legs.map(|legs| pb::Legs { from: legs.from().into(), to: legs.to().into() }),
        page_size: wanted.min(MAX_PAGE_SIZE),
        ..Default::default()
    };
    let found = context.client().await?.list_holds(request).take(wanted as usize);
    let mut holds: Vec<_> = found.map_ok(HoldView::from).try_collect().await?;
    let truncated = holds.len() > limit;
    holds.truncate(limit);
    context.print(&Listing { holds, truncated })?;
    if truncated {
        context.output.status(&format!("showing the first {limit} holds; see --limit"));
    }
    Ok(())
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
