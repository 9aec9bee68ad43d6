//! One buyer's way from the waiting room to the tickets.

use std::ops::Range;
use std::time::Duration;

use reqwest::{Method, RequestBuilder};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::sleep;

use super::crowd::Checkout;
use super::http::Problem;
use super::sale::{Availability, Sale};
use super::stats::Step;

/// After losing this many choices, a buyer lets the shop choose.
const OWN_CHOICES: usize = 2;
/// Long enough for the shop's cached seat map to show the lost seats.
const CHOICE_PAUSE: Duration = Duration::from_millis(300);
const EXPIRY_POLL_INTERVAL: Duration = Duration::from_secs(1);
const CONFIRM_PAUSE: Duration = Duration::from_secs(2);

pub(super) struct Buyer {
    pub(super) number: usize,
    pub(super) id: String,
    pub(super) token: String,
    /// The number of tickets wanted.
    pub(super) party: usize,
}

/// What the shop has confirmed to a buyer.
pub(super) struct Purchase {
    pub(super) buyer: String,
    pub(super) booking: String,
    pub(super) seats: Vec<String>,
}

pub(super) enum Visit {
    Bought {
        purchase: Purchase,
        was_declined: bool,
    },
    Abandoned,
    /// There were no seats left.
    TurnedAway,
}

#[derive(Deserialize)]
struct Place {
    status: String,
    queue_token: Option<String>,
    poll_after_ms: u64,
    position_token: String,
}

#[derive(Deserialize)]
struct Booking {
    id: String,
    status: String,
    seats: Vec<String>,
}

#[derive(Deserialize)]
struct Payment {
    id: String,
}

impl Buyer {
    /// The steps are boxed, so that a waiting buyer takes little memory.
    pub(super) async fn visit(
        &self,
        sale: &Sale,
        arrival: OwnedSemaphorePermit,
    ) -> Result<Visit, Problem> {
        let mut place = Box::pin(self.join(sale)).await?;
        drop(arrival);
        loop {
            place = match (place.status.as_str(), &place.queue_token) {
                (_, Some(pass)) => {
                    let _slot = sale.checkouts.acquire().await;
                    match Box::pin(self.check_out(sale, pass)).await {
                        Err(problem) if problem.code == "QUEUE_REQUIRED" => {
                            Box::pin(self.join(sale)).await?
                        }
                        result => return result,
                    }
                }
                ("waiting", _) => {
                    let pause = Duration::from_millis(place.poll_after_ms);
                    let Some(_slot) = sale.next_poll(pause).await else {
                        return Ok(Visit::TurnedAway);
                    };
                    Box::pin(self.poll(sale, &place.position_token)).await?
                }
                ("expired", _) => Box::pin(self.join(sale)).await?,
                ("sold_out", _) => return Ok(Visit::TurnedAway),
                (status, _) => return Err(Problem::new("QUEUE_STATUS", status)),
            };
        }
    }

    async fn join(&self, sale: &Sale) -> Result<Place, Problem> {
        let body = json!({"show_id": sale.show, "quantity": self.party});
        sale.shop.call(Step::Join, self.post(sale, "queue/join", &body)).await
    }

    async fn poll(&self, sale: &Sale, position: &str) -> Result<Place, Problem> {
        let path = format!("queue/status?show_id={}&position_token={position}", sale.show);
        sale.shop.call(Step::Poll, self.get(sale, &path)).await
    }

    async fn check_out(&self, sale: &Sale, pass: &str) -> Result<Visit, Problem> {
        if let Some(path) = &sale.uncached_layout {
            sale.shop.download(Step::Layout, self.get(sale, path)).await?;
        }
        let Some(Booking { id, .. }) = self.reserve(sale, pass).await? else {
            let leave = self.post(sale, "queue/leave", &json!({"show_id": sale.show}));
            return sale.shop.download(Step::Leave, leave).await.map(|()| Visit::TurnedAway);
        };
        let checkout = sale.crowd.checkout(self.number);
        match checkout {
            Checkout::AbandonReservation => return Ok(Visit::Abandoned),
            Checkout::AbandonPayment => {
                return self.start_payment(sale, &id).await.map(|_| Visit::Abandoned);
            }
            Checkout::PayAfterDecline => self.try_declined_card(sale, &id).await?,
            Checkout::Pay => {}
        }
        self.pay(sale, &id, "succeed").await?;
        let purchase = self.confirm(sale, Step::Confirm, &id).await?;
        Ok(Visit::Bought { purchase, was_declined: checkout == Checkout::PayAfterDecline })
    }

