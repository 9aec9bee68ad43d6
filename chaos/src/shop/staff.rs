//! What the organisation's staff do.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use serde_json::{Value, json};
use shop_invariants::{Booking, Ticket};

use super::api::{refusal, text};
use super::buyers::pick_paid;
use super::edges::CONFIG;
use super::rules::Rule;
use super::setup::{Shop, read_trips};
use crate::devices::rng::SeededRng;

const MEAN_PAUSE_MS: u64 = 3_000;

/// Acts until dropped.
pub(super) async fn run(shop: &Shop<'_>, mut rng: SeededRng) {
    loop {
        tokio::time::sleep(Duration::from_millis(rng.below(2 * MEAN_PAUSE_MS))).await;
        let _running = shop.load.read().await;
        // Failures are in the journal. The invariants must hold whatever the outcome.
        let _ = act(shop, &mut rng).await;
    }
}

async fn act(shop: &Shop<'_>, rng: &mut SeededRng) -> Result<()> {
    match rng.below(20) {
        0 => shop.timetable.lock().await.add_day(),
        1 => shop.timetable.lock().await.raise_price(),
        2 => {
            shop.timetable.lock().await.schedule["departure"] =
                json!(format!("08:{:02}", rng.below(60)))
        }
        3..11 => return cancel_one_place(shop, rng).await,
        _ => {
            let paid = pick_paid(shop.staff(), rng, |paid| paid.buyer_id != shop.prober.id)?;
            return check_in(shop, &paid.booking, rng.pick(&paid.tickets).context("no tickets")?)
                .await;
        }
    }
    save_schedule(shop).await?;
    read_trips(shop).await
}

async fn save_schedule(shop: &Shop<'_>) -> Result<()> {
    let timetable = shop.timetable.lock().await;
    shop.staff().put(&timetable.path, timetable.schedule.clone()).await.map(drop)
}

/// Uses the inventory API, so the shop learns of it from the feed.
async fn cancel_one_place(shop: &Shop<'_>, rng: &mut SeededRng) -> Result<()> {
    let gateway = shop.system.session(&shop.gateway);
    let booking = pick_paid(gateway, rng, |paid| paid.booking.seats.len() > 1)?.booking;
    shop.system.journal.lock().announce_loss(&booking.id, 1);
    let path = format!("trips/{}/holds/{}/cancel", booking.trip_id.replace('/', "%2F"), booking.id);
    gateway.post(&path, json!({"seats": [rng.pick(&booking.seats)]})).await.map(drop)
}

pub(super) async fn scan(shop: &Shop<'_>, booking: &Booking, ticket: &Ticket) -> Result<Value> {
    let request = json!({"code": ticket.code, "trip_id": booking.trip_id, "any_time": true});
    shop.staff().post("operator/check-ins", request).await
}

/// Scans a ticket as it was first issued, and checks the answer. Fails if there is none.
pub(super) async fn check_in(shop: &Shop<'_>, booking: &Booking, ticket: &Ticket) -> Result<()> {
    let system = shop.system;
    let is_first = system.journal.lock().scanned.insert(ticket.id.clone());
    let scanned = scan(shop, booking, ticket).await;
    let mut journal = system.journal.lock();
    let problem = match refusal(&scanned) {
        Some("TICKET_USED") if !is_first => None,
        Some(code) => {
            (journal.places_due(booking) == booking.quantity).then(|| format!("got {code}"))
        }
        None => {
            scanned?;
            let earlier = journal.admitted.insert(ticket.id.clone(), system.clock.now_ms());
            earlier.map(|_| "was admitted twice".to_owned())
        }
    };
    let describe = |problem| Err(anyhow!("ticket {} {problem}: {booking:?}", ticket.id));
    system.findings.check(Rule::CheckIn, problem.map_or(Ok(()), describe));
    Ok(())
}

/// Sends failed refunds again, as staff would. Fails while any other issue needs a person, apart
/// from the `lost_sales` of a restored database, which are refunded and released.
pub(super) async fn resolve_payment_issues(shop: &Shop<'_>, lost_sales: bool) -> Result<()> {
    let seatgrid = &shop.system.cluster.seatgrid;
    let listed = seatgrid.run(&format!("saga list -o json {CONFIG}")).await?;
    let listed: Value = serde_json::from_str(&listed)?;
    for issue in listed["issues"].as_array().into_iter().flatten() {
        let resolution = match text(issue, "kind")?.as_str() {
            "refund_failed" => "refund",
            "unknown_payment" | "lost_action" if lost_sales => "refund",
            "unknown_booking" if lost_sales => "release",
            _ => bail!("a payment needs a person: {issue}"),
        };
        let id = text(issue, "id")?;
        seatgrid.run(&format!("saga resolve {id} --as {resolution} {CONFIG}")).await?;
    }
    Ok(())
}
