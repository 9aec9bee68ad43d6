//! `seatgrid trip watch`: prints changes to a trip, one per line.

use client_sdk::ids::TripId;
use client_sdk::{Event, SeatMapView, pb, ride_text};
use serde::Serialize;

use super::show::TripDetails;
use crate::base::failure::Failure;
use crate::base::output::{Output, Show};
use crate::base::ride::RideView;
use crate::base::value::{
    id_text, legs_text, non_zero, places_text, seat_state_text, unix_ms_text, word,
};
use crate::base::{cluster_time, escape};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip id.
    trip: TripId,
    /// Resume after this trip version. Default: start with a snapshot.
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    from: u64,
    /// The `incarnation` of that version, from a JSON snapshot. Detects a reopened trip.
    #[arg(long, requires = "from")]
    incarnation: Option<u64>,
}

/// Output form of a change.
#[derive(Debug, Serialize)]
pub(crate) struct ChangeView {
    pub(crate) version: u64,
    pub(crate) at_ms: u64,
    pub(crate) kind: String,
    pub(crate) hold: String,
    pub(crate) buyer: String,
    pub(crate) legs: Option<String>,
    pub(crate) seats: Vec<u32>,
    pub(crate) zone: String,
    pub(crate) quantity: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at_ms: Option<u64>,
    #[serde(skip_serializing_if = "String::is_empty")]
    previous_buyer: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    reason: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ride: Option<RideView>,
}

impl From<pb::Change> for ChangeView {
    fn from(change: pb::Change) -> Self {
        let state = Some(change.state()).filter(|&state| state != pb::SeatState::Unspecified);
        Self {
            version: change.version,
            at_ms: change.at_ms,
            kind: word(change.kind().as_str_name(), "CHANGE_KIND_"),
            hold: id_text(&change.hold_id),
            buyer: change.buyer_id,
            legs: change.legs.map(legs_text),
            seats: change.seats,
            zone: change.zone,
            quantity: change.quantity,
            state: state.map(seat_state_text),
            fence: non_zero(change.fence),
            expires_at_ms: non_zero(change.expires_at_ms),
            previous_buyer: change.previous_buyer_id,
            reason: change.reason,
            ride: change.ride.as_deref().map(RideView::from),
        }
    }
}

/// A change with the names of its seats.
#[derive(Debug, Serialize)]
pub(crate) struct NamedChange {
    #[serde(flatten)]
    pub(crate) change: ChangeView,
    names: Vec<String>,
    #[serde(skip)]
    note: String,
}

impl NamedChange {
    /// Stops that `stops` lacks are given by number.
    pub(crate) fn new(change: pb::Change, names: Vec<String>, stops: &[pb::Stop]) -> Self {
        // Places that are given up come with the ride as it was, in the old numbering of the stops.
        let has_places = !change.seats.is_empty() || change.quantity > 0;
        let is_outdated = change.kind() == pb::ChangeKind::SwappedOut && has_places;
        let ride = if is_outdated { None } else { change.ride.as_deref() };
        let note = ride.map(|ride| ride_text(ride, stops)).unwrap_or_default();
        Self { change: change.into(), names, note }
    }

    /// Its line, with this word for its kind.
    pub(crate) fn text_as(&self, kind: &str) -> String {
        let ChangeView { version, at_ms, hold, buyer, legs, zone, quantity, .. } = &self.change;
        let what = places_text(&self.names, zone, *quantity);
        let legs = legs.clone().unwrap_or_default();
        let line = format!(
            "{version:>6}  {}  {kind:<13} {what}  {legs}  {hold}  {buyer}  {}",
            unix_ms_text(*at_ms),
            self.note
        );
        escape::inline(line.trim_end())
    }
}

impl Show for NamedChange {
    fn text(&self) -> String {
        self.text_as(&self.change.kind)
    }
}

#[derive(Debug, Serialize)]
struct Snapshot {
    #[serde(flatten)]
    trip: TripDetails,
    owners: Vec<OwnerView>,
}

impl Show for Snapshot {
    fn text(&self) -> String {
        self.trip.text()
    }
}

/// A live hold, booking or block, with the field names of a change.
#[derive(Debug, Serialize)]
struct OwnerView {
    hold: String,
    buyer: String,
    state: String,
    legs: Option<String>,
    seats: Vec<u32>,
    names: Vec<String>,
    zone: String,
    quantity: u32,
    fence: u64,
    expires_at_ms: Option<u64>,
    reason: String,
}

impl OwnerView {
    fn new(owner: pb::Owner, view: &SeatMapView) -> Self {
        Self {
            hold: id_text(&owner.hold_id),
            state: seat_state_text(owner.state()),
            buyer: owner.buyer_id,
            legs: owner.legs.map(legs_text),
            names: seat_names(view, &owner.seats),
            seats: owner.seats,
            zone: owner.zone,
            quantity: owner.quantity,
            fence: owner.fence,
            expires_at_ms: non_zero(owner.expires_at_ms),
            reason: owner.reason,
        }
    }
}

fn seat_names(view: &SeatMapView, numbers: &[u32]) -> Vec<String> {
    let name = |&number: &u32| {
        view.seat(number).map_or_else(|| format!("#{number}"), |seat| seat.name.clone())
    };
    numbers.iter().map(name).collect()
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let mut watch = client.resume_watch(&args.trip, args.incarnation.unwrap_or(0), args.from);
    if context.output == Output::Json {
        watch = watch.with_owners();
    }
    let mut view = SeatMapView::default();
    let mut stops = Vec::new();
    loop {
        let event = watch.next().await?;
        // Without a snapshot the view has no seat names, so seats are printed by number.
        let _ = view.apply(&event);
        match event {
            Event::Snapshot(mut trip) => {
                stops.clone_from(&trip.stops);
                let owners = trip.owners.drain(..).map(|one| OwnerView::new(one, &view)).collect();
                let trip = TripDetails::new(*trip, None, cluster_time::now_ms(&client).await);
                context.print(&Snapshot { trip, owners })?;
            }
            Event::Change(change) => {
                let names = seat_names(&view, &change.seats);
                context.print(&NamedChange::new(change, names, &stops))?;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_one_line() {
        let change = pb::Change {
            version: 12,
            at_ms: 1_000,
            kind: pb::ChangeKind::Held.into(),
            buyer_id: "ann".into(),
            legs: Some(pb::Legs { from: 0, to: 2 }),
            ..Default::default()
        };
        let named = NamedChange::new(change, vec!["1A".into(), "1B".into()], &[]);
        assert_eq!(named.text(), "    12  1970-01-01T00:00:01Z  held          1A 1B  0..2    ann");
    }
}
