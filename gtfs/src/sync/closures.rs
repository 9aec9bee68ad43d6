//! Keeps a trip, or some of its rides, off sale while something about it is in doubt.
//!
//! Each [`Cause`] has its own suspension in the cluster. The trip's source key has a mark for each
//! closure that an import has made, which is a hash of its subject. For each cause, the first rule
//! that applies decides:
//!
//! 1. If the cause is gone, the suspension and the mark end.
//! 2. If the import is told to sell anyway, the suspension ends, and the mark stays.
//! 3. If the trip has the mark but no suspension, staff have resumed the sale. It stays open.
//! 4. Otherwise the trip gets the suspension and the mark, in one command.
//!
//! For example, `u` repeats `t` and is closed. Staff know that it is a relief coach, and resume it.
//! Later syncs leave it open. If `u` comes to repeat `v` instead, it is closed again.

use std::collections::BTreeSet;

use client_sdk::{pb, source_tag};
use serde::{Deserialize, Serialize};

use super::stops;
use crate::digits;
use crate::names::display_name;

/// The node's limit.
const MAX_REASON_BYTES: usize = 512;

const MARK_DIGITS: usize = 2;
const MARK_BITS: u32 = 12;

/// Why an import keeps rides off sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Cause {
    /// Another trip sells the same vehicle.
    Duplicate,
    /// The reader had to guess; see [`crate::doubts`].
    Guess,
    /// The trip sells places that its vehicle may not have.
    Vehicle,
    /// A change of the feed waits for consent or for a decision.
    Pending,
}

impl Cause {
    /// In the order of their marks, which must not change.
    const ALL: [Self; 4] = [Self::Duplicate, Self::Guess, Self::Vehicle, Self::Pending];

    /// The owner of its suspensions. Trips store it, so it must not change.
    #[must_use]
    pub fn owner(self) -> &'static str {
        match self {
            Self::Duplicate => "import:duplicate",
            Self::Guess => "import:guess",
            Self::Vehicle => "import:vehicle",
            Self::Pending => "import:pending",
        }
    }

    /// Its name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.owner().trim_start_matches("import:")
    }

    fn suspension(self, trip: &pb::GetTripResponse) -> Option<&pb::Suspension> {
        trip.suspensions.iter().find(|it| it.owner == self.owner())
    }
}

/// Rides of a trip that are off sale after an import.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Closed {
    /// The kind of reason.
    pub cause: Cause,
    /// The text that the trip shows.
    pub reason: String,
    /// Only the rides from and to these stops are off sale. If it is empty, all are.
    pub stops: Vec<String>,
}

impl Closed {
    fn new(cause: Cause, suspension: &pb::Suspension, stops: &[pb::Stop]) -> Self {
        let names = suspension.stops.iter().filter_map(|at| stops.get(*at as usize));
        let stops = names.map(|stop| stop.name.clone()).collect();
        Self { cause, reason: suspension.reason.clone(), stops }
    }

    /// What imports have closed on a trip.
    pub(super) fn of(trip: &pb::GetTripResponse) -> Vec<Self> {
        let closed = |cause: Cause| Some(Self::new(cause, cause.suspension(trip)?, &trip.stops));
        Cause::ALL.into_iter().filter_map(closed).collect()
    }
}

/// A reason to keep rides off sale.
#[derive(Clone)]
pub(super) struct Closure {
    pub(super) cause: Cause,
    pub(super) reason: String,
    /// What staff decide when they resume the sale. Unlike `reason`, it has no line numbers.
    pub(super) subject: String,
    pub(super) rides: Rides,
}

impl Closure {
    /// A closure of all rides, whose reason is also its subject.
    pub(super) fn whole(cause: Cause, reason: String) -> Self {
        Self { cause, subject: reason.clone(), reason, rides: Rides::All }
    }

    /// Never 0.
    fn mark(&self) -> u16 {
        (source_tag(&self.subject) >> (64 - MARK_BITS)).max(1) as u16
    }

    /// `None` if a trip with these stops has none of the rides.
    fn suspension(&self, stops: &[pb::Stop]) -> Option<pb::Suspension> {
        let reason = display_name(&self.reason, MAX_REASON_BYTES);
        let all = pb::Suspension::new(self.cause.owner(), reason);
        let closed: BTreeSet<_> = match &self.rides {
            Rides::All => return Some(all),
            Rides::At(visits) => visits.iter().flat_map(|visit| locate(stops, visit)).collect(),
            Rides::Outside(ends) => {
                let first = locate(stops, &ends[0]).last().copied();
                let last = locate(stops, &ends[1]).first().copied();
                let Some((first, last)) = first.zip(last) else { return Some(all) };
                (0..stops.len()).filter(|at| !(first..=last).contains(at)).collect()
            }
        };
        if closed.is_empty() {
            return None;
        }
        let leaves_a_ride = stops.len() - closed.len() >= 2;
        if !leaves_a_ride {
            return Some(all);
        }
        Some(all.at_stops(closed.into_iter().map(|at| at as u32)))
    }
}

