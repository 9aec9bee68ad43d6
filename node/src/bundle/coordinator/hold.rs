//! Holds the lead part, and then the others. The parts of an interrupted hold expire.
//!
//! The other parts record their refusals, so that concurrent copies of a request agree. So does a
//! lead part that is not the first of the request: a refusal by a later trip is then final,
//! whichever trip leads. A sold-out season still refuses without a log write.

use std::cmp::Reverse;

use actors::seat_map::{BundleLinks, BundleMark};
use proto::code::{Retry, meaning};
use proto::pb::{self, Code, Problem};

use super::machine::{Call, Goal, Machine, Step, call, finish};
use super::part::Part;
use super::problems::{is_transient, unknown};
use super::request::check_trips;
use super::{NewBundle, NewPart, abort};

/// Bundles of up to this many parts take their trips one at a time, so that of any two that compete
/// one succeeds. Larger ones take the lead trip first, and then all others at once.
const MAX_SEQUENTIAL_PARTS: usize = 4;

#[derive(Clone)]
pub(super) struct Holding {
    lead: Call,
    /// The other parts that have not been requested yet.
    waiting: Vec<NewPart>,
    /// Their mark.
    mark: BundleMark,
    /// See [`NewBundle::obstacle`].
    obstacle: Option<Problem>,
}

pub(super) fn machine(new: NewBundle) -> Result<Machine, Problem> {
    let NewBundle { id, mut parts, request_hash, season, resent, obstacle } = new;
    let [order, ending] = [false, true].map(|is_ending| {
        let wanted = parts.iter().filter(|part| part.is_ending() == is_ending);
        Vec::from_iter(wanted.map(|part| part.trip.to_string()))
    });
    // The lead part has new places, so that the decision lasts as long as they do.
    parts.sort_by_key(|part| (part.is_ending(), Reverse(part.trip.clone())));
    check_trips(&parts[..order.len()])?;
    let is_later_trip = season.is_none() && parts[0].trip.as_str() != order[0];
    let mut mark = BundleMark::default();
    mark.lead_trip = parts[0].trip.to_string();
    mark.request_hash = request_hash;
    let links = BundleLinks::new(&order, Some(season.clone().unwrap_or_default()));
    let links = Some(links.with_ending(&ending));
    mark.links.clone_from(&links);
    let mut lead_mark = mark.clone();
    lead_mark.trips = order;
    mark.follows_lead = season.is_some();
    let (lead_trip, command) = parts.remove(0).command(id, lead_mark)?;
    parts.iter().try_for_each(|part| part.clone().command(id, mark.clone()).map(drop))?;

    let lead = Call::Run { command, resent: resent || is_later_trip };
    let goal = Goal::Hold(Box::new(Holding { lead, waiting: parts, mark, obstacle }));
    let mut machine = Machine::new(lead_trip, id, goal);
    machine.view.request_hash = Some(request_hash);
    machine.view.links = links;
    Ok(machine)
}

fn holding(goal: &mut Goal) -> &mut Holding {
    let Goal::Hold(holding) = goal else { unreachable!("only a hold enters these states") };
    holding
}

pub(super) fn start(m: &mut Machine) -> Step {
    call(vec![(m.view.lead.clone(), holding(&mut m.goal).lead.clone())], lead_answered)
}

fn lead_answered(m: &mut Machine) -> Step {
    let may_be_lost = |why: &Problem| {
        matches!(why.code(), Code::TripNotFound | Code::TripFenced | Code::IdReused)
    };
    m.fail_if(|why| !may_be_lost(why))?;
    m.first_seen = m.view.part(&m.view.lead).cloned();
    let Some(lead) = &m.first_seen else {
        m.cause = m.error(|_| true);
        return call(m.view.unread(&Call::Read), lead_lost);
    };
    if let Some(failure) = abort::stored_failure(lead, false) {
        m.cause = Some(Problem { replayed: true, ..failure });
        return abort::others(m);
    }
    if lead.is_open() { check_obstacle(m) } else { finish(m) }
}

fn check_obstacle(m: &mut Machine) -> Step {
    let Some(obstacle) = holding(&mut m.goal).obstacle.clone() else { return hold_others(m) };
    let reads = m.view.unread(&Call::Read);
    if !reads.is_empty() {
        return call(reads, check_obstacle);
    }
    m.view.check_reachable().map_err(unknown)?;
    if m.view.others().iter().all(|trip| m.view.part(trip).is_some()) {
        return hold_others(m);
    } else if is_transient(&obstacle) {
        return Err(unknown(obstacle));
    }
    m.cause = Some(obstacle);
    abort::announce(m)
}

/// A retry can come after the lead trip was archived.
fn lead_lost(m: &mut Machine) -> Step {
    if m.view.is_committed && m.view.part(&m.view.lead).is_none() {
        return finish(m);
    }
    m.view.check_reachable()?;
    Err(m.cause.take().expect("the lead trip has answered with an error"))
}

fn hold_others(m: &mut Machine) -> Step {
    m.cause = m.error(|why| meaning(why.code()).retry != Retry::SameId);
    if m.cause.is_some() {
        return abort::announce(m);
    }
    m.fail_if(|_| true).map_err(unknown)?;
    let Holding { waiting, mark, .. } = holding(&mut m.goal);
    if waiting.is_empty() {
        return finish(m);
    }
    let seats = m.first_seen.as_ref().map_or(&[][..], |lead| &lead.reply.granted_seats);
    let count = if waiting.len() < MAX_SEQUENTIAL_PARTS { 1 } else { waiting.len() };
    let mut calls = Vec::new();
    for part in waiting.drain(..count) {
        let part = if mark.follows_lead { part.with_seats(seats) } else { part };
        let (trip, command) = part.command(m.view.id, mark.clone())?;
        calls.push((trip, Call::Run { command, resent: true }));
    }
    call(calls, hold_others)
}

pub(super) fn response(m: &Machine) -> pb::HoldBundleResponse {
    let stands = |part: &Part| part.has_places() && !part.reply.superseded;
    pb::HoldBundleResponse {
        replayed: m.first_seen.as_ref().is_none_or(|lead| lead.reply.replayed),
        superseded: !m.view.new_trips().iter().all(|trip| m.view.part(trip).is_some_and(stands)),
        bundle: Some(m.view.describe()),
    }
}
