//! What an import found and did for one trip.

use std::hash::{Hash, Hasher};

use client_sdk::code::meaning;
use client_sdk::ids::HoldId;
use client_sdk::pb::{self, Code};
use serde::Serialize;

use super::Closed;

/// How a trip on sale relates to the feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Status {
    /// Not on sale yet.
    New,
    /// On sale as the feed describes it.
    Unchanged,
    /// The title, stops, times or rules differ.
    Changed,
    /// The feed no longer runs the trip on that day.
    Vanished,
    /// The id belongs to another feed.
    Conflict,
    /// In the feed, but cancelled earlier.
    Cancelled,
    /// On sale, but its rows were skipped or may be cut off.
    Unreadable,
    /// Possibly removed from this feed.
    Unclaimed,
    /// The trip could not be compared.
    Unknown,
    /// The import has nothing to do with the trip.
    Ignored,
    /// It is not certain which departure of the feed is which trip on sale.
    Ambiguous,
    /// On sale on a day that the feed does not cover.
    Uncovered,
    /// It has already arrived, so a sync does not open, change or cancel it.
    Past,
    /// Not on sale, and a rule of the fleet skips it.
    Skipped,
    /// Not on sale, and no rule of the fleet matches it.
    NoRule,
}

/// The result for one trip.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Outcome {
    /// The trip's id.
    pub trip: String,
    /// How it compares with the feed.
    pub status: Status,
    /// The import changed the cluster to match the feed.
    pub applied: bool,
    /// The differences, one line each.
    pub details: Vec<String>,
    /// Holds, bookings and blocks that the update keeps as they are.
    pub kept: u32,
    /// Those that it moves, displaces or ends, if it is applied.
    pub bookings: Vec<AffectedBooking>,
    /// Holds and bookings that stay, and have places for a shorter ride.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shortened: Vec<AffectedBooking>,
    /// Holds and bookings that stay, but depart or arrive at another time.
    pub retimed: Vec<AffectedBooking>,
    /// Holds and bookings that stay, but start or end at a stop that gets another name.
    pub renamed: Vec<AffectedBooking>,
    /// Waitlist entries that lose their stop or their trip.
    pub waitlist_dropped: u32,
    /// Channels, blocks, class limits and waiting parties that need consent, one line each.
    pub allocations: Vec<String>,
    /// For an ambiguous trip on sale: the departures of the feed that it could be.
    pub candidates: Vec<String>,
    /// The rides that are off sale afterwards, or would be if this were no preview.
    #[serde(skip)]
    pub closed: Vec<Closed>,
    /// Another trip with the same route, stops and times, or with the same number and some of the
    /// legs. These are in `closed`, unless staff have decided that they are two vehicles.
    #[serde(skip)]
    pub repeats: Option<String>,
    /// The first and the last stop of those legs, if it repeats only a part of that trip.
    #[serde(skip)]
    pub repeated_section: Option<[String; 2]>,
    /// What stays although the feed differs, one line each: the operator's changes, and the
    /// departures from stops that were left.
    #[serde(skip)]
    pub kept_changes: Vec<String>,
    /// The feed may have made some of these changes, because an earlier release imported the trip.
    /// [`Import::previous`](super::Import::previous) would tell.
    #[serde(skip)]
    pub may_be_feed_changes: bool,
    /// The name of the import's layout for the trip, if the trip stays on sale with other places.
    #[serde(skip)]
    pub other_layout: Option<String>,
    /// The layout of the last import is not known, so the operator may have chosen these places. A
    /// swap also needs [`Import::discard_changes`](super::Import::discard_changes).
    #[serde(skip)]
    pub may_be_own_vehicle: bool,
    /// The index of the rule of the fleet that matches its departure.
    #[serde(skip)]
    pub rule: Option<usize>,
    /// It is in the cluster, although the fleet skips its departure or has no rule for it.
    #[serde(skip)]
    pub outside_fleet: bool,
    /// Why the trip was not imported.
    pub error: Option<TripError>,
    /// The feed's first departure of this trip is in the past.
    #[serde(skip)]
    pub departed: bool,
    /// The trip's departure has moved to a service day outside the import.
    #[serde(skip)]
    pub outside_range: bool,
    /// [`Import::rename_stops`](super::Import::rename_stops) would match more of its stops.
    #[serde(skip)]
    pub may_be_renamed: bool,
    /// [`Import::shorten_rides`](super::Import::shorten_rides) is enough consent for some of the
    /// bookings.
    #[serde(skip)]
    pub may_be_shortened: bool,
    /// A hash of the change to the trip, if there is one.
    #[serde(skip)]
    pub(super) change: Option<u64>,
}

/// A hold, booking or block as it was before the import.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct AffectedBooking {
    /// Its id.
    pub hold: String,
    /// `held`, `paying`, `confirmed` or `blocked`.
    pub state: String,
    /// The buyer's id.
    pub buyer: String,
    /// The reference given with the hold.
    pub reference: String,
    /// Its numbered seats.
    pub seats: Vec<String>,
    /// Its general-admission zone.
    pub zone: String,
    /// Its places in that zone.
    pub quantity: u32,
    /// What the import does to it.
    pub reason: String,
    /// If it is kept, it lacks a place for the rest of its ride. Only its first segment says so.
    pub displaced: bool,
    /// [`Import::force`](super::Import::force) ends it, and
    /// [`Import::displace`](super::Import::displace) keeps it.
    pub ends_if_forced: bool,
    /// It ends if the change is applied with the import's options.
    pub ends: bool,
}

