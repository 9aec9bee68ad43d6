//! Lists the departures of a shard's trips from one stop.
//!
//! It reads an active trip or else its summary, and activates none. An index names the trips that
//! call at the stop. The work is done in short slices, each of which waits in the queue of reads.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use tokio::sync::mpsc;

use super::enquiries::{EnquiryFailure, EnquiryItem, Recency};
use super::{ReadFailure, ShardHandle};
use crate::ids::{Timestamp, TripId};
use crate::seat_map::{Departure, DepartureQuery, Enquiry};
use crate::trips::departures::{Candidate, DepartureIndex, minute};
use crate::trips::directory::{Directory, Slot};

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

/// The progress of a search.
#[derive(Default)]
struct Scan {
    /// A trip that is delayed between two slices can be found twice, but is listed once.
    found: BTreeMap<TripId, Departure>,
    /// The minute of the latest departure that was found.
    last_minute: u32,
    /// Where the next slice begins; `None` at the start of the page.
    next: Option<Candidate>,
    is_done: bool,
    /// The passive trips that a restart has left without a summary.
    unread: Vec<TripId>,
    /// The trips that get no summary.
    damaged: Vec<TripId>,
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
        let mut scan = Scan::default();
        while !scan.is_done {
            let search = Arc::clone(search);
            scan = self.inspect(move |shard| scan.slice(&shard.directory, &search)).await?;
            if !scan.unread.is_empty() {
                let damaged = self.summarise(std::mem::take(&mut scan.unread)).await?;
                scan.damaged.extend(damaged);
            }
        }
        Ok(earliest(scan.found, search.limit))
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

impl Scan {
    fn slice(mut self, directory: &Directory, search: &DepartureSearch) -> Self {
        let mut index = directory.departures.lock();
        let index = index.get_or_insert_with(|| {
            DepartureIndex::new(directory.in_order(Bound::Unbounded).map(|cell| cell.id.as_str()))
        });
        let pending = index.pending(&search.prefix);
        let readable = pending.filter(|&id| self.damaged.iter().all(|trip| trip.as_str() != id));
        let pending = readable.take(TRIPS_PER_SLICE).filter_map(|id| directory.find(id));
        let pending = Vec::from_iter(pending);
        if pending.is_empty() {
            self.read(index, search, |number| departure(directory, search, number));
            return self;
        }
        // A snapshot that was installed since the last slice has given the trips other numbers.
        self = Self { damaged: self.damaged, ..Self::default() };
        self.index(directory, index, &pending);
        self
    }

    fn index(&mut self, directory: &Directory, index: &mut DepartureIndex, numbers: &[u32]) {
        let mut stops = 0;
        for &number in numbers {
            let cell = &directory.cells()[number as usize];
            let boardings = match &cell.slot {
                Slot::Active(trip) => trip.map().boardings(),
                Slot::Passive(passive) => {
                    let Some(summary) = &passive.summary else {
                        self.unread.push(cell.id.clone());
                        continue;
                    };
                    summary.boardings()
                }
                Slot::Fenced(..) | Slot::Vacant => Vec::new(),
            };
            index.set(cell.id.as_str(), number, &boardings);
            stops += boardings.len();
            if stops >= STOPS_PER_SLICE {
                return;
            }
        }
    }

