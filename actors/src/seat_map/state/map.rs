//! The state of one trip.

use std::sync::Arc;

use proto::ids::{CommandId, HoldId, LogPosition, Timestamp};

use super::buyers::Buyers;
use super::channels::Channels;
use super::classes::Classes;
use super::counters::Counters;
use super::deadlines::Deadlines;
use super::displaced::Displaced;
use super::journal::{Journal, NOWHERE};
use super::occupancy::Occupancy;
use super::pauses::Pauses;
use super::registry::Registry;
use super::report::Report;
use super::revisions::Revision;
use super::terms::Terms;
use super::waitlist::Waitlist;
use crate::seat_map::model::{
    ClusterVersion, EntrySettings, Layout, Open, RestoreStatus, Route, TripDetails, TripPolicy,
    gate,
};
use crate::seat_map::progress::Progress;

/// The state of one trip. Fields used by every hold come first, to reduce cache misses.
#[derive(Clone)]
#[repr(C)]
pub struct SeatMap {
    /// The latest log time seen. Monotonic even if the caller's timestamps are not.
    pub(in crate::seat_map) clock: Timestamp,
    /// The last command applied.
    pub(in crate::seat_map) position: LogPosition,
    /// How many changes the trip has seen.
    pub(in crate::seat_map) version: u64,
    /// The number of the last change in the journal.
    pub(in crate::seat_map) last_change: u64,
    /// Position of the last command's original outcome. Not replicated.
    pub(in crate::seat_map) decided_at: LogPosition,
    /// Number of holds that expired before the last command, for metrics. Not replicated.
    pub(in crate::seat_map) swept: u32,
    /// Whether sales are frozen.
    pub(in crate::seat_map) frozen: bool,
    /// Whether `trip_details` has suspensions. A hold on any other trip need not load them.
    pub(in crate::seat_map) has_suspensions: bool,
    /// Whether sales are permanently closed.
    pub(in crate::seat_map) closed: bool,
    /// Whether the trip was cancelled.
    pub(in crate::seat_map) cancelled: bool,
    /// Whether the last command deleted or archived the trip. Never stored.
    pub(in crate::seat_map) removed: bool,
    /// Whether the last command was a duplicate. Not replicated.
    pub(in crate::seat_map) replayed: bool,
    /// Whether the trip has ever granted a split booking. Until then commands need not look for one.
    pub(in crate::seat_map) has_splits: bool,
    /// Whether the stalled parts in `report` are from the last command. Not replicated.
    pub(in crate::seat_map) has_stalled: bool,
    /// Whether an update has given a stop index to another stop. Derived from `revisions`.
    pub(in crate::seat_map) has_reused_stop_indexes: bool,
    /// What the current command has used of `MAX_SEARCH_WORK`. Zero between commands.
    pub(in crate::seat_map) search_work: SearchWork,
    /// The settings of the entry being applied. Not stored.
    pub(in crate::seat_map) settings: EntrySettings,
    /// The shard's outage total that the deadlines include.
    pub(in crate::seat_map) outage_ms: u64,
    /// Further sale rules.
    pub(in crate::seat_map) policy: TripPolicy,
    /// Sales channels, in order of creation.
    pub(in crate::seat_map) channels: Channels,
    /// Fare classes.
    pub(in crate::seat_map) classes: Classes,
    /// The parties that wait for places; `None` if there are none.
    pub(in crate::seat_map) waitlist: Option<Box<Waitlist>>,
    /// The bookings that lack a place; `None` if there are none.
    pub(in crate::seat_map) displaced: Option<Box<Displaced>>,
    /// The pauses of its sale; `None` if there are none.
    pub(in crate::seat_map) pauses: Option<Box<Pauses>>,
    /// Earlier definitions, oldest first.
    pub(in crate::seat_map) revisions: Box<[Revision]>,
    /// Where changes are written: the trip's own journal, or one lent to it.
    pub(in crate::seat_map) journal: Journal,
    /// Cached sale rules.
    pub(in crate::seat_map) terms: Terms,
    /// No ride is over before this time. Until then a hold need not read the stops.
    pub(in crate::seat_map) first_ride_ends_at: Timestamp,
    /// Live holds, bookings and blocks, and the idempotency log.
    pub(in crate::seat_map) registry: Registry,
    /// When the live holds expire.
    pub(in crate::seat_map) deadlines: Deadlines,
    /// Seat ownership by leg.
    pub(in crate::seat_map) occupancy: Occupancy,
    /// How many places are taken, by zone, leg and class.
    pub(in crate::seat_map) counters: Counters,
    /// Id of the `Open` command, retained for the lifetime of the trip.
    pub(in crate::seat_map) opened_by: CommandId,
    /// The trip definition. This is the first field outside the hot prefix.
    pub(in crate::seat_map) open: Arc<Open>,
    /// The rest of the definition.
    pub(in crate::seat_map) trip_details: Arc<TripDetails>,
    /// Log position of the `Open` command.
    pub(in crate::seat_map) opened_at: LogPosition,
    /// How many places every buyer has; empty unless the trip limits it.
    pub(in crate::seat_map) buyers: Buyers,
    /// Fingerprint of the definition that the trip was opened with, once it has been updated. For a
    /// trip that was opened from a file, it covers the file and is set from the start.
    pub(in crate::seat_map) first_definition: Option<u64>,
    /// Its latest restore from a backup.
    pub(in crate::seat_map) restore: Option<Box<RestoreStatus>>,
    /// If it was cancelled and has kept its bookings, how many stops it had left by then.
    pub(in crate::seat_map) stranded_after: Option<u16>,
    /// The rare findings of the last command. Not replicated.
    pub(in crate::seat_map) report: Report,
}

