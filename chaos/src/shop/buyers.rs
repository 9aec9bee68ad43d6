//! What buyers do.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use shop_invariants::{Booking, Ticket};

use super::api::{refusal, text};
use super::journal::Paid;
use super::setup::Shop;
use super::system::Session;
use super::timetable::ROWS;
use crate::devices::rng::SeededRng;

/// Buyers choose among this many of the newest trips.
pub(super) const POPULAR_TRIPS: usize = 3;

/// Acts until dropped.
pub(super) async fn run(shop: &Shop<'_>, buyer: Session<'_>, pause_ms: u64, mut rng: SeededRng) {
    loop {
        tokio::time::sleep(Duration::from_millis(rng.below(2 * pause_ms))).await;
        let _running = shop.load.read().await;
        // Failures are in the journal. The invariants must hold whatever the outcome.
        let _ = match rng.below(10) {
            0..6 => shop_for_places(shop, buyer, &mut rng).await,
            6..8 => cancel_any(buyer, &mut rng).await,
            _ => return_to_shop(buyer, &mut rng).await,
        };
    }
}

async fn shop_for_places(shop: &Shop<'_>, buyer: Session<'_>, rng: &mut SeededRng) -> Result<()> {
    let shows = Vec::from_iter(shop.shows.lock().iter().rev().take(POPULAR_TRIPS).cloned());
    let show = rng.pick(&shows).context("no trip is on sale")?;
    let size = rng.between(1, 2) as usize;
    let row = rng.between(1, ROWS);
    let (from, to) = [(0, 2), (0, 2), (0, 1), (1, 2)][rng.below(4) as usize];
    let passengers = &["adult", "child"][..size];
    let mut request =
        json!({"show_id": show.id, "passengers": passengers, "from_stop": from, "to_stop": to});
    match rng.below(4) {
        0 => request["seats"] = json!([format!("{row}A"), format!("{row}B")][..size]),
        1 => request["zone"] = json!("Floor"),
        _ => request["zone"] = json!("Standard"),
    }
    let reserved = reserve(buyer, request.clone()).await;
    if refusal(&reserved).is_some() && request["zone"].is_string() {
        return buyer.post("waitlist", request).await.map(drop);
    }
    let booking = reserved?;
    match rng.below(10) {
        0 => Ok(()),
        1 => submit_card(buyer, &booking, false).await.map(drop),
        // Only the provider's event confirms this one.
        2 | 3 => submit_card(buyer, &booking, true).await.map(drop),
        _ => pay(buyer, &booking).await.map(drop),
    }
}

/// Pays for or cancels an earlier reservation or a waitlist offer, or else leaves a waitlist.
async fn return_to_shop(buyer: Session<'_>, rng: &mut SeededRng) -> Result<()> {
    let pending: Vec<Booking> = buyer.list("bookings/pending").await?;
    match rng.pick(&pending) {
        Some(booking) if rng.per_mille(200) => cancel(buyer, booking).await,
        Some(booking) => pay(buyer, booking).await.map(drop),
        None => {
            let id = text(&buyer.get("waitlist").await?[0], "id")?;
            buyer.post(&format!("waitlist/{id}/leave"), json!({})).await.map(drop)
        }
    }
}

async fn cancel_any(buyer: Session<'_>, rng: &mut SeededRng) -> Result<()> {
    let paid = pick_paid(buyer, rng, |paid| paid.buyer_id == buyer.caller.id)?;
    cancel(buyer, &paid.booking).await
}

/// A random suitable booking that has places left.
pub(super) fn pick_paid(
    session: Session<'_>,
    rng: &mut SeededRng,
    suits: impl Fn(&Paid) -> bool,
) -> Result<Paid> {
    let journal = session.system.journal.lock();
    let live = journal.paid.values().filter(|it| journal.places_due(&it.booking) > 0 && suits(it));
    rng.pick(&Vec::from_iter(live)).copied().cloned().context("no suitable booking")
}

pub(super) async fn cancel(buyer: Session<'_>, booking: &Booking) -> Result<()> {
    buyer.system.journal.lock().announce_loss(&booking.id, booking.quantity);
    buyer.post(&format!("bookings/{}/cancel", booking.id), json!({})).await.map(drop)
}

pub(super) async fn reserve(buyer: Session<'_>, request: Value) -> Result<Booking> {
    Ok(serde_json::from_value(buyer.post("bookings/reserve", request).await?)?)
}

pub(super) async fn buy(buyer: Session<'_>, request: Value) -> Result<Paid> {
    pay(buyer, &reserve(buyer, request).await?).await
}

/// Returns the id of the intent.
async fn submit_card(buyer: Session<'_>, booking: &Booking, accepted: bool) -> Result<String> {
    let payment = buyer.post("payments", json!({"booking_id": booking.id})).await?;
    let system = buyer.system;
    let intent = text(&payment, "transaction_id")?;
    system.journal.lock().intents.entry(intent.clone()).or_insert(system.clock.now_ms());
    system.provider.state.lock().account.charge(&intent, accepted);
    Ok(intent)
}

pub(super) async fn pay(buyer: Session<'_>, booking: &Booking) -> Result<Paid> {
    let journal = &buyer.system.journal;
    let id = &booking.id;
    let intent = submit_card(buyer, booking, true).await?;
    let confirmed = buyer.post(&format!("bookings/{id}/confirm"), json!({})).await?;
    let booking: Booking = serde_json::from_value(confirmed)?;
    ensure!(booking.is_confirmed(), "the paid booking is {}", booking.status);
    let buyer_id = buyer.caller.id.clone();
    let at_ms = buyer.system.clock.now_ms();
    let paid = Paid { buyer_id, booking, intent, tickets: Vec::new(), at_ms };
    journal.lock().paid.insert(id.clone(), paid.clone());
    let tickets = tickets(buyer, id).await?;
    journal.lock().paid.entry(id.clone()).and_modify(|paid| paid.tickets = tickets);
    Ok(paid)
}

pub(super) async fn tickets(buyer: Session<'_>, booking: &str) -> Result<Vec<Ticket>> {
    let mut listed = buyer.get(&format!("bookings/{booking}/tickets")).await?;
    Ok(serde_json::from_value(listed["tickets"].take())?)
}
