//! Converts the messages of `ListDepartures`.
//!
//! A page token is `"AFTER TIME TRIP"`: the start of the search, which must not move with the
//! clock, and the last departure that was listed.

use actors::ids::{Timestamp, TripId};
use actors::seat_map::{Departure, DepartureQuery, Enquiry};
use actors::shard::DepartureSearch;
use proto::pb::{self, Problem};

use super::holds::invalid_page_token;
use super::problem::legs_out;
use super::query::page_size;
use super::request::invalid_option;

/// Validates a request. The search asks for one departure more than fits on the page.
pub(crate) fn search(
    request: &pb::ListDeparturesRequest,
    now: Timestamp,
) -> Result<DepartureSearch, Problem> {
    if request.from_stop.is_empty() {
        return Err(Problem::invalid("from_stop", "is required"));
    }
    // The stops have the limits of those in an enquiry.
    let ride = Enquiry {
        from_stop: request.from_stop.clone(),
        to_stop: request.to_stop.clone(),
        ..Enquiry::default()
    };
    ride.validate().map_err(invalid_option)?;
    if request.before_ms != 0 && request.before_ms <= request.after_ms {
        return Err(Problem::invalid("before_ms", "must be later than after_ms"));
    }
    let time_or = |ms, default| if ms == 0 { default } else { Timestamp::from_unix_ms(ms) };
    let (start, last) = match request.page_token.as_str() {
        "" => (time_or(request.after_ms, now), None),
        token => read_token(token).ok_or_else(invalid_page_token)?,
    };
    let query = DepartureQuery {
        from_stop: ride.from_stop,
        to_stop: ride.to_stop,
        after: start,
        before: time_or(request.before_ms, Timestamp::MAX),
    };
    let limit = page_size(request.page_size) + 1;
    Ok(DepartureSearch { query, prefix: request.prefix.clone(), after: last, limit })
}

fn read_token(token: &str) -> Option<(Timestamp, Option<(Timestamp, TripId)>)> {
    let time = |text: &str| text.parse().ok().map(Timestamp::from_unix_ms);
    let (start, last) = token.split_once(' ')?;
    let (departure, trip) = last.split_once(' ')?;
    Some((time(start)?, Some((time(departure)?, TripId::new(trip).ok()?))))
}

pub(crate) fn departure((trip, found): (TripId, Departure)) -> pb::Departure {
    pb::Departure {
        trip_id: trip.to_string(),
        title: found.title,
        legs: Some(legs_out(found.legs)),
        from_stop: found.from_stop,
        to_stop: found.to_stop,
        departure_ms: found.departs_at.as_unix_ms(),
        arrival_ms: found.arrives_at.map_or(0, Timestamp::as_unix_ms),
        names_id: found.names_id,
    }
}

/// Sorts departures by their time, and then by their trip.
pub(crate) fn sort(departures: &mut [pb::Departure]) {
    departures.sort_by(|a, b| (a.departure_ms, &a.trip_id).cmp(&(b.departure_ms, &b.trip_id)));
}

/// Merges pages of different shards that start at the same token.
pub(crate) fn merge(
    pages: Vec<pb::ListDeparturesResponse>,
    search: &DepartureSearch,
) -> pb::ListDeparturesResponse {
    let is_continued = pages.iter().any(|page| !page.next_page_token.is_empty());
    let mut departures = Vec::from_iter(pages.into_iter().flat_map(|page| page.departures));
    sort(&mut departures);
    let has_more = is_continued || departures.len() >= search.limit;
    departures.truncate(search.limit - 1);
    let next_page_token = match departures.last() {
        Some(last) if has_more => {
            format!("{} {} {}", search.query.after.as_unix_ms(), last.departure_ms, last.trip_id)
        }
        _ => String::new(),
    };
    pb::ListDeparturesResponse { departures, next_page_token }
}
