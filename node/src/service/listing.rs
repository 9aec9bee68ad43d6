//! Lists trips and searches holds across shards. Each node makes a page from its replicas, and the
//! node that was called merges the pages.

use std::sync::Arc;

use actors::shard::ReadFailure;
use prost::Message as _;
use proto::ids::TripId;
use proto::pb::{self, Problem};

use super::backend::Backend;
use super::local::charged;
use crate::call_memory::Charge;
use crate::shards::LocalShard;
use crate::wire::query::Query;
use crate::wire::{self, holds, query};

/// Trips that one node searches for holds in one call.
const MAX_SEARCHED_TRIPS: u32 = 1_000;

impl Backend {
    /// A page of the trips of `shards`.
    pub(super) async fn list_trips(
        &self,
        request: pb::ListTripsRequest,
        shards: &[Arc<LocalShard>],
    ) -> Result<pb::ListTripsResponse, Problem> {
        let size = query::page_size(request.page_size);
        let mut trips = Vec::new();
        for local in shards {
            let page =
                local.handle.list(request.page_token.clone(), request.prefix.clone(), size + 1);
            let shard = local.handle.shard();
            let page = page.await.map_err(|failure| self.shards.read_problem(shard, failure))?;
            trips.extend(page.trips.into_iter().map(|(id, active)| pb::TripSummary {
                trip_id: id.to_string(),
                shard: shard.get(),
                active,
            }));
        }
        Ok(merge_trips(vec![pb::ListTripsResponse { trips, ..Default::default() }], size))
    }

    /// A page of the holds of `shards`.
    pub(super) async fn search_holds(
        &self,
        request: pb::ListHoldsRequest,
        shards: &[Arc<LocalShard>],
    ) -> Result<pb::ListHoldsResponse, Problem> {
        let (after, within) = split_token(&request.page_token);
        let filter =
            holds::filter(&pb::ListHoldsRequest { page_token: within.into(), ..request.clone() })?;
        let wants_ended = filter.states.iter().any(|state| state.class().is_none());
        let listing = pb::ListTripsRequest {
            page_size: MAX_SEARCHED_TRIPS,
            page_token: after.to_owned(),
            prefix: request.trip_prefix.clone(),
        };
        let listed = self.list_trips(listing, shards).await?;
        let unfinished =
            (!within.is_empty() && after.starts_with(&request.trip_prefix)).then_some(after);
        let trips = unfinished.into_iter().chain(listed.trips.iter().map(|trip| &*trip.trip_id));
        let mut page = pb::ListHoldsResponse::default();
        let mut bytes = 0;
        let size = query::page_size(request.page_size);
        for trip_id in trips {
            let one = pb::ListHoldsRequest {
                trip_id: trip_id.to_owned(),
                page_size: (size - page.holds.len()) as u32,
                page_token: within.into(),
                // The fan-out has already checked that the replicas are fresh enough.
                mode: pb::ReadMode::Stale.into(),
                ..request.clone()
            };
            let trip = wire::trip_id(trip_id).map_err(|_| holds::invalid_page_token())?;
            let found = self.search_trip(trip, &one, wants_ended, shards).await?;
            bytes += found.encoded_len();
            page.holds.extend(found.holds);
            if !found.next_page_token.is_empty() {
                let next_page_token = format!(" {}", found.next_page_token);
                return Ok(pb::ListHoldsResponse { next_page_token, ..page });
            }
            let is_last = listed.trips.last().is_none_or(|last| last.trip_id == trip_id);
            let is_full = page.holds.len() == size || bytes > holds::PAGE_BYTES;
            let has_more = !is_last || !listed.next_page_token.is_empty();
            if has_more && (is_full || is_last) {
                return Ok(pb::ListHoldsResponse {
                    next_page_token: format!("{trip_id} "),
                    ..page
                });
            }
        }
        Ok(page)
    }

