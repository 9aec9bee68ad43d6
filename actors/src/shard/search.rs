//! Selects the trips that a search for holds must read. It loads none of them.
//!
//! A search by buyer or reference asks the [index](crate::trips::search_index). Any other search
//! visits the trips in order, and leaves out the passive ones that have no bookings.

use std::collections::BTreeSet;
use std::ops::Bound;

use super::{ReadFailure, ShardHandle};
use crate::ids::TripId;
use crate::seat_map::{HoldFilter, HoldState, SearchKey};
use crate::trips::directory::{Directory, Slot};

/// One page of a search across the trips of a shard.
#[derive(Clone, Debug)]
pub struct HoldSearch {
    /// Only its buyer, reference and states select trips.
    pub filter: HoldFilter,
    /// Only trips whose id starts with this.
    pub prefix: String,
    /// The id at which the page begins.
    pub first: Bound<String>,
    /// The page ends after this many trips, which must be at least one.
    pub limit: usize,
}

/// The trips of a page that may have a match. No other trip of the page has one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Candidates {
    /// In the order of their ids.
    pub trips: Vec<TripId>,
    /// The id with which the page ends; `None` on the last page.
    pub last: Option<TripId>,
}

impl ShardHandle {
    /// The candidates among this replica's trips, as of its last applied command.
    ///
    /// # Errors
    /// [`ReadFailure::Overloaded`] and [`ReadFailure::Stopped`].
    #[doc(hidden)]
    pub async fn candidates(&self, search: HoldSearch) -> Result<Candidates, ReadFailure> {
        self.inspect(move |shard| search.run(&shard.directory)).await
    }
}

impl HoldSearch {
    fn run(&self, directory: &Directory) -> Candidates {
        let buyer = self.filter.buyer.as_ref().map_or("", |buyer| buyer.as_str());
        let reference = self.filter.reference.as_deref().unwrap_or_default();
        let by_key = SearchKey::of(buyer, reference).map(|key| self.trips_with(directory, key));
        match by_key.reduce(|with_buyer, with_reference| &with_buyer & &with_reference) {
            Some(numbers) => self.page_of(directory, numbers),
            None => self.scan(directory),
        }
    }

    fn trips_with(&self, directory: &Directory, key: SearchKey) -> BTreeSet<u32> {
        // A record keeps its first key for a while after its end, so every search needs that one.
        let mut numbers = directory.index.find(key);
        if self.filter.states.iter().any(|state| state.class().is_none()) {
            numbers.extend(directory.index.find(key.ended()));
        }
        numbers
    }

    fn page_of(&self, directory: &Directory, mut numbers: BTreeSet<u32>) -> Candidates {
        // Nothing says who has booked these trips. Reading them fails, or makes their keys known.
        numbers.extend(directory.index.unknown());
        numbers.extend(directory.damaged.iter().map(|(number, _)| number));

        let start = self.start();
        let is_in_range = |id: &str| {
            let is_on_page = match start {
                Bound::Included(first) => id >= first,
                Bound::Excluded(previous) => id > previous,
                Bound::Unbounded => true,
            };
            is_on_page && id.starts_with(&self.prefix)
        };
        let ids = numbers.into_iter().map(|number| &directory.cells()[number as usize].id);
        let mut ids = Vec::from_iter(ids.filter(|id| is_in_range(id.as_str())));
        ids.sort_unstable();
        let has_more = ids.len() > self.limit;
        let trips = Vec::from_iter(ids.into_iter().take(self.limit).cloned());
        let last = if has_more { trips.last().cloned() } else { None };
        Candidates { trips, last }
    }

    fn scan(&self, directory: &Directory) -> Candidates {
        let wants_only_bookings =
            self.filter.states.iter().copied().all(HoldState::counts_for_buyer);
        let cells = directory.in_order(self.start());
        let mut cells = cells.take_while(|cell| cell.id.as_str().starts_with(&self.prefix));
        let mut trips = Vec::new();
        let mut last = None;
        for cell in cells.by_ref().take(self.limit) {
            last = Some(&cell.id);
            let number = directory.find(cell.id.as_str()).expect("the directory has listed it");
            let is_without_bookings = matches!(cell.slot, Slot::Passive(_))
                && directory.damaged.get(number).is_none()
                && !directory.index.may_have_bookings(number);
            if wants_only_bookings && is_without_bookings {
                continue;
            }
            trips.push(cell.id.clone());
        }
        let has_more = cells.next().is_some();
        Candidates { trips, last: if has_more { last.cloned() } else { None } }
    }

    /// The later of the page's first id and the prefix.
    fn start(&self) -> Bound<&str> {
        match &self.first {
            Bound::Included(id) if *id >= self.prefix => Bound::Included(id.as_str()),
            Bound::Excluded(id) if *id >= self.prefix => Bound::Excluded(id.as_str()),
            _ => Bound::Included(self.prefix.as_str()),
        }
    }
}
