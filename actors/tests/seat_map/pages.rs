//! Incremental snapshots and restores of idempotency pages.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use proto::ids::{BuyerId, CommandId, HoldId, LogIndex, LogPosition, SeatNo, Timestamp, ZoneNo};
use seatgrid_actors::seat_map::codec::{decode_state_with, encode_head, encode_page};
use seatgrid_actors::seat_map::*;

const SEATS: u32 = 40;

fn open() -> Arc<Open> {
    let seat = |number: u32| SeatSpec {
        name: number.to_string().into(),
        zone: ZoneNo::new(0),
        deck: 0,
        attributes: Attributes::NONE,
    };
    let spec = LayoutSpec {
        zones: vec![ZoneSpec { name: "all".into(), kind: ZoneKind::Numbered }],
        seats: (0..SEATS).map(seat).collect(),
        rows: Vec::new(),
    };
    let stop = Stop {
        name: "stop".into(),
        arrives_at: None,
        departs_at: None,
        boarding: true,
        alighting: true,
    };
    let rules = Rules { late: LatePolicy::Reacquire, ..Rules::default() };
    let layout = Arc::new(Layout::new(spec).unwrap());
    Arc::new(Open { title: "trip".into(), stops: vec![stop; 2].into(), layout, rules })
}

/// A trip with its log and page store.
struct World {
    map: SeatMap,
    index: u64,
    now_ms: u64,
    chance: u64,
    holds: Vec<HoldId>,
    kept: KeptPages,
    store: BTreeMap<u64, Vec<u8>>,
    /// The uncommitted snapshot.
    writing: Option<Snapshot>,
    /// Number of page rewrites.
    rewritten: usize,
    /// Number of reacquired holds.
    revived: usize,
}

struct Snapshot {
    head: Vec<u8>,
    digest: u64,
    pages: Vec<(u64, Vec<u8>)>,
    kept: Range<u64>,
    removed: Range<u64>,
}

impl World {
    fn new(seed: u64) -> Self {
        let id = CommandId::from_u128(1).unwrap();
        let pos = LogPosition::new(LogIndex::new(1), 0);
        let map = SeatMap::open(Timestamp::default(), pos, id, &open()).unwrap();
        let holds = Vec::new();
        let kept = KeptPages::default();
        let store = BTreeMap::new();
        let index = 1;
        let now_ms = 0;
        let chance = seed;
        let writing = None;
        let rewritten = 0;
        let revived = 0;
        Self { map, index, now_ms, chance, holds, kept, store, writing, rewritten, revived }
    }

