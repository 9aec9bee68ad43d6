//! `Seasons.AddSeasonTrip`: adds a date to a season, and to one page of its tickets.

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::ids::{HoldId, TripId};
use futures::future::join_all;
use proto::pb::{self, Code, Problem};

use super::coordinators::Coordinators;
use super::parts::Leaders;
use super::season_availability::{check_layouts, read_layouts};
use crate::bundle::coordinator::{self, DateNames, DateState, Joined, NewDate};
use crate::bundle::season_store::SeasonStore;
use crate::security::{Priority, Reach, scope};
use crate::wire::bundle::bundle_id;
use crate::wire::holds::invalid_page_token;
use crate::wire::season::check_name;
use crate::wire::{at_trip, layout_hashes, trip_id};

/// Maximum tickets of one call.
const MAX_PAGE_SIZE: u32 = 64;

/// Tickets that are changed at once. Each makes a call to each of its trips.
const CONCURRENT_TICKETS: usize = 8;

/// The first tickets in id order, each with the trips on which it has places.
#[derive(Default)]
struct Page {
    tickets: BTreeMap<HoldId, Vec<TripId>>,
    /// The trips that still exist.
    dates: Vec<String>,
}

pub(super) async fn add(
    store: &SeasonStore,
    coordinators: &Coordinators,
    request: pb::AddSeasonTripRequest,
) -> Result<pb::AddSeasonTripResponse, Problem> {
    for name in [&request.name, &request.trip_id] {
        if !name.is_empty() {
            scope::check_trip(name)?;
        }
    }
    check_name(&request.name)?;
    let trip = trip_id(&request.trip_id)?;
    let after = Some(&request.page_token).filter(|token| !token.is_empty());
    let after = after.map(|token| token.parse::<HoldId>()).transpose();
    let after = after.map_err(|_| invalid_page_token())?;
    let size =
        if request.page_size == 0 { MAX_PAGE_SIZE } else { request.page_size.min(MAX_PAGE_SIZE) };
    let list = pb::ListTicketsRequest {
        trip_id: String::new(),
        season: request.name.clone(),
        after: after.map(|id| id.as_bytes().to_vec()).unwrap_or_default().into(),
        limit: size + 1,
    };
    let mut season = store.get(&request.name).await?;
    scope::admit_trips(&season.trip_ids, Priority::Command)?;
    if !season.trip_ids.contains(&request.trip_id) {
        let list = list.clone();
        let old = season.trip_ids.clone();
        let new = request.trip_id.clone();
        let check = |leaders: Arc<Leaders>| async move {
            check_not_closed(&leaders, &new).await?;
            let present = read_page(&leaders, old, list).await?.dates;
            check_layouts(&leaders, &[&present[..], &[new]].concat(), &present).await
        };
        coordinators.run(Priority::Command, check).await?;
        // Tickets that are held from now on include the date.
        season = store.add_trip(season, &request.trip_id).await?;
        scope::mark_changed();
    }
    let date = new_date(store, coordinators, season.clone(), trip).await?;
    let old = date.season.trip_ids.clone();
    let read = |leaders: Arc<Leaders>| async move { read_page(&leaders, old, list).await };
    let mut tickets = Vec::from_iter(coordinators.run(Priority::Command, read).await?.tickets);
    let mut response = pb::AddSeasonTripResponse { season: Some(season), ..Default::default() };
    if tickets.len() > size as usize {
        tickets.truncate(size as usize);
        response.next_page_token = tickets[tickets.len() - 1].0.to_string();
    }
    // Each ticket has a coordinator of its own, so that a backup's cut need not wait for the page.
    for chunk in tickets.chunks(CONCURRENT_TICKETS) {
        let mut joins = Vec::new();
        for ticket in chunk {
            let (id, trips) = ticket.clone();
            let date = date.clone();
            let reach = scope::reach();
            let work = move |leaders| join(leaders, id, trips, date, reach);
            joins.push(coordinators.run(Priority::Command, work));
        }
        for joined in join_all(joins).await {
            match joined.map_err(interrupted)? {
                Joined::Served => response.served += 1,
                Joined::Unserved(ticket) => response.unserved.push(*ticket),
                Joined::Skipped => {}
            }
        }
    }
    Ok(response)
}

async fn check_not_closed(leaders: &Leaders, trip: &str) -> Result<(), Problem> {
    let request = pb::GetAvailabilityRequest { trip_id: trip.into(), ..Default::default() };
    if leaders.availability(request).await.map_err(|why| at_trip(trip, why))?.closed {
        let why = "the trip was cancelled, or its sale has closed";
        return Err(at_trip(trip, Problem::new(Code::SaleClosed, why)));
    }
    Ok(())
}

