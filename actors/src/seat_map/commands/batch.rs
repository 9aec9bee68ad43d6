//! Batch: applies several commands atomically.

use mutants::{Mutant, planted};
use proto::ids::{CommandId, HoldId};

use super::displaced::upkeep;
use super::sale::segments;
use super::selection;
use crate::seat_map::model::limits::MAX_SEARCH_WORK;
use crate::seat_map::model::{
    BatchFault, Cause, Check, CommandRef, Lateness, OpRef, Outcome, Refusal, Reply, gate, hold_of,
    stored_wording,
};
use crate::seat_map::prepare::bounds::check_batch_shape;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Applies the commands in order and rolls back at the first refusal. After a rollback, only the
/// batch's own id is recorded.
///
/// Commands are deduplicated as they were sent, because their canonical form changes with updates.
pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: CommandId,
    commands: &[CommandRef<'_>],
) -> Outcome {
    check_batch_shape(id, commands)?;
    if let Some(place) = commands.iter().position(|part| map.variant_id(part) == Some(id)) {
        return Err(Refusal::BatchInvalid(BatchFault::DuplicateId { place: place as u16 }));
    }
    if let Check::Refuse(refusal) = map.check_ref(ctx.at, &commands[0]) {
        return Err(Refusal::InBatch { place: 0, refusal: Box::new(refusal) });
    }
    let savepoint = map.savepoint(affected(map, commands));
    let mut replayed = Vec::new();
    let mut rule_work = 0;
    let mut replies = Vec::with_capacity(commands.len());
    for (place, command) in (0..).zip(commands) {
        // Displaced bookings are seated after the batch, because that cannot be rolled back.
        let takes_places = command.body.buyer().is_some()
            || matches!(command.body.op, OpRef::Swap(_) | OpRef::Confirm(_));
        let is_too_early = takes_places && upkeep::has_place_to_give(map, ctx.at);
        let mut outcome = map.run(ctx.at, ctx.pos, command);
        if std::mem::take(&mut map.replayed) {
            replayed.push((usize::from(place), map.decided_at));
        } else if is_too_early && outcome.as_ref().is_ok_and(has_taken_places) {
            outcome = Err(Cause::DisplacedFirst(()).into());
        } else if let Ok(reply) = &outcome
            && map.policy.has_selection_rules()
        {
            rule_work += selection::search_work(map, &command.body, reply);
            if rule_work > MAX_SEARCH_WORK {
                outcome = Err(stored_wording::too_many_searches());
            }
        }
        match outcome {
            Ok(reply) => replies.push(reply),
            Err(refusal) => {
                if !planted(Mutant::KeepsHalfABatch) {
                    map.roll_back(savepoint);
                }
                return Err(Refusal::InBatch { place, refusal: Box::new(refusal) });
            }
        }
    }
    map.commit(savepoint);
    map.report.set_replayed_parts(replayed);
    if map.has(gate::BATCH_POSITION) {
        map.decided_at = ctx.pos;
    }
    Ok(Reply::Batch(replies))
}

fn has_taken_places(reply: &Reply) -> bool {
    matches!(
        reply,
        Reply::Held(_) | Reply::Swapped(_) | Reply::Confirmed { late: Lateness::Reacquired, .. }
    )
}

/// The records that the commands can create, change or end.
fn affected(map: &SeatMap, commands: &[CommandRef<'_>]) -> Vec<HoldId> {
    let mut ids = Vec::new();
    let mut expires_all = false;
    for CommandRef { id, body } in commands {
        ids.extend(segments::later_ids(map, body));
        if let OpRef::ExpireNow(expire) = &body.op {
            ids.extend(expire.hold);
            expires_all |= expire.hold.is_none();
        } else {
            ids.push(hold_of(body).unwrap_or((*id).into()));
        }
    }
    if expires_all {
        ids.extend(map.deadlines.slots().map(|slot| map.registry.record(slot).id));
    }
    ids
}
