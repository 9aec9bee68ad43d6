//! Runs all buyers, and counts what became of them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::buyer::{Buyer, Purchase, Visit};
use super::http::Problem;
use super::sale::Sale;
use super::stats::StepReport;
use crate::base::output::progress;

/// A shop that fails this many buyers despite their retries is down, and the run ends.
const MAX_FAILED: usize = 100;

/// Times count from the first arrival.
#[derive(Default, Serialize)]
pub(super) struct Outcome {
    pub(super) seats: usize,
    pub(super) seats_bought: usize,
    pub(super) buyers: usize,
    pub(super) bought: usize,
    /// Of those that bought.
    pub(super) declined: usize,
    pub(super) abandoned: usize,
    pub(super) turned_away: usize,
    pub(super) failed: usize,
    pub(super) unfinished: usize,
    pub(super) timed_out: bool,
    /// The failed buyers, by their last error.
    pub(super) failures: BTreeMap<String, usize>,
    pub(super) all_arrived_s: Option<f64>,
    /// How far the arrivals fell behind their rate.
    pub(super) max_arrival_lag_s: Option<f64>,
    pub(super) sold_out_s: Option<f64>,
    /// Paid orders, over the time until the last one.
    pub(super) orders_per_s: f64,
    /// The same for the first half of the orders, which leaves out the wait for abandoned seats.
    pub(super) first_half_orders_per_s: f64,
    pub(super) elapsed_s: f64,
    pub(super) steps: Vec<StepReport>,
}

impl Sale {
    async fn next_arrival(&self, due: Option<Instant>) -> Option<OwnedSemaphorePermit> {
        if let Some(due) = due.filter(|&it| it > Instant::now()) {
            sleep_until(due).await;
        }
        self.arrivals.clone().acquire_owned().await.ok()
    }

    pub(super) async fn run(
        self: Arc<Self>,
        buyers: Vec<Buyer>,
        limit: Duration,
    ) -> (Outcome, Vec<Purchase>) {
        let mut outcome =
            Outcome { seats: self.seats.len(), buyers: buyers.len(), ..Outcome::default() };
        let bar = progress(outcome.seats as u64, "{pos}/{len} seats sold  {wide_bar} {elapsed}");
        let mut pending = buyers.into_iter().peekable();
        let mut visits = JoinSet::new();
        let mut purchases = Vec::new();
        let mut paid_at_s = Vec::new();
        let started = Instant::now();
        let elapsed_s = || started.elapsed().as_secs_f64();
        let sell = async {
            while outcome.failed < MAX_FAILED {
                let is_arriving = outcome.all_arrived_s.is_none();
                let due = pending.peek().and_then(|it| self.crowd.arrival_time(it.number));
                let due = due.map(|offset| started + offset);
                tokio::select! {
                    Some(slot) = self.next_arrival(due), if is_arriving => {
                        let Some(buyer) = pending.next() else {
                            outcome.all_arrived_s = Some(elapsed_s());
                            continue;
                        };
                        let lag_s = due.map(|it| it.elapsed().as_secs_f64());
                        if lag_s > outcome.max_arrival_lag_s {
                            outcome.max_arrival_lag_s = lag_s;
                        }
                        let sale = self.clone();
                        visits.spawn(async move { buyer.visit(&sale, slot).await });
                    }
                    Some(visit) = visits.join_next() => {
                        if let Some(purchase) = outcome.count(visit.expect("buyers do not panic")) {
                            purchases.push(purchase);
                            paid_at_s.push(elapsed_s());
                        }
                        bar.set_position(outcome.seats_bought as u64);
                        if outcome.seats_bought >= outcome.seats && outcome.sold_out_s.is_none() {
                            outcome.sold_out_s = Some(elapsed_s());
                            self.sold_out.send_replace(true);
                        }
                    }
                    else => break,
                }
            }
        };
        // Buyers that are cut off count as unfinished.
        let timed_out = timeout(limit, sell).await.is_err();
        outcome.timed_out = timed_out;
        outcome.elapsed_s = elapsed_s();
        visits.shutdown().await;
        bar.finish_and_clear();
        let finished = outcome.bought + outcome.abandoned + outcome.turned_away + outcome.failed;
        outcome.unfinished = outcome.buyers - finished;
        outcome.orders_per_s = rate(&paid_at_s);
        outcome.first_half_orders_per_s = rate(&paid_at_s[..outcome.bought.div_ceil(2)]);
        outcome.steps = self.shop.stats.report();
        (outcome, purchases)
    }
}

fn rate(times_s: &[f64]) -> f64 {
    times_s.last().map_or(0.0, |last| times_s.len() as f64 / last)
}

impl Outcome {
    fn count(&mut self, visit: Result<Visit, Problem>) -> Option<Purchase> {
        match visit {
            Ok(Visit::Bought { purchase, was_declined }) => {
                self.bought += 1;
                self.declined += usize::from(was_declined);
                self.seats_bought += purchase.seats.len();
                return Some(purchase);
            }
            Ok(Visit::Abandoned) => self.abandoned += 1,
            Ok(Visit::TurnedAway) => self.turned_away += 1,
            Err(problem) => {
                self.failed += 1;
                *self.failures.entry(problem.to_string()).or_default() += 1;
            }
        }
        None
    }
}