/// Seats compared, by kind of search. Each kind has its own limit, so that a few split parties do
/// not cost all others their preferences.
#[derive(Clone, Copy, Default)]
pub(in crate::seat_map) struct SearchWork {
    pub(in crate::seat_map) side_by_side: u32,
    pub(in crate::seat_map) split: u32,
}

/// Context of the command being applied.
#[derive(Clone, Copy, Debug)]
pub(in crate::seat_map) struct ApplyContext {
    /// The log time.
    pub(in crate::seat_map) at: Timestamp,
    /// The log position.
    pub(in crate::seat_map) pos: LogPosition,
    /// Fingerprint of the command body.
    pub(in crate::seat_map) fingerprint: u64,
}

impl SeatMap {
    /// Creates a trip with no holds or history.
    pub(in crate::seat_map) fn empty(open: Arc<Open>, opened_by: CommandId) -> Self {
        let legs = open.leg_count();
        let seats = open.layout.seats().len();
        let zones = open.layout.zones().len();
        Self {
            clock: Timestamp::default(),
            position: LogPosition::default(),
            version: 0,
            last_change: NOWHERE,
            decided_at: LogPosition::default(),
            swept: 0,
            frozen: false,
            has_suspensions: false,
            closed: false,
            cancelled: false,
            removed: false,
            replayed: false,
            has_splits: false,
            has_stalled: false,
            has_reused_stop_indexes: false,
            classes: Classes::default(),
            search_work: SearchWork::default(),
            settings: EntrySettings::default(),
            outage_ms: 0,
            policy: TripPolicy::default(),
            channels: Channels::default(),
            waitlist: None,
            displaced: None,
            pauses: None,
            revisions: Box::default(),
            first_definition: None,
            restore: None,
            stranded_after: None,
            report: Report::default(),
            journal: Journal::default(),
            terms: Terms::of(&open),
            first_ride_ends_at: Route { stops: &open.stops, details: &TripDetails::default() }
                .first_ride_end(),
            registry: Registry::default(),
            deadlines: Deadlines::default(),
            occupancy: Occupancy::new(seats, legs),
            counters: Counters::new(zones, legs),
            open,
            trip_details: Arc::default(),
            opened_by,
            opened_at: LogPosition::default(),
            buyers: Buyers::default(),
        }
    }

    /// Recomputes the cached facts about the stops, after they or their details have changed.
    pub(in crate::seat_map) fn refresh_route(&mut self) {
        self.first_ride_ends_at = self.route().first_ride_end();
        self.has_reused_stop_indexes = self.reuses_stop_indexes();
        self.has_suspensions = !self.trip_details.suspensions.is_empty();
    }

    /// Sets the rules for the following checks and commands. A new or decoded state has those of
    /// cluster version 1.
    #[inline]
    pub fn configure(&mut self, settings: EntrySettings) {
        self.settings = settings;
        self.registry.spill.enabled = self.has(gate::IDEMPOTENCY_WINDOW);
        self.registry.lag_ms = settings.retention_lag.lag_ms;
    }

    /// Whether the rule of a [`gate`] applies.
    #[inline]
    pub(crate) fn has(&self, gate: ClusterVersion) -> bool {
        self.settings.version.has(gate)
    }

    /// The cluster version whose rules it applies.
    pub fn cluster_version(&self) -> ClusterVersion {
        self.settings.version
    }

