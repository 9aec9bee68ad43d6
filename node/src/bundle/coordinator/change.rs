//! Extends every part or begins its payment: a dry run on all, the intent on all, then the command.
//!
//! A part of an exchange that only ends bookings gets the command too, so that it lasts as long as
//! the others. Its answer does not count, because a confirm revives it if it has expired lately.

use actors::seat_map::{BundleIntent, Command};
use proto::pb::{Code, Problem};

use super::machine::{Call, Calls, Goal, Machine, Step, call, finish};
use super::part::Part;
use super::problems::{at, is_gone, is_refusal, unknown};

pub(super) fn start(m: &mut Machine) -> Step {
    let reads = m.view.unread(&Call::DryRun(request(m).0.clone()));
    if !reads.is_empty() {
        return call(reads, start);
    }
    // An intent proves that every part has accepted the command.
    if m.view.any(|part| part.has(&intent(m))) {
        return announce(m);
    }
    // A part that has ended refuses, or repeats its first answer.
    call(run_if(m, |part| !part.is_held()), check)
}

fn check(m: &mut Machine) -> Step {
    m.fail_if(is_refusal)?;
    m.view.fail_if(|_| true)?;
    let refusal = m.view.parts().find_map(|(trip, it)| Some(at(trip, it.reply.refusal.clone()?)));
    refusal.map_or_else(|| announce(m), Err)
}

fn announce(m: &mut Machine) -> Step {
    call(m.view.begin(&intent(m), |part| part.is_open() && !part.reply.replayed), execute)
}

fn execute(m: &mut Machine) -> Step {
    m.view.check_reachable().map_err(unknown)?;
    let (command, resent) = request(m);
    let mut calls = run_if(m, |part| !part.is_pinned());
    for trip in m.view.ending_trips() {
        calls.push((trip, Call::Run { command: command.clone(), resent }));
    }
    call(calls, executed)
}

fn executed(m: &mut Machine) -> Step {
    // What has ended a part since the dry run counts as a later command. The response shows it.
    let has_ended = |why: &Problem| {
        use Code::{HoldCancelled, HoldConfirmed, HoldExpired, HoldReleased};
        is_gone(why)
            || matches!(why.code(), HoldReleased | HoldExpired | HoldConfirmed | HoldCancelled)
    };
    m.cause = m.error(|why| is_refusal(why) && !has_ended(why) && !m.view.is_ending(&why.trip_id));
    // A part keeps the intent if it has only repeated an earlier answer.
    call(m.view.unread(&Call::Read), |m| {
        call(m.view.end(&intent(m)), |m| m.cause.take().map_or_else(|| finish(m), Err))
    })
}

fn request(m: &Machine) -> (&Command, bool) {
    let Goal::Change { command, resent } = &m.goal else {
        unreachable!("only a change enters these states")
    };
    (command, *resent)
}

fn intent(m: &Machine) -> BundleIntent {
    BundleIntent::of(request(m).0).expect("the command is an extension or a payment")
}

fn run_if(m: &Machine, is_wanted: impl Fn(&Part) -> bool) -> Calls {
    let (command, resent) = request(m);
    let wanted = m.view.parts().filter(|(_, part)| is_wanted(part));
    wanted.map(|(trip, _)| (trip.clone(), Call::Run { command: command.clone(), resent })).collect()
}
