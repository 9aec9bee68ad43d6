//! Runs the node's bundle coordinator over the simulated network, and reports its answers.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{Command, CommandBody, HoldOptions, LatePolicy, SeatMap};
use node::simulation::coordinator::{self, Call, NewBundle, NewDate, NewPart, Trips};
use node::simulation::{dry_run_response, new_exchange, part_response};
use parking_lot::Mutex;
use proto::pb::{self, Code, Problem, RunPartResponse, Season};

use crate::invariant::{Observation, Replaced};
use crate::oracle::Called;
use crate::workload::call::{Client, IdUse};

const SEASON: &str = "season";

/// A request for a bundle, which can be repeated.
pub(crate) struct BundleRequest {
    pub(crate) id: HoldId,
    pub(super) parts: Vec<NewPart>,
    pub(super) same_seats: bool,
    exchange: Option<OldSide>,
}

/// What makes a bundle an exchange.
struct OldSide {
    replaces: Vec<Replaced>,
    /// The parts on the trips that get no new places.
    ending_parts: Vec<NewPart>,
    confirms: bool,
}

impl BundleRequest {
    /// The same hold on each trip.
    pub(crate) fn new(client: &mut Client, trips: &[TripId], hold: &CommandBody) -> Self {
        let part = |trip: &TripId| NewPart {
            trip: trip.clone(),
            hold: hold.clone(),
            options: HoldOptions::default(),
            conditions: super::stops_of(hold),
        };
        let parts = trips.iter().map(part).collect();
        Self { id: client.new_id().into(), parts, same_seats: false, exchange: None }
    }

    /// Makes it an exchange, which with `confirms` is confirmed in the same call.
    pub(super) fn replacing(mut self, old: Vec<pb::ReplacedBooking>, confirms: bool) -> Self {
        let replaces = old.iter().map(|it| Replaced {
            trip: TripId::new(&it.trip_id).expect("the trip exists"),
            hold: HoldId::from_slice(&it.hold_id).expect("the booking exists"),
            places: Some(it.quantity + it.seats.len() as u32).filter(|places| *places > 0),
        });
        let replaces = replaces.collect();
        // The node's conversion gives each trip its share of the old side. It needs only the trips
        // of the new parts for that.
        let on_trip = |part: &NewPart| {
            let trip_id = part.trip.to_string();
            let best = pb::HoldBestRequest { trip_id, quantity: 1, ..Default::default() };
            pb::BundlePart { hold: Some(pb::bundle_part::Hold::Best(best)) }
        };
        let request = pb::HoldExchangeRequest {
            bundle_id: self.id.as_bytes().to_vec().into(),
            parts: self.parts.iter().map(on_trip).collect(),
            replaces: old,
            ..Default::default()
        };
        let mut parts = new_exchange(request, false, false).expect("the request is valid").parts;
        let ending_parts = parts.split_off(self.parts.len());
        for (own, converted) in self.parts.iter_mut().zip(parts) {
            own.options.exchange = converted.options.exchange;
        }
        Self { exchange: Some(OldSide { replaces, ending_parts, confirms }), ..self }
    }

    pub(crate) fn lead_trip(&self) -> &TripId {
        self.parts.iter().map(|part| &part.trip).max().expect("a bundle has parts")
    }
}

/// One coordinator. Its methods return whether the request succeeded, or `None` if that is unknown.
pub(crate) struct Coordinator {
    client: Mutex<Client>,
    /// Later calls reach no trip, as if the coordinator had been killed.
    max_calls: u64,
    calls: AtomicU64,
    /// The longest delay before each call.
    max_delay_ms: u64,
}

impl Coordinator {
    pub(crate) fn new(client: &mut Client) -> Self {
        let client = Mutex::new(client.fork());
        let calls = AtomicU64::new(0);
        Self { client, max_calls: u64::MAX, calls, max_delay_ms: 0 }
    }

    pub(crate) fn stopping_after(self, max_calls: u64) -> Self {
        Self { max_calls, ..self }
    }

    pub(super) fn delayed(self, max_delay_ms: u64) -> Self {
        Self { max_delay_ms, ..self }
    }

    pub(crate) async fn hold(self, request: &BundleRequest, resent: bool) -> Option<bool> {
        let BundleRequest { id, ref parts, same_seats, ref exchange } = *request;
        let trips = Vec::from_iter(parts.iter().map(|part| part.trip.clone()));
        let oracle = self.client.lock().world().oracle.clone();
        oracle.observe(&Observation::BundleRequested { bundle: id, trips: &trips });
        let season = same_seats.then(|| SEASON.to_owned());
        let mut new =
            NewBundle { id, parts: parts.clone(), request_hash: 1, season, resent, obstacle: None };
        let Some(OldSide { replaces, ending_parts, confirms }) = exchange else {
            let result = coordinator::hold(&self, new).await.map(drop);
            return self.report("hold", id, &result, is_refused(&result).then_some(false));
        };
        oracle.observe(&Observation::ExchangeRequested { bundle: id, trips: &trips, replaces });
        new.parts.extend_from_slice(ending_parts);
        let result = coordinator::exchange(&self, new, *confirms).await.map(drop);
        let is_confirmed = match &result {
            Ok(()) => confirms.then_some(true),
            // The client may send a refused exchange again, which only a final refusal rules out.
            Err(why) => why.is_final.then_some(false),
        };
        self.report("exchange", id, &result, is_confirmed)
    }

