//! `Rebook`, on trains that call at Ash, Birch, Cedar and Dale, one hour apart.

mod guards;
mod interruptions;
mod places;
mod rides;

use std::collections::BTreeSet;

use actors::seat_map::Attributes;
use proto::pb::{self, HoldState, LeftReason, Problem};
use testkit::until;

use crate::calls::{id, names, now_ms};
use crate::support::Cluster;

const STOPS: [&str; 4] = ["Ash", "Birch", "Cedar", "Dale"];
const MINUTE_MS: u64 = 60_000;

/// The places of a train. Its seats are named `S1`, `F1` and `W1` and so on, in rows of four.
#[derive(Clone, Copy, Default)]
struct Vehicle {
    /// In the zone `Standard`.
    standard: u32,
    /// Accessible, in the same zone.
    wheelchair: u32,
    /// In the zone `First`.
    first: u32,
    /// In the general-admission zone `Deck`.
    standing: u32,
}

fn seats(standard: u32) -> Vehicle {
    Vehicle { standard, ..Vehicle::default() }
}

impl Vehicle {
    fn layout(self) -> pb::Layout {
        let mut layout = pb::Layout::default();
        let kinds = [
            ("Standard", 'S', self.standard, Attributes::NONE),
            ("Standard", 'W', self.wheelchair, Attributes::ACCESSIBLE),
            ("First", 'F', self.first, Attributes::NONE),
        ];
        for (name, letter, count, attributes) in kinds.into_iter().filter(|kind| kind.2 > 0) {
            if layout.zones.last().is_none_or(|zone| zone.name != name) {
                layout.zones.push(pb::Zone { name: name.into(), general_admission_capacity: None });
            }
            let places = Vec::from_iter((1..=count).map(|number| pb::Place {
                seat: format!("{letter}{number}"),
                zone: layout.zones.len() as u32 - 1,
                attributes: attributes.bits(),
                ..Default::default()
            }));
            layout.rows.extend(places.chunks(4).map(|row| pb::Row { deck: 0, places: row.into() }));
        }
        if self.standing > 0 {
            let general_admission_capacity = Some(self.standing);
            layout.zones.push(pb::Zone { name: "Deck".into(), general_admission_capacity });
        }
        layout
    }
}

/// A booking whose buyer and reference are named after its id.
fn party(number: u128, seats: &[&str]) -> pb::BookingToLoad {
    pb::BookingToLoad {
        hold_id: id(number),
        buyer_id: format!("buyer-{number}"),
        reference: format!("order-{number}"),
        seats: names(seats),
        ..Default::default()
    }
}

fn riding(from: u32, to: u32, booking: pb::BookingToLoad) -> pb::BookingToLoad {
    pb::BookingToLoad { legs: Some(pb::Legs { from, to }), ..booking }
}

/// Single passengers in the first standard seats, with the ids from 1 on.
fn singles(count: u128) -> impl Iterator<Item = pb::BookingToLoad> {
    (1..=count).map(|number| party(number, &[&format!("S{number}")]))
}

fn onto(source: &str, targets: &[&str]) -> pb::RebookRequest {
    pb::RebookRequest { trip_id: source.into(), to_trip_ids: names(targets), ..Default::default() }
}

/// For each booking, its target or why it was left.
fn outcomes(response: &pb::RebookResponse) -> Vec<Result<&str, LeftReason>> {
    let outcomes = response.bookings.iter().map(|booking| match booking.left() {
        LeftReason::Unspecified => Ok(booking.to_trip_id.as_str()),
        reason => Err(reason),
    });
    outcomes.collect()
}

fn new_seats(booking: &pb::Rebooking) -> &[String] {
    &booking.places.as_ref().unwrap().seats
}

struct Railway {
    cluster: Cluster,
    /// Minute 0 of the timetable. It is a day after the start of the test.
    start_ms: u64,
}

impl Railway {
    async fn start() -> Self {
        Self::on(Cluster::start().await)
    }

    fn on(cluster: Cluster) -> Self {
        Self { cluster, start_ms: now_ms() + 24 * 60 * MINUTE_MS }
    }

    fn minute(&self, minute: i64) -> u64 {
        self.start_ms.strict_add_signed(minute * MINUTE_MS as i64)
    }

    /// A train that leaves Ash at this minute.
    fn train(&self, trip: &str, minute: i64, vehicle: Vehicle) -> pb::OpenTripRequest {
        let stop = |(hour, name): (i64, &str)| {
            let time_ms = self.minute(minute + 60 * hour);
            let name = name.to_owned();
            pb::Stop { name, arrival_ms: time_ms, departure_ms: time_ms, ..Default::default() }
        };
        pb::OpenTripRequest {
            trip_id: trip.into(),
            layout: Some(vehicle.layout()),
            stops: (0..).zip(STOPS).map(stop).collect(),
            ..Default::default()
        }
    }

