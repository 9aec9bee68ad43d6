//! Keeps a sync from reopening the stops that a trip has left.
//!
//! A feed's new times for a trip that has departed are a delay, even if it should have arrived by
//! now. The cluster decides which stops keep their times in a delay, so the sync asks it before it
//! compares the trip with the feed.
//!
//! For example, a coach has left Ash at 08:00, and is due at Birch at 09:00. At 08:10 the feed has
//! both 90 minutes later. Ash keeps 08:00, and Birch gets 10:30. A second sync changes nothing.

use client_sdk::{Error, OpenTrip, pb};

use super::difference::time;
use super::stops::StopMatch;
use super::{Importer, has_passed};
use crate::TripInstance;

impl Importer<'_> {
    /// Puts the times that must stay into `wanted`. Returns a line that names them.
    pub(super) async fn keep_past_departures(
        &self,
        current: &pb::GetTripResponse,
        wanted: &mut OpenTrip,
        matched: &StopMatch,
    ) -> Result<Option<String>, Error> {
        let is_retimed = |(old, new): (usize, usize)| {
            current.stops[old].departure_ms != wanted.stops[new].departure_ms
        };
        if !has_past_departures(current) || !matched.pairs().any(is_retimed) {
            return Ok(None);
        }
        let update = pb::TripUpdate {
            stops: matched.for_update(&current.stops, &wanted.stops),
            rename_stops: matched.by_position,
            keep_past_departures: true,
            ..Default::default()
        };
        let preview = self.client.preview_update(&wanted.trip, &update).await?;
        let kept = preview.stops.iter().take(preview.kept_departures as usize);
        let mut line = None;
        for (stop, kept) in wanted.stops.iter_mut().zip(kept) {
            let [own, feed] = [kept.departure_ms, stop.departure_ms].map(time);
            line = Some(format!("{}: already left, so departure {own} (feed: {feed})", stop.name));
            stop.arrival_ms = kept.arrival_ms;
            stop.departure_ms = kept.departure_ms;
            stop.expected_arrival_ms = kept.expected_arrival_ms;
            stop.expected_departure_ms = kept.expected_departure_ms;
        }
        Ok(line)
    }
}

/// Whether the cluster says that the trip has reached its last stop.
pub(super) fn has_arrived(trip: &pb::GetTripResponse) -> bool {
    let last = trip.stops.len().saturating_sub(1) as u32;
    trip.progress.as_ref().is_some_and(|it| it.has_left(last))
}

/// Whether the trip has arrived, and the feed does not say that it is only late.
pub(super) fn is_over(trip: &pb::GetTripResponse, departure: &TripInstance) -> bool {
    let planned = trip.stops.last().map_or(0, |stop| stop.arrival_ms.cast_signed());
    let in_feed = departure.stops.last().and_then(|stop| stop.arrival_ms);
    let is_late = in_feed.is_some_and(|arrival| arrival > planned && !has_passed(arrival));
    has_arrived(trip) && !is_late
}

/// Whether the cluster says that the trip has left a stop.
pub(super) fn has_past_departures(trip: &pb::GetTripResponse) -> bool {
    trip.progress.as_ref().is_some_and(|it| it.has_left(0))
}
