//! `seatgrid trip watch`: prints changes to a trip, one per line.

use client_sdk::ids::TripId;
use client_sdk::{Event, SeatMapView, pb};
use serde::Serialize;

use super::show::TripDetails;
use crate::context::Context;
use crate::escape;
use crate::failure::Failure;
use crate::output::{Show, unix_ms_text};
use crate::value::{id_text, legs_text, places_text, word};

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
}

impl From<pb::Change> for ChangeView {
    fn from(change: pb::Change) -> Self {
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
        }
    }
}

/// A change with the names of its seats.
#[derive(Debug, Serialize)]
pub(super) struct NamedChange {
    #[serde(flatten)]
    pub(super) change: ChangeView,
    pub(super) names: Vec<String>,
}

impl Show for NamedChange {
    fn text(&self) -> String {
        let ChangeView { version, at_ms, kind, hold, buyer, legs, zone, quantity, .. } =
            &self.change;
        let what = places_text(&self.names, zone, *quantity);
        let legs = legs.clone().unwrap_or_default();
        let line = format!(
            "{version:>6}  {}  {kind:<13} {what}  {legs}  {hold}  {buyer}",
            unix_ms_text(*at_ms)
        );
        escape::inline(line.trim_end())
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let mut watch = client.resume_watch(&args.trip, args.incarnation.unwrap_or(0), args.from);
    let mut view = SeatMapView::default();
    loop {
        let event = watch.next().await?;
        // Without a snapshot the view has no seat names, so seats are printed by number.
        let _ = view.apply(&event);
        match event {
            Event::Snapshot(trip) => context.print(&TripDetails::from(*trip))?,
            Event::Change(change) => {
                let name = |&number: &u32| {
                    view.seat(number).map_or_else(|| format!("#{number}"), |seat| seat.name.clone())
                };
                let names = change.seats.iter().map(name).collect();
                context.print(&NamedChange { change: change.into(), names })?;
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
        let named = NamedChange { change: change.into(), names: vec!["1A".into(), "1B".into()] };
        assert_eq!(named.text(), "    12  1970-01-01T00:00:01Z  held          1A 1B  0..2    ann");
    }
}