/// Leaves out `ends`, so that a plan does not depend on the consent.
impl Hash for AffectedBooking {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.hold, &self.state, &self.buyer, &self.reference).hash(hasher);
        (&self.seats, &self.zone, self.quantity).hash(hasher);
        (&self.reason, self.displaced, self.ends_if_forced).hash(hasher);
    }
}

impl AffectedBooking {
    pub(super) fn new(hold: pb::GetHoldResponse, reason: String) -> Self {
        let id = HoldId::from_slice(&hold.hold_id).ok();
        let state = match hold.state() {
            pb::HoldState::Unspecified => "blocked".into(),
            state => state.as_str_name().trim_start_matches("HOLD_STATE_").to_lowercase(),
        };
        let pb::GetHoldResponse { buyer_id: buyer, reference, seats, zone, quantity, .. } = hold;
        let hold = id.map(|id| id.to_string()).unwrap_or_default();
        Self {
            hold,
            state,
            buyer,
            reference,
            seats,
            zone,
            quantity,
            reason,
            displaced: false,
            ends_if_forced: false,
            ends: false,
        }
    }
}

/// Why a trip was not imported.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct TripError {
    /// The name of the error code.
    pub code: &'static str,
    /// The cause.
    pub message: String,
    /// Set if the import refused the trip, so that the caller can name its own remedy.
    #[serde(skip)]
    pub refusal: Option<Refusal>,
}

/// A reason for which the import, not the cluster, refuses a trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// An untagged trip does not look like one of this feed.
    #[error("a trip with other stops has this id")]
    OtherStops,
    /// The trip has another feed's tag.
    #[error("the trip was imported from another feed")]
    OtherFeed,
    /// In [`Mode::Open`](super::Mode::Open), the trip has changed.
    #[error("the trip on sale differs")]
    Differs,
    /// In [`Mode::Open`](super::Mode::Open), the trip has other seats.
    #[error("the trip is on sale with another layout")]
    OtherLayout,
    /// The change would take from bookings or allocations, and it lacks consent.
    #[error("not changed, because bookings or allocations would lose places")]
    BookingsAffected,
    /// See [`Status::Ambiguous`].
    #[error("cannot tell which departure of the feed is which trip on sale")]
    Ambiguous,
    /// The change has effects that [`Import::plan`](super::Import::plan) does not list.
    #[error("not changed, because the trip or its bookings differ from the preview")]
    Outdated,
    /// Another trip sells all or part of the departure, and the import has not changed that trip.
    #[error("held back until the trip that it overlaps is updated or cancelled")]
    Overlaps,
    /// An earlier import opened the trip, but was interrupted before it set the fare classes.
    #[error("the trip waits for its fare classes")]
    NeedsClasses,
    /// See [`Status::NoRule`].
    #[error("not opened, because no rule of the fleet matches it")]
    NoRule,
    /// The change would give the trip or a booking values that the reader has guessed.
    #[error("not changed, because the change rests on a guess")]
    Guessed,
}

impl Outcome {
    pub(super) fn new(trip: &str) -> Self {
        Self {
            trip: trip.to_owned(),
            status: Status::Unknown,
            applied: false,
            details: Vec::new(),
            kept: 0,
            bookings: Vec::new(),
            shortened: Vec::new(),
            retimed: Vec::new(),
            renamed: Vec::new(),
            waitlist_dropped: 0,
            allocations: Vec::new(),
            candidates: Vec::new(),
            closed: Vec::new(),
            repeats: None,
            repeated_section: None,
            kept_changes: Vec::new(),
            may_be_feed_changes: false,
            other_layout: None,
            may_be_own_vehicle: false,
            rule: None,
            outside_fleet: false,
            change: None,
            error: None,
            departed: false,
            outside_range: false,
            may_be_renamed: false,
            may_be_shortened: false,
        }
    }

    /// Whether the change lists a booking or shrinks an allocation.
    #[must_use]
    pub fn affects_sales(&self) -> bool {
        let lists = [&self.bookings, &self.shortened, &self.retimed, &self.renamed];
        lists.iter().any(|list| !list.is_empty()) || !self.allocations.is_empty()
    }

    pub(super) fn end_forced_bookings(&mut self) {
        self.bookings.iter_mut().for_each(|booking| booking.ends |= booking.ends_if_forced);
    }

    pub(super) fn drop_waitlist(&mut self, entries: u32) {
        self.waitlist_dropped = entries;
        if entries > 0 {
            self.details.insert(0, format!("dropped from the waitlist: {entries}"));
        }
    }

    pub(super) fn leave_unreadable(&mut self, cause: &str) {
        self.status = Status::Unreadable;
        self.details = vec![cause.to_owned()];
    }

    pub(super) fn refuse(&mut self, refusal: Refusal) {
        let code = match refusal {
            Refusal::BookingsAffected => Code::BookingsAffected,
            Refusal::Outdated => Code::VersionMismatch,
            Refusal::NoRule | Refusal::Guessed => Code::InvalidArgument,
            _ => Code::IdReused,
        };
        let code = meaning(code).name;
        let message = refusal.to_string();
        self.error = Some(TripError { code, message, refusal: Some(refusal) });
    }

    pub(super) fn with_result(mut self, result: Result<(), client_sdk::Error>) -> Self {
        if let Err(error) = result {
            let code = meaning(error.code()).name;
            let message = error.to_string();
            self.error = Some(TripError { code, message, refusal: None });
        }
        self
    }
}
