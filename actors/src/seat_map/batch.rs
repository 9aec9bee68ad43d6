//! Batch: several commands, all or none.

use proto::ids::{CommandId, Timestamp};
use raft::mutant::{Mutant, planted};

use super::answer::hold_of;
use super::command::{Command, CommandBody, Hold};
use super::limits::MAX_BATCH;
use super::refusal::{BatchFault, Refusal};
use super::reply::{Check, Reply};
use super::{Outcome, SeatMap, Turn, extend, grant, hold};

/// The ladder of the batch itself: its size, what it holds, its ids. What its commands are answered
/// depends on those before them, so only the log can tell.
pub(super) fn check(id: CommandId, commands: &[Command]) -> Result<(), Refusal> {
    if commands.is_empty() || commands.len() > MAX_BATCH {
        let commands = u32::try_from(commands.len()).unwrap_or(u32::MAX);
        return Err(Refusal::BatchInvalid(BatchFault::Size { commands }));
    }
    for (place, command) in (0..).zip(commands) {
        let whole = matches!(command.body, CommandBody::Open(_) | CommandBody::Batch(_));
        if whole || command.body.is_upkeep() {
            return Err(Refusal::BatchInvalid(BatchFault::NotAllowed { place }));
        }
        let earlier = &commands[..usize::from(place)];
        if command.id == id || earlier.iter().any(|other| other.id == command.id) {
            return Err(Refusal::BatchInvalid(BatchFault::DuplicateId { place }));
        }
    }
    Ok(())
}

/// Does the commands in order, each seeing what those before it did. At the first refusal everything is
/// put back as it was: the batch is remembered, its commands are not.
///
/// Putting back needs a copy of the whole trip. None is made where the end is known from the beginning.
pub(super) fn apply(map: &mut SeatMap, turn: Turn, id: CommandId, commands: &[Command]) -> Outcome {
    check(id, commands)?;
    if let Check::Refuse(refusal) = map.check_canonical(turn.at, &commands[0]) {
        return Err(Refusal::InBatch { place: 0, refusal: Box::new(refusal) });
    }
    let certain = |place| is_certain(map, turn.at, &commands[..place], &commands[place]);
    let before = (!(0..commands.len()).all(certain)).then(|| map.clone());
    let mark = map.journal.next_number();
    let mut replies = Vec::with_capacity(commands.len());
    for (place, command) in (0..).zip(commands) {
        match map.run(turn.at, turn.pos, command) {
            Ok(reply) => replies.push(reply),
            Err(refusal) => {
                if planted(Mutant::KeepsHalfABatch) {
                    return Err(Refusal::InBatch { place, refusal: Box::new(refusal) });
                }
                let before = before.expect("what is certain is not refused");
                let failed = std::mem::replace(map, before);
                map.journal = failed.journal;
                map.journal.forget_from(mark);
                return Err(Refusal::InBatch { place, refusal: Box::new(refusal) });
            }
        }
    }
    Ok(Reply::Batch(replies))
}

/// Whether a command will be done, told before the earlier ones of its batch are: these are certain, too. It is so for
/// a hold, or the end of a live one, that would be done by itself and has nothing in common with them.
fn is_certain(map: &SeatMap, at: Timestamp, earlier: &[Command], command: &Command) -> bool {
    let would_be_done = || map.known(at, command).is_none() && map.refuse(at, command).is_ok();
    let ends_alone = |hold| {
        extend::live(map, at, hold).is_ok()
            && earlier.iter().all(|other| hold_of(&other.body) != Some(hold))
    };
    match &command.body {
        CommandBody::Hold(hold) => would_be_done() && fits_beside(map, earlier, hold),
        CommandBody::Confirm(confirm) => would_be_done() && ends_alone(confirm.hold),
        CommandBody::Release(release) => would_be_done() && ends_alone(release.hold),
        _ => false,
    }
}

/// Whether a hold wants no seat of the earlier ones, and its buyer may have all that is asked for in that name.
fn fits_beside(map: &SeatMap, earlier: &[Command], hold: &Hold) -> bool {
    let mut quantity = hold::ask(hold).quantity;
    for other in earlier {
        let CommandBody::Hold(other) = &other.body else { continue };
        let is_wanted = |seat| hold.seats.numbers().binary_search(seat).is_ok();
        if other.legs.legs().overlaps(hold.legs.legs())
            && other.seats.numbers().iter().any(is_wanted)
        {
            return false;
        }
        if other.buyer == hold.buyer {
            quantity += hold::ask(other).quantity;
        }
    }
    grant::check_buyer(map, &hold.buyer, quantity).is_ok()
}