    /// Skips a trip of other shards, a passive trip without bookings, and one that was just
    /// removed.
    async fn search_trip(
        &self,
        trip: TripId,
        request: &pb::ListHoldsRequest,
        wants_ended: bool,
        shards: &[Arc<LocalShard>],
    ) -> Result<pb::ListHoldsResponse, Problem> {
        let shard = self.shards.shard_of(&trip);
        let Some(local) = shards.iter().find(|local| local.handle.shard() == shard) else {
            return Ok(Default::default());
        };
        if !wants_ended && local.handle.may_have_holds(trip).await == Ok(false) {
            return Ok(Default::default());
        }
        let Query { trip, read, .. } =
            charged(holds::list(request, self.now())?, Charge::current());
        match local.handle.read_in_search(trip, move |map| read(map, shard)).await {
            Ok(page) => page,
            Err(ReadFailure::NotFound) => Ok(Default::default()),
            Err(failure) => Err(self.shards.read_problem(shard, failure)),
        }
    }
}

/// Splits a search's page token, which is `"TRIP "` after a whole trip and `" HOLD/TRIP"` within
/// one, into the trip and that trip's own page token.
fn split_token(token: &str) -> (&str, &str) {
    let (after, within) = token.split_once(' ').unwrap_or(("", token));
    (within.split_once('/').map_or(after, |(_, trip)| trip), within)
}

/// Merges pages of different shards that start at the same token.
pub(super) fn merge_trips(pages: Vec<pb::ListTripsResponse>, size: usize) -> pb::ListTripsResponse {
    let is_continued = pages.iter().any(|page| !page.next_page_token.is_empty());
    let mut trips: Vec<_> = pages.into_iter().flat_map(|page| page.trips).collect();
    trips.sort_unstable_by(|a, b| a.trip_id.cmp(&b.trip_id));
    let has_more = is_continued || trips.len() > size;
    trips.truncate(size);
    let last = trips.last().filter(|_| has_more);
    let next_page_token = last.map_or_else(String::new, |trip| trip.trip_id.clone());
    pb::ListTripsResponse { trips, next_page_token }
}

/// Merges pages of different shards that start at the same token. The result ends no later than
/// the page that got least far.
pub(super) fn merge_holds(
    pages: Vec<pb::ListHoldsResponse>,
    size: usize,
) -> Result<pb::ListHoldsResponse, Problem> {
    let tokens = pages.iter().map(|page| &page.next_page_token).filter(|token| !token.is_empty());
    let mut next_page_token =
        tokens.min_by_key(|token| split_token(token).0).cloned().unwrap_or_default();
    let mut all: Vec<_> = pages.into_iter().flat_map(|page| page.holds).collect();
    if !next_page_token.is_empty() {
        all.retain(|hold| &*hold.trip_id <= split_token(&next_page_token).0);
    }
    // The sort is stable, and a trip's holds come from one page.
    all.sort_by(|a, b| a.trip_id.cmp(&b.trip_id));
    let found = all.len();
    let holds = holds::fill_page(all.into_iter().take(size));
    if let Some(last) = holds.last().filter(|_| holds.len() < found) {
        next_page_token = format!(" {}/{}", wire::hold_id(&last.hold_id)?, last.trip_id);
    }
    Ok(pb::ListHoldsResponse { holds, next_page_token, version: 0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(trips: &[&str], next: &str) -> pb::ListHoldsResponse {
        let hold = |trip: &&str| pb::GetHoldResponse {
            trip_id: (*trip).to_owned(),
            hold_id: 7_u128.to_be_bytes().to_vec().into(),
            ..Default::default()
        };
        let holds = trips.iter().map(hold).collect();
        pb::ListHoldsResponse { holds, next_page_token: next.to_owned(), version: 0 }
    }

    #[test]
    fn merged_holds_end_where_a_node_stopped_searching() {
        let pages = vec![page(&["a", "d"], "e "), page(&["b"], "c "), page(&["f"], "")];
        assert_eq!(merge_holds(pages, 10).unwrap(), page(&["a", "b"], "c "));
    }

    #[test]
    fn a_full_page_continues_within_its_last_trip() {
        let merged = merge_holds(vec![page(&["a", "c"], ""), page(&["b", "b"], "")], 2).unwrap();
        assert_eq!(merged.holds, page(&["a", "b"], "").holds);
        let (trip, within) = split_token(&merged.next_page_token);
        assert!(trip == "b" && within.ends_with("7/b"), "{}", merged.next_page_token);
    }
}