    /// If no seat is free, waits for the holds that may have been abandoned.
    async fn choose_seats(&self, sale: &Sale) -> Result<Option<Range<usize>>, Problem> {
        let path = format!("shows/{}/availability", sale.show);
        loop {
            let map: Availability = sale.shop.call(Step::SeatMap, self.get(sale, &path)).await?;
            if map.layout_id != sale.layout_id {
                return Err(Problem::new("LAYOUT_CHANGED", "the show has other seats now"));
            }
            match choose(&map.states, rand::random_range(0..sale.seats.len()), self.party) {
                None if sale.crowd.abandons() && map.states.contains(['h', 'p']) => {
                    sleep(EXPIRY_POLL_INTERVAL).await;
                }
                chosen => return Ok(chosen),
            }
        }
    }

    /// Tries until the seat map has no free seat. Near the end, a party settles for fewer seats.
    async fn reserve(&self, sale: &Sale, pass: &str) -> Result<Option<Booking>, Problem> {
        for lost in 0_usize.. {
            let Some(chosen) = self.choose_seats(sale).await? else { break };
            let seats = &sale.seats[chosen];
            let body = if lost < OWN_CHOICES && seats.len() == self.party {
                let names = Vec::from_iter(seats.iter().map(|seat| &seat.name));
                json!({"show_id": sale.show, "seats": names})
            } else {
                let quantity = self.party.saturating_sub(lost.saturating_sub(OWN_CHOICES)).max(1);
                json!({"show_id": sale.show, "zone": seats[0].zone, "quantity": quantity})
            };
            let request = with_key(self.post(sale, "bookings/reserve", &body));
            match sale.shop.call(Step::Reserve, request.header("queue-token", pass)).await {
                Err(it) if matches!(it.code.as_str(), "SEAT_TAKEN" | "INSUFFICIENT_STOCK") => {
                    sleep(CHOICE_PAUSE).await
                }
                result => return result.map(Some),
            }
        }
        Ok(None)
    }

    async fn start_payment(&self, sale: &Sale, booking: &str) -> Result<Payment, Problem> {
        let start = with_key(self.post(sale, "payments", &json!({"booking_id": booking})));
        sale.shop.call(Step::StartPayment, start).await
    }

    async fn pay(&self, sale: &Sale, booking: &str, outcome: &str) -> Result<(), Problem> {
        let Payment { id } = self.start_payment(sale, booking).await?;
        // This stands for the provider and its webhook.
        let pay = self.post(sale, &format!("payments/{id}/sandbox"), &json!({"outcome": outcome}));
        sale.shop.download(Step::Pay, pay).await
    }

    async fn try_declined_card(&self, sale: &Sale, booking: &str) -> Result<(), Problem> {
        self.pay(sale, booking, "decline").await?;
        match self.confirm(sale, Step::ConfirmDeclined, booking).await {
            Err(problem) if problem.code == "PAYMENT_FAILED" => Ok(()),
            Err(problem) => Err(problem),
            Ok(_) => Err(Problem::new("BOOKING_STATUS", "confirmed after a declined card")),
        }
    }

    async fn confirm(&self, sale: &Sale, step: Step, booking: &str) -> Result<Purchase, Problem> {
        loop {
            let confirm = self.post(sale, &format!("bookings/{booking}/confirm"), &json!({}));
            let Booking { id, status, seats } = sale.shop.call(step, confirm).await?;
            match status.as_str() {
                "confirmed" => return Ok(Purchase { buyer: self.id.clone(), booking: id, seats }),
                "confirming" => sleep(CONFIRM_PAUSE).await,
                _ => return Err(Problem::new("BOOKING_STATUS", status)),
            }
        }
    }

    /// With the token, rate limits apply to the buyer and not to the address that all share.
    fn get(&self, sale: &Sale, path: &str) -> RequestBuilder {
        sale.shop.request(self.number, Method::GET, path).bearer_auth(&self.token)
    }

    fn post(&self, sale: &Sale, path: &str, body: &Value) -> RequestBuilder {
        sale.shop.request(self.number, Method::POST, path).bearer_auth(&self.token).json(body)
    }
}

fn with_key(request: RequestBuilder) -> RequestBuilder {
    request.header("idempotency-key", rand::random::<u64>())
}

/// The next `party` free seats in a run, wrapping around at the end, or else a single free seat.
fn choose(states: &str, from: usize, party: usize) -> Option<Range<usize>> {
    [party, 1].into_iter().find_map(|count| {
        let run = "f".repeat(count);
        let start =
            states.get(from..)?.find(&run).map(|at| from + at).or_else(|| states.find(&run))?;
        Some(start..start + count)
    })
}
