//! Lists the departures of a shard's trips from one stop.
//!
//! It reads an active trip or else its summary, and activates none. The trips are visited in short
//! slices, each of which waits in the queue of reads.

use std::ops::Bound;
use std::sync::Arc;

use tokio::sync::mpsc;

use super::enquiries::{EnquiryFailure, EnquiryItem, Recency};
use super::{ReadFailure, Shard, ShardHandle};
use crate::ids::{Timestamp, TripId};
use crate::seat_map::{Departure, DepartureQuery, Enquiry};
use crate::trips::directory::Slot;

/// A slice ends after this many trips, or once its trips have this many stops.
const TRIPS_PER_SLICE: usize = 256;
const STOPS_PER_SLICE: usize = 8_192;

/// A page of departures, in the order of their times and then of their trips.
#[derive(Clone, Debug)]
pub struct DepartureSearch {
    /// The rides.
    pub query: DepartureQuery,
    /// Only trips whose id starts with this.
    pub prefix: String,
    /// The last departure of the previous page.
    pub after: Option<(Timestamp, TripId)>,
    /// The size of the page.
    pub limit: usize,
}

#[derive(Default)]
struct Slice {
    found: Vec<(TripId, Departure)>,
    /// The passive trips that a restart has left without a summary.
    unread: Vec<TripId>,
    /// The last trip that was visited; `None` if no other follows.
    last: Option<TripId>,
}

impl ShardHandle {
    /// The first departures of this replica's trips. Fenced and damaged trips are left out.
    ///
    /// # Errors
    /// See [`ReadFailure`].
    #[doc(hidden)]
    pub async fn departures(
        &self,
        search: &Arc<DepartureSearch>,
    ) -> Result<Vec<(TripId, Departure)>, ReadFailure> {
        let mut page = Vec::new();
        let mut visited = String::new();
        let mut damaged = Vec::new();
        loop {
            let own = Arc::clone(search);
            let after = visited.clone();
            let mut slice = self.inspect(move |shard| shard.departure_slice(&own, &after)).await?;
            slice.unread.retain(|trip| !damaged.contains(trip));
            if !slice.unread.is_empty() {
                damaged.extend(self.summarise(slice.unread).await?);
                continue;
            }
            page.extend(slice.found);
            page.sort_by(|a, b| (a.1.departs_at, &a.0).cmp(&(b.1.departs_at, &b.0)));
            page.truncate(search.limit);
            let Some(last) = slice.last else { return Ok(page) };
            visited = last.to_string();
        }
    }

    /// An enquiry makes the shard build a trip's summary, within the node's CPU budget. Returns the
    /// trips that are damaged, and so get none.
    async fn summarise(&self, trips: Vec<TripId>) -> Result<Vec<TripId>, ReadFailure> {
        let item = |trip| EnquiryItem { trip, enquiry: Enquiry::default(), after: None };
        let mut open = trips.len();
        let items = Arc::new(trips.iter().cloned().map(item).collect());
        let mut damaged = Vec::new();
        let (sink, mut answers) = mpsc::unbounded_channel();
        self.enquire(items, (0..open).collect(), Recency::Linearizable, sink);
        while open > 0 {
            for outcome in answers.recv().await.ok_or(ReadFailure::Stopped)? {
                open -= 1;
                let Err(EnquiryFailure::Read(failure)) = outcome.result else { continue };
                match failure {
                    ReadFailure::NotFound | ReadFailure::Fenced => {}
                    ReadFailure::TripDamaged => damaged.push(trips[outcome.index].clone()),
                    failure => return Err(failure),
                }
            }
        }
        Ok(damaged)
    }
}

impl Shard {
    fn departure_slice(&self, search: &DepartureSearch, after: &str) -> Slice {
        let prefix = search.prefix.as_str();
        let first = if after < prefix { Bound::Included(prefix) } else { Bound::Excluded(after) };
        let cells = self.directory.in_order(first);
        let cells = cells.take_while(|cell| cell.id.as_str().starts_with(prefix));
        let mut slice = Slice::default();
        let mut stops = 0;
        for (count, cell) in (1..).zip(cells) {
            let departure = match &cell.slot {
                Slot::Active(trip) => {
                    stops += trip.map().trip().stops.len();
                    trip.map().departure(&search.query)
                }
                Slot::Passive(passive) => match &passive.summary {
                    Some(summary) => {
                        stops += summary.stop_count();
                        summary.departure(&search.query)
                    }
                    None => {
                        slice.unread.push(cell.id.clone());
                        None
                    }
                },
                Slot::Fenced(..) | Slot::Vacant => None,
            };
            let is_on_page = |it: &Departure| {
                let after = search.after.as_ref();
                after.is_none_or(|(time, trip)| (it.departs_at, &cell.id) > (*time, trip))
            };
            slice.found.extend(departure.filter(is_on_page).map(|it| (cell.id.clone(), it)));
            if count == TRIPS_PER_SLICE || stops >= STOPS_PER_SLICE {
                slice.last = Some(cell.id.clone());
                break;
            }
        }
        slice
    }
}
