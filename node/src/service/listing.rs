//! Lists trips and searches holds across shards. Each node makes a page from its replicas, and the
//! node that was called merges the pages.

use std::ops::Bound;
use std::sync::Arc;

use actors::shard::{Candidates, HoldSearch, ReadFailure};
use futures::future::try_join_all;
use prost::Message as _;
use proto::ids::TripId;
use proto::pb::{self, Problem};

use super::backend::Backend;
use super::local::charged;
use crate::call_memory::Charge;
use crate::shards::LocalShard;
use crate::wire::query::Query;
use crate::wire::{self, holds, query};

/// Trips that one node reads in one call of a search.
const MAX_SEARCHED_TRIPS: usize = 1_000;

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
        let first = if within.is_empty() {
            Bound::Excluded(after.to_owned())
        } else {
            wire::trip_id(after).map_err(|_| holds::invalid_page_token())?;
            Bound::Included(after.to_owned())
        };
        let prefix = request.trip_prefix.clone();
        let search = HoldSearch { filter, prefix, first, limit: MAX_SEARCHED_TRIPS };
        let candidates = self.candidates(&search, shards).await?;

        let mut page = pb::ListHoldsResponse::default();
        let mut bytes = 0;
        let size = query::page_size(request.page_size);
        let mut last = candidates.last.as_ref();
        for (at, trip) in candidates.trips.iter().enumerate() {
            let one = pb::ListHoldsRequest {
                trip_id: trip.to_string(),
                page_size: (size - page.holds.len()) as u32,
                page_token: within.into(),
                // The fan-out has already checked that the replicas are fresh enough.
                mode: pb::ReadMode::Stale.into(),
                ..request.clone()
            };
            let found = self.search_trip(trip, &one, shards).await?;
            bytes += found.encoded_len();
            page.holds.extend(found.holds);
            if !found.next_page_token.is_empty() {
                let next_page_token = format!(" {}", found.next_page_token);
                return Ok(pb::ListHoldsResponse { next_page_token, ..page });
            }
            let is_full = page.holds.len() == size || bytes > holds::PAGE_BYTES;
            if is_full && at + 1 < candidates.trips.len() {
                last = Some(trip);
                break;
            }
        }
        page.next_page_token = last.map_or_else(String::new, |trip| format!("{trip} "));
        Ok(page)
    }

    /// The trips of `shards` that the next page of a search must read.
    async fn candidates(
        &self,
        search: &HoldSearch,
        shards: &[Arc<LocalShard>],
    ) -> Result<Candidates, Problem> {
        let mut pages = Vec::new();
        for local in shards {
            pages.push(async move {
                let page = local.handle.candidates(search.clone()).await;
                page.map_err(|failure| self.shards.read_problem(local.handle.shard(), failure))
            });
        }
        Ok(merge_candidates(try_join_all(pages).await?, search.limit))
    }

    /// Skips a trip that was just removed.
    async fn search_trip(
        &self,
        trip: &TripId,
        request: &pb::ListHoldsRequest,
        shards: &[Arc<LocalShard>],
    ) -> Result<pb::ListHoldsResponse, Problem> {
        let shard = self.shards.shard_of(trip);
        let local = shards.iter().find(|local| local.handle.shard() == shard);
        let local = local.expect("one of these shards has named the trip");
        let Query { trip, read, .. } =
            charged(holds::list(request, self.now())?, Charge::current());
        match local.handle.read_in_search(trip, move |map| read(map, shard)).await {
            Ok(page) => page,
            Err(ReadFailure::NotFound) => Ok(Default::default()),
            Err(failure @ (ReadFailure::TripDamaged | ReadFailure::Fenced)) => {
                let problem = self.shards.read_problem(shard, failure);
                let trip = &request.trip_id;
                let message = format!("trip {trip} may have a match, but {}", problem.message);
                Err(Problem { message, ..problem })
            }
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

/// Merges the candidates of different shards. The result ends no later than the page that got least
/// far.
fn merge_candidates(pages: Vec<Candidates>, limit: usize) -> Candidates {
    let mut last = pages.iter().filter_map(|page| page.last.clone()).min();
    let mut trips: Vec<_> = pages.into_iter().flat_map(|page| page.trips).collect();
    trips.retain(|trip| last.as_ref().is_none_or(|last| trip <= last));
    trips.sort_unstable();
    if trips.len() > limit {
        trips.truncate(limit);
        last = trips.last().cloned();
    }
    Candidates { trips, last }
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

    fn candidates(trips: &[&str], last: Option<&str>) -> Candidates {
        let id = |trip: &str| TripId::new(trip).unwrap();
        Candidates { trips: trips.iter().copied().map(id).collect(), last: last.map(id) }
    }

    #[test]
    fn merged_candidates_end_where_a_shard_stopped_or_at_the_limit() {
        let pages = vec![candidates(&["b", "f"], None), candidates(&["a", "c"], Some("e"))];
        assert_eq!(merge_candidates(pages.clone(), 3), candidates(&["a", "b", "c"], Some("e")));
        assert_eq!(merge_candidates(pages, 2), candidates(&["a", "b"], Some("b")));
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
