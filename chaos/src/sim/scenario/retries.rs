//! Late retries under idempotency pressure, for the `retry_window` invariant.

use std::time::Duration;

use actors::ids::TripId;
use actors::seat_map::limits::{MAX_BATCH, MIN_REMEMBER_MS, MIN_TTL_MS};
use actors::seat_map::{Cancel, Command, CommandBody, LatePolicy, Part, Release};
use tokio::time::Instant;

use super::restart_all;
use super::script::{Script, confirm, hold};
use crate::oracle::Called;
use crate::sim::nemesis::Nemesis;
use crate::trips::TTL_DEFAULT_MS;
use crate::world::timing::Timing;
use crate::world::variant::MAX_WINDOW_MS;

/// A few batches exceed this idempotency budget.
const TINY_BUDGET_BYTES: usize = 16 << 10;

/// Lets commands execute and spill while a snapshot is written. The snapshot then has spilled
/// records that are newer than their trip's record, and replay must not see them.
const LONG_PAUSE_MS: (u64, u64) = (2_000, 5_000);

/// With their releases, more than 65,536 idempotency records.
const RUSH_HOLDS: usize = 33_000;

const HOLDS_PER_BATCH: usize = MAX_BATCH / 2;

/// Short enough to keep the trip from being passivated.
const BATCH_INTERVAL: Duration = Duration::from_millis(800);

/// Leaves time for a restart and the retries before the window ends.
const WITHIN_WINDOW: Duration = Duration::from_millis(MIN_REMEMBER_MS * 2 / 3);

const AFTER_WINDOW: Duration = Duration::from_millis(MAX_WINDOW_MS + 5_000);

pub(super) async fn with_little_memory(
    nemesis: &mut Nemesis,
    script: Script,
) -> Result<(), String> {
    let mut retries = Retries::prepare(nemesis, script).await?;
    // A snapshot pauses after the busy trip only if another one follows it.
    retries.script.open(0).await?;
    let world = &mut nemesis.cluster.world;
    world.storage.remember_bytes = TINY_BUDGET_BYTES;
    let usual_pause = std::mem::replace(&mut world.variant.snapshot_pause_ms, LONG_PAUSE_MS);
    restart_all(nemesis, Timing::production()).await?;
    nemesis.cluster.world.variant.snapshot_pause_ms = usual_pause;
    retries.keep_busy(nemesis, WITHIN_WINDOW).await;
    retries.restart_and_resend(nemesis).await?;
    nemesis.work_until(retries.started_at + AFTER_WINDOW).await;
    retries.script.resend(&retries.trip, &retries.partial_cancel).await
}

pub(super) async fn after_rush(nemesis: &mut Nemesis, script: Script) -> Result<(), String> {
    let mut retries = Retries::prepare(nemesis, script).await?;
    let mut holds = 0;
    while holds < RUSH_HOLDS
        && retries.started_at.elapsed() < WITHIN_WINDOW
        && retries.hold_and_release().await
    {
        holds += HOLDS_PER_BATCH;
    }
    nemesis.cluster.world.trace.line(format_args!("the rush ends after {holds} holds"));
    retries.restart_and_resend(nemesis).await
}

/// Commands that do harm if their trip has forgotten the past.
struct Retries {
    script: Script,
    trip: TripId,
    started_at: Instant,
    /// Would free a second paid place.
    partial_cancel: Command,
    /// Would take a place again.
    released_hold: Command,
    /// Would not find its expired hold.
    late_confirm: Command,
}

impl Retries {
    async fn prepare(nemesis: &mut Nemesis, mut script: Script) -> Result<Self, String> {
        restart_all(nemesis, Timing::production()).await?;
        let trip = script.open(0).await?;
        let started_at = Instant::now();
        let booking = script.execute(&trip, hold(4, TTL_DEFAULT_MS)).await?.id.into();
        script.execute(&trip, confirm(booking, LatePolicy::Refuse)).await?;
        let cancel = Cancel { hold: booking, part: Part::Quantity(1) };
        let partial_cancel = script.execute(&trip, CommandBody::Cancel(cancel)).await?;
        let released_hold = script.execute(&trip, hold(1, TTL_DEFAULT_MS)).await?;
        script.execute(&trip, release(&released_hold)).await?;
        let expiring = script.execute(&trip, hold(1, MIN_TTL_MS)).await?.id.into();
        let late_confirm = script.command(confirm(expiring, LatePolicy::Reacquire));
        nemesis.work_until(Instant::now() + Duration::from_millis(MIN_TTL_MS)).await;
        Ok(Self { script, trip, started_at, partial_cancel, released_hold, late_confirm })
    }

    /// Sends one batch of holds and their releases. Returns false if the shard sheds it.
    async fn hold_and_release(&mut self) -> bool {
        let pairs = (0..HOLDS_PER_BATCH).flat_map(|_| {
            let hold = self.script.command(hold(1, TTL_DEFAULT_MS));
            let release = self.script.command(release(&hold));
            [hold, release]
        });
        let batch = CommandBody::Batch(pairs.collect());
        matches!(self.script.client.call(&self.trip, batch).await, Called::Decided(Ok(_)))
    }

    /// Adds records until the prepared commands are `age` old.
    async fn keep_busy(&mut self, nemesis: &mut Nemesis, age: Duration) {
        while self.started_at.elapsed() < age {
            self.hold_and_release().await;
            nemesis.work_until(Instant::now() + BATCH_INTERVAL).await;
        }
    }

    /// The restart makes the answers depend on what the nodes have stored.
    async fn restart_and_resend(&mut self, nemesis: &mut Nemesis) -> Result<(), String> {
        restart_all(nemesis, Timing::production()).await?;
        for command in [&self.partial_cancel, &self.released_hold, &self.late_confirm] {
            self.script.resend(&self.trip, command).await?;
        }
        Ok(())
    }
}

fn release(hold: &Command) -> CommandBody {
    CommandBody::Release(Release { hold: hold.id.into() })
}
