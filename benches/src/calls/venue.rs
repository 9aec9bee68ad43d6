//! A half-booked trip, and the steps that are timed on it.

use std::io;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::{Cancel, Client, DeleteTrip, Hold};

use super::caller::{Caller, untimed};
use super::trips::{self, Shape};
use super::{Plan, Scope, System, Times};

/// A few calls that belong together. Each but the last two leaves the bookings as they were.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum VenueStep {
    Sale,
    SeatMap,
    Reads,
    SeatHistory,
    Manifest,
    Bundle,
    Waitlist,
    Departure,
    Delay,
    ClosedStop,
    BlockedSeat,
    Exchange,
    Cancellation,
    Rebooking,
}

impl VenueStep {
    /// Those that a baseline can lack are last, because a step that fails can leave a booking.
    pub(super) const ALL: [Self; 14] = [
        Self::Sale,
        Self::SeatMap,
        Self::Reads,
        Self::SeatHistory,
        Self::Manifest,
        Self::Bundle,
        Self::Waitlist,
        Self::Departure,
        Self::Delay,
        Self::ClosedStop,
        Self::BlockedSeat,
        Self::Exchange,
        Self::Cancellation,
        Self::Rebooking,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Sale => "sale",
            Self::SeatMap => "seat map",
            Self::Reads => "reads",
            Self::SeatHistory => "history of a seat",
            Self::Manifest => "manifest",
            Self::Bundle => "bundle",
            Self::Waitlist => "waitlist",
            Self::Departure => "departure",
            Self::Delay => "delay",
            Self::ClosedStop => "closed stop",
            Self::BlockedSeat => "block a sold seat",
            Self::Exchange => "exchange",
            Self::Cancellation => "cancel the trip, displacing all",
            Self::Rebooking => "rebooking",
        }
    }
}

pub(super) struct Venue {
    pub(super) trip: TripId,
    /// An empty trip of the same shape that leaves later, for bundles, exchanges and rebooking.
    pub(super) other: TripId,
    pub(super) shape: Shape,
    /// The bookings of `trip`, with one seat each.
    pub(super) booked: u64,
}

impl Venue {
    /// Of every four seats, the first two are booked. So no three free seats are side by side.
    pub(super) async fn open(
        client: &Client,
        scope: Scope,
        system: System,
        plan: &Plan,
    ) -> io::Result<Self> {
        let shape = match scope {
            Scope::Coach => Shape::coach(),
            Scope::Train | Scope::Fleet => Shape::train(),
            Scope::Arena => Shape::arena(plan.arena_seats),
        };
        let name = format!("{}-{}", scope.name(), if system.is_http() { "http" } else { "sdk" });
        let trip = trips::trip_id(&name);
        let other = trips::trip_id(&format!("{name}-later"));
        shape.open(client, &trip, 0).await?;
        shape.open(client, &other, 60).await?;
        let taken = shape.seats.iter().enumerate().filter(|(number, _)| number % 4 < 2);
        let bookings = Vec::from_iter(taken.map(|(number, seat)| {
            trips::booking(seat, format!("guest-{number}"), format!("ticket-{number}"))
        }));
        trips::book(client, &trip, &bookings).await?;
        Ok(Self { trip, other, shape, booked: bookings.len() as u64 })
    }

    pub(super) async fn delete(&self, client: &Client) -> io::Result<()> {
        for trip in [&self.trip, &self.other] {
            untimed(client.delete_trip(DeleteTrip::new(trip).force(true))).await?;
        }
        Ok(())
    }

    pub(super) async fn repeat(
        &mut self,
        step: VenueStep,
        caller: &mut Caller,
        plan: &Plan,
    ) -> io::Result<Times> {
        let most_rounds = match step {
            VenueStep::ClosedStop if self.shape.stops == 2 => 0,
            VenueStep::Cancellation => 1,
            VenueStep::Rebooking => self.booked as usize,
            _ => usize::MAX,
        };
        let mut result = Ok(());
        for round in plan.rounds().take(most_rounds) {
            result = Box::pin(self.run(step, caller, round)).await;
            if result.is_err() {
                break;
            }
        }
        caller.finish(result)
    }

    async fn run(&mut self, step: VenueStep, caller: &mut Caller, round: u32) -> io::Result<()> {
        match step {
            VenueStep::Sale => self.sale(caller).await,
            VenueStep::SeatMap => self.seat_map(caller).await,
            VenueStep::Reads => self.reads(caller).await,
            VenueStep::SeatHistory => self.seat_history(caller).await,
            VenueStep::Manifest => self.manifest(caller).await,
            VenueStep::Bundle => self.bundle(caller).await,
            VenueStep::Waitlist => self.waitlist(caller).await,
            VenueStep::Departure => self.departure(caller).await,
            VenueStep::Delay => self.delay(caller, round).await,
            VenueStep::ClosedStop => self.closed_stop(caller).await,
            VenueStep::BlockedSeat => self.blocked_seat(caller).await,
            VenueStep::Exchange => self.exchange(caller).await,
            VenueStep::Cancellation => self.cancellation(caller).await,
            VenueStep::Rebooking => self.rebooking(caller).await,
        }
    }

    /// An HTTP path below the trip.
    pub(super) fn path(&self, rest: &str) -> String {
        format!("/trips/{}{rest}", self.trip)
    }

    pub(super) fn free_seat(&self) -> &str {
        &self.shape.seats[2]
    }

    /// Books [`Venue::free_seat`], without timing that.
    pub(super) async fn book(&self, client: &Client) -> io::Result<HoldId> {
        let held = untimed(client.hold(Hold::seats(&self.trip, [self.free_seat()]))).await?;
        untimed(client.confirm(&held)).await?;
        Ok(held.hold)
    }

    pub(super) async fn cancel(&self, client: &Client, booking: HoldId) -> io::Result<()> {
        untimed(client.cancel(Cancel::all(&self.trip, booking))).await.map(drop)
    }
}
