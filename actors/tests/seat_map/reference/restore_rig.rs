//! What a shard does for one trip id: it opens and removes the trip, and keeps its feed.

use std::num::NonZeroU64;
use std::sync::Arc;

use proto::ids::{HoldId, LogIndex, LogPosition, Timestamp, TripId};
use seatgrid_actors::feed::{FeedChange, export_changes, record_feed};
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;

use super::consumer::Consumer;
use super::replay;
use crate::store::Store;
use crate::venue::commands::{HOUR_MS, confirm, id};

pub(crate) struct Rig {
    /// `None` while the trip is deleted.
    pub(crate) map: Option<SeatMap>,
    pub(crate) now: Timestamp,
    pub(crate) changes: TripChanges,
    /// Those of the last command.
    pub(crate) last_changes: Vec<FeedChange>,
    /// A feed that drops the changes for as long as `is_dropping` is set.
    pub(crate) with_gap: TripChanges,
    pub(crate) is_dropping: bool,
    /// Whether a deletion is that of a damaged trip, which leaves only one change and no ids.
    pub(crate) is_damaged: bool,
    /// Whether each command is compared with a restarted replica and with a reader of the feed.
    pub(crate) checks: bool,
    pub(crate) version: ClusterVersion,
    /// The last log index, which also numbers ids and runs.
    pub(crate) index: u64,
    retired: Option<RetiredIds>,
    store: Arc<Store>,
    consumer: Consumer,
}

impl Rig {
    pub(crate) fn new(open: Open, now: Timestamp) -> Self {
        let mut rig = Self {
            map: Default::default(),
            now,
            changes: Default::default(),
            last_changes: Default::default(),
            with_gap: Default::default(),
            is_dropping: false,
            is_damaged: false,
            checks: true,
            version: ClusterVersion::LATEST,
            index: 1,
            retired: Default::default(),
            store: Default::default(),
            consumer: Default::default(),
        };
        rig.ok(CommandBody::Open(Arc::new(open)));
        rig
    }

    pub(crate) fn map(&self) -> &SeatMap {
        self.map.as_ref().unwrap()
    }

    pub(crate) fn backup(&self) -> SeatMap {
        TripImport::copy(self.map())
    }

    pub(crate) fn send(&mut self, command: &Command) -> Outcome {
        self.index += 1;
        let at = self.now;
        let pos = LogPosition::new(LogIndex::new(self.index), 0);
        let Some(mut map) = self.map.take() else { return self.open(pos, command) };
        map.configure(settings(self.version));
        let twin = self.checks.then(|| self.store.restored(&map));
        let feeds = self.is_damaged.then(|| (self.changes.clone(), self.with_gap.clone()));
        let apply = if self.checks { crate::search_keys::apply } else { SeatMap::apply };
        let outcome = self.record(&mut map, |map| apply(map, at, pos, command));
        if let Some(mut twin) = twin {
            twin.configure(settings(self.version));
            assert_eq!(replay(&mut twin, at, pos, command), outcome);
            assert_eq!(twin.digest(), map.digest());
        }
        if !map.is_removed() {
            self.keep(map);
        } else if let Some((changes, with_gap)) = feeds {
            self.retired = None;
            self.changes = changes;
            self.with_gap = with_gap;
            self.changes.add_discard(&map, at, false);
            if !self.is_dropping {
                self.with_gap.add_discard(&map, at, false);
            }
        } else {
            self.retired = map.retire();
        }
        outcome
    }

    pub(crate) fn command(&mut self, body: CommandBody) -> Command {
        self.index += 1;
        Command { id: id(1 << 40 | self.index).into(), body }
    }

