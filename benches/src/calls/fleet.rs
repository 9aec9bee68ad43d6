//! Searches and lists across many trains.

use std::io;
use std::time::{Duration, Instant};

use client_sdk::ids::TripId;
use client_sdk::{Client, Enquiry, FeedStart, pb};
use futures::{StreamExt as _, TryStreamExt as _};
use serde_json::json;

use super::caller::{Caller, check, items, length, number};
use super::trips::{self, Shape, stop_name};
use super::{Plan, Times};
use crate::systems::postgres::Postgres;

/// The trips that are opened and booked at the same time.
const OPENING: usize = 32;

/// The bookings of a buyer, unless the fleet is tiny.
const BOOKINGS_PER_BUYER: u64 = 3;

/// A prime, so that successive searches find other trips.
const STRIDE: u64 = 7_919;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FleetStep {
    FirstSearch,
    SearchByBuyer,
    SearchByReference,
    Enquiry,
    Trips,
    Departures,
    Feed,
    FirstSearchAfterRestart,
    /// Each search finds trips that are not in memory.
    SearchAfterRestart,
}

impl FleetStep {
    pub(super) const ACTIVE: &[Self] = &[
        Self::FirstSearch,
        Self::SearchByBuyer,
        Self::SearchByReference,
        Self::Enquiry,
        Self::Trips,
        Self::Departures,
        Self::Feed,
    ];
    pub(super) const AFTER_RESTART: &[Self] =
        &[Self::FirstSearchAfterRestart, Self::SearchAfterRestart];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::FirstSearch => "first search",
            Self::SearchByBuyer => "search by buyer",
            Self::SearchByReference => "search by reference",
            Self::Enquiry => "enquiry about 30 trips",
            Self::Trips => "page of 100 trips",
            Self::Departures => "next ten departures",
            Self::Feed => "page of the feed",
            Self::FirstSearchAfterRestart => "first search after a restart",
            Self::SearchAfterRestart => "search by buyer, passive trips",
        }
    }
}

/// Trains that leave a minute apart. Booking `n` has the reference `order-n`, and belongs to buyer
/// `n % buyers`.
#[derive(Clone, Copy)]
pub(super) struct Fleet {
    trips: u64,
    trip_bookings: u64,
}

/// What a search asks for, and how many bookings it must find.
struct Search {
    buyer: String,
    reference: String,
    count: u64,
}

impl Fleet {
    pub(super) fn of(plan: &Plan) -> Self {
        Self { trips: plan.trips.into(), trip_bookings: plan.trip_bookings.into() }
    }

    pub(super) fn bookings(self) -> u64 {
        self.trips * self.trip_bookings
    }

    fn buyers(self) -> u64 {
        (self.bookings() / BOOKINGS_PER_BUYER).max(1)
    }

    fn trip(self, number: u64) -> TripId {
        trips::trip_id(&format!("fleet-{}", number % self.trips))
    }

    pub(super) async fn open(self, client: &Client) -> io::Result<()> {
        let shape = &Shape::train();
        let open = |number: u64| async move {
            let trip = self.trip(number);
            shape.open(client, &trip, number).await?;
            let numbers = number * self.trip_bookings..(number + 1) * self.trip_bookings;
            let bookings = Vec::from_iter(numbers.zip(&shape.seats).map(|(n, seat)| {
                trips::booking(seat, format!("buyer-{}", n % self.buyers()), format!("order-{n}"))
            }));
            trips::book(client, &trip, &bookings).await
        };
        futures::stream::iter(0..self.trips).map(open).buffer_unordered(OPENING).try_collect().await
    }

    pub(super) async fn repeat(
        self,
        step: FleetStep,
        caller: &mut Caller,
        plan: &Plan,
    ) -> io::Result<Times> {
        let is_first = matches!(step, FleetStep::FirstSearch | FleetStep::FirstSearchAfterRestart);
        let mut result = Ok(());
        for round in plan.rounds().take(if is_first { 1 } else { usize::MAX }) {
            result = Box::pin(self.run(step, caller, round)).await;
            if result.is_err() {
                break;
            }
        }
        caller.finish(result)
    }

    async fn run(self, step: FleetStep, caller: &mut Caller, round: u32) -> io::Result<()> {
        let (found, right) = match step {
            FleetStep::Enquiry => self.enquire(caller, round).await?,
            FleetStep::Trips => (list_trips(caller).await?, self.trips.min(100)),
            FleetStep::Departures => (list_departures(caller).await?, self.trips.min(10)),
            FleetStep::Feed => (self.read_feed(caller).await?.min(1), 1),
            FleetStep::FirstSearch
            | FleetStep::SearchByBuyer
            | FleetStep::SearchByReference
            | FleetStep::FirstSearchAfterRestart
            | FleetStep::SearchAfterRestart => {
                let search = self.search(step, round);
                (find(caller, &search).await?, search.count)
            }
        };
        caller.check(step.name(), found, right)
    }