    /// Reads the next candidates, until no later one can be on the page.
    fn read(
        &mut self,
        index: &DepartureIndex,
        search: &DepartureSearch,
        mut read_trip: impl FnMut(u32) -> Reading,
    ) {
        let DepartureSearch { query, after, limit, .. } = search;
        let start = after.as_ref().map_or(query.after, |(time, _)| query.after.max(*time));
        let first = self.next.unwrap_or(Candidate { minute: minute(start), trip: 0 });
        let mut stops = 0;
        for (count, candidate) in index.candidates(query.stop_hash(), first).enumerate() {
            // The index does not order the departures of one minute, so all of them are read.
            let is_full = self.found.len() >= *limit && candidate.minute > self.last_minute;
            if is_full || candidate.minute > minute(query.before) {
                break;
            }
            if count == TRIPS_PER_SLICE || stops >= STOPS_PER_SLICE {
                self.next = Some(candidate);
                self.found =
                    earliest(std::mem::take(&mut self.found), *limit).into_iter().collect();
                return;
            }
            let reading = read_trip(candidate.trip);
            stops += reading.stops;
            // A trip that calls twice is listed with the candidate of the call that was found.
            if let Some((trip, departure)) = reading.found
                && minute(departure.departs_at) == candidate.minute
            {
                self.last_minute = candidate.minute;
                self.found.insert(trip, departure);
            }
        }
        self.is_done = true;
    }
}

/// What a search has read of one trip.
#[derive(Default)]
struct Reading {
    found: Option<(TripId, Departure)>,
    stops: usize,
}

fn departure(directory: &Directory, search: &DepartureSearch, number: u32) -> Reading {
    let cell = &directory.cells()[number as usize];
    if !cell.id.as_str().starts_with(&search.prefix) {
        return Reading::default();
    }
    let (departure, stops) = match &cell.slot {
        Slot::Active(trip) => (trip.map().departure(&search.query), trip.map().trip().stops.len()),
        Slot::Passive(passive) => match &passive.summary {
            Some(summary) => (summary.departure(&search.query), summary.stop_count()),
            // Such a trip is pending, and so has no candidates.
            None => return Reading::default(),
        },
        Slot::Fenced(..) | Slot::Vacant => return Reading::default(),
    };
    let is_on_page = |it: &Departure| {
        let after = search.after.as_ref();
        after.is_none_or(|(time, trip)| (it.departs_at, &cell.id) > (*time, trip))
    };
    Reading { found: departure.filter(is_on_page).map(|it| (cell.id.clone(), it)), stops }
}

fn earliest(found: BTreeMap<TripId, Departure>, limit: usize) -> Vec<(TripId, Departure)> {
    let mut page = Vec::from_iter(found);
    // The sort is stable, so equal times stay in the order of their trips.
    page.sort_by_key(|(_, departure)| departure.departs_at);
    page.truncate(limit);
    page
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Legs;
    use crate::seat_map::Boarding;

    fn query(stop: &str, after: Timestamp) -> DepartureQuery {
        let from_stop = stop.to_owned();
        DepartureQuery { from_stop, to_stop: String::new(), after, before: Timestamp::MAX }
    }

    /// Lists ten departures from Ash, which every other trip serves. Returns their numbers, and how
    /// many trips were read.
    fn list(trips: u32, time: fn(u32) -> Timestamp, after: Timestamp) -> (Vec<u32>, usize) {
        // The order of the ids is the opposite of that of the numbers.
        let id = |number: u32| TripId::new(&(99_999 - number).to_string()).unwrap();
        let mut index = DepartureIndex::new(std::iter::empty());
        for number in 0..trips {
            let stop_hash = query(["Ash", "Birch"][number as usize % 2], after).stop_hash();
            index.set(id(number).as_str(), number, &[Boarding { stop_hash, at: time(number) }]);
        }
        let query = query("Ash", after);
        let search = DepartureSearch { query, prefix: String::new(), after: None, limit: 10 };
        let mut reads = 0;
        let mut scan = Scan::default();
        while !scan.is_done {
            scan.read(&index, &search, |number| {
                reads += 1;
                let departure = Departure {
                    title: String::new(),
                    legs: Legs::new(0, 1).unwrap(),
                    from_stop: String::new(),
                    to_stop: String::new(),
                    departs_at: time(number),
                    arrives_at: None,
                    names_id: number.into(),
                };
                Reading { found: Some((id(number), departure)), stops: 2 }
            });
        }
        (earliest(scan.found, 10).iter().map(|(_, it)| it.names_id as u32).collect(), reads)
    }

    #[test]
    fn a_page_reads_only_its_own_trips() {
        let time = |number| Timestamp::from_unix_ms(u64::from(number) * 60_000);
        for trips in [100, 10_000] {
            assert_eq!(list(trips, time, time(50)), ((50..70).step_by(2).collect(), 10));
        }
    }

    #[test]
    fn departures_at_one_time_are_ordered_by_trip_across_slices() {
        let expected = (1_980..2_000).step_by(2).rev().collect();
        assert_eq!(list(2_000, |_| Timestamp::default(), Timestamp::default()), (expected, 1_000));
    }
}
