//! Adds a date to a season ticket: books the new part, and then links the others to it.
//!
//! A concurrent cancel either finds the link, or has left its intent where the link arrives.
//!
//! 1. Read every part. If the date already has one, continue at step 4.
//! 2. Skip a bundle that has ended, is no ticket of the season or has no claim to the date. List a
//!    ticket as unserved if it is unconfirmed, transferred or full, or had the date before.
//! 3. Book the ticket's places on the date, with an intent. A refusal leaves it unserved.
//! 4. Link the parts. Cancel the new one if the ticket was cancelled meanwhile, and otherwise
//!    remove the intent.
//!
//! For example, a confirmed ticket has seat A1 on three dates, and its season gains a fourth. If A1
//! is free there, the ticket is served, and all four parts list four trips. If another buyer has
//! A1, the ticket is unserved and keeps its three dates.

use actors::seat_map::{BundleAction, BundleLinks, IntentKind, JoiningPart};
use proto::limits::MAX_BUNDLE_TRIPS;
use proto::pb::{self, Code, HoldState, Problem};

use super::cancel;
use super::machine::{Call, DONE, Goal, Machine, Step, call, finish};
use super::new_date::{NewDate, all_transferred};
use super::own_places::{model, on_date};
use super::part::Part;
use super::problems::{is_refusal, unknown};
use super::view::View;

/// What a new date means for one bundle.
#[derive(Debug, PartialEq)]
pub enum Joined {
    /// It has places on the date.
    Served,
    /// It could not get them.
    Unserved(Box<pb::UnservedTicket>),
    /// It is no ticket of the season, has ended, or has given the date back.
    Skipped,
}

fn date(m: &Machine) -> &NewDate {
    let Goal::Join(date) = &m.goal else { unreachable!("only a join enters these states") };
    date
}

pub(super) fn start(m: &mut Machine) -> Step {
    let reads = m.view.unread(&Call::Read);
    if !reads.is_empty() {
        return call(reads, start);
    }
    m.view.check_reachable()?;
    let trip = date(m).trip.clone();
    // An earlier attempt has booked the date, and may have stopped before it linked every part.
    let is_already_added = m.view.part(&trip).is_some();
    if is_already_added {
        return announce(m);
    }
    match new_part(&m.view, date(m)) {
        Ok(Some(part)) => call(m.view.steps([trip], &BundleAction::Join(Box::new(part))), booked),
        Ok(None) => {
            m.cause = None;
            DONE
        }
        Err(refusal) => {
            m.cause = Some(refusal);
            DONE
        }
    }
}

fn booked(m: &mut Machine) -> Step {
    m.fail_if(|why| !is_refusal(why)).map_err(unknown)?;
    m.cause = m.error(|_| true);
    if m.cause.is_some() { DONE } else { announce(m) }
}

pub(super) fn announce(m: &mut Machine) -> Step {
    let view = &m.view;
    let intent = IntentKind::Join.into();
    let calls = view.read_or_link();
    if !calls.is_empty() {
        return call(calls, announce);
    }
    view.check_reachable().map_err(unknown)?;
    // A transferred part is left alone, so there is nothing to undo for it.
    let has_new_booking = view.any(|part| part.has(&intent) && part.is_own_booking());
    // A cancel that ended before the links arrived has missed the new part. One cancelled date
    // does not show that, because the holder can give back single dates.
    let has_cancelled_part = view.any(|part| part.hold.state() == HoldState::Cancelled);
    let has_older_booking = view.any(|part| part.is_own_booking() && !part.has(&intent));
    let was_cancelled = has_cancelled_part && !has_older_booking;
    if has_new_booking && (was_cancelled || is_being_cancelled(view)) {
        return cancel::run(m);
    }
    call(view.end(&intent), finish)
}

fn is_being_cancelled(view: &View) -> bool {
    view.any(|part| part.has(&IntentKind::Cancel.into()))
}

