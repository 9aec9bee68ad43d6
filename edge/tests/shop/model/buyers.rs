//! What buyers do.

use anyhow::{Context as _, Result, ensure};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::gateway;
use super::observation::Sale;
use super::prices;
use super::steps::{pick, trip};
use super::world::{CONNECTING, SCHEDULED, Skipped, World};
use crate::app::buyer::{Booking, Buyer};
use crate::app::http::Refusal;
use crate::app::org::Show;
use crate::app::until;

pub(super) const SEATS: [&str; 6] = ["1A", "1B", "2A", "2B", "3A", "3B"];

#[derive(Clone, Copy, Debug)]
pub(super) enum BuyerAction {
    Reserve(Party, Payment),
    /// Sends the same request twice at once, with one idempotency key.
    ReserveTwice(Party, Payment),
    /// Repeats that request later, when the cluster may have forgotten its key.
    Retry(Payment),
    ReserveQueued(Party, Payment),
    /// Reserves the first trip and the connecting one.
    ReserveJourney(Party, Payment),
    /// Reserves both scheduled trips as a season, which staff define on first use.
    ReserveSeason(Party, Payment),
    /// Accepts a seat change, after a gateway has sold a part of every free seat.
    ReserveSplit(Party, Payment),
    Disconnect {
        party: Party,
        round_trips: u8,
    },
    JoinWaitlist(Party),
    LeaveWaitlist {
        buyer: usize,
    },
    /// Pays for a reservation or an offer. A payment that was started can finish at any time.
    Pay {
        nth: usize,
        payment: Payment,
    },
    Cancel {
        nth: usize,
    },
    RefundOrder {
        nth: usize,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Party {
    pub(super) buyer: usize,
    pub(super) trip: usize,
    pub(super) size: usize,
    pub(super) places: Places,
    pub(super) stops: (u8, u8),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Places {
    /// Named seats, in descending order.
    SeatsFrom(usize),
    BestSeats,
    Standing,
}

/// How far the buyer gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Payment {
    Unpaid,
    Started,
    /// A transfer, which can still arrive after the reservation has expired.
    Delayed,
    Declined,
    /// Jobs confirm the order, concurrently with the next action.
    Captured,
    Confirmed,
}

pub(super) fn party() -> impl Strategy<Value = Party> {
    let named = (0..SEATS.len()).prop_map(Places::SeatsFrom);
    let places = prop_oneof![named, Just(Places::BestSeats), Just(Places::Standing)];
    (0..2_usize, trip(), 1..=3_usize, places, select(vec![(0, 2), (0, 2), (0, 1), (1, 2)]))
        .prop_map(|(buyer, trip, size, places, stops)| Party { buyer, trip, size, places, stops })
}

pub(super) fn payment() -> impl Strategy<Value = Payment> {
    use Payment::*;
    select(vec![
        Unpaid, Started, Delayed, Declined, Captured, Captured, Confirmed, Confirmed, Confirmed,
    ])
}

/// The first two actions: any reservations, or a sold-out zone with a party that waits for it.
pub(super) fn opening() -> impl Strategy<Value = [BuyerAction; 2]> {
    let sold_out = (party(), payment()).prop_map(|(party, payment)| {
        let waiting = Party { places: Places::Standing, ..party };
        let first = Party { buyer: 1 - party.buyer, size: 3, ..waiting };
        [BuyerAction::Reserve(first, payment), BuyerAction::JoinWaitlist(waiting)]
    });
    prop_oneof![2 => [reservations(), reservations()], 1 => sold_out]
}

fn reservations() -> impl Strategy<Value = BuyerAction> {
    use BuyerAction::*;
    let ways: Vec<fn(Party, Payment) -> BuyerAction> = vec![
        Reserve,
        Reserve,
        ReserveTwice,
        ReserveQueued,
        ReserveJourney,
        ReserveSeason,
        ReserveSplit,
    ];
    (select(ways), party(), payment()).prop_map(|(way, party, payment)| way(party, payment))
}

pub(super) fn actions() -> impl Strategy<Value = BuyerAction> {
    use BuyerAction::*;
    let paid = select(vec![Payment::Captured, Payment::Confirmed]);
    prop_oneof![
        7 => reservations(),
        1 => (party(), 0..4_u8).prop_map(|(party, round_trips)| Disconnect { party, round_trips }),
        3 => payment().prop_map(Retry),
        1 => (0..2_usize).prop_map(|buyer| LeaveWaitlist { buyer }),
        3 => party().prop_map(JoinWaitlist),
        5 => (pick(), paid).prop_map(|(nth, payment)| Pay { nth, payment }),
        2 => pick().prop_map(|nth| Cancel { nth }),
        1 => pick().prop_map(|nth| RefundOrder { nth }),
    ]
}

impl BuyerAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        match self {
            Self::Reserve(party, payment) => {
                let (buyer, request) = party.enter(world).await?;
                let sale = world.record(party.buyer, buyer.reserve(request).await?)?;
                pay(world, &sale, payment).await
            }
            Self::ReserveTwice(party, payment) => {
                let (mut buyer, request) = party.enter(world).await?;
                buyer.http = buyer.http.header("idempotency-key", &world.app.unique("key"));
                world.keyed_request = Some((party.buyer, buyer.clone(), request.clone()));
                let (first, second) =
                    tokio::join!(buyer.reserve(request.clone()), buyer.reserve(request));
                let sale = world.record(party.buyer, first?)?;
                ensure!(second?.id == sale.booking.id, "one key made two bookings");
                pay(world, &sale, payment).await
            }
            Self::Retry(payment) => {
                let (index, buyer, request) = world.keyed_request.clone().context(Skipped)?;
                let sale = world.record(index, buyer.reserve(request).await?)?;
                pay(world, &sale, payment).await
            }
            Self::ReserveQueued(party, payment) => {
                let (buyer, request) = party.enter(world).await?;
                let queued = buyer.http.header("prefer", "respond-async");
                let id = queued.post("bookings/reserve", request).await?.text("id")?;
                let read =
                    async || buyer.http.get(&format!("reservation-requests/{id}")).await?.ok();
                let order = until("the queue", read, |it| it["status"] != "queued").await?;
                pay_order(world, party.buyer, order, payment).await
            }
            Self::ReserveJourney(party, payment) => {
                let party = Party { trip: 0, size: party.size.min(2), ..party };
                let (buyer, first) = party.enter(world).await?;
                let trips = [first, party.request(&world.shows[CONNECTING])];
                let order = buyer.http.post("journeys", json!({"trips": trips})).await?.ok()?;
                pay_order(world, party.buyer, order, payment).await
            }
            Self::ReserveSeason(party, payment) => {
                let order = reserve_season(world, party).await?;
                pay_order(world, party.buyer, order, payment).await
            }
            Self::ReserveSplit(party, payment) => {
                gateway::fragment(world, party.trip).await?;
                let party = Party { places: Places::BestSeats, stops: (0, 2), ..party };
                let (buyer, mut request) = party.enter(world).await?;
                request["split_seats"] = json!(true);
                let sale = world.record(party.buyer, buyer.reserve(request).await?)?;
                pay(world, &sale, payment).await
            }
            Self::Disconnect { party, round_trips } => {
                let (buyer, request) = party.enter(world).await?;
                buyer.reserve_and_disconnect(world.app, &request, round_trips).await
            }
            Self::JoinWaitlist(mut party) => {
                if let Places::SeatsFrom(_) = party.places {
                    party.places = Places::BestSeats;
                }
                let (buyer, request) = party.enter(world).await?;
                buyer.http.post("waitlist", request).await?.ok().map(drop)
            }
            Self::LeaveWaitlist { buyer } => leave_waitlist(&world.buyers[buyer]).await,
            Self::Pay { nth, payment } => {
                let started = |it: &Booking| world.payments.contains_key(it.order_id());
                let sale = world
                    .pick(nth, |it| it.awaits_payment() || !it.is_confirmed() && started(it))?;
                pay(world, &sale, payment).await
            }
            Self::Cancel { nth } => {
                let Sale { buyer, booking, .. } = world.pick(nth, |it| it.status != "expired")?;
                world.buyers[buyer].cancel(&booking.id).await?.ok()?;
                world.announced.lose(&booking.id, booking.quantity);
                Ok(())
            }
            Self::RefundOrder { nth } => refund_order(world, nth).await,
        }
    }
}

