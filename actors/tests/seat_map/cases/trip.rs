//! A trip that checks its invariants and restarts from its snapshot after every command.

use std::sync::Arc;

use proto::ids::{HoldId, LogIndex, LogPosition, Timestamp};
use seatgrid_actors::seat_map::*;

use crate::layouts;
use crate::store::Store;
use crate::venue::commands::*;

pub(crate) const WINDOW_MS: u64 = 60_000;

pub(crate) struct Trip {
    pub(crate) map: SeatMap,
    pub(crate) settings: EntrySettings,
    pub(crate) now_ms: u64,
    pub(crate) store: Arc<Store>,
    /// The status and the changes of the last command.
    pub(crate) status: ReplyStatus,
    pub(crate) changes: Vec<ChangeKind>,
    /// The last number used as an id or log index.
    counter: u64,
}

impl Trip {
    pub(crate) fn coach() -> Self {
        Self::new(layouts::coach())
    }

    pub(crate) fn new(spec: LayoutSpec) -> Self {
        Self::ranked(spec, Vec::new())
    }

    pub(crate) fn ranked(spec: LayoutSpec, ranks: Vec<u16>) -> Self {
        let layout = Arc::new(Layout::ranked(spec, ranks).unwrap());
        let open = Open { title: "T".into(), stops: stops("ABC"), layout, rules: Rules::default() };
        let map = SeatMap::open(Timestamp::default(), position(1), id(1).into(), &Arc::new(open));
        let store = Arc::<Store>::default();
        let mut settings = EntrySettings::from(ClusterVersion::V3);
        settings.idempotency_window_ms = WINDOW_MS;
        let map = store.restored(&map.unwrap());
        let status = ReplyStatus::default();
        Self { map, settings, now_ms: 0, store, status, changes: Vec::new(), counter: 1 }
    }

    /// Switches to the rules of cluster version 4.
    pub(crate) fn v4(mut self) -> Self {
        self.settings.version = ClusterVersion::V4;
        self
    }

    /// Switches to the rules of cluster version 8.
    pub(crate) fn v8(mut self) -> Self {
        self.settings.version = ClusterVersion::V8;
        self.map.configure(self.settings);
        self
    }

    pub(crate) fn preview(&mut self, body: &CommandBody) -> UpdatePreview<'_> {
        let Some(Manage::Update(update)) = body.manage() else { panic!("not an update") };
        self.map.configure(self.settings);
        self.map.preview(update).unwrap()
    }

    /// Deletes or archives the trip, and opens it again as a shard would.
    pub(crate) fn reopen(&mut self, archive: bool) {
        self.ok(Manage::Delete { archive, force: true }.into());
        let open = self.command(CommandBody::Open(Arc::clone(self.map.trip())));
        let mut map = SeatMap::open_by(self.map.clock(), position(self.counter), &open).unwrap();
        map.inherit(self.map.retire().unwrap());
        self.map = self.store.restored(&map);
    }

    /// Gives the body a new id.
    pub(crate) fn command(&mut self, body: CommandBody) -> Command {
        self.counter += 1;
        Command { id: id(self.counter).into(), body }
    }

    /// Applies a command without the checks and the restart.
    pub(crate) fn apply(&mut self, command: &Command) -> Outcome {
        self.counter += 1;
        self.map.configure(self.settings);
        self.map.apply(Timestamp::from_unix_ms(self.now_ms), position(self.counter), command)
    }

    pub(crate) fn send(&mut self, command: &Command) -> Outcome {
        let logged = codec::encode_command(command, codec::Layouts::Inline);
        assert_eq!(codec::decode_command(&logged, &|_| None).as_ref(), Ok(command));
        let version = self.map.version();
        let outcome = self.apply(command);
        let map = &self.map;
        self.status = map.status(command, &outcome, map.was_replayed().then(|| map.decided_at()));
        self.changes = map.changes_since(version).into_iter().flatten().map(|c| c.kind).collect();
        invariants::check(map).unwrap();
        if !map.is_removed() {
            self.map = self.store.restored(map);
        }
        outcome
    }

    pub(crate) fn run(&mut self, body: CommandBody) -> Outcome {
        let command = self.command(body);
        self.send(&command)
    }

    /// Runs a command that must succeed, and returns its id.
    #[track_caller]
    pub(crate) fn ok(&mut self, body: CommandBody) -> HoldId {
        let command = self.command(body);
        self.send(&command).unwrap();
        command.id.into()
    }

    #[track_caller]
    pub(crate) fn refuses(&mut self, body: CommandBody, code: &str) {
        assert_eq!(self.run(body).unwrap_err().code(), code);
    }

    /// Runs a management command and returns how many records it moved and ended.
    #[track_caller]
    pub(crate) fn manage(&mut self, body: CommandBody) -> (u32, u32) {
        let Reply::Managed(receipt) = self.run(body).unwrap() else { panic!("no receipt") };
        assert_eq!(receipt.version, self.map.version());
        (receipt.moved, receipt.ended)
    }

    #[track_caller]
    pub(crate) fn book(&mut self, body: CommandBody) -> HoldId {
        let hold = self.ok(body);
        self.ok(confirm(hold));
        hold
    }

    /// Holds places and returns their names.
    #[track_caller]
    pub(crate) fn granted(&mut self, body: CommandBody) -> String {
        let hold = self.ok(body);
        self.places(hold)
    }

    pub(crate) fn get(&self, hold: HoldId) -> HoldView {
        self.map.view().hold(hold).unwrap()
    }

    pub(crate) fn places(&self, hold: HoldId) -> String {
        let HoldDetails { hold, layout, .. } = self.map.hold_details(hold).unwrap();
        let Places::Seats(seats) = hold.places else { return hold.places.count().to_string() };
        seats.iter().map(|seat| &*layout.seats()[seat.index()].name).collect::<Vec<_>>().join(" ")
    }

    /// Moves every idempotency entry out of memory.
    pub(crate) fn spill(&mut self) {
        self.ok(CommandBody::Forget { before: Timestamp::MAX });
        assert_eq!(self.map.remembers_since(), None);
    }
}

fn position(index: u64) -> LogPosition {
    LogPosition::new(LogIndex::new(index), 0)
}
