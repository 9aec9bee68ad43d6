//! Exchanges and rebookings on trips of their own, which are not in the history.
//!
//! Each `party` buys a ticket and tries to change it, and its `verdict` is read from the cluster. A
//! party that is not in order at once is read again at the end, when the nodes must have settled it.

mod party;
mod verdict;

use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::{Client, Error, OpenTrip, Options};
use futures::future::join_all;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::cluster::{POLL, SERVING_TIMEOUT};
use super::purchase::DEADLINE;
use super::trips::layout;
use crate::devices::rng::SeededRng;
use party::Party;
use verdict::Side;

const TRIPS: usize = 3;

/// Enough for the parties that wait for the final check.
const SEATS: u64 = 400;

const STOPS: [&str; 3] = ["stop 0", "stop 1", "stop 2"];

/// The parties that change their tickets at once.
const PARTIES: usize = 3;

/// The longest pause between two parties. It keeps their load small beside that of the buyers.
const MAX_PAUSE_MS: u64 = 400;

/// What the exchanges of a run have shown.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Results {
    /// Parties that had exactly one side booked.
    pub checked: u64,
    /// Those of them that had the new places of an exchange.
    pub exchanged: u64,
    /// Those that staff had rebooked.
    pub rebooked: u64,
    /// What is wrong with the other parties.
    pub violations: Vec<String>,
}

pub(super) struct Exchanges {
    client: Client,
    trips: Vec<TripId>,
    results: Mutex<Results>,
    unsettled: Mutex<Vec<Party>>,
}

impl Exchanges {
    /// Connects, and opens the trips. Their names begin with `prefix`.
    pub(super) async fn start(endpoints: &[String], prefix: &str) -> Result<Self, Error> {
        let client = Client::connect(endpoints, Options::default().deadline(DEADLINE)).await?;
        let mut trips = Vec::new();
        for number in 1..=TRIPS {
            let trip = TripId::new(&format!("{prefix}exchange-{number}"))?;
            client
                .open_trip(OpenTrip::with_wire_layout(&trip, layout(SEATS)).stop_names(STOPS))
                .await?;
            trips.push(trip);
        }
        Ok(Self { client, trips, results: Mutex::default(), unsettled: Mutex::default() })
    }

    /// Begins no party after `end`.
    pub(super) async fn run(&self, seed: u64, end: Instant) {
        let mut rng = SeededRng::new(seed).fork("exchanges");
        join_all((0..PARTIES).map(|_| self.serve_parties(rng.fork("parties"), end))).await;
    }

    async fn serve_parties(&self, mut rng: SeededRng, end: Instant) {
        while Instant::now() < end {
            if let Some(mut party) = Party::buy(&self.client, &self.trips, &mut rng).await {
                party.change(&self.client, &self.trips, &mut rng).await;
                if self.settle(&party).await.is_err() {
                    self.unsettled.lock().push(party);
                }
            }
            sleep(Duration::from_millis(rng.below(MAX_PAUSE_MS))).await;
        }
    }

    /// Counts a party that is in order, and frees its seats.
    async fn settle(&self, party: &Party) -> Result<(), String> {
        let holds = party.holds(&self.client, &self.trips).await;
        let holds = holds.map_err(|error| format!("its holds cannot be read: {error}"))?;
        let side = verdict::judge(party.ticket_id, &party.told, &holds)?;
        party::cancel_bookings(&self.client, &holds).await;
        let mut results = self.results.lock();
        results.checked += 1;
        results.exchanged += u64::from(side == Side::Exchanged);
        results.rebooked += u64::from(side == Side::Rebooked);
        Ok(())
    }

    /// Waits for the other parties, which only the nodes' own recovery can settle.
    pub(super) async fn check(self) -> Results {
        let deadline = Instant::now() + SERVING_TIMEOUT;
        let unsettled = std::mem::take(&mut *self.unsettled.lock());
        for party in unsettled {
            while let Err(why) = self.settle(&party).await {
                if Instant::now() >= deadline {
                    let violation = format!("the exchange of booking {}: {why}", party.ticket_id);
                    self.results.lock().violations.push(violation);
                    break;
                }
                sleep(POLL).await;
            }
        }
        self.results.into_inner()
    }
}
