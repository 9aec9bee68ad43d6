//! Property test of [`Rewind`].

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;
use proto::ids::{BuyerId, HoldId, Legs, LogIndex, LogPosition, SeatNo, Timestamp, TripId, ZoneNo};

use super::{HoldView, Journal, Rewind, SeatMap};
use crate::seat_map::model::*;

/// Varies the number and names of the seats, zone names, the standing capacity and the stops.
fn definition(n: u32) -> Open {
    let standing = ZoneKind::GeneralAdmission { capacity: 2 + n % 7 };
    let (main, floor) = if n.is_multiple_of(4) { ("Main", "Floor") } else { ("main", "floor") };
    let zones = [(main, ZoneKind::Numbered), (floor, standing)];
    let zones = zones.map(|(name, kind)| ZoneSpec { name: name.into(), kind }).into();
    let numbers = 0..6 + n % 3;
    let seat = |seat| SeatSpec {
        name: format!("S{}", (seat + n) % 10).into(),
        zone: ZoneNo::new(0),
        deck: 0,
        attributes: Attributes::NONE,
    };
    let seats = numbers.clone().map(seat).collect();
    let rows = vec![numbers.map(|seat| Some(SeatNo::new(seat))).collect()];
    let stop = |stop: u32| Stop {
        name: stop.to_string().into(),
        arrives_at: None,
        departs_at: None,
        boarding: true,
        alighting: true,
    };
    Open {
        title: n.to_string().into(),
        stops: (0..5).filter(|&stop| stop != n % 11).map(stop).collect(),
        layout: Arc::new(Layout::new(LayoutSpec { zones, seats, rows }).expect("it is valid")),
        rules: Rules { late: LatePolicy::Reacquire, ..Rules::default() },
    }
}

fn id(number: u64) -> HoldId {
    HoldId::from_u128(number.into()).expect("it is not zero")
}

fn body(map: &SeatMap, index: u64, kind: u8, n: u32) -> CommandBody {
    let known: Vec<_> = (1..index).rev().filter_map(|n| map.view().hold(id(n))).take(4).collect();
    let target = known.get(n as usize % 4);
    let hold = target.map_or(id(1), |hold| hold.id);
    let own = target.and_then(|hold| hold.places.seats().first()).map(|seat| seat.get());
    let seats = |from, count| Seats::Numbers((from..from + count).map(SeatNo::new).collect());
    let part = own.map_or(Part::Quantity(1), |seat| Part::Seats(seats(seat, 1)));
    let legs = Legs::new(n as u16 % 3, n as u16 % 5).map_or(Span::Whole, Span::Legs);
    let buyer = BuyerId::default();
    let zone = ZoneRef::Name("floor".into());
    let ttl_ms = 9_000;
    match kind {
        0..3 => CommandBody::Hold(Hold { buyer, seats: seats(n % 7, 2), legs, ttl_ms }),
        3 => CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity: 2, legs, ttl_ms }),
        4..7 => CommandBody::Confirm(Confirm { hold, fence: None, late: None }),
        7 => CommandBody::BeginPayment(BeginPayment { hold, window_ms: ttl_ms }),
        8 => CommandBody::Release(Release { hold }),
        9 => CommandBody::Cancel(Cancel { hold, part }),
        10 => CommandBody::Swap(Swap {
            hold,
            fence: None,
            give: seats(own.unwrap_or(0), 1),
            take: seats(n % 7, 1),
        }),
        11 => CommandBody::Block(Block {
            stock: Stock::Seats(seats(n % 7, 2)),
            legs,
            note: Note::default(),
        }),
        12 => CommandBody::Unblock(Unblock { block: hold, part }),
        13 => Manage::Transfer(Transfer::new(hold, buyer)).into(),
        14 => {
            let Open { title, stops, layout, .. } = definition(n);
            let title = Some(title);
            let stops = Some(stops);
            let layout = Some(layout);
            let mut update = Update { title, stops, layout, force: true, ..Update::default() };
            if map.has(gate::DISPLACEMENT) {
                update.displace = n % 5 < 3;
                update.shorten_rides = n % 7 < 3;
                let broken =
                    NewBlock { seats: vec![format!("S{}", n % 10)], ..NewBlock::default() };
                update.block = (n % 13 < 4).then_some(broken);
                let standing = OtherZone { sold: String::new(), allowed: "floor".into() };
                update.other_zones.extend((n % 17 < 4).then_some(standing));
            }
            Manage::Update(Box::new(update)).into()
        }
        15 => {
            let part = |k: u32| Command {
                id: id(index * 1000 + u64::from(k)).into(),
                body: body(map, index, (n / k % 13) as u8, n + k),
            };
            CommandBody::Batch(vec![part(1), part(13)])
        }
        17..19 if map.has(gate::EXCHANGES) => {
            let seats = match n % 5 {
                0 => seats(0, 0),
                1 => seats(n % 7, 1),
                _ => seats(own.unwrap_or(0), 2),
            };
            exchange(hold, Hold { buyer, seats, legs, ttl_ms })
        }
        19..22 if map.has(gate::EXCHANGES) => {
            let is_open = |it: &&HoldView| map.view().hold_options(it.id).bundle.is_some();
            let part = known.iter().find(is_open).map_or(hold, |part| part.id);
            let action = match n % 5 {
                0 => BundleAction::Abort { failure: Vec::new(), failed_to_confirm: false },
                1 | 2 => BundleAction::Pin(Some(LatePolicy::Reacquire)),
                _ => BundleAction::Confirm,
            };
            let lead = TripId::new("lead").expect("it is valid");
            Manage::Bundle(BundleStep::new(part, lead, action)).into()
        }
        _ if n < 25 && map.has(gate::DISPLACEMENT) => {
            Manage::CancelTripWith(Cancellation { displace: true, ..Cancellation::default() })
                .into()
        }
        _ if n < 50 => Manage::CancelTrip.into(),
        _ if n < 200 => CommandBody::Freeze,
        _ => CommandBody::Thaw,
    }
}