/// `None` if the bundle has no claim to the date.
fn new_part(view: &View, date: &NewDate) -> Result<Option<JoiningPart>, Problem> {
    let refuse = |code, why: &str| Err(Problem::new(code, why));
    let mut links = view.known_links();
    let has_ended = view.is_released() || is_being_cancelled(view);
    if has_ended {
        return Ok(None);
    }
    let Some(model) = model(view) else { return Ok(None) };
    if !is_ticket(view, &links, date)? {
        return Ok(None);
    }
    // The new part is booked at once, which would give places to a ticket that can still expire.
    let is_unconfirmed = view.any(Part::is_held);
    if is_unconfirmed {
        let why = "the ticket is not confirmed yet; add the date again once it is";
        return refuse(Code::HoldNotConfirmed, why);
    }
    if !date.is_claimed(view)? {
        return Ok(None);
    }
    if model.reply.transferred {
        return Err(all_transferred());
    }
    // The ticket lists the date, but `start` has found no part there.
    let had_date_before = links.trips().any(|trip| trip == date.trip.as_str());
    if had_date_before {
        let why = "the ticket had this date before; if the trip was deleted, use a new trip id";
        return refuse(Code::HoldCancelled, why);
    }
    let is_full = links.trips().count() >= MAX_BUNDLE_TRIPS;
    if is_full {
        return refuse(Code::TooLarge, &format!("the ticket already has {MAX_BUNDLE_TRIPS} dates"));
    }

    links.add(date.trip.as_str());
    links.season = Some(date.season.name.clone());
    let hold = on_date(view, date)?;
    let mut part = JoiningPart::default();
    part.buyer = hold.buyer_id;
    part.seats = hold.seats;
    // An update of the date could give these names to other seats before the booking arrives.
    part.if_names = date.known_names()?.id;
    part.zone = hold.zone;
    part.quantity = hold.quantity;
    let options = &mut part.options;
    options.reference = hold.reference;
    options.channel = hold.channel;
    options.fare_class = hold.fare_class;
    options.entitlements = hold.entitlements;
    let mark = options.bundle.insert(Box::default());
    mark.lead_trip = view.lead.to_string();
    mark.request_hash = model.mark.request_hash;
    mark.follows_lead = true;
    mark.links = Some(links);
    Ok(Some(part))
}

/// A ticket from before cluster version 5 does not name its season. It belongs to the smallest one
/// that has all its remaining dates.
fn is_ticket(view: &View, links: &BundleLinks, date: &NewDate) -> Result<bool, Problem> {
    if let Some(season) = &links.season {
        return Ok(*season == date.season.name);
    }
    // Every date of a season ticket takes the places of its lead part.
    let has_independent_part =
        view.parts().any(|(trip, part)| *trip != view.lead && !part.mark.follows_lead);
    if has_independent_part {
        return Ok(false);
    }
    let size = |season: &pb::Season| {
        let fits = !view.any(|part| !season.trip_ids.contains(&part.hold.trip_id));
        if fits { season.trip_ids.len() } else { usize::MAX }
    };
    let own = size(&date.season);
    let other = date.overlapping.iter().map(size).min().unwrap_or(usize::MAX);
    // A lead part alone does not show that its bundle has the same places on all trips.
    let has_same_places = view.any(|part| part.mark.follows_lead)
        || date.season.trip_ids.iter().all(|trip| links.trips().any(|own| own == trip));
    let is_smallest_season = own < other;
    let knows_all_parts = view.links.is_some();
    if is_smallest_season && has_same_places && knows_all_parts {
        return Ok(true);
    }
    let fits_only_other_season = own == usize::MAX && other < own;
    if fits_only_other_season {
        return Ok(false);
    }
    let why = "the bundle is from before cluster version 5, and its season cannot be determined";
    Err(Problem::new(Code::NotSupported, why))
}

pub(super) fn outcome(m: &Machine) -> Joined {
    match &m.cause {
        Some(why) => Joined::Unserved(Box::new(pb::UnservedTicket {
            part: on_date(&m.view, date(m)).ok().or_else(|| Some(model(&m.view)?.hold.clone())),
            code: why.code,
            message: why.sentence(),
        })),
        None if m.view.part(&date(m).trip).is_some_and(Part::has_places) => Joined::Served,
        None => Joined::Skipped,
    }
}
