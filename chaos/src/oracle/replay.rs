//! Reference replay of a shard's log, without snapshots, restarts, passivation or prechecks.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use actors::entry::{EntryReader, Kind};
use actors::feed::{FeedChange, record_feed};
use actors::ids::{CommandId, HoldId, LogIndex, LogPosition, Timestamp, TripId};
use actors::seat_map::{
    Change, ChangeKind, ClusterVersion, Command, EntrySettings, Layout, LayoutDigest, Manage,
    Outcome, Places, RetiredIds, SeatMap, codec,
};

use raft::mutant::honest;

use super::coverage::{Coverage, Displacements, ExchangeCoverage, races};
use super::spill::MemorySpill;
use crate::invariant::{Event, LoggedChange, Observation};

/// A position after every command.
pub(super) const END: LogPosition = LogPosition::from_packed(u64::MAX);

/// Receives each decision, with the observations that precede it.
type OnDecided<'a> = &'a mut dyn FnMut(&[Observation<'_>], &Event<'_>);

/// The replay of one shard.
#[derive(Default)]
pub(super) struct Replay {
    /// Index of the last entry added.
    pub(super) newest: u64,
    /// The cluster version of that entry.
    pub(super) version: ClusterVersion,
    layouts: BTreeMap<LayoutDigest, Arc<Layout>>,
    trips: BTreeMap<TripId, Trip>,
    /// Confirms that raced their hold's expiry.
    pub(super) races: u64,
    pub(super) displacements: Displacements,
    exchanges: ExchangeCoverage,
    /// The last deadline that an outage gave each hold.
    pub(super) postponed: BTreeMap<HoldId, Timestamp>,
    /// The changes by offset, as far as all trips are replayed.
    pub(super) feed: Vec<LoggedChange>,
    /// Later changes, by position and version.
    unnumbered: BTreeMap<(LogPosition, u64), LoggedChange>,
}

/// A command in the log.
struct Logged {
    at: Timestamp,
    settings: EntrySettings,
    position: LogPosition,
    command: Command,
}

/// The replay of one trip.
#[derive(Default)]
pub(super) struct Trip {
    /// The trip after what was replayed so far.
    pub(super) map: Option<SeatMap>,
    waiting: VecDeque<Logged>,
    /// Where the trip was deleted, oldest first.
    deletions: Vec<LogPosition>,
    /// Until when a retry of each deletion has no effect.
    tombstones: BTreeMap<CommandId, Timestamp>,
    spill: Arc<MemorySpill>,
    /// The command ids of the deleted trip.
    retired: Option<RetiredIds>,
    /// The shard's outage total at the previous command.
    outage_ms: u64,
    decided: BTreeMap<LogPosition, (CommandId, Outcome)>,
    /// The first logged command for each id.
    first: BTreeMap<CommandId, Command>,
    /// All changes since the trip was last opened.
    changes: Vec<Change>,
    /// The version after each position.
    versions: BTreeMap<LogPosition, u64>,
}

impl Trip {
    /// The outcome at `position`, if the command there has this id.
    pub(super) fn decided(&self, position: LogPosition, id: CommandId) -> Option<&Outcome> {
        let (decided, outcome) = self.decided.get(&position)?;
        (*decided == id).then_some(outcome)
    }

    /// Whether the command matches the first one logged under its id, or none is logged.
    pub(super) fn is_first(&self, command: &Command) -> bool {
        let first = self.first.get(&command.id).filter(|_| command.body.is_deduplicated());
        let (Some(first), Some(map)) = (first, &self.map) else { return true };
        let canonical = |command: &Command| {
            let mut command = command.clone();
            // A command without a canonical form is compared unchanged.
            let _ = map.canonical(&mut command);
            // They are not part of the fingerprint.
            command.body.replace_bundle_links(None);
            command
        };
        canonical(first) == canonical(command)
    }

    /// The change that led to a version.
    pub(super) fn change(&self, version: u64) -> Option<&Change> {
        self.changes.get(usize::try_from(version.checked_sub(1)?).ok()?)
    }

    /// The version that the trip has at a position.
    pub(super) fn version_at(&self, position: LogPosition) -> Option<u64> {
        self.versions.get(&position).copied()
    }

    /// The trip's name for the invariants. A reopened trip shares no state with its predecessor, so
    /// it gets a suffix.
    pub(super) fn name_at(&self, id: &TripId, position: LogPosition) -> TripId {
        match self.deletions.partition_point(|&deleted| deleted < position) {
            0 => id.clone(),
            count => TripId::new(&format!("{id}.{count}")).expect("simulated trips have short ids"),
        }
    }

    /// Applies the next command. Returns `None` if the trip neither exists nor can be opened.
    fn step(&mut self, id: &TripId, logged: &Logged) -> Option<(Outcome, Vec<FeedChange>)> {
        let (outcome, emitted) = self.apply(id, logged)?;
        self.changes.extend(emitted.iter().map(|one| one.change.clone()));
        let Logged { position, command, .. } = logged;
        if command.body.is_deduplicated() {
            self.first.entry(command.id).or_insert_with(|| command.clone());
        }
        if let Some(map) = &self.map {
            self.versions.insert(*position, map.version());
        }
        Some((outcome, emitted))
    }

    fn apply(&mut self, id: &TripId, logged: &Logged) -> Option<(Outcome, Vec<FeedChange>)> {
        let Logged { at, settings, position, ref command } = *logged;
        if let Some(map) = &mut self.map {
            map.configure(settings);
            return Some(record_feed(id, map, |map| map.apply(at, position, command)));
        }
        let retired =
            self.retired.filter(|ids| settings.retention_time(at).as_unix_ms() < ids.until_ms);
        if retired.is_some_and(|ids| ids.is_retried_open(id.as_str(), command.id)) {
            return None;
        }
        let map = self.map.insert(SeatMap::open_by(at, position, command).ok()?);
        map.configure(settings);
        if let Some(ids) = retired {
            map.inherit(ids);
        }
        map.spill_to(self.spill.clone());
        Some(record_feed(id, map, |map| Ok(map.opened())))
    }

    /// Drops the seat map if the command deleted or archived it.
    fn drop_if_removed(&mut self, Logged { at, settings, position, command }: &Logged) {
        let Some(mut map) = self.map.take_if(|map| map.is_removed()) else { return };
        self.retired = honest(|| map.retire());
        self.changes.clear();
        self.deletions.push(*position);
        if !command.body.is_upkeep() {
            self.tombstones.insert(command.id, at.plus_ms(settings.idempotency_window_ms));
        }
    }
}

impl Replay {
    /// Queues an entry unless it was already added.
    pub(super) fn add(&mut self, index: u64, payload: &[u8]) -> Result<(), String> {
        if index <= self.newest {
            return Ok(());
        }
        self.newest = index;
        let mut reader = EntryReader::new(payload).map_err(|bad| format!("{bad:?}"))?;
        self.version = reader.version;
        if reader.kind == Kind::Audit {
            return Ok(());
        }
        let mut slot = 0;
        while let Some((trip, bytes)) = reader.next().map_err(|bad| format!("{bad:?}"))? {
            let find = |digest| self.layouts.get(&digest).cloned();
            let command = codec::decode_command(bytes, &find).map_err(|e| e.to_string())?;
            if let Some(layout) = layout_of(&command) {
                self.layouts.insert(layout.digest(), Arc::clone(layout));
            }
            let trip = TripId::new(trip).map_err(|e| e.to_string())?;
            let position = LogPosition::new(LogIndex::new(index), slot);
            slot += 1;
            let trip = self.trips.entry(trip).or_default();
            trip.waiting.push_back(Logged {
                at: reader.at,
                settings: reader.settings,
                position,
                command,
            });
        }
        Ok(())
    }

    /// Adds what it has counted.
    pub(super) fn add_to(&self, mut coverage: Coverage) -> Coverage {
        coverage.expiry_races += self.races;
        coverage.bookings_displaced += self.displacements.displaced;
        coverage.bookings_seated += self.displacements.seated;
        coverage.exchanges += self.exchanges;
        coverage
    }

    pub(super) fn trip(&self, trip: &TripId) -> Option<&Trip> {
        self.trips.get(trip)
    }

    /// Trips that are open.
    pub(super) fn trips(&self) -> Vec<TripId> {
        let open = self.trips.iter().filter(|(_, trip)| trip.map.is_some());
        open.map(|(id, _)| id.clone()).collect()
    }

    /// Replays one trip as far as a position.
    pub(super) fn run(&mut self, id: &TripId, upto: LogPosition, decided: OnDecided<'_>) {
        let Some(trip) = self.trips.get_mut(id) else { return };
        while trip.waiting.front().is_some_and(|logged| logged.position <= upto) {
            let Some(logged) = trip.waiting.pop_front() else { return };
            let Logged { at, settings, position, ref command } = logged;
            if trip
                .tombstones
                .get(&command.id)
                .is_some_and(|&until| settings.retention_time(at) < until)
            {
                continue;
            }
            let credit_ms = settings.outage_ms.saturating_sub(trip.outage_ms);
            trip.outage_ms += credit_ms;
            if let Some(map) = trip.map.as_ref().filter(|_| credit_ms > 0) {
                let holds = map.view().live().into_iter().filter(|hold| hold.state.can_expire());
                self.postponed
                    .extend(holds.map(|hold| (hold.id, hold.expires_at.plus_ms(credit_ms))));
            }
            self.races += u64::from(trip.map.as_ref().is_some_and(|map| races(at, command, map)));
            let mut definition = trip.map.as_ref().map(|map| Arc::clone(map.trip()));
            let known = trip.changes.len();
            let Some((outcome, emitted)) = honest(|| trip.step(id, &logged)) else { continue };
            let Some(map) = &trip.map else { continue };
            emitted.iter().for_each(|change| self.displacements.add(change));
            self.exchanges.add(&emitted, map);
            let name = &trip.name_at(id, position);
            let changes = &trip.changes[known..];
            let deciding = Observation::Deciding { trip: name, settings, credit_ms, changes };
            let before = emitted.iter().map(|change| Observation::Emitted { trip: name, change });
            decided(
                &Vec::from_iter(before.chain([deciding])),
                &Event::Decided { trip: name, at, position, command, outcome: &outcome, map },
            );
            for FeedChange { change, owner, definition: new, .. } in emitted {
                definition.take_if(|_| change.kind == ChangeKind::Updated);
                let names =
                    names(&definition.as_ref().unwrap_or(map.trip()).layout, &change.places);
                self.unnumbered.insert(
                    (position, change.version),
                    LoggedChange { trip: id.clone(), change, names, owner, definition: new },
                );
            }
            trip.decided.insert(position, (command.id, outcome));
            trip.drop_if_removed(&logged);
        }
    }

    /// Replays all trips as far as a position, which extends the feed.
    pub(super) fn run_all(&mut self, upto: LogPosition, decided: OnDecided<'_>) {
        let trips: Vec<_> = self.trips.keys().cloned().collect();
        for trip in trips {
            self.run(&trip, upto, decided);
        }
        let complete = self.unnumbered.extract_if(..=(upto, u64::MAX), |_, _| true);
        self.feed.extend(complete.map(|(_, change)| change));
    }
}

/// The layout that a command introduces. Later commands may refer to it by digest.
fn layout_of(command: &Command) -> Option<&Arc<Layout>> {
    match command.body.manage() {
        Some(Manage::Update(update)) => update.layout.as_ref(),
        _ => command.body.opens().map(|(open, _)| &open.layout),
    }
}

fn names(layout: &Layout, places: &Places) -> Vec<String> {
    match places {
        Places::Seats(seats) => {
            seats.iter().map(|seat| layout.seats()[seat.index()].name.to_string()).collect()
        }
        Places::Quantity { zone, .. } => vec![layout.zones()[zone.index()].name.to_string()],
    }
}
