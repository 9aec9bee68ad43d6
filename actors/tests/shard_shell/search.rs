//! The trips that a search reads, compared with a scan of all trips. The runtime's time is paused.

use std::collections::BTreeMap;
use std::ops::Bound;

use raft::Committed;
use seatgrid_actors::ids::{BuyerId, HoldId, Timestamp, TripId};
use seatgrid_actors::seat_map::{
    Block, Cancel, Hold, HoldFilter, HoldOptions, HoldState, Manage, Note, Part, SeatMap, Seats,
    Span, Stock, Transfer,
};
use seatgrid_actors::shard::{HoldSearch, ReadFailure};
use tokio::time::sleep;

use super::*;

const IDLE_TIME: Duration = Duration::from_millis(100);
const TRIPS: [&str; 5] = ["a:1", "a:2", "b:1", "b:2", "b:3"];

/// Buyers and references have the same texts. The empty one is none.
const NAMES: [&str; 5] = ["", "ann", "bob", "cy", "dee"];

fn sale(seat: &str, buyer: &str, reference: &str) -> CommandBody {
    let buyer = BuyerId::new(buyer).unwrap();
    let seats = Seats::Names([seat.into()].into());
    let mut options = HoldOptions::default();
    options.reference = reference.to_owned();
    let hold = Hold { buyer, seats, legs: Span::Whole, ttl_ms: 60_000 };
    CommandBody::Hold(hold).with_options(options).unwrap()
}

fn hold_id(number: u128) -> HoldId {
    HoldId::from_u128(number).unwrap()
}

fn confirm(hold: HoldId) -> CommandBody {
    CommandBody::Confirm(Confirm { hold, fence: None, late: None })
}

fn filter(buyer: &str, reference: &str, states: &[HoldState]) -> HoldFilter {
    let mut filter = HoldFilter::default();
    filter.buyer = Some(BuyerId::new(buyer).unwrap()).filter(|it| !it.is_anonymous());
    filter.reference = Some(reference.to_owned()).filter(|it| !it.is_empty());
    filter.states = states.to_vec();
    filter
}

/// Reads all pages, of two trips each.
async fn candidates(rig: &Rig, filter: &HoldFilter, prefix: &str) -> Vec<String> {
    let first = Bound::Unbounded;
    let mut search = HoldSearch { filter: filter.clone(), prefix: prefix.into(), first, limit: 2 };
    let mut trips = Vec::new();
    loop {
        let page = rig.handle.candidates(search.clone()).await.unwrap();
        trips.extend(page.trips.iter().map(TripId::to_string));
        let Some(last) = page.last else { return trips };
        search.first = Bound::Excluded(last.to_string());
    }
}

async fn unload(rig: &Rig) {
    rig.snapshot().await;
    sleep(4 * IDLE_TIME).await;
}

async fn restart(rig: &Rig) {
    rig.handle.machine().restore(rig.snapshots.current()).await.unwrap();
}

/// Applies the leader's entries that follow the first `skipped`.
async fn replay(leader: &Rig, replica: &Rig, skipped: u64) {
    let payloads = leader.log.payloads.lock().clone();
    let entries = (1..).zip(payloads).map(|(index, payload)| Committed { index, payload });
    let entries = entries.filter(|entry| entry.index > skipped).collect();
    replica.handle.machine().apply(entries).await.unwrap();
}

/// No search may miss a trip. One by buyer or reference names no passive trip without a match.
async fn assert_matches_a_scan(rig: &Rig, context: &str) {
    use HoldState::{Blocked, Cancelled, Expired, Held, Released, Sold};
    let any_state = [Held, Sold, Blocked, Expired, Released, Cancelled];
    let listed = rig.handle.list(String::new(), String::new(), usize::MAX).await.unwrap().trips;
    let mut searches = Vec::new();
    for name in NAMES {
        for (buyer, reference, prefix) in [(name, "", ""), ("", name, "b:"), (name, "ann", "")] {
            for states in [&[][..], &any_state[..]] {
                let filter = filter(buyer, reference, states);
                let found = candidates(rig, &filter, prefix).await;
                assert!(found.is_sorted_by(|a, b| a < b), "{context}: {found:?}");
                assert!(found.iter().all(|trip| trip.starts_with(prefix)), "{context}: {found:?}");
                searches.push((filter, prefix, found));
            }
        }
    }
    for (trip, was_active) in listed {
        let map = rig.handle.read(trip.clone(), true, SeatMap::clone).await.unwrap();
        for (filter, prefix, found) in &searches {
            let has_match =
                trip.as_str().starts_with(prefix) && !map.list_holds(filter, 1).is_empty();
            let is_found = found.iter().any(|id| id == trip.as_str());
            // With both keys, a trip can have them in different records.
            let has_one_key = filter.buyer.is_some() != filter.reference.is_some();
            if has_match || (has_one_key && !was_active) {
                assert_eq!(is_found, has_match, "{context}: {trip}, {filter:?}");
            }
        }
    }
}

