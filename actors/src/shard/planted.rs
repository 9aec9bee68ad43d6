//! Planted bugs of the shard actor.

use mutants::{Mutant, SplitMutant, planted};

use super::Shard;
use super::admit::{Origin, decided};
use super::finality::Source;
use crate::ids::{LogPosition, Timestamp, TripId};
use crate::request::{Answer, Waiter};
use crate::seat_map::{CommandRef, OpRef};
use crate::storage::changed::Changed;

/// [`Mutant::AnswersBeforeTheLog`]: replies with a hold's predicted outcome before it commits.
/// Returns the waiter if it still needs a reply.
pub(super) fn answer_early(
    shard: &Shard,
    now: Timestamp,
    trip: &TripId,
    command: &CommandRef<'_>,
    waiter: Option<Waiter>,
) -> Option<Waiter> {
    if planted(Mutant::AnswersBeforeTheLog)
        && let Some(answer) = predict_hold(shard, now, trip, command)
    {
        waiter?.answer(answer);
        return None;
    }
    waiter
}

fn predict_hold(
    shard: &Shard,
    now: Timestamp,
    trip: &TripId,
    command: &CommandRef<'_>,
) -> Option<Answer> {
    if !matches!(command.body.op, OpRef::Hold(_)) || !command.body.is_plain() {
        return None;
    }
    let number = shard.directory.find(trip.as_str())?;
    let mut map = shard.directory.active_trip(number)?.map().clone();
    let position = LogPosition::from_packed(map.position().packed() + (1 << 20));
    let outcome = map.apply_ref(now, position, command);
    Some(decided(&map, Origin { position, source: Source::Log }, command, outcome).answer)
}

/// [`SplitMutant::ForgetsLogTime`]: a shard that gets another log forgets its time and outages.
pub(super) fn forget_log_time(shard: &mut Shard) {
    if shard.proposer.log.is_some() && SplitMutant::ForgetsLogTime.is_planted() {
        shard.progress.applied.at = shard.now();
        shard.progress.applied.gaps.outage_ms = 0;
        shard.clock.reset();
    }
}

/// [`Mutant::ExpiresByItsOwnClock`]: an entry is applied at this replica's time.
pub(super) fn expire_by_own_clock(shard: &Shard, at: Timestamp) -> Timestamp {
    if planted(Mutant::ExpiresByItsOwnClock) { shard.now() } else { at }
}

/// [`Mutant::SkipsATripInSnapshots`]: drops the record just collected, for every third trip.
pub(super) fn skip_trip(number: u32, records: &mut Vec<Changed>) {
    if planted(Mutant::SkipsATripInSnapshots) && number % 3 == 1 {
        records.pop();
    }
}