    fn search(self, step: FleetStep, round: u32) -> Search {
        let booking = (step as u64 * 1_000 + u64::from(round)) * STRIDE % self.bookings();
        if step == FleetStep::SearchByReference {
            let reference = format!("order-{booking}");
            return Search { buyer: String::new(), reference, count: 1 };
        }
        let buyer = booking % self.buyers();
        let count = (self.bookings() - buyer).div_ceil(self.buyers());
        Search { buyer: format!("buyer-{buyer}"), reference: String::new(), count }
    }

    /// Returns the taken places that were counted, and their right number.
    async fn enquire(self, caller: &mut Caller, round: u32) -> io::Result<(u64, u64)> {
        let client = caller.client.clone();
        let first = u64::from(round) * 30;
        let trips = Vec::from_iter((first..first + 30).map(|number| self.trip(number * STRIDE)));
        let taken = if caller.uses_http() {
            let rides = Vec::from_iter(trips.iter().map(|trip| json!({"trip_id": trip.as_str()})));
            let results = caller.post("/enquiries".to_owned(), json!({"items": rides})).await?;
            let taken = items(&results).iter().map(|it| number(&it["answer"]["zones"][0]["taken"]));
            taken.fold(0, u64::saturating_add)
        } else {
            let rides = Vec::from_iter(trips.iter().map(Enquiry::new));
            let results = caller.sdk(client.enquire(rides)).await?;
            let zones = results.iter().flatten().flat_map(|answer| &answer.zones);
            zones.map(|zone| u64::from(zone.taken)).sum()
        };
        Ok((taken, 30 * self.trip_bookings))
    }

    /// Reads the oldest 1,000 changes of a shard. Returns how many there were.
    async fn read_feed(self, caller: &mut Caller) -> io::Result<u64> {
        let client = caller.client.clone();
        let shard = client.shard_of(&self.trip(0));
        if caller.uses_http() {
            let page = caller.get(format!("/feed/shards/{}", shard.get())).await?;
            return Ok(length(&page["changes"]));
        }
        let page = caller.sdk(client.read_feed(shard, FeedStart::Oldest, 1_000, Duration::ZERO));
        Ok(page.await?.changes.len() as u64)
    }

    /// Runs the same searches on a table with the same rows, and an index for each.
    pub(super) async fn search_postgres(self, server: &Postgres, plan: &Plan) -> io::Result<Times> {
        let client = server.connect().await?;
        let per_trip = self.trip_bookings;
        let fill = format!(
            "CREATE TABLE bookings AS SELECT gen_random_uuid() AS id,
                 'fleet-' || n / {per_trip} AS trip, n % {per_trip} AS seat,
                 'buyer-' || n % {} AS buyer, 'order-' || n AS reference
                 FROM generate_series(0, {} - 1) n;
             CREATE INDEX ON bookings (buyer);
             CREATE INDEX ON bookings (reference);",
            self.buyers(),
            self.bookings()
        );
        // A multi-statement query is a transaction, in which VACUUM cannot run.
        for statement in [&fill, "VACUUM ANALYZE bookings"] {
            client.batch_execute(statement).await.map_err(io::Error::other)?;
        }
        let mut times = Vec::new();
        for (step, column) in
            [(FleetStep::SearchByBuyer, "buyer"), (FleetStep::SearchByReference, "reference")]
        {
            let query = format!("SELECT * FROM bookings WHERE {column} = $1");
            let query = client.prepare(&query).await.map_err(io::Error::other)?;
            for round in plan.rounds() {
                let Search { buyer, reference, count } = self.search(step, round);
                let key = if buyer.is_empty() { reference } else { buyer };
                let start = Instant::now();
                let rows = client.query(&query, &[&key]).await.map_err(io::Error::other)?;
                times.push((step.name(), start.elapsed()));
                check(step.name(), rows.len() as u64, count)?;
            }
        }
        Ok(times)
    }
}

/// Counts the bookings on all pages of a search.
async fn find(caller: &mut Caller, search: &Search) -> io::Result<u64> {
    let mut request = pb::ListHoldsRequest {
        buyer_id: search.buyer.clone(),
        reference: search.reference.clone(),
        ..Default::default()
    };
    let mut found = 0;
    loop {
        let (page, next) = caller.list_holds(request.clone()).await?;
        found += page.len() as u64;
        if next.is_empty() {
            return Ok(found);
        }
        request.page_token = next;
    }
}

async fn list_trips(caller: &mut Caller) -> io::Result<u64> {
    if caller.uses_http() {
        return Ok(length(&caller.get("/trips".to_owned()).await?));
    }
    let client = caller.client.clone();
    Ok(caller.sdk(client.list_trips("", 100)).await?.len() as u64)
}

async fn list_departures(caller: &mut Caller) -> io::Result<u64> {
    let from_stop = stop_name(3);
    if caller.uses_http() {
        let page = caller.get(format!("/departures?origin={from_stop}&limit=10")).await?;
        return Ok(length(&page["departures"]));
    }
    let client = caller.client.clone();
    let request = pb::ListDeparturesRequest { from_stop, page_size: 10, ..Default::default() };
    Ok(caller.sdk(client.list_departures_page(request)).await?.departures.len() as u64)
}
