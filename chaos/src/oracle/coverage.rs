//! Counts of situations that simulations must reach to be meaningful.

use std::collections::BTreeSet;
use std::ops::AddAssign;

use actors::feed::FeedChange;
use actors::ids::{HoldId, Timestamp};
use actors::seat_map::{ChangeKind, Command, CommandBody, HoldState, SeatMap};
use serde::Serialize;

/// A confirm within this interval of the deadline counts as racing the expiry.
const RACE_MS: u64 = 5;

/// How often each required situation occurred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Coverage {
    /// Leaders that were elected.
    pub elections: u64,
    /// Partitioned leaders that could still reach a majority.
    pub leaders_with_majority: u64,
    /// Partitioned leaders that could not reach a majority.
    pub leaders_with_minority: u64,
    /// Snapshots installed from a peer.
    pub snapshots_installed: u64,
    /// Confirms that raced their hold's expiry.
    pub expiry_races: u64,
    /// Events delivered to watchers.
    pub changes_watched: u64,
    /// How often a booking that had all its places was displaced.
    pub bookings_displaced: u64,
    /// How often a displaced booking got all its places.
    pub bookings_seated: u64,
}

impl Coverage {
    /// All counters with their labels.
    #[must_use]
    pub fn parts(&self) -> [(&'static str, u64); 8] {
        [
            ("elections", self.elections),
            ("leaders cut off with a majority", self.leaders_with_majority),
            ("leaders cut off with a minority", self.leaders_with_minority),
            ("snapshots installed from a peer", self.snapshots_installed),
            ("confirms that raced an expiry", self.expiry_races),
            ("changes watched", self.changes_watched),
            ("bookings displaced", self.bookings_displaced),
            ("displaced bookings seated", self.bookings_seated),
        ]
    }
}

/// Whether the command is a confirm that races its hold's expiry.
pub(super) fn races(at: Timestamp, command: &Command, map: &SeatMap) -> bool {
    let CommandBody::Confirm(confirm) = &command.body else { return false };
    let hold = map.view().hold(confirm.hold).filter(|hold| hold.state != HoldState::Sold);
    let apart = |due: Timestamp| due.as_unix_ms().abs_diff(at.max(map.view().clock()).as_unix_ms());
    hold.is_some_and(|hold| apart(hold.expires_at) <= RACE_MS)
}

/// Counts the bookings that are displaced and seated again.
#[derive(Default)]
pub(super) struct Displacements {
    waiting: BTreeSet<HoldId>,
    pub(super) displaced: u64,
    pub(super) seated: u64,
}

impl Displacements {
    pub(super) fn add(&mut self, FeedChange { change, options, .. }: &FeedChange) {
        let Some(booking) = options.split_of().or(change.hold) else { return };
        if options.sold_ride().is_some_and(|ride| ride.is_displaced) {
            self.displaced += u64::from(self.waiting.insert(booking));
        } else if change.kind == ChangeKind::SwappedIn {
            self.seated += u64::from(self.waiting.remove(&booking));
        }
    }
}

impl AddAssign for Coverage {
    fn add_assign(&mut self, other: Self) {
        self.elections += other.elections;
        self.leaders_with_majority += other.leaders_with_majority;
        self.leaders_with_minority += other.leaders_with_minority;
        self.snapshots_installed += other.snapshots_installed;
        self.expiry_races += other.expiry_races;
        self.changes_watched += other.changes_watched;
        self.bookings_displaced += other.bookings_displaced;
        self.bookings_seated += other.bookings_seated;
    }
}
