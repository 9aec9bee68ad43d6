//! `seatgrid trip show`.

use client_sdk::ids::{Legs, Timestamp, TripId};
use client_sdk::{TripView, pb};
use serde::Serialize;

use super::definition::SeatView;
use super::progress::ProgressView;
use super::sale_state::{RulesView, Sale};
use super::seat_drawing::draw;
use super::timetable;
use super::timetable::StopView;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, pairs, table, table_text};
use crate::base::ride::DisplacedView;
use crate::base::value::unix_ms_text;
use crate::base::{cluster_time, value};
use crate::context::Context;
use crate::seller::inventory::channel::ChannelView;
use crate::seller::inventory::class::{CountedClass, classes_text};
use crate::seller::options::names;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip id.
    trip: TripId,
    /// Also draw every seat.
    #[arg(long)]
    seats: bool,
    /// Leg range, such as 0..2. Default: the whole trip.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    /// Allow a stale read from any replica.
    #[arg(long)]
    stale: bool,
    /// Show the trip as it was at this time, such as 2026-12-01T10:00:00Z.
    #[arg(long, value_name = "TIME")]
    as_of: Option<jiff::Timestamp>,
}

#[derive(Debug, Serialize)]
pub(crate) struct TripDetails {
    trip: String,
    title: String,
    version: u64,
    incarnation: u64,
    names_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    as_of_ms: Option<u64>,
    #[serde(flatten)]
    sale: Sale,
    progress: Option<ProgressView>,
    #[serde(skip)]
    progress_text: String,
    live_holds: u32,
    rules: RulesView,
    channels: Vec<String>,
    allocations: Vec<ChannelView>,
    source_key: String,
    stops: Vec<String>,
    timetable: Vec<StopView>,
    totals: Counts,
    /// Not known for an earlier time.
    #[serde(skip_serializing_if = "Option::is_none")]
    displaced: Option<DisplacedView>,
    zones: Vec<Zone>,
    classes: Vec<CountedClass>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    seats: Vec<SeatView>,
    #[serde(skip)]
    drawing: Option<String>,
}

#[derive(Debug, Serialize)]
struct Zone {
    zone: String,
    general_admission: bool,
    #[serde(flatten)]
    counts: Counts,
}

#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Counts {
    capacity: u32,
    free: u32,
    held: u32,
    paying: u32,
    sold: u32,
    blocked: u32,
}

impl From<Option<pb::Totals>> for Counts {
    fn from(totals: Option<pb::Totals>) -> Self {
        let pb::Totals { capacity, free, held, paying, sold, blocked } = totals.unwrap_or_default();
        Self { capacity, free, held, paying, sold, blocked }
    }
}

impl TripDetails {
    pub(crate) fn new(trip: pb::GetTripResponse, as_of_ms: Option<u64>, now_ms: u64) -> Self {
        let sale = Sale::at(&trip, as_of_ms.unwrap_or(now_ms));
        let drawing = (!trip.seats.is_empty()).then(|| draw(&trip.seats));
        let zones = trip.zones.into_iter().map(|zone| Zone {
            zone: zone.zone,
            general_admission: zone.general_admission,
            counts: zone.totals.into(),
        });
        // The times of a cancelled trip go on passing, but it does not run.
        let is_telling = !trip.cancelled || trip.progress.as_ref().is_some_and(|it| it.corrected);
        let progress = trip.progress.map(|progress| ProgressView::new(&progress, &trip.stops));
        let progress_text = if is_telling { progress.as_ref().map(Show::text) } else { None };
        Self {
            sale,
            progress_text: optional(progress_text),
            progress,
            trip: trip.trip_id,
            title: trip.title,
            version: trip.version,
            incarnation: trip.incarnation,
            names_id: names::id_text(trip.names_id),
            as_of_ms,
            rules: trip.rules.unwrap_or_default().into(),
            channels: trip.channels.iter().map(|channel| channel.name.clone()).collect(),
            allocations: trip.channels.into_iter().map(ChannelView::from).collect(),
            source_key: trip.source_key,
            timetable: trip.stops.iter().map(StopView::from).collect(),
            live_holds: trip.live_holds,
            stops: trip.stops.into_iter().map(|stop| stop.name).collect(),
            totals: trip.totals.into(),
            displaced: as_of_ms.is_none().then(|| trip.displaced.unwrap_or_default().into()),
            zones: zones.collect(),
            classes: trip.classes.into_iter().map(CountedClass::from).collect(),
            seats: trip.seats.into_iter().map(SeatView::from).collect(),
            drawing,
        }
    }
}