impl Party {
    pub(super) fn request(self, show: &Show) -> Value {
        let passengers = &["adult", "child", "senior"][..self.size];
        let (from, to) = self.stops;
        let mut request =
            json!({"show_id": show.id, "passengers": passengers, "from_stop": from, "to_stop": to});
        match self.places {
            Places::SeatsFrom(first) => {
                request["seats"] =
                    SEATS.into_iter().rev().cycle().skip(first).take(self.size).collect();
            }
            Places::BestSeats => request["zone"] = json!("Standard"),
            Places::Standing => request["zone"] = json!("Floor"),
        }
        request
    }

    /// The buyer, with a pass if there is a waiting room, and the request.
    pub(super) async fn enter(self, world: &World<'_>) -> Result<(Buyer, Value)> {
        let buyer = self.pass_queues(world, &[self.trip]).await?;
        Ok((buyer, self.request(&world.shows[self.trip])))
    }

    async fn pass_queues(self, world: &World<'_>, trips: &[usize]) -> Result<Buyer> {
        let mut buyer = world.buyers[self.buyer].clone();
        let mut passes = Vec::new();
        for &trip in
            trips.iter().filter(|it| SCHEDULED.contains(it) && world.timetable.has_waiting_room())
        {
            let show = &world.shows[trip].id;
            let mut place = buyer.http.post("queue/join", json!({"show_id": show})).await?;
            if place.data["queue_token"].is_null() {
                let request = json!({"show_id": show, "user_id": buyer.id});
                place = world.org.staff.post("queue/bypass", request).await?;
            }
            passes.push(place.text("queue_token")?);
        }
        if !passes.is_empty() {
            buyer.http = buyer.http.header("queue-token", &passes.join(","));
        }
        Ok(buyer)
    }
}

