//! Refuses `--to latest` while an archiver moves the end, since each node would get another one.

use std::time::Duration;

use backup::archive::Archive;
use backup::lease::Lease;
use backup::manifest::Backup;
use backup::segments::reach_ms;
use tokio::time::{Instant, sleep};

use super::{now_ms, time_text};
use crate::base::failure::{Exit, Failure};
use crate::base::output::Output;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The longest wait for a renewal. An archiver with a longer interval only causes a warning.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// Returns once the archiver has stopped or lost its cluster, as it has after a disaster.
pub(super) async fn await_end(
    backup: &Backup,
    archive: &Archive,
    output: Output,
) -> Result<(), Failure> {
    let Some(mut lease) = Lease::read(archive).await? else { return Ok(()) };
    let remaining = |lease: Lease| Duration::from_millis(lease.remaining_ms(now_ms()));
    if !remaining(lease).is_zero() {
        output.status("an archiver was running a moment ago; checking whether it still is");
    }
    // The first renewal may end a round that began before the cluster stopped.
    let mut was_renewed = false;
    while let Some(renewed) = renewal(archive, lease, remaining(lease).min(MAX_WAIT)).await? {
        if was_renewed {
            return Err(refusal(backup, archive).await?);
        }
        lease = renewed;
        was_renewed = true;
    }
    if lease.duration_ms > MAX_WAIT.as_millis() as u64 && !remaining(lease).is_zero() {
        output.warn(
            "an archiver with a long interval may be running; check that every node ends at the \
             same indexes, or pass a time to --to",
        );
    }
    Ok(())
}

/// The lease that replaces `lease` within `limit`.
async fn renewal(
    archive: &Archive,
    lease: Lease,
    limit: Duration,
) -> Result<Option<Lease>, Failure> {
    let deadline = Instant::now() + limit;
    while Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        if let Some(renewed) = Lease::read(archive).await?.filter(|found| *found != lease) {
            return Ok(Some(renewed));
        }
    }
    Ok(None)
}

async fn refusal(backup: &Backup, archive: &Archive) -> Result<Failure, Failure> {
    let continuations = archive.continuations(backup).await?;
    let reach_ms = reach_ms(continuations.iter().map(|shard| shard.time_ms));
    let message = "cannot restore to `latest`: an archiver is still adding to the archive, so each \
                   node would end at another entry";
    let failure = Failure::with_exit(Exit::Refused, message);
    let otherwise = "or stop the archiver first";
    if reach_ms < backup.time_ms() {
        let hint =
            "the archive does not reach past the backup yet; use `--to backup` on every node";
        return Ok(failure.hint(format!("{hint}, {otherwise}")));
    }
    let to = time_text(reach_ms);
    Ok(failure.hint(format!("use `--to {to}` on every node, {otherwise}")).with_field("to", &to))
}
