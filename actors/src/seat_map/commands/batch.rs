//! Batch: applies several commands atomically.

use mutants::{Mutant, planted};
use proto::ids::{CommandId, HoldId, LogPosition};

use super::displaced::upkeep;
use super::sale::segments;
use super::selection;
use super::trade::{self, Refused, Start, Trade};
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
    let begins_with_trade = matches!(trade::find(map, ctx.at, commands), Start::Trade(_));
    if !begins_with_trade && let Check::Refuse(refusal) = map.check_ref(ctx.at, &commands[0]) {
        return Err(Refusal::InBatch { place: 0, refusal: Box::new(refusal) });
    }
    let savepoint = map.savepoint(affected(map, commands));
    let mut run = Run { replies: Vec::with_capacity(commands.len()), ..Run::default() };
    while run.replies.len() < commands.len() {
        let first = run.replies.len();
        if let Err((offset, refusal)) = run.next(map, ctx, &commands[first..]) {
            if !planted(Mutant::KeepsHalfABatch) {
                map.roll_back(savepoint);
            }
            let place = (first + offset) as u16;
            return Err(Refusal::InBatch { place, refusal: Box::new(refusal) });
        }
    }
    let Run { replies, replayed, .. } = run;
    map.commit(savepoint);
    map.report.set_replayed_parts(replayed);
    if map.has(gate::BATCH_POSITION) {
        map.decided_at = ctx.pos;
    }
    Ok(Reply::Batch(replies))
}

/// What the commands of a batch have done so far.
#[derive(Default)]
struct Run {
    replies: Vec<Reply>,
    /// The place and the original position of each retry.
    replayed: Vec<(usize, LogPosition)>,
    rule_work: u32,
    /// No command before this place begins a trade.
    plain_until: usize,
}

impl Run {
    /// Runs the first of the remaining commands, or the trade that they begin with.
    fn next(
        &mut self,
        map: &mut SeatMap,
        ctx: ApplyContext,
        commands: &[CommandRef<'_>],
    ) -> Result<(), Refused> {
        let command = &commands[0];
        // Displaced bookings are seated after the batch, because that cannot be rolled back.
        let takes_places = command.body.buyer().is_some()
            || matches!(command.body.op, OpRef::Swap(_) | OpRef::Confirm(_));
        let is_too_early = takes_places && upkeep::has_place_to_give(map, ctx.at);
        let first = self.replies.len();
        if let Some(trade) = self.trade(map, ctx, commands) {
            self.replies.extend(trade::apply(map, ctx, &trade, commands)?);
        } else {
            let outcome = map.run(ctx.at, ctx.pos, command);
            let is_retry = std::mem::take(&mut map.replayed);
            self.replies.push(outcome.map_err(|refusal| (0, refusal))?);
            if is_retry {
                self.replayed.push((first, map.decided_at));
                return Ok(());
            }
        }
        for (offset, (command, reply)) in commands.iter().zip(&self.replies[first..]).enumerate() {
            if is_too_early && has_taken_places(reply) {
                return Err((offset, Cause::DisplacedFirst(()).into()));
            }
            if map.policy.has_selection_rules() {
                self.rule_work += selection::search_work(map, &command.body, reply);
                if self.rule_work > MAX_SEARCH_WORK {
                    return Err((offset, stored_wording::too_many_searches()));
                }
            }
        }
        Ok(())
    }

    fn trade<'a>(
        &mut self,
        map: &SeatMap,
        ctx: ApplyContext,
        commands: &[CommandRef<'a>],
    ) -> Option<Trade<'a>> {
        let place = self.replies.len();
        if place >= self.plain_until {
            match trade::find(map, ctx.at, commands) {
                Start::Trade(trade) => return Some(trade),
                Start::Plain(count) => self.plain_until = place + count,
            }
        }
        None
    }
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
