//! Batch: applies several commands atomically.

use std::borrow::Cow;

use mutants::{Mutant, planted};
use proto::ids::{CommandId, Timestamp};

use super::{grant, hold, lookup};
use crate::seat_map::model::bounds::check_batch_shape;
use crate::seat_map::model::{
    BatchFault, Check, Command, CommandBody, Hold, HoldOptions, Outcome, Refusal, Reply, hold_of,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Applies the commands in order and rolls back at the first refusal. After a rollback, only the
/// batch's own id is recorded.
///
/// Rollback needs a copy of the trip, which is skipped when every command is certain to succeed.
/// Commands are deduplicated as they were sent, because their canonical form changes with updates.
pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: CommandId,
    commands: &[Command],
) -> Outcome {
    check_batch_shape(id, commands)?;
    if let Some(place) = commands.iter().position(|part| map.variant_id(part) == Some(id)) {
        return Err(Refusal::BatchInvalid(BatchFault::DuplicateId { place: place as u16 }));
    }
    if let Check::Refuse(refusal) = map.check(ctx.at, &commands[0]) {
        return Err(Refusal::InBatch { place: 0, refusal: Box::new(refusal) });
    }
    let canonical: Vec<_> =
        commands.iter().map(|part| map.to_canonical(part)).collect::<Result<_, _>>()?;
    let certain = |place| is_certain(map, ctx.at, &canonical[..place], &canonical[place]);
    let before = (!(0..commands.len()).all(certain)).then(|| map.clone());
    let mark = map.journal.next_number();
    map.replayed_parts.clear();
    let mut replies = Vec::with_capacity(commands.len());
    for (place, command) in (0..).zip(commands) {
        let outcome = map.run(ctx.at, ctx.pos, command);
        if std::mem::take(&mut map.replayed) {
            map.replayed_parts.push((usize::from(place), map.decided_at));
        }
        match outcome {
            Ok(reply) => replies.push(reply),
            Err(refusal) => {
                if planted(Mutant::KeepsHalfABatch) {
                    return Err(Refusal::InBatch { place, refusal: Box::new(refusal) });
                }
                let before = before.expect("a batch that can fail has a rollback copy");
                let failed = std::mem::replace(map, before);
                map.journal = failed.journal;
                map.journal.forget_from(mark);
                return Err(Refusal::InBatch { place, refusal: Box::new(refusal) });
            }
        }
    }
    if map.is_v3() {
        map.decided_at = ctx.pos;
    }
    Ok(Reply::Batch(replies))
}

/// Whether `command` will succeed, assuming that `earlier` does. True for a hold, or a confirm or
/// release of a live hold, that passes its checks and is independent of `earlier`.
fn is_certain(
    map: &SeatMap,
    at: Timestamp,
    earlier: &[Cow<'_, Command>],
    command: &Command,
) -> bool {
    let would_be_done =
        || map.known(at, command).is_none() && map.refuse(at, command.id, &command.body).is_ok();
    let ends_alone = |hold| {
        lookup::live(map, at, hold).is_ok()
            && earlier.iter().all(|other| hold_of(&other.body) != Some(hold))
    };
    match command.body.base() {
        // Quotas and companion seats depend on the other commands.
        CommandBody::Hold(_)
            if !map.channels.is_empty() || map.policy.companion_needs_accessible =>
        {
            false
        }
        CommandBody::Hold(hold) => would_be_done() && fits_beside(map, earlier, hold),
        CommandBody::Confirm(confirm) => would_be_done() && ends_alone(confirm.hold),
        CommandBody::Release(release) => would_be_done() && ends_alone(release.hold),
        _ => false,
    }
}

/// Whether the hold overlaps no earlier hold, and their total is within the buyer's limit.
fn fits_beside(map: &SeatMap, earlier: &[Cow<'_, Command>], hold: &Hold) -> bool {
    let mut quantity = hold::request(hold, HoldOptions::NONE).quantity;
    for other in earlier {
        let CommandBody::Hold(other) = other.body.base() else { continue };
        let is_wanted = |seat| hold.seats.numbers().binary_search(seat).is_ok();
        if other.legs.legs().overlaps(hold.legs.legs())
            && other.seats.numbers().iter().any(is_wanted)
        {
            return false;
        }
        if other.buyer == hold.buyer {
            quantity += hold::request(other, HoldOptions::NONE).quantity;
        }
    }
    grant::check_buyer(map, &hold.buyer, quantity).is_ok()
}
