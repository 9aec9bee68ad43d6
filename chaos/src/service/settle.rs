//! Waits until the orders match the cluster, or until the service has stopped changing them.

use std::time::Duration;

use anyhow::Result;

use super::compare::{Snapshot, compare_script};
use super::countdown::Countdown;
use super::player::Rig;
use super::rule::Rule;
use super::trial::Trial;

/// How many settle periods a service gets that keeps changing its orders.
const MAX_PERIODS: u32 = 5;

const COLLIDED: &str = "a hold was refused with SEAT_TAKEN, because an earlier hold of the same \
                        purchase had the seat";

/// A trial that is being compared.
struct Watched<'a> {
    trial: &'a mut Trial,
    seen: Snapshot,
    /// When `seen` last changed or the cluster was slow, on the countdown.
    changed_at: Duration,
}

/// Any change, or a slow answer of the cluster, starts the settle period again. A slow service is
/// therefore not mistaken for a wrong one.
pub(super) async fn settle(rig: Rig<'_>, trials: &mut [Trial]) -> Result<()> {
    let mut is_stuck = trials.iter().any(|trial| trial.comparison.is_pending);
    let open = trials.iter_mut().filter(|trial| trial.timeline.is_none());
    let watch = |trial| Watched { trial, seen: Snapshot::default(), changed_at: Duration::ZERO };
    let mut all = Vec::from_iter(open.map(watch));
    let period = rig.config.settle;
    let mut countdown = Countdown::new(period * MAX_PERIODS);
    loop {
        let now = countdown.spent();
        poll(rig, &mut all, now).await?;
        let quiet = all.iter().map(|it| now - it.changed_at).min().unwrap_or(period);
        let is_settled = all.iter().all(|it| it.trial.comparison.is_settled());
        if is_settled && !quiet.is_zero() || quiet >= period || countdown.is_over() {
            break;
        }
        countdown.pause().await;
    }
    for Watched { trial, seen, changed_at } in all {
        trial.is_busy = !trial.comparison.is_settled() && countdown.spent() - changed_at < period;
        // The counter of collisions also has the retries of an earlier order that is stuck.
        trial.has_collided &= !is_stuck;
        is_stuck |= trial.comparison.is_pending;
        trial.conclude(rig, &seen);
    }
    Ok(())
}

async fn poll(rig: Rig<'_>, all: &mut [Watched<'_>], now: Duration) -> Result<()> {
    let orders = rig.program.orders().await?;
    let payments = rig.program.payments().await?;
    rig.inventory.read_feed().await?;
    let is_slow = !rig.inventory.is_responsive().await;
    for Watched { trial, seen, changed_at } in all {
        let snapshot = Snapshot {
            orders: orders.of(&trial.trips),
            feed: trial.trips.iter().flat_map(|trip| rig.inventory.known_changes(trip)).collect(),
            payments: payments.as_ref().map(|payments| payments.of(&trial.trips)),
        };
        if snapshot != *seen {
            trial.comparison = compare_script(&trial.trips, &snapshot, &trial.traffic);
            *seen = snapshot;
            *changed_at = now;
        } else if is_slow && !trial.comparison.is_settled() {
            *changed_at = now;
        }
    }
    Ok(())
}

impl Trial {
    fn conclude(&mut self, rig: Rig<'_>, seen: &Snapshot) {
        let comparison = &mut self.comparison;
        if self.has_collided && !comparison.has(Rule::RetryUnderNewId) {
            comparison.add(Rule::RetryUnderNewId, COLLIDED);
        }
        if self.is_busy {
            // The service may still repair the others.
            comparison.mismatches.retain(|(rule, _)| *rule == Rule::RetryUnderNewId);
        }
        if self.is_busy || comparison.is_pending || !comparison.mismatches.is_empty() {
            let journal = rig.journal;
            let trip = &self.trips[0];
            seen.orders.iter().for_each(|order| journal.note(trip, "orders", &order.to_string()));
            for payment in seen.payments.iter().flatten() {
                journal.note(trip, "payments", &payment.to_string());
            }
            self.timeline = Some(journal.timeline(trip, &seen.feed));
        }
    }
}
