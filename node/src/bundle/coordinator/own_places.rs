//! Finds the places of a season ticket in the layout of a new date.
//!
//! Only an update maps one layout to another. The names are therefore taken from a part that has,
//! or was granted in, the new date's layout. The places that a disruption has left on one date say
//! nothing about the others.

use proto::pb::{self, Code, LayoutHashes, Problem};

use super::new_date::NewDate;
use super::part::Part;
use super::view::View;
use crate::wire::layout_hashes;

/// The part whose buyer and options the new one copies.
pub(super) fn model(view: &View) -> Option<&Part> {
    most_usual(&with_places(view))
}

/// The model's booking, with the holder's places under the names that they have on the new date.
pub(super) fn on_date(view: &View, date: &NewDate) -> Result<pb::GetHoldResponse, Problem> {
    let wanted = date.known_names()?.layout;
    let all = with_places(view);
    let alike = select(&all, |part| is_alike(part.reply.layout, wanted));
    let unknown = || {
        let why = "no date shows the ticket's places in the layout of the new one; give the new \
                   date the layout of another, add it again, and then update it";
        Problem::new(Code::NamesChanged, why)
    };
    let model = most_usual(&all).ok_or_else(unknown)?;
    let without_places = pb::GetHoldResponse {
        seats: Vec::new(),
        zone: String::new(),
        quantity: 0,
        segments: Vec::new(),
        ride: None,
        ..model.hold.clone()
    };
    if model.is_standing() {
        let zone = most_usual(&alike).ok_or_else(unknown)?.sold_zone().to_owned();
        return Ok(pb::GetHoldResponse {
            zone,
            quantity: model.hold.party_size(),
            ..without_places
        });
    }
    let seats = moved_to(&all, date, wanted).or_else(|| sold(&all, &alike, wanted));
    Ok(pb::GetHoldResponse { seats: seats.ok_or_else(unknown)?.to_vec(), ..without_places })
}

/// The seats to which the holder has moved on most remaining dates, and on at least two dates. A
/// swap for one date may have taken the seat of another holder. Played dates count if none remains.
fn moved_to<'a>(
    all: &[&'a Part],
    date: &NewDate,
    wanted: Option<LayoutHashes>,
) -> Option<&'a [String]> {
    let all = &select(all, Part::shows_party);
    let has_remaining = all.iter().any(|part| !date.is_played(part));
    let is_comparable = |part: &Part| is_alike(part.reply.layout, wanted);
    // A swap in another layout says nothing about these seats.
    let counted = select(all, |part| {
        !(has_remaining && date.is_played(part)) && (is_comparable(part) || !part.reply.swapped)
    });
    let candidates = select(&counted, is_comparable);
    let seats = &most_usual(&candidates)?.hold.seats;
    let is_usual = 2 * dates_with(&candidates, seats) > counted.len()
        && dates_with(&select(all, is_comparable), seats) >= 2;
    is_usual.then_some(seats)
}

/// The seats that were sold: as they were granted, or else where updates have put them.
fn sold<'a>(
    all: &[&'a Part],
    alike: &[&'a Part],
    wanted: Option<LayoutHashes>,
) -> Option<&'a [String]> {
    let granted = select(all, |Part { reply, .. }| {
        !reply.granted_seats.is_empty() && is_alike(reply.granted_layout, wanted)
    });
    let untouched = select(alike, |part @ Part { hold, reply, .. }| {
        part.shows_party() && !reply.swapped && hold.seats.len() >= reply.granted_seats.len()
    });
    let as_granted = most_usual(&granted).map(|part| &part.reply.granted_seats[..]);
    as_granted.or_else(|| Some(&most_usual(&untouched)?.hold.seats))
}

/// A layout that is not reported counts as alike.
fn is_alike(own: Option<LayoutHashes>, wanted: Option<LayoutHashes>) -> bool {
    own.zip(wanted).is_none_or(|(own, wanted)| layout_hashes::agree(own, wanted))
}

/// In the order of the ticket's dates.
fn with_places(view: &View) -> Vec<&Part> {
    view.trips().iter().filter_map(|trip| view.part(trip)).filter(|it| it.has_places()).collect()
}

fn select<'a>(parts: &[&'a Part], is_wanted: impl Fn(&Part) -> bool) -> Vec<&'a Part> {
    parts.iter().copied().filter(|part| is_wanted(part)).collect()
}

/// The last of the holder's own parts with the most frequent seats, if possible an undisrupted one.
fn most_usual<'a>(parts: &[&'a Part]) -> Option<&'a Part> {
    let rank = |part: &&Part| {
        let dates = dates_with(parts, &part.hold.seats);
        let standing = if part.is_standing() { part.hold.party_size() } else { 0 };
        (!part.reply.transferred, part.shows_party(), dates, standing)
    };
    parts.iter().copied().max_by_key(rank)
}

fn dates_with(parts: &[&Part], seats: &[String]) -> usize {
    parts.iter().filter(|part| part.hold.seats == seats).count()
}