impl Show for TripDetails {
    fn text(&self) -> String {
        let head = pairs(&[
            ("trip", self.trip.clone()),
            ("title", self.title.clone()),
            ("as of", optional(self.as_of_ms.map(unix_ms_text))),
            ("sale", self.sale.text()),
            ("progress", self.progress_text.clone()),
            ("rules", self.rules.text()),
            ("channels", self.channels.join(", ")),
            ("version", self.version.to_string()),
            ("names id", self.names_id.clone().unwrap_or_default()),
            ("live holds", self.live_holds.to_string()),
            ("displaced", optional(self.displaced.as_ref().map(DisplacedView::text))),
            ("stops", timetable::route_text(&self.timetable)),
        ]);
        let mut table = table(["ZONE", "CAPACITY", "FREE", "HELD", "PAYING", "SOLD", "BLOCKED"]);
        let all = Zone { zone: "all".into(), general_admission: false, counts: self.totals };
        for Zone { zone, counts, .. } in self.zones.iter().chain([&all]) {
            let Counts { capacity, free, held, paying, sold, blocked } = counts;
            let numbers = [capacity, free, held, paying, sold, blocked].map(u32::to_string);
            table.add_row(std::iter::once(zone.clone()).chain(numbers));
        }
        let parts = [
            Some(head),
            timetable::text(&self.timetable),
            Some(table_text(&table)),
            (!self.classes.is_empty()).then(|| classes_text(&self.classes)),
            self.drawing.clone(),
        ];
        Vec::from_iter(parts.into_iter().flatten()).join("\n\n")
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let view = TripView { seats: args.seats, legs: args.legs, stale: args.stale };
    let client = context.client().await?;
    let as_of_ms = args.as_of.map(value::unix_ms);
    let now_ms = cluster_time::now_ms(&client).await;
    if as_of_ms.is_some_and(|ms| ms > now_ms) {
        return Err(Failure::usage("--as-of: the time is in the future"));
    }
    let trip = match as_of_ms {
        None => client.trip(&args.trip, view).await?,
        Some(ms) => client
            .trip_as_of(&args.trip, view, Timestamp::from_unix_ms(ms))
            .await
            .map_err(|error| match error.code() {
                pb::Code::TripNotFound => Failure::from(error)
                    .hint("the trip must exist now, and have existed at that time"),
                _ => error.into(),
            })?,
    };
    context.print(&TripDetails::new(trip, as_of_ms, now_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trip_is_shown_by_zone_with_its_totals() {
        let totals = pb::Totals { capacity: 50, free: 47, held: 1, sold: 2, ..Default::default() };
        let zone =
            pb::ZoneTotals { zone: "First".into(), totals: Some(totals), ..Default::default() };
        let trip = pb::GetTripResponse {
            trip_id: "t1".into(),
            version: 9,
            totals: Some(totals),
            zones: vec![zone],
            ..Default::default()
        };
        let text = TripDetails::new(trip, None, 0).text();
        assert!(text.contains("First  50        47    1     0       2     0"), "{text}");
        assert!(text.starts_with("trip        t1\nsale        open\nversion     9"), "{text}");
    }

    #[test]
    fn stored_control_characters_are_escaped() {
        let stored = || "\x1b[2J\n".to_owned();
        let trip = pb::GetTripResponse {
            title: stored(),
            stops: vec![pb::Stop { name: stored(), ..Default::default() }],
            zones: vec![pb::ZoneTotals { zone: stored(), ..Default::default() }],
            seats: vec![pb::SeatInfo { name: stored(), ..Default::default() }],
            ..Default::default()
        };
        let text = TripDetails::new(trip, None, 0).text();
        assert_eq!(text.matches(r"\u{1b}[2J\n").count(), 4, "{text}");
    }
}
