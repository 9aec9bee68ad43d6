//! The trips of a shard by boarding stop and time, so that a list of departures reads one page.
//!
//! A replica has this index from its first such list on. It is neither stored nor replicated.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Included, Unbounded};

use crate::ids::Timestamp;
use crate::seat_map::Boarding;

/// A trip that may depart from a stop. Stops are hashed, so a reader must check the trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Candidate {
    /// See [`minute`].
    pub(crate) minute: u32,
    /// The trip's number in the directory.
    pub(crate) trip: u32,
}

/// A time in minutes, which halves the size of the index.
pub(crate) fn minute(time: Timestamp) -> u32 {
    u32::try_from(time.as_unix_ms() / 60_000).unwrap_or(u32::MAX)
}

pub(crate) struct DepartureIndex {
    by_stop: BTreeSet<(u32, Candidate)>,
    /// The stops and minutes of each trip's entries, by its number.
    by_trip: Vec<Box<[(u32, u32)]>>,
    /// The trips that have yet to be indexed. A passive one may first have to be read from disk, so
    /// a list indexes only those with its prefix.
    pending: BTreeSet<Box<str>>,
}

impl DepartureIndex {
    /// An index in which all these trips are pending.
    pub(crate) fn new<'a>(trips: impl Iterator<Item = &'a str>) -> Self {
        let pending = trips.map(Box::from).collect();
        Self { by_stop: BTreeSet::new(), by_trip: Vec::new(), pending }
    }

    pub(crate) fn add_pending(&mut self, id: &str) {
        self.pending.insert(id.into());
    }

    /// The pending trips whose id starts with `prefix`.
    pub(crate) fn pending(&self, prefix: &str) -> impl Iterator<Item = &str> {
        let ids = self.pending.range::<str, _>((Included(prefix), Unbounded));
        ids.map(|id| &**id).take_while(move |id| id.starts_with(prefix))
    }

    /// Replaces the entries of a trip.
    pub(crate) fn set(&mut self, id: &str, trip: u32, boardings: &[Boarding]) {
        self.pending.remove(id);
        if self.by_trip.len() <= trip as usize {
            self.by_trip.resize_with(trip as usize + 1, Box::default);
        }
        let new = boardings.iter().map(|boarding| (boarding.stop_hash, minute(boarding.at)));
        let entries = &mut self.by_trip[trip as usize];
        // Most management commands change no time.
        if new.clone().eq(entries.iter().copied()) {
            return;
        }
        for &(stop, minute) in entries.iter() {
            self.by_stop.remove(&(stop, Candidate { minute, trip }));
        }
        *entries = new.collect();
        for &(stop, minute) in entries.iter() {
            self.by_stop.insert((stop, Candidate { minute, trip }));
        }
    }

    /// The candidates for a stop from `first` on, earliest first.
    pub(crate) fn candidates(
        &self,
        stop_hash: u32,
        first: Candidate,
    ) -> impl Iterator<Item = Candidate> {
        let end = Candidate { minute: u32::MAX, trip: u32::MAX };
        let range = (Included((stop_hash, first)), Excluded((stop_hash, end)));
        self.by_stop.range(range).map(|&(_, candidate)| candidate)
    }
}
