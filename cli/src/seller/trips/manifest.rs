//! `seatgrid trip manifest`.

use client_sdk::ids::{Legs, TripId};
use client_sdk::{Manifest, pb};
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::{Output, Show, line, pairs, table, table_text};
use crate::base::ride::DisplacedView;
use crate::base::{escape, value};
use crate::context::Context;
use crate::seller::sales::hold_view::HoldView;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip id.
    trip: TripId,
    /// Only bookings that overlap this leg range, such as 0..2.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    /// Print CSV. Text that a spreadsheet would evaluate or convert starts with an apostrophe.
    #[arg(long)]
    csv: bool,
}

#[derive(Debug, Serialize)]
struct ManifestView {
    trip: String,
    title: String,
    /// Those that were sold, including the ones that displaced bookings lack.
    places: u32,
    displaced: DisplacedView,
    bookings: Vec<Entry>,
}

#[derive(Debug, Serialize)]
struct Entry {
    #[serde(flatten)]
    booking: HoldView,
    origin: String,
    destination: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    #[serde(skip)]
    label_text: String,
}

impl Show for ManifestView {
    fn text(&self) -> String {
        let head = pairs(&[
            ("trip", self.trip.clone()),
            ("title", self.title.clone()),
            ("bookings", self.bookings.len().to_string()),
            ("places", self.places.to_string()),
            ("displaced", self.displaced.text()),
        ]);
        let mut table = table([
            "PLACES",
            "FROM",
            "TO",
            "BUYER",
            "REFERENCE",
            "CHANNEL",
            "HOLD",
            "CLASS",
            "NOTE",
        ]);
        for Entry { booking, origin: from, destination: to, label_text, .. } in &self.bookings {
            let HoldView { buyer, reference, channel, hold, fare_class, .. } = booking;
            let mut places = booking.places();
            let note = booking.note();
            if !label_text.is_empty() {
                places = format!("{places} ({label_text})");
            }
            table.add_row([&places, from, to, buyer, reference, channel, hold, fare_class, &note]);
        }
        format!("{head}\n\n{}", table_text(&table))
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    if args.csv && context.output == Output::Json {
        return Err(Failure::usage("--csv cannot be used with --output json"));
    }
    let manifest = context.client().await?.manifest(&args.trip, args.legs).await?;
    if args.csv {
        return line(&escape::lines(manifest.to_csv().trim_end()));
    }
    let mut bookings = Vec::new();
    for booking in &manifest.bookings {
        let [origin, destination] = manifest.stops_of(booking).map(str::to_owned);
        let view = HoldView::with_stops(booking.clone(), &manifest.trip.stops);
        let seat_labels =
            if booking.former_places { None } else { manifest.seat_labels(&booking.seats) };
        let label_text = match context.output {
            Output::Table => manifest.label_text(booking),
            Output::Json => String::new(),
        };
        bookings.push(Entry { booking: view, origin, destination, seat_labels, label_text });
    }
    context.print(&ManifestView {
        places: manifest.bookings.iter().map(pb::GetHoldResponse::party_size).sum(),
        displaced: count_displaced(&manifest),
        trip: manifest.trip.trip_id,
        title: manifest.trip.title,
        bookings,
    })
}

/// The trip's own totals would include the bookings that `--legs` leaves out.
fn count_displaced(manifest: &Manifest) -> DisplacedView {
    // The bookings of a cancelled trip stay displaced when its times pass.
    let progress = if manifest.trip.cancelled { None } else { manifest.trip.progress.as_ref() };
    let departed_stops = progress.map_or(0, |it| it.departed_stops);
    let rides = manifest.bookings.iter().filter_map(|booking| booking.ride.as_deref());
    let mut totals = DisplacedView::default();
    for ride in rides.filter(|ride| ride.displaced) {
        totals.bookings += 1;
        totals.passengers += ride.missing_after(departed_stops);
    }
    totals
}