    /// The code of the outcome.
    pub(crate) fn run(&mut self, body: CommandBody) -> &'static str {
        let command = self.command(body);
        self.send(&command).map_or_else(|refusal| refusal.code(), |_| "OK")
    }

    #[track_caller]
    pub(crate) fn ok(&mut self, body: CommandBody) -> HoldId {
        let command = self.command(body);
        self.send(&command).unwrap();
        command.id.into()
    }

    #[track_caller]
    pub(crate) fn book(&mut self, body: CommandBody) -> HoldId {
        let hold = self.ok(body);
        self.ok(confirm(hold));
        hold
    }

    pub(crate) fn delete(&mut self) {
        self.ok(Manage::Delete { archive: false, force: true }.into());
    }

    pub(crate) fn plan(
        &self,
        backup: &SeatMap,
        choices: &Choices,
    ) -> Result<RestorePlan, PlanError> {
        let present = self.map.as_ref().map(TripImport::copy);
        let ledger = Ledger::new(backup, &self.changes, present.as_ref())?;
        RestorePlan::new(&trip(), &ledger, choices, self.now)
    }

    pub(crate) fn plan_with_mapping(&self, backup: &SeatMap, choices: &Choices) -> RestorePlan {
        with_mapping(choices, |choices| self.plan(backup, choices))
    }

    pub(crate) fn plan_across_gap(&self, backup: &SeatMap) -> RestorePlan {
        let present = self.map.as_ref().map(TripImport::copy);
        let ledger = Ledger::across_gap(backup, &self.with_gap, present.as_ref()).unwrap();
        with_mapping(&Choices::default(), |choices| {
            RestorePlan::new(&trip(), &ledger, choices, self.now)
        })
    }

    /// Begins a run as the command line does, and returns its plan and its remaining steps.
    pub(crate) fn begin(
        &mut self,
        backup: &SeatMap,
        choices: &Choices,
    ) -> (RestorePlan, Vec<Command>) {
        let run = self.new_run();
        if let Some(begin) = self.map.as_ref().map(|map| run.begin(map)) {
            self.send(&begin).unwrap();
        }
        let plan = self.plan_with_mapping(backup, choices);
        let steps = run.steps(&plan);
        (plan, steps)
    }

    pub(crate) fn new_run(&mut self) -> RestoreRun {
        self.index += 1;
        RestoreRun::new(NonZeroU64::new(self.index).unwrap())
    }

    pub(crate) fn restore(&mut self, backup: &SeatMap, prefer: Prefer) -> RestorePlan {
        let (plan, steps) = self.begin(backup, &preferring(prefer));
        steps.iter().for_each(|step| drop(self.send(step).unwrap()));
        plan
    }

    fn open(&mut self, pos: LogPosition, command: &Command) -> Outcome {
        let mut map = SeatMap::open_by(self.now, pos, command)?;
        map.configure(settings(self.version));
        self.retired.into_iter().for_each(|ids| map.inherit(ids));
        map.spill_to(self.store.clone());
        self.consumer = Consumer::default();
        let opened = self.record(&mut map, |map| map.opened());
        self.keep(map);
        Ok(opened)
    }

    fn record<T>(&mut self, map: &mut SeatMap, work: impl FnOnce(&mut SeatMap) -> T) -> T {
        let (result, changes) = record_feed(&trip(), map, work);
        for change in &changes {
            self.consumer.apply(change);
            if self.checks {
                self.consumer.assert_sole_owner(change);
            }
        }
        self.last_changes.clone_from(&changes);
        let changes = export_changes(changes);
        self.changes.add(&changes).unwrap();
        if !self.is_dropping {
            self.with_gap.add(&changes).unwrap();
        }
        result
    }

    fn keep(&mut self, map: SeatMap) {
        if self.checks {
            invariants::check(&map).unwrap();
            self.consumer.assert_equals(&map);
        }
        self.map = Some(map);
    }
}

pub(crate) fn preferring(prefer: Prefer) -> Choices {
    let mut choices = Choices::default();
    choices.prefer = prefer;
    choices
}

/// Maps each merged zone that needs it to one of its origins, as the operator has to.
fn with_mapping(
    choices: &Choices,
    plan: impl Fn(&Choices) -> Result<RestorePlan, PlanError>,
) -> RestorePlan {
    let mut choices = choices.clone();
    loop {
        match plan(&choices) {
            Err(PlanError::MergedZone { zone, mut origins }) => {
                assert!(choices.zone_mapping.insert(zone, origins.remove(0)).is_none());
            }
            plan => return plan.unwrap(),
        }
    }
}

fn trip() -> TripId {
    TripId::new("trip").unwrap()
}

fn settings(version: ClusterVersion) -> EntrySettings {
    let mut settings = EntrySettings::from(version);
    settings.idempotency_window_ms = HOUR_MS;
    settings
}
