//! The seats that a buyer keeps after giving up others must be ones that the trip would sell so.

use std::collections::HashSet;

use base::error::{Code, Result};
use base::store::sql;
use client_sdk::pb::{self, SeatAttribute};
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use unicode_normalization::UnicodeNormalization as _;

use super::bookings::Booking;
use crate::app::App;

/// Refuses to split a table or compartment, or to leave a companion without a wheelchair place.
#[base::boxed]
pub(crate) async fn check(app: &App, booking: &Booking, given: &[String]) -> Result<()> {
    if given.is_empty() {
        return Ok(());
    }
    let select = "SELECT * FROM bookings WHERE user_id = $1 AND show_id = $2 AND id <> $3
        AND status = 'confirmed' AND from_stop < $4 AND to_stop > $5";
    let Booking { user_id, show_id, id, from_stop, to_stop, .. } = booking;
    let others: Vec<Booking> =
        sql!(select, user_id, show_id, id, to_stop, from_stop).all(&app.store.reader).await?;
    let given = names(given.iter());
    let kept = &names(booking.seats.iter()) - &given;
    let elsewhere = names(others.iter().flat_map(|other| &other.seats));
    if kept.is_empty() && elsewhere.is_empty() {
        return Ok(());
    }
    let show = app.shows.get(show_id).await?;
    let read =
        |detail| app.trips.get(&show.trip_id, ReadQuery::default(), detail, Audience::Public);
    let rules = match read(Detail::Totals).await {
        // An outage of the cluster stops only the returns that are known to have such rules.
        Err(_) if !show.terms.has_selection_rules && !booking.wheelchair => return Ok(()),
        totals => totals?.trip.rules.unwrap_or_default(),
    };
    if !rules.whole_units && !rules.companion_needs_accessible {
        return Ok(());
    }
    let read = read(Detail::Seats).await?;
    let find = |names: &HashSet<String>| {
        let is_named = |seat: &&pb::SeatInfo| names.contains(&String::from_iter(seat.name.nfc()));
        Vec::from_iter(read.seats.layout().iter().filter(is_named))
    };
    let given = find(&given);
    let mut kept = find(&kept);
    let units = HashSet::<u32>::from_iter(given.iter().map(|seat| seat.unit));
    if rules.whole_units && kept.iter().any(|seat| seat.unit != 0 && units.contains(&seat.unit)) {
        let message = "a table or compartment that is sold whole can only be given up whole";
        return Err(Code::from(pb::Code::SelectionRule).error(message));
    }
    kept.extend(find(&elsewhere));
    let has = |seats: &[&pb::SeatInfo], attribute: SeatAttribute| {
        seats.iter().any(|seat| seat.attributes & (1 << (attribute as u32 - 1)) != 0)
    };
    if rules.companion_needs_accessible
        && has(&given, SeatAttribute::Accessible)
        && has(&kept, SeatAttribute::Companion)
        && !has(&kept, SeatAttribute::Accessible)
    {
        let message = "a companion seat needs its wheelchair place; give up the companion seat too";
        return Err(Code::from(pb::Code::NotEntitled).error(message));
    }
    Ok(())
}

fn names<'a>(seats: impl Iterator<Item = &'a String>) -> HashSet<String> {
    seats.map(|seat| seat.nfc().collect()).collect()
}
