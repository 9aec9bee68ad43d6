//! Counts of situations that simulations must reach to be meaningful.

use std::collections::BTreeSet;
use std::ops::AddAssign;

use actors::feed::FeedChange;
use actors::ids::{HoldId, Timestamp};
use actors::seat_map::{ChangeKind, Command, CommandBody, HoldState, SeatMap};
use serde::Serialize;

use crate::invariant::replaced_by;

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
    /// Only the seeds with fare classes and bundles reach these, so no run requires them.
    pub exchanges: ExchangeCoverage,
}

/// How often bookings changed their places in each way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ExchangeCoverage {
    /// Bookings that an exchange has ended.
    pub replaced_wholly: u64,
    /// Bookings of which an exchange has ended some places.
    pub replaced_in_part: u64,
    /// Confirmed exchanges that took over places of their old booking.
    pub shared_places: u64,
    /// Backups in which an exchange was unfinished.
    pub backups_recovered: u64,
    /// Swaps that named a seat in both lists.
    pub seats_kept: u64,
    /// Batches in which two parties took each other's seats.
    pub trades: u64,
}

impl ExchangeCoverage {
    /// All counters with their labels.
    #[must_use]
    pub fn parts(&self) -> [(&'static str, u64); 6] {
        [
            ("bookings exchanged", self.replaced_wholly),
            ("bookings exchanged in part", self.replaced_in_part),
            ("exchanges that shared places", self.shared_places),
            ("backups with an unfinished exchange", self.backups_recovered),
            ("swaps that kept a seat", self.seats_kept),
            ("trades of seats", self.trades),
        ]
    }

    /// Counts the exchange that a command has confirmed, if any.
    pub(super) fn add(&mut self, changes: &[FeedChange], map: &SeatMap) {
        let mut exchange = None;
        for change in changes {
            let Some(id) = change.change.hold else { continue };
            if change.change.kind == ChangeKind::Held && exchange == Some(id) {
                self.shared_places += 1;
            } else if change.options.split_of().is_none()
                && let Some(cause) = replaced_by(change)
            {
                exchange = Some(cause);
                let is_left = map.view().hold(id).is_some_and(|it| it.state == HoldState::Sold);
                self.replaced_in_part += u64::from(is_left);
                self.replaced_wholly += u64::from(!is_left);
            }
        }
    }
}

impl AddAssign for ExchangeCoverage {
    fn add_assign(&mut self, other: Self) {
        self.replaced_wholly += other.replaced_wholly;
        self.replaced_in_part += other.replaced_in_part;
        self.shared_places += other.shared_places;
        self.backups_recovered += other.backups_recovered;
        self.seats_kept += other.seats_kept;
        self.trades += other.trades;
    }
}

impl Coverage {
    /// The required counters with their labels.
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
        self.exchanges += other.exchanges;
    }
}