    pub(crate) async fn confirm(
        self,
        trip: &TripId,
        id: HoldId,
        late: Option<LatePolicy>,
    ) -> Option<bool> {
        let result = coordinator::confirm(&self, trip, id, late).await.map(drop);
        let is_confirmed = match &result {
            Ok(()) => Some(true),
            // The part may not be held yet, or may have been cancelled and forgotten.
            Err(why) if why.code() == Code::UnknownHold => None,
            Err(why) if why.code() == Code::TripNotFound && why.trip_id == trip.as_str() => None,
            Err(_) => is_refused(&result).then_some(false),
        };
        self.report("confirm", id, &result, is_confirmed)
    }

    pub(crate) async fn release(self, trip: &TripId, id: HoldId) -> Option<bool> {
        let result = coordinator::release(&self, trip, id).await.map(drop);
        let is_confirmed = match &result {
            Ok(()) => Some(false),
            Err(why) => (why.code() == Code::HoldConfirmed).then_some(true),
        };
        self.report("release", id, &result, is_confirmed)
    }

    pub(super) async fn cancel(self, trip: &TripId, id: HoldId) -> Option<bool> {
        let result = coordinator::cancel(&self, trip, id).await.map(drop);
        self.report("cancel", id, &result, result.is_ok().then_some(true))
    }

    /// Extends the bundle or begins its payment.
    pub(super) async fn change(self, trip: &TripId, id: HoldId, command: Command) -> Option<bool> {
        let result = coordinator::change(&self, trip, id, command, false).await.map(drop);
        self.report("change", id, &result, None)
    }

    /// Adds the date `new` to a season ticket.
    pub(super) async fn join(self, trip: &TripId, id: HoldId, new: &TripId) -> Option<bool> {
        let season = Season { name: SEASON.to_owned(), trip_ids: Vec::new() };
        let date = NewDate::new(new.clone(), season);
        let result = coordinator::join(&self, trip, id, date).await.map(drop);
        self.report("join", id, &result, None)
    }

    pub(crate) async fn recover(self, trip: TripId, id: HoldId) -> Option<bool> {
        let result = coordinator::recover(&self, &trip, id).await.map(drop);
        self.report("recovery", id, &result, None)
    }

    /// `is_confirmed` is what the answer promises about the end of the bundle.
    fn report(
        &self,
        request: &str,
        bundle: HoldId,
        result: &Result<(), Problem>,
        is_confirmed: Option<bool>,
    ) -> Option<bool> {
        let client = self.client.lock();
        let world = client.world();
        let code = result.as_ref().map_err(|why| why.code());
        let calls = self.calls.load(Ordering::Relaxed).min(self.max_calls);
        world.trace.line(format_args!("{request} of bundle {bundle}, {calls} calls: {code:?}"));
        if let Some(is_confirmed) = is_confirmed {
            world.oracle.observe(&Observation::BundleAnswered { bundle, is_confirmed });
        }
        if let Err(why) = result
            && why.code() == Code::Internal
        {
            world.oracle.violation("typed_answers", format!("bundle {bundle}: {}", why.sentence()));
        }
        (result.is_ok() || is_refused(result)).then_some(result.is_ok())
    }
}

impl Trips for Coordinator {
    async fn call(
        &self,
        trip: &TripId,
        bundle: HoldId,
        call: Call,
    ) -> Result<RunPartResponse, Problem> {
        let unavailable = || Problem::new(Code::Unavailable, "the trip was not reached");
        let unknown = || Problem::new(Code::UnknownOutcome, "the trip did not answer");
        if self.calls.fetch_add(1, Ordering::Relaxed) >= self.max_calls {
            return Err(unavailable());
        }
        let mut client = self.client.lock().fork();
        tokio::time::sleep(Duration::from_millis(client.rng().skewed(self.max_delay_ms))).await;
        let mut decision = None;
        if let Call::Run { command, resent } = &call {
            let id_use = if *resent { IdUse::Resent } else { IdUse::Shared };
            decision = match client.make(trip, command.clone(), id_use).await {
                (Called::Unavailable, _) => return Err(unavailable()),
                (_, decision) => Some(decision.ok_or_else(unknown)?),
            };
        }
        let name = trip.clone();
        let shard = client.shard(trip);
        let read = move |map: &SeatMap| {
            let answered = decision.as_ref().map(|(answer, status)| (answer, Some(&**status)));
            let part = part_response(map, &name, shard, bundle, answered)?;
            Ok(dry_run_response(map, &call, part))
        };
        let found = client.query_if_open(trip, read).await.ok_or_else(unknown)?;
        found.ok_or_else(|| Problem::new(Code::TripNotFound, "the trip does not exist"))?
    }
}

/// System errors have the highest codes.
fn is_refused(result: &Result<(), Problem>) -> bool {
    result.as_ref().is_err_and(|why| (1..Code::Overloaded as i32).contains(&why.code))
}