struct Run {
    rig: Rig,
    random: u64,
    /// The trips of the granted holds, by the numbers of their ids.
    holds: BTreeMap<u128, &'static str>,
    /// The number of log entries that the last snapshot has.
    snapshot_entries: u64,
}

impl Run {
    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        self.random = xxhash_rust::xxh3::xxh3_64(&self.random.to_le_bytes());
        all[(self.random % all.len() as u64) as usize]
    }

    /// Sends a random command, which may be refused.
    async fn command(&mut self, id: u128) {
        let recent = Vec::from_iter(self.holds.iter().rev().take(6).map(|(&id, &trip)| (id, trip)));
        let kind = self.pick(&[0, 0, 1, 1, 1, 1, 1, 2, 2, 2, 3, 3, 4, 5, 6]);
        let (trip, body) = match kind {
            0 => (self.pick(&TRIPS), CommandBody::Open(Arc::new(trip()))),
            6 => {
                let delete = Manage::Delete { archive: self.pick(&[false, true]), force: true };
                (self.pick(&TRIPS), delete.into())
            }
            2..=5 if !recent.is_empty() => {
                let (number, trip) = self.pick(&recent);
                let hold = hold_id(number);
                let buyer = BuyerId::new(self.pick(&NAMES)).unwrap();
                let body = match kind {
                    2 => confirm(hold),
                    3 => Manage::Transfer(Transfer::new(hold, buyer)).into(),
                    4 => CommandBody::Release(Release { hold }),
                    _ => CommandBody::Cancel(Cancel { hold, part: Part::All }),
                };
                (trip, body)
            }
            _ => {
                let seat = self.pick(&["1A", "1B", "1C", "1D"]);
                (self.pick(&TRIPS), sale(seat, self.pick(&NAMES), self.pick(&NAMES)))
            }
        };
        if is_held(&self.rig.ask_trip(trip, NEVER, id, body).await) {
            self.holds.insert(id, trip);
        }
    }

    /// Expires the holds, unloads the trips, or restarts the shard.
    async fn event(&mut self) {
        let event = self.pick(&["none", "expiry", "passivation", "restart"]);
        if event == "expiry" || event == "passivation" {
            self.rig.time.0.fetch_add(60_000 + EXPIRY_GRACE_MS, Ordering::SeqCst);
            sleep(IDLE_TIME).await;
        }
        if event == "passivation" {
            self.snapshot_entries = self.rig.entries();
            unload(&self.rig).await;
        }
        if event == "restart" {
            self.rig.log.leads.store(false, Ordering::SeqCst);
            restart(&self.rig).await;
            replay(&self.rig, &self.rig, self.snapshot_entries).await;
            self.rig.log.leads.store(true, Ordering::SeqCst);
        }
    }
}

/// `SEATGRID_SEARCH_SEEDS` sets the number of runs.
#[tokio::test(start_paused = true)]
async fn searches_find_the_trips_of_a_scan_through_random_events() {
    let seeds = std::env::var("SEATGRID_SEARCH_SEEDS").map_or(4, |it| it.parse().unwrap());
    for seed in 0..seeds {
        let rig = Rig::new(IDLE_TIME).await;
        for (id, name) in (100..).zip(TRIPS) {
            rig.ask_trip(name, NEVER, id, CommandBody::Open(Arc::new(trip()))).await;
        }
        let mut run = Run { rig, random: seed, holds: BTreeMap::new(), snapshot_entries: 0 };
        for round in 1..=16 {
            for id in round * 1_000..round * 1_000 + 12 {
                run.command(id).await;
            }
            run.event().await;
            assert_matches_a_scan(&run.rig, &format!("seed {seed}, round {round}")).await;
        }
        let follower = Rig::follower().await;
        replay(&run.rig, &follower, 0).await;
        assert_matches_a_scan(&follower, &format!("seed {seed}, follower")).await;
        follower.handle.stop().await;
        run.rig.handle.stop().await;
    }
}