/// Makes a hold the part of an exchange that replaces the booking.
fn exchange(booking: HoldId, hold: Hold) -> CommandBody {
    let end = Replacement { hold: booking.as_bytes().to_vec(), ..Replacement::default() };
    let exchange =
        Exchange { new_trips: vec!["lead".into()], ends: vec![end], ..Exchange::default() };
    let mark = BundleMark { lead_trip: "lead".into(), ..BundleMark::default() };
    let options = HoldOptions {
        bundle: Some(mark.into()),
        exchange: Some(exchange.into()),
        ..HoldOptions::default()
    };
    CommandBody::Hold(hold).with_options(options).expect("they are valid for a hold")
}

fn shown(map: &SeatMap) -> impl PartialEq + std::fmt::Debug + use<> {
    let live = map.view().live().into_iter();
    let owners: BTreeMap<_, _> =
        live.map(|hold| (hold.id, (hold.state, hold.legs, hold.places))).collect();
    let flags = (map.version, map.frozen, map.closed, map.cancelled);
    (Arc::clone(&map.open), flags, owners, map.counters.cells().to_vec())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..Default::default() })]

    #[test]
    fn undoing_changes_reproduces_every_earlier_state(
        steps in prop::collection::vec((0..22_u8, 0..1000_u32), 1..60),
    ) {
        check(&steps, ClusterVersion::V3);
        check(&steps, ClusterVersion::V4);
        check(&steps, ClusterVersion::V8);
    }
}

fn check(steps: &[(u8, u32)], version: ClusterVersion) {
    let mut map = SeatMap::empty(Arc::new(definition(5)), id(1).into());
    map.configure(version.into());
    map.journal = Journal::with_feed(4);
    let mut states = Vec::new();
    let mut layouts = Vec::new();
    for (index, &(kind, n)) in (2..).zip(steps) {
        layouts.push(Arc::clone(&map.open.layout));
        states.push((map.version, shown(&map)));
        let body = body(&map, index, kind, n);
        let guarded = map.names_id().and_then(|names| body.clone().if_names(names).ok());
        let command = Command { id: id(index).into(), body: guarded.unwrap_or(body) };
        let at = Timestamp::from_unix_ms(index * 1000);
        let _ = map.apply(at, LogPosition::new(LogIndex::new(index), 0), &command);
    }
    let find = |digest| layouts.iter().find(|layout| layout.digest() == digest).cloned();
    let changes = Vec::from_iter((0..map.journal.next_number()).map(|number| {
        let stored = map.journal.pinned(number).stored();
        let detail = ChangeDetail::load(stored.class_before(), &stored.replaced, &find);
        (stored.load().unwrap().0, detail.unwrap())
    }));
    for (version, expected) in states {
        let mut rewind = Rewind::new(&map);
        for (change, detail) in changes[version as usize..].iter().rev() {
            assert_eq!(rewind.undo(change, detail), Some(()), "{change:?}");
        }
        assert_eq!(shown(&rewind.finish()), expected);
    }
}
