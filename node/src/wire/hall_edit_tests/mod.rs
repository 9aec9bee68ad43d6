//! Generated hall edits move no buyer whose seat remains.
//!
//! Each hall is exported as a file and read by the SDK. The oracle is the identity that the
//! generator gave each seat, so it shares nothing with the matching of seats.

mod hall;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use actors::ids::{BuyerId, HoldId, LogIndex, LogPosition, SeatNo, Timestamp};
use actors::seat_map::{
    Block, Channel, ClusterVersion, Command, CommandBody, Confirm, Hold, Manage, Note, Open, Rules,
    SeatMap, Seats, Span, Stock, invariants,
};
use proto::pb;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use seatgrid_client_sdk::layout::LayoutDocument;

use self::hall::Edit::*;
use self::hall::{Edit, Hall};
use super::{layout, manage};

const SEEDS: u64 = 200;

/// One edit of each list is saved at a time.
const STRUCTURE: [Edit; 6] =
    [RenameSection, RenameRow, InsertSection, InsertRow, DivideSection, RemoveSeat];
const PRESENTATION: [Edit; 4] = [DivideRow, Reprice, Export, MarkAisle];

/// The wire form of a hall's file, and the identity of each of its seats.
fn read(hall: &Hall) -> (pb::Layout, Vec<u32>) {
    let document = LayoutDocument::parse("hall", &hall.file()).unwrap();
    let ids = BTreeMap::from_iter(hall.seats().into_iter().map(|(id, labels)| (labels, id)));
    let plan = document.plan();
    let seats = plan.seats.iter().map(|seat| {
        let row = &plan.rows[seat.row];
        ids[&[&plan.sections[row.section].label, &row.label, &seat.label].map(String::clone)]
    });
    (document.to_wire(), seats.collect())
}

struct Show {
    map: SeatMap,
    /// The identity of each seat.
    ids: Vec<u32>,
    counter: u64,
}

impl Show {
    fn open(hall: &Hall, version: ClusterVersion) -> Self {
        let (wire, ids) = read(hall);
        let stops = layout::stops(Vec::new()).unwrap();
        let (layout, _) = layout::layout(wire).unwrap();
        let open = Arc::new(Open { title: "Gala".into(), stops, layout, rules: Rules::default() });
        let mut map =
            SeatMap::open(Timestamp::default(), position(1), id(1).into(), &open).unwrap();
        map.configure(version.into());
        Self { map, ids, counter: 1 }
    }

    fn apply(&mut self, body: CommandBody) -> HoldId {
        self.counter += 1;
        let command = Command { id: id(self.counter).into(), body };
        self.map.apply(Timestamp::default(), position(self.counter), &command).unwrap();
        id(self.counter)
    }

    /// Gives about a third of the seats to bookings, holds, blocks and a channel.
    fn sell(&mut self, rng: &mut StdRng) {
        let names = Vec::from_iter(self.map.layout().seats().iter().map(|seat| seat.name.clone()));
        let mut channel = Channel::default();
        for party in names.chunks(rng.random_range(2..5)) {
            let seats = Seats::Names(party.iter().cloned().collect());
            let legs = Span::Whole;
            match rng.random_range(0..15) {
                kind @ 0..3 => {
                    let buyer = BuyerId::default();
                    let hold =
                        self.apply(CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms: 0 }));
                    if kind > 0 {
                        self.apply(CommandBody::Confirm(Confirm { hold, fence: None, late: None }));
                    }
                }
                3 => {
                    let stock = Stock::Seats(seats);
                    let note = Note::default();
                    self.apply(CommandBody::Block(Block { stock, legs, note }));
                }
                4 => channel.seats.extend(party.iter().map(ToString::to_string)),
                _ => {}
            }
        }
        if !channel.seats.is_empty() {
            channel.name = "press".into();
            self.apply(Manage::SetChannel(channel).into());
        }
    }

    /// The identities of each owner's seats. The channel has no id.
    fn owners(&self) -> BTreeMap<Option<HoldId>, BTreeSet<u32>> {
        let ids = |seats: &[SeatNo]| seats.iter().map(|seat| self.ids[seat.index()]).collect();
        let holds = self.map.view().live().into_iter();
        let channels = self.map.channels().map(|(channel, _)| {
            let seats = channel.seats.iter().map(|name| self.map.layout().find_seat(name).unwrap());
            (None, ids(&Vec::from_iter(seats)))
        });
        holds.map(|hold| (Some(hold.id), ids(hold.places.seats()))).chain(channels).collect()
    }

    fn change(&mut self, hall: &Hall, keep_seats: Option<bool>) {
        let (layout, ids) = read(hall);
        let wire = pb::TripUpdate { layout: Some(layout), keep_seats, ..Default::default() };
        let mut update = manage::update(Some(wire)).unwrap();
        update.force = true;
        self.apply(Manage::Update(Box::new(update)).into());
        invariants::check(&self.map).unwrap();
        self.ids = ids;
    }
}

fn id(number: u64) -> HoldId {
    HoldId::from_u128(number.into()).unwrap()
}

fn position(index: u64) -> LogPosition {
    LogPosition::new(LogIndex::new(index), 0)
}

/// Describes the first owner that loses a seat which still exists.
fn run(seed: u64, version: ClusterVersion) -> Result<(), String> {
    let rng = &mut StdRng::seed_from_u64(seed);
    let mut hall = Hall::random(rng);
    let mut show = Show::open(&hall, version);
    show.sell(rng);
    for _ in 0..4 {
        let before = show.owners();
        let old = hall.clone();
        let edits = [&STRUCTURE[..], &PRESENTATION].map(|all| all[rng.random_range(0..all.len())]);
        edits.iter().for_each(|&edit| hall.edit(edit, rng));
        // Only the seller can tell that seats with a new label and a new zone are the same.
        let is_unrecognizable =
            matches!(edits, [RenameSection | RenameRow | DivideSection, Reprice]);
        show.change(&hall, (is_unrecognizable || rng.random()).then_some(true));
        let after = show.owners();
        let existing = BTreeSet::from_iter(show.ids.iter().copied());
        for (owner, seats) in before {
            let remaining = &seats & &existing;
            // A party ends if its zone has no replacement for a seat.
            if !after.get(&owner).map_or(remaining != seats, |now| now.is_superset(&remaining)) {
                let old = old.file();
                let new = hall.file();
                let now = after.get(&owner);
                return Err(format!("seed {seed}, {edits:?}: {seats:?} to {now:?}\n{old}\n{new}"));
            }
        }
    }
    Ok(())
}

#[test]
fn generated_hall_edits_move_no_buyer_whose_seat_remains() {
    if let Err(failure) = (0..SEEDS).try_for_each(|seed| run(seed, ClusterVersion::LATEST)) {
        panic!("{failure}");
    }
}

#[test]
fn the_generated_edits_move_buyers_under_cluster_version_5() {
    assert!((0..SEEDS).any(|seed| run(seed, ClusterVersion::V5).is_err()));
}