/// Sells and releases one seat to each of `count` buyers, whose holds have ids from 1,000 on.
async fn sell_and_release(rig: &Rig, count: u128) {
    for number in 0..count {
        let id = 1_000 + number;
        assert!(is_held(&rig.ask(id, sale("1A", &format!("buyer-{number}"), "")).await));
        rig.ask(100_000 + id, CommandBody::Release(Release { hold: hold_id(id) })).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_restart_indexes_ended_holds_in_both_formats_without_loading_a_trip() {
    let released = |buyer| filter(buyer, "", &[HoldState::Released]);
    let rig = Rig::new(IDLE_TIME).await;
    sell_and_release(&rig, 100).await;
    rig.snapshot().await;
    restart(&rig).await;
    for buyer in ["buyer-0", "buyer-99"] {
        assert_eq!(candidates(&rig, &released(buyer), "").await, ["trip"]);
        assert!(candidates(&rig, &filter(buyer, "", &[]), "").await.is_empty());
    }
    assert!(candidates(&rig, &released("nobody"), "").await.is_empty());
    assert!(candidates(&rig, &filter("", "", &[]), "").await.is_empty());
    assert_eq!(rig.handle.count().await.active, 0);

    // A trip whose pages are separate records is indexed by the first search that reads it.
    write_as_earlier(&rig).await;
    restart(&rig).await;
    assert_eq!(candidates(&rig, &released("nobody"), "").await, ["trip"]);
    rig.handle.read_in_search(TripId::new("trip").unwrap(), |_| ()).await.unwrap();
    assert!(candidates(&rig, &released("nobody"), "").await.is_empty());
    assert_eq!(candidates(&rig, &released("buyer-0"), "").await, ["trip"]);
}

#[tokio::test(start_paused = true)]
async fn a_passive_trip_without_bookings_is_searched_for_blocks() {
    let rig = Rig::new(IDLE_TIME).await;
    let stock = Stock::Seats(Seats::Names(["1A".into()].into()));
    let block = Block { stock, legs: Span::Whole, note: Note::default() };
    assert_eq!(rig.ask(1, CommandBody::Block(block)).await.code(), "OK");
    unload(&rig).await;
    assert_eq!(rig.handle.count().await.active, 0);
    assert_eq!(candidates(&rig, &filter("", "", &[HoldState::Blocked]), "").await, ["trip"]);
    assert!(candidates(&rig, &filter("", "", &[HoldState::Sold]), "").await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_trip_that_never_leaves_memory_drops_its_former_buyers() {
    let rig = Rig::new(DEADLINE).await;
    assert!(is_held(&rig.ask(1, sale("1A", "first", "order")).await));
    rig.ask(2, confirm(hold_id(1))).await;
    for number in 100..400 {
        let buyer = BuyerId::new(&format!("buyer-{number}")).unwrap();
        let transfer = Manage::Transfer(Transfer::new(hold_id(1), buyer));
        assert_eq!(rig.ask(number, transfer.into()).await.code(), "OK");
    }
    assert_eq!(candidates(&rig, &filter("first", "", &[]), "").await, ["trip"]);
    // The outcomes of the transfers leave the trip, which then has far more keys than ids.
    let before = Timestamp::from_unix_ms(2_000_000);
    assert_eq!(rig.ask(3, CommandBody::Forget { before }).await.code(), "OK");
    assert!(candidates(&rig, &filter("first", "", &[]), "").await.is_empty());
    assert_eq!(candidates(&rig, &filter("buyer-399", "order", &[]), "").await, ["trip"]);
}

#[tokio::test(start_paused = true)]
async fn a_damaged_trip_matches_only_its_own_buyers_until_a_command_is_skipped() {
    let rig = Rig::new(IDLE_TIME).await;
    assert!(is_held(&rig.ask(1, sale("1A", "ann", "")).await));
    rig.ask(2, confirm(hold_id(1))).await;
    unload(&rig).await;
    crate::discards::damage(&rig).await;
    let read = async || rig.handle.read_in_search(TripId::new("trip").unwrap(), |_| ()).await;
    assert!(read().await.is_err());
    rig.snapshots.note_failed_repair();
    assert_eq!(read().await, Err(ReadFailure::TripDamaged));
    assert_eq!(candidates(&rig, &filter("ann", "", &[]), "").await, ["trip"]);
    assert!(candidates(&rig, &filter("bob", "", &[]), "").await.is_empty());

    // The replica cannot tell for whom a command is that it has skipped.
    let other = Rig::new(DEADLINE).await;
    assert!(is_held(&other.ask(3, sale("1B", "bob", "")).await));
    let payload = other.log.newest.lock().clone();
    let index = rig.log.entries.fetch_add(1, Ordering::SeqCst) + 1;
    rig.handle.machine().apply(vec![Committed { index, payload }]).await.unwrap();
    assert_eq!(candidates(&rig, &filter("bob", "", &[]), "").await, ["trip"]);
}