/// The rides that a closure concerns. It names stops, because staff may have added or removed some.
#[derive(Clone)]
pub(super) enum Rides {
    All,
    /// Those that start or end at one of these stops.
    At(Vec<pb::Stop>),
    /// Those that do not lie between these two stops.
    Outside(Box<[pb::Stop; 2]>),
}

/// The index of a visit. If its time has changed, those of all visits of that stop.
fn locate(stops: &[pb::Stop], visit: &pb::Stop) -> Vec<usize> {
    let is_same_stop = |at: &usize| {
        let stop = &stops[*at];
        stop.name == visit.name || (!stop.id.is_empty() && stop.id == visit.id)
    };
    let visits = Vec::from_iter((0..stops.len()).filter(is_same_stop));
    match visits.iter().find(|at| stops::share_time(&stops[**at], visit)) {
        Some(at) => vec![*at],
        None => visits,
    }
}

/// The mark of each cause, or 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub(super) struct Marks([u16; Cause::ALL.len()]);

impl Marks {
    pub(super) const ENCODED_BYTES: usize = Cause::ALL.len() * MARK_DIGITS;

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn has(self, cause: Cause) -> bool {
        self.0[cause as usize] != 0
    }

    pub(super) fn copy(&mut self, cause: Cause, from: Self) {
        self.0[cause as usize] = from.0[cause as usize];
    }
}

impl From<String> for Marks {
    fn from(text: String) -> Self {
        let mut marks = Self::default();
        for (mark, digits) in marks.0.iter_mut().zip(text.as_bytes().chunks(MARK_DIGITS)) {
            *mark = digits::decode(digits).unwrap_or(0) as u16;
        }
        marks
    }
}

impl From<Marks> for String {
    fn from(marks: Marks) -> Self {
        marks.0.into_iter().flat_map(|mark| digits::encode(mark.into(), MARK_DIGITS)).collect()
    }
}

/// The suspensions and marks that a trip is to have.
#[derive(Default)]
pub(super) struct Closing {
    pub(super) marks: Marks,
    pub(super) suspend: Vec<pb::Suspension>,
    pub(super) resume: Vec<String>,
    /// All that is off sale afterwards.
    pub(super) closed: Vec<Closed>,
}

impl Closing {
    /// `trip` has the `marks` now, and will have the `stops`. The default stands for a new trip.
    pub(super) fn new(
        trip: &pb::GetTripResponse,
        marks: Marks,
        stops: &[pb::Stop],
        closures: &[Closure],
        sell_anyway: &BTreeSet<Cause>,
    ) -> Self {
        let mut closing = Self::default();
        for cause in Cause::ALL {
            let present = cause.suspension(trip);
            let closure = closures.iter().find(|it| it.cause == cause);
            let mark = closure.map_or(0, Closure::mark);
            // A suspension also ends when its stops are removed, which decides nothing about them.
            let has_rides = closure.is_some_and(|it| it.suspension(&trip.stops).is_some());
            let is_resumed_by_staff =
                present.is_none() && marks.0[cause as usize] == mark && has_rides;
            let is_settled = is_resumed_by_staff || sell_anyway.contains(&cause);
            let wanted = closure.and_then(|it| it.suspension(stops));
            // A mark without a suspension means that somebody has decided to sell the rides.
            if wanted.is_some() {
                closing.marks.0[cause as usize] = mark;
            }
            match wanted {
                Some(wanted) if !is_settled => {
                    closing.closed.push(Closed::new(cause, &wanted, stops));
                    // New stops would move the indexes of the present suspension.
                    if present != Some(&wanted) || trip.stops != stops {
                        closing.suspend.push(wanted);
                    }
                }
                _ => closing.resume.extend(present.map(|it| it.owner.clone())),
            }
        }
        closing
    }

    pub(super) fn changes_sale(&self) -> bool {
        !self.suspend.is_empty() || !self.resume.is_empty()
    }

    pub(super) fn find(&self, cause: Cause) -> Option<&Closed> {
        self.closed.iter().find(|it| it.cause == cause)
    }
}