async fn reserve_season(world: &mut World<'_>, party: Party) -> Result<Value> {
    if world.season.is_none() {
        let shows = Vec::from_iter(world.shows[SCHEDULED].iter().map(|show| &show.id));
        let prices =
            ["Standard", "Floor"].map(|zone| json!({"zone": zone, "amount": prices::SEASON}));
        let season = json!({"title": "Weekdays", "show_ids": shows, "prices": prices});
        world.season = Some(world.org.staff.post("catalog/seasons", season).await?.text("id")?);
    }
    let party = Party { trip: 0, size: party.size.min(2), ..party };
    let buyer = party.pass_queues(world, &Vec::from_iter(SCHEDULED)).await?;
    let request = party.request(&world.shows[party.trip]);
    let places = match party.places {
        Places::SeatsFrom(_) => json!({"seats": request["seats"]}),
        _ => json!({"zone": request["zone"], "quantity": party.size}),
    };
    let season = world.season.as_ref().context(Skipped)?;
    buyer.http.post(&format!("season-tickets/{season}/reserve"), places).await?.ok()
}

async fn pay_order(
    world: &mut World<'_>,
    buyer: usize,
    mut order: Value,
    payment: Payment,
) -> Result<()> {
    let mut last = None;
    for booking in serde_json::from_value::<Vec<Booking>>(order["bookings"].take())? {
        last = Some(world.record(buyer, booking)?);
    }
    pay(world, &last.context(Skipped)?, payment).await
}

pub(super) async fn pay(world: &mut World<'_>, sale: &Sale, payment: Payment) -> Result<()> {
    if payment == Payment::Unpaid {
        return Ok(());
    }
    let buyer = world.buyers[sale.buyer].clone();
    let booking = &sale.booking;
    match buyer.start_payment(&booking.id).await {
        Ok(id) => {
            let attempts = world.payments.entry(booking.order_id().to_owned()).or_default();
            if !attempts.contains(&id) {
                attempts.push(id);
            }
        }
        // An earlier attempt can still be processing.
        Err(error) if error.is::<Refusal>() && world.payments.contains_key(booking.order_id()) => {}
        Err(error) => return Err(error),
    }
    if payment == Payment::Started {
        return Ok(());
    }
    // A declined attempt can still succeed, so an order can be paid twice.
    let outcome = match payment {
        Payment::Declined => "decline",
        Payment::Delayed => "delay",
        _ => "succeed",
    };
    for id in &world.payments[booking.order_id()] {
        buyer.finish_payment(id, outcome).await?;
    }
    if payment == Payment::Confirmed {
        world.record(sale.buyer, buyer.confirm(&booking.id).await?)?;
    }
    Ok(())
}

async fn leave_waitlist(buyer: &Buyer) -> Result<()> {
    let entries = buyer.http.get("waitlist").await?.ok()?;
    let id = entries[0]["id"].as_str().context(Skipped)?;
    buyer.http.post(&format!("waitlist/{id}/leave"), json!({})).await?.ok().map(drop)
}

async fn refund_order(world: &mut World<'_>, nth: usize) -> Result<()> {
    let Sale { buyer, booking, .. } = world.pick(nth, Booking::is_confirmed)?;
    let payment = booking.payment_id.as_ref().context("a confirmed booking has no payment")?;
    world.buyers[buyer].http.post(&format!("payments/{payment}/refund"), json!({})).await?.ok()?;
    for sale in world.sales.iter().filter(|it| it.booking.order_id() == booking.order_id()) {
        world.announced.lose(&sale.booking.id, sale.booking.quantity);
    }
    Ok(())
}