    async fn open(&self, trip: &str, minute: i64, vehicle: Vehicle) {
        self.open_as(self.train(trip, minute, vehicle)).await;
    }

    async fn open_as(&self, request: pb::OpenTripRequest) {
        let Self { cluster, .. } = self;
        rpc!(cluster, Inventory.open_trip, request).unwrap();
        let is_latest = async || cluster.trip(&request.trip_id).await.cluster_version >= 8;
        until("version 8 is active", is_latest).await;
    }

    /// Their age is the order of their ids.
    async fn book(&self, trip: &str, bookings: impl IntoIterator<Item = pb::BookingToLoad>) {
        let Self { cluster, .. } = self;
        let bookings = Vec::from_iter(bookings);
        let count = self.holds(trip).await.len() + bookings.len();
        let request = pb::LoadBookingsRequest { trip_id: trip.into(), bookings, if_names: 0 };
        let loaded = rpc!(cluster, Management.load_bookings, request).unwrap();
        assert_eq!(self.holds(trip).await.len(), count, "{loaded:?}");
    }

    /// Opens a train at minute 0, books it and cancels it.
    async fn strand(
        &self,
        trip: &str,
        vehicle: Vehicle,
        bookings: impl IntoIterator<Item = pb::BookingToLoad>,
    ) {
        self.open(trip, 0, vehicle).await;
        self.book(trip, bookings).await;
        self.cancel(trip).await;
    }

    async fn cancel(&self, trip: &str) {
        let Self { cluster, .. } = self;
        let command_id = id(rand::random());
        let request =
            pb::CancelTripRequest { trip_id: trip.into(), command_id, ..Default::default() };
        rpc!(cluster, Management.displace_trip, request).unwrap();
    }

    async fn try_rebook(&self, request: pb::RebookRequest) -> Result<pb::RebookResponse, Problem> {
        let Self { cluster, .. } = self;
        rpc!(cluster, Bundles.rebook, request)
    }

    async fn rebook(&self, source: &str, targets: &[&str]) -> pb::RebookResponse {
        self.try_rebook(onto(source, targets)).await.unwrap()
    }

    /// The live holds and bookings.
    async fn holds(&self, trip: &str) -> Vec<pb::GetHoldResponse> {
        let Self { cluster, .. } = self;
        let mut request =
            pb::ListHoldsRequest { trip_id: trip.into(), page_size: 1_000, ..Default::default() };
        let mut holds = Vec::new();
        loop {
            let page = rpc!(cluster, Management.list_holds, request).unwrap();
            holds.extend(page.holds);
            if page.next_page_token.is_empty() {
                return holds;
            }
            request.page_token = page.next_page_token;
        }
    }

    async fn lookup(&self, trip: &str, hold_id: &bytes::Bytes) -> pb::GetHoldResponse {
        let Self { cluster, .. } = self;
        let hold_id = hold_id.clone();
        let request = pb::GetHoldRequest { trip_id: trip.into(), hold_id, ..Default::default() };
        rpc!(cluster, Inventory.get_hold, request).unwrap()
    }

    /// Checks that the source is empty, that each of its bookings is on one target once, and that
    /// no seat has two owners. Returns the number of passengers who have moved.
    async fn assert_moved(&self, source: &str, targets: &[&str], bookings: usize) -> usize {
        assert_eq!(self.holds(source).await, []);
        let mut replaced = BTreeSet::new();
        let mut passengers = 0;
        for target in targets {
            let mut taken = BTreeSet::new();
            for hold in self.holds(target).await {
                let pb::Legs { from, to } = hold.legs.unwrap();
                for seat in &hold.seats {
                    assert!((from..to).all(|leg| taken.insert((seat.clone(), leg))), "{hold:?}");
                }
                let Some(links) = &hold.exchange else { continue };
                assert_eq!((hold.state(), links.rebooked), (HoldState::Confirmed, true));
                assert_eq!(links.replaces[0].trip_id, source);
                assert!(replaced.insert(links.replaces[0].hold_id.clone()), "twice: {hold:?}");
                passengers += hold.seats.len();
            }
        }
        assert_eq!(replaced.len(), bookings);
        passengers
    }

    async fn stop(self) {
        self.cluster.audit().await;
        self.cluster.stop().await;
    }
}
