//! One seeded log of a small trip, from its opening until it has arrived.

use std::collections::BTreeSet;
use std::num::NonZeroU64;
use std::sync::Arc;

use proto::ids::{HoldId, LogIndex, LogPosition, Timestamp, TripId};
use seatgrid_actors::feed::{export_changes, record_feed};
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Dice;
use super::updates::{ROUTES, hall};
use crate::store::Store;
use crate::venue::commands::{HOUR_MS, id, stops};

const STEPS: u32 = 300;

/// The optional commands and fields of a history, by name.
#[derive(Default)]
pub(super) struct Features {
    /// Those that its version has.
    pub(super) offered: BTreeSet<&'static str>,
    /// Those of the commands that have succeeded.
    pub(super) accepted: BTreeSet<&'static str>,
    /// Those of the command that is being built.
    pending: Vec<&'static str>,
}

pub(super) struct History {
    pub(super) dice: Dice,
    pub(super) map: SeatMap,
    pub(super) now: Timestamp,
    /// Ids of holds, blocks and waiting parties.
    pub(super) ids: Vec<HoldId>,
    /// Ids of the parts of bundles.
    pub(super) parts: Vec<HoldId>,
    pub(super) features: Features,
    /// A hash of the state after every command, and of the command's outcome.
    pub(super) digest: u64,
    /// The version whose commands are sent.
    pub(super) version: ClusterVersion,
    /// The last log index, which also numbers ids.
    pub(super) index: u64,
    settings: EntrySettings,
    sent: Vec<Command>,
    /// The feed, from which a restore is planned.
    changes: TripChanges,
    backup: Option<SeatMap>,
}

impl History {
    /// Applies commands of `version` under the rules of `rules`.
    pub(super) fn run(seed: u64, version: ClusterVersion, rules: ClusterVersion) -> Self {
        let mut history = Self::open(seed, version, rules);
        (0..STEPS).for_each(|step| history.step(step));
        if version >= ClusterVersion::V3 {
            let body = history.cancel_trip();
            history.send_new(body);
        }
        invariants::check(&history.map).unwrap();
        history
    }

    fn open(seed: u64, version: ClusterVersion, rules: ClusterVersion) -> Self {
        let mut dice = Dice(seed);
        let stops = stops(dice.pick(&ROUTES));
        let layout = hall(0, version);
        let open = Arc::new(Open { title: "T".into(), stops, layout, rules: Rules::default() });
        let now = Timestamp::default();
        let mut settings = EntrySettings::from(rules);
        settings.idempotency_window_ms = HOUR_MS;
        let mut map = SeatMap::open(now, position(1), id(1).into(), &open).unwrap();
        map.configure(settings);
        map.spill_to(Arc::new(Store::default()));
        let mut history = Self {
            dice,
            map,
            now,
            ids: vec![id(2)],
            parts: Vec::new(),
            features: Features::default(),
            digest: 0,
            version,
            index: 2,
            settings,
            sent: Vec::new(),
            changes: TripChanges::default(),
            backup: None,
        };
        history.with_feed(|map| map.opened());
        history
    }

    /// Decides whether the next command uses a feature that came with version `since`.
    pub(super) fn uses(&mut self, feature: &'static str, since: u32, one_in: u32) -> bool {
        if self.version.get() < since {
            return false;
        }
        self.features.offered.insert(feature);
        let is_used = self.dice.one_in(one_in);
        if is_used {
            self.features.pending.push(feature);
        }
        is_used
    }

    fn step(&mut self, step: u32) {
        self.now = self.now.plus_ms(self.dice.below(100_000).into());
        if self.version >= ClusterVersion::V3 && self.dice.one_in(20) {
            self.settings.outage_ms += u64::from(self.dice.below(60_000));
        }
        self.map.configure(self.settings);
        if self.version >= ClusterVersion::V6 && self.dice.one_in(25) {
            self.backup = Some(TripImport::copy(&self.map));
        }
        if self.uses("restore", 6, 30) {
            self.restore();
        } else if step > 0 && self.uses("retry", 1, 15) {
            let back = self.dice.below(self.sent.len().max(1) as u32);
            if let Some(command) = self.sent.get(back as usize).cloned() {
                self.send(&command);
            }
        } else if step > STEPS * 3 / 4 && self.uses("close sales", 1, 60) {
            self.send_new(CommandBody::CloseSales);
        } else {
            let body = self.next_body();
            self.send_new(body);
        }
        self.features.pending.clear();
    }

    pub(super) fn command(&mut self, body: CommandBody) -> Command {
        self.index += 1;
        Command { id: id(1 << 40 | self.index).into(), body }
    }

    fn send_new(&mut self, body: CommandBody) {
        let mut command = self.command(body);
        if let Some(derived) = derived_id::of(&command.body)
            && self.uses("derived id", 1, 3)
        {
            command.id = derived;
        }
        self.send(&command);
        self.sent.push(command);
    }

    /// Returns whether the command has succeeded.
    fn send(&mut self, command: &Command) -> bool {
        self.index += 1;
        let (at, position) = (self.now, position(self.index));
        let names_before = self.stops_and_zones();
        let outcome = self.with_feed(|map| map.apply(at, position, command));
        // Only version 7 can restore a trip whose stops or zones have changed.
        if self.version < ClusterVersion::V7 && self.stops_and_zones() != names_before {
            self.backup = None;
        }
        if let Ok(Reply::Held(_) | Reply::Blocked { .. }) = outcome {
            let hold = command.id.into();
            self.ids.push(hold);
            if self.map.hold_details(hold).is_some_and(|it| it.options.bundle.is_some()) {
                self.parts.push(hold);
            }
        }
        if outcome.is_ok() {
            self.features.accepted.extend(&self.features.pending);
        }
        let code = outcome.as_ref().map_or_else(|refusal| refusal.code(), |_| "OK");
        self.digest = xxh3_64_with_seed(code.as_bytes(), self.digest ^ self.map.digest());
        outcome.is_ok()
    }

    fn stops_and_zones(&self) -> Vec<String> {
        let stops = self.map.trip().stops.iter().map(|stop| stop.name.to_string());
        stops.chain(self.map.layout().zones().iter().map(|zone| zone.name.to_string())).collect()
    }

    fn with_feed<T>(&mut self, work: impl FnOnce(&mut SeatMap) -> T) -> T {
        if self.version < ClusterVersion::V6 {
            return work(&mut self.map);
        }
        let (result, changes) = record_feed(&trip(), &mut self.map, work);
        self.changes.add(&export_changes(changes)).unwrap();
        result
    }

    /// Sends the steps that the command line plans. A change to that planner changes the commands,
    /// so the digests must then be taken again, with the new planner and the released `apply`.
    fn restore(&mut self) {
        let Some(backup) = self.backup.take() else { return };
        // The feature counts only once the plan's steps succeed.
        let feature = std::mem::take(&mut self.features.pending);
        let run = RestoreRun::new(NonZeroU64::new(self.index).unwrap());
        if !self.send(&run.begin(&self.map)) {
            return;
        }
        let present = TripImport::copy(&self.map);
        let plan = Ledger::new(&backup, &self.changes, Some(&present))
            .and_then(|ledger| RestorePlan::new(&trip(), &ledger, &Choices::default(), self.now));
        let Ok(plan) = plan else {
            self.send(&run.give_up(true));
            return;
        };
        self.features.pending = feature;
        for step in run.steps(&plan) {
            self.send(&step);
        }
    }
}

fn trip() -> TripId {
    TripId::new("trip").unwrap()
}

fn position(index: u64) -> LogPosition {
    LogPosition::new(LogIndex::new(index), 0)
}