async fn new_date(
    store: &SeasonStore,
    coordinators: &Coordinators,
    mut season: pb::Season,
    trip: TripId,
) -> Result<NewDate, Problem> {
    let leave_out = |season: &mut pb::Season| season.trip_ids.retain(|own| own != trip.as_str());
    leave_out(&mut season);
    let mut overlapping = store.overlapping(&season).await?;
    overlapping.iter_mut().for_each(leave_out);
    let mut date = NewDate::new(trip, season);
    date.overlapping = overlapping.into();
    let read = |leaders: Arc<Leaders>| async move {
        date.names = read_names(&leaders, &date.trip).await?;
        date.states = read_states(&leaders, &date.season.trip_ids).await?.into();
        Ok(date)
    };
    coordinators.run(Priority::Command, read).await
}

/// The inner error is the reason for which each ticket is listed.
async fn read_names(
    leaders: &Leaders,
    trip: &TripId,
) -> Result<Result<DateNames, Box<Problem>>, Problem> {
    match read_layouts(leaders, &[trip.to_string()], &[]).await {
        Ok(found) => Ok(Ok(DateNames {
            layout: Some(layout_hashes::of_trip(&found[0])),
            id: found[0].names_id,
        })),
        Err(why) if why.code() == Code::TripNotFound => Ok(Err(why.into())),
        Err(why) => Err(why),
    }
}

/// The dates that still exist, in the order of their times, or else of the season.
async fn read_states(
    leaders: &Leaders,
    trips: &[String],
) -> Result<Vec<(String, DateState)>, Problem> {
    let mut reads = Vec::new();
    let mut dates = Vec::new();
    for trip in trips {
        let request = pb::GetAvailabilityRequest { trip_id: trip.clone(), ..Default::default() };
        reads.push(leaders.availability(request));
    }
    for (found, trip) in join_all(reads).await.into_iter().zip(trips) {
        match found {
            Err(why) if matches!(why.code(), Code::TripNotFound | Code::TripFenced) => {}
            found => dates.push((trip.clone(), found.map_err(|why| at_trip(trip, why))?)),
        }
    }
    if dates.iter().all(|(_, date)| date.ends_at_ms != 0) {
        dates.sort_by_key(|(_, date)| date.ends_at_ms);
    }
    let now_ms = leaders.node().now().as_unix_ms();
    let state = |date: pb::GetAvailabilityResponse| {
        if date.cancelled {
            DateState::Cancelled
        } else if date.closed || (1..=now_ms).contains(&date.ends_at_ms) {
            DateState::Played
        } else {
            DateState::Remaining
        }
    };
    Ok(dates.into_iter().map(|(trip, date)| (trip, state(date))).collect())
}

async fn read_page(
    leaders: &Leaders,
    trips: Vec<String>,
    list: pb::ListTicketsRequest,
) -> Result<Page, Problem> {
    let mut reads = Vec::new();
    let mut page = Page::default();
    for trip in &trips {
        reads.push(
            leaders.tickets(pb::ListTicketsRequest { trip_id: trip.clone(), ..list.clone() }),
        );
    }
    let had_dates = !trips.is_empty();
    for (found, trip) in join_all(reads).await.into_iter().zip(trips) {
        let found = match found {
            Err(why) if matches!(why.code(), Code::TripNotFound | Code::TripFenced) => continue,
            found => found.map_err(|why| at_trip(&trip, why))?,
        };
        for id in found.bundle_ids {
            page.tickets.entry(bundle_id(&id)?).or_default().push(trip_id(&trip)?);
        }
        page.dates.push(trip);
    }
    if had_dates && page.dates.is_empty() {
        let why =
            "all other dates of the season were archived or deleted, and its tickets with them";
        return Err(Problem::new(Code::NotSupported, why));
    }
    Ok(page)
}

async fn join(
    leaders: Arc<Leaders>,
    id: HoldId,
    trips: Vec<TripId>,
    date: NewDate,
    reach: Reach,
) -> Result<Joined, Problem> {
    for trip in &trips {
        match join_through(&leaders, trip, id, date.clone(), &reach).await {
            // The trip was removed after it listed the ticket.
            Err(why) if matches!(why.code(), Code::TripNotFound | Code::UnknownHold) => {}
            result => return result,
        }
    }
    Ok(Joined::Skipped)
}

/// A ticket has a foreign trip if the season had one when it was sold. A tenant cannot change it.
async fn join_through(
    leaders: &Leaders,
    trip: &TripId,
    id: HoldId,
    date: NewDate,
    reach: &Reach,
) -> Result<Joined, Problem> {
    if !matches!(reach, Reach::All) {
        let links = coordinator::locate(leaders, trip, id).await?;
        if !links.trips().all(|trip| reach.has(trip)) {
            return Ok(Joined::Skipped);
        }
    }
    coordinator::join(leaders, trip, id, date).await
}

/// Other errors would promise that nothing was changed.
fn interrupted(cause: Problem) -> Problem {
    let message = format!("not every ticket has the date yet: {}", cause.sentence());
    Problem { code: Code::UnknownOutcome.into(), message, ..cause }
}
