//! Compares an edge's readiness with its ability to reserve, throughout a run.

use std::time::Duration;

use anyhow::{Context as _, Result};

use super::edges::Edge;
use super::rules::Rule;
use super::setup::{Shop, probe_request};

const INTERVAL: Duration = Duration::from_secs(3);
/// How long an edge may take to notice that it cannot sell.
const GRACE_MS: u64 = 30_000;

pub(super) async fn reserve(shop: &Shop<'_>, edge: &Edge) -> Result<()> {
    let reserved = shop.prober().only(edge).post_once("bookings/reserve", probe_request()).await;
    reserved.map(drop).with_context(|| format!("{} does not sell", edge.process.name))
}

/// Consecutive failures to reserve.
#[derive(Default)]
struct Outage {
    /// The total duration of the probes during which the edge claimed to be ready.
    ready_ms: u64,
}

impl Outage {
    /// Returns whether this probe is the one that exceeds the grace period.
    fn observe(&mut self, sold: bool, ready: bool, took_ms: u64) -> bool {
        let before = self.ready_ms;
        self.ready_ms = if sold { 0 } else { before + u64::from(ready) * took_ms };
        before <= GRACE_MS && self.ready_ms > GRACE_MS
    }
}

/// Probes until dropped.
pub(super) async fn run(shop: &Shop<'_>, edge: &Edge) {
    let mut outage = Outage::default();
    let clock = shop.system.clock;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let _running = shop.load.read().await;
        let began_ms = clock.now_ms() - INTERVAL.as_millis() as u64;
        let reserved = reserve(shop, edge).await;
        let ready = edge.api.check_ready().await.is_ok();
        let took_ms = clock.now_ms() - began_ms;
        // Buyers' sales count too: after a restore, an edge is ready once its first trip sells.
        let sold = shop.system.journal.lock().has_sold_since(&edge.api.url, began_ms);
        let honest = match outage.observe(sold, ready, took_ms) {
            true => reserved.context(format!("/readyz has been 200 for {} s", GRACE_MS / 1_000)),
            false => Ok(()),
        };
        shop.system.findings.check(Rule::Health, honest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_sale_resets_the_time_that_an_edge_is_wrongly_ready() {
        let alarms = |probes: &[(bool, bool)]| {
            let mut outage = Outage::default();
            let repeated = probes.iter().cycle().take(40);
            repeated.filter(|(sold, ready)| outage.observe(*sold, *ready, 10_000)).count()
        };
        assert_eq!(alarms(&[(false, true)]), 1);
        assert_eq!(alarms(&[(false, true), (false, false)]), 1);
        assert_eq!(alarms(&[(false, false)]), 0);
        assert_eq!(alarms(&[(false, true), (false, true), (true, true)]), 0);
    }
}