    fn draw(&mut self, below: u64) -> u64 {
        self.chance = self.chance.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.chance >> 33) % below
    }

    fn apply(&mut self, body: CommandBody) -> Outcome {
        self.index += 1;
        let id = CommandId::from_u128(u128::from(self.index)).unwrap();
        let pos = LogPosition::new(LogIndex::new(self.index), 0);
        self.map.apply(Timestamp::from_unix_ms(self.now_ms), pos, &Command { id, body })
    }

    fn hold(&mut self) {
        let seat = SeatNo::new(self.draw(SEATS.into()) as u32);
        let buyer = BuyerId::new("ann").unwrap();
        let ttl_ms = 1_000 + self.draw(9_000);
        let hold =
            Hold { buyer, seats: Seats::Numbers(InlineVec::one(seat)), legs: Span::Whole, ttl_ms };
        if let Ok(Reply::Held(grant)) = self.apply(CommandBody::Hold(hold)) {
            self.holds.push(grant.hold);
        }
    }

    /// Confirms a hold, perhaps long after it expired, and gives the booking back at once.
    fn confirm(&mut self) {
        let Some(last) = self.holds.len().checked_sub(1) else { return };
        let at = last - (self.draw(200) as usize).min(last);
        let hold = self.holds.swap_remove(at);
        let confirm = Confirm { hold, fence: None, late: None };
        if self.apply(CommandBody::Confirm(confirm)).is_ok() {
            self.revived += 1;
            self.apply(CommandBody::Cancel(Cancel { hold, part: Part::All })).unwrap();
        }
    }

    /// Takes what a snapshot writes.
    fn begin_snapshot(&mut self) {
        let PagesToWrite { keep, write, remove } = self.kept.take(&mut self.map);
        let pages = write.into_iter().map(|page| (page, encode_page(&self.map, page))).collect();
        let head = encode_head(&self.map);
        let digest = self.map.digest();
        self.writing = Some(Snapshot { head, digest, pages, kept: keep, removed: remove });
    }

    /// Commits the snapshot and restores the trip as of its start.
    fn end_snapshot(&mut self) -> Option<SeatMap> {
        let Snapshot { head, digest, pages, kept, removed } = self.writing.take()?;
        self.kept.settle(&mut self.map, true);
        let mut there = std::mem::take(&mut self.store);
        self.store = kept.map(|page| (page, there.remove(&page).unwrap())).collect();
        // Only legacy page records are removed, and all at once.
        assert!(removed.is_empty() || removed.eq(there.into_keys()) && self.store.is_empty());
        for (number, page) in pages {
            self.rewritten += usize::from(self.store.insert(number, page).is_some());
        }
        let layout = self.map.trip().layout.clone();
        let mut page = |number| self.store.get(&number).cloned();
        let back = decode_state_with(&head, &|_| Some(layout.clone()), &mut page).unwrap();
        invariants::check(&back).unwrap();
        assert_eq!(back.digest(), digest);
        assert_eq!(encode_head(&back), head);
        Some(back)
    }

    /// Starts, commits or aborts a snapshot, or passivates and restores the trip.
    fn snapshot(&mut self) {
        if self.writing.is_none() {
            return self.begin_snapshot();
        }
        match self.draw(4) {
            0 => {
                self.writing = None;
                self.kept.settle(&mut self.map, false);
            }
            1 => {
                self.begin_snapshot();
                self.map = self.end_snapshot().unwrap();
                let apart = self.draw(3) == 0;
                self.kept = KeptPages::all(&self.map, apart);
            }
            _ => drop(self.end_snapshot()),
        }
    }
}

#[test]
fn a_trip_is_restored_from_its_pages_after_any_commands() {
    let mut rewritten = 0;
    let mut forgotten = 0;
    for seed in 1..=8 {
        let mut world = World::new(seed);
        for _ in 0..6_000 {
            match world.draw(100) {
                0..60 => world.hold(),
                60..66 => world.confirm(),
                66..98 => world.now_ms += world.draw(800),
                98 => world.snapshot(),
                // Advance by 15 to 60 minutes, so that day-old entries are sometimes evicted.
                _ => world.now_ms += 900_000 + world.draw(2_700_000),
            }
            if world.index.is_multiple_of(311) {
                invariants::check(&world.map).unwrap();
            }
        }
        let sealed = world.map.sealed_pages();
        assert!(sealed.end > 20, "{sealed:?}");
        assert!(world.rewritten <= world.revived, "a page is written again only when it changed");
        rewritten += world.rewritten;
        forgotten += sealed.start;
    }
    assert!(rewritten > 10 && forgotten > 10, "{rewritten} written again, {forgotten} forgotten");
}

#[test]
fn a_page_that_is_not_what_was_sealed_is_refused() {
    let mut world = World::new(7);
    while world.map.sealed_pages().end < 3 {
        world.hold();
        world.now_ms += 400;
    }
    world.begin_snapshot();
    world.end_snapshot().unwrap();
    let head = encode_head(&world.map);
    let layout = world.map.trip().layout.clone();
    let read = |store: &BTreeMap<u64, Vec<u8>>| {
        let mut page = |number| store.get(&number).cloned();
        decode_state_with(&head, &|_| Some(layout.clone()), &mut page)
    };
    assert!(read(&world.store).is_ok());
    let mut without = world.store.clone();
    without.remove(&1);
    assert_eq!(read(&without).unwrap_err(), codec::DecodeError::MissingPage(1));
    for at in 0..world.store[&1].len() {
        let mut damaged = world.store.clone();
        damaged.get_mut(&1).unwrap()[at] ^= 1;
        assert!(read(&damaged).is_err(), "byte {at}");
    }
}