    /// The number of live holds, bookings and blocks.
    pub(crate) fn record_count(&self) -> usize {
        self.registry.record_count()
    }

    /// The current layout.
    #[inline]
    pub fn layout(&self) -> &Layout {
        &self.terms.layout
    }

    /// The sale rules that [`Open`] does not have.
    pub fn policy(&self) -> TripPolicy {
        self.policy
    }

    /// The identity and expected times of the stops, and the source key.
    pub fn trip_details(&self) -> &TripDetails {
        &self.trip_details
    }

    pub(in crate::seat_map) fn route(&self) -> Route<'_> {
        Route { stops: &self.open.stops, details: &self.trip_details }
    }

    /// How far the trip has come at `at`; `None` before cluster version 7.
    pub fn progress(&self, at: Timestamp) -> Option<Progress> {
        self.has(gate::TRIP_PROGRESS).then(|| self.route().progress(at))
    }

    /// Whether the trip was cancelled.
    pub fn is_cancelled(&self) -> bool {
        self.cancelled
    }

    /// Whether the last command deleted or archived the trip. The caller must then drop it.
    pub fn is_removed(&self) -> bool {
        self.removed
    }

    /// Whether the last command was a duplicate.
    pub fn was_replayed(&self) -> bool {
        self.replayed
    }

    /// Position of the `Open` command. It distinguishes trips that had the same id.
    pub fn opened_at(&self) -> LogPosition {
        self.opened_at
    }

    /// The latest time of any stop, unless a correction of the progress says otherwise.
    pub fn ends_at(&self) -> Option<Timestamp> {
        self.route().end()
    }

    /// When the trip's policy archives it.
    pub fn archive_at(&self) -> Option<Timestamp> {
        // The leader scans all trips for this, and the route is outside the hot prefix.
        if self.policy.archive_after_ms == 0 {
            return None;
        }
        self.route().archive_at(self.policy.archive_after_ms)
    }

    /// Replaces the layout with an equal one that other trips share.
    pub(crate) fn share_layout(&mut self, layout: Arc<Layout>) {
        if !Arc::ptr_eq(&layout, &self.open.layout) {
            Arc::make_mut(&mut self.open).layout = layout;
            self.terms = Terms::of(&self.open);
        }
    }

    /// The position at which the last command's outcome was decided. For a duplicate, this is the
    /// position of the original.
    pub fn decided_at(&self) -> LogPosition {
        self.decided_at
    }

    /// The latest log time seen.
    pub fn clock(&self) -> Timestamp {
        self.clock
    }

    /// When the next hold, payment window or pause ends, or places can appear for displaced bookings
    /// or the waitlist: propose `Expire` then.
    #[inline]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let mut expiry = self.deadlines.earliest();
        if self.displaced.is_some() {
            expiry = expiry.into_iter().chain(self.next_seating()).min();
        }
        if self.pauses.is_some() {
            expiry = expiry.into_iter().chain(self.paused_until()).min();
        }
        match self.waitlist.as_ref().and_then(|waitlist| waitlist.wake_at) {
            Some(wake_at) => Some(expiry.map_or(wake_at, |expiry| expiry.min(wake_at))),
            None => expiry,
        }
    }

    /// How many holds expired at the last command that was applied.
    pub fn swept(&self) -> u32 {
        self.swept
    }

    /// The parts of bundles that the last command found pinned or unfinished for too long.
    #[inline]
    pub fn stalled_parts(&self) -> &[HoldId] {
        if self.has_stalled { self.report.stalled() } else { &[] }
    }

    /// Whether nothing is scheduled or unfinished, so that the trip may be passivated.
    pub fn is_idle(&self) -> bool {
        self.next_deadline().is_none() && !self.is_restoring()
    }

    /// Whether a restore has begun and not finished.
    #[inline]
    pub(crate) fn is_restoring(&self) -> bool {
        self.frozen && self.restore.as_ref().is_some_and(|status| status.running)
    }

    /// Position of the last applied command. Commands up to it must not be applied again.
    pub fn position(&self) -> LogPosition {
        self.position
    }

    /// How many changes the trip has seen.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The trip definition.
    pub fn trip(&self) -> &Arc<Open> {
        &self.open
    }
}

impl std::fmt::Debug for SeatMap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SeatMap")
            .field("title", &self.open.title)
            .field("position", &self.position)
            .field("version", &self.version)
            .field("live_holds", &self.deadlines.len())
            .finish_non_exhaustive()
    }
}
