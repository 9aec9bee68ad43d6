//! The CPU time of each command and read at the documented limits, as Markdown tables.
//!
//! `cargo bench -p seatgrid-actors --bench limits [SECTION…]`

#![allow(clippy::unwrap_used)]

#[path = "../tests/seat_map/venue.rs"]
mod venue;

use std::hint::black_box;
use std::sync::Arc;
use std::time::Duration;

use proto::ids::{SeatNo, Timestamp, ZoneNo};
use rustix::time::{ClockId, clock_gettime};
use seatgrid_actors::seat_map::limits::*;
use seatgrid_actors::seat_map::*;
use venue::*;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const SEATS: u32 = MAX_SEATS as u32;
const LEGS: u16 = MAX_LEGS as u16;
const BATCH: u32 = MAX_BATCH as u32;

/// A case is repeated this often, or until it has used [`ENOUGH`].
const ROUNDS: usize = 7;
const ENOUGH: Duration = Duration::from_millis(200);

fn main() {
    let sections: [(&str, fn()); 14] = [
        ("release", releases),
        ("waitlist", waitlist),
        ("search", searches),
        ("legs", long_trip),
        ("channels", channels),
        ("classes", class_holds),
        ("class-limits", class_limits),
        ("selection", selection),
        ("history", history),
        ("companions", companions),
        ("swap", vehicle_swaps),
        ("displaced", displaced),
        ("stadium", || whole_trip(stadium(), (0..SEATS).map(|seat| hold(&names([seat]))))),
        ("festival", || {
            let festival = Venue::new(with_floor(hall(1, 1, 1), MAX_ZONE_CAPACITY), 1);
            whole_trip(festival, (0..MAX_ZONE_CAPACITY).map(|_| hold("1")));
        }),
    ];
    let wanted: Vec<_> = std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    for (name, run) in sections {
        if wanted.is_empty() || wanted.iter().any(|arg| arg == name) {
            println!("\n| {name} | CPU | Outcome |\n|---|---|---|");
            run();
        }
    }
}

/// Thread CPU time, which excludes the time that other processes run.
fn timed<T>(work: impl FnOnce() -> T) -> Duration {
    let now = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap();
    let start = now();
    black_box(work());
    now() - start
}

fn median(mut round: impl FnMut() -> Duration) -> Duration {
    let mut times = Vec::new();
    while times.len() < ROUNDS && times.iter().sum::<Duration>() < ENOUGH {
        times.push(round());
    }
    times.sort_unstable();
    times[times.len() / 2]
}

/// Measures a command on copies of the trip.
fn command(name: &str, venue: &Venue, body: CommandBody) {
    let mut outcome = "";
    let time = median(|| {
        let mut venue = venue.clone();
        let command = venue.command(body.clone());
        timed(|| outcome = venue.apply(&command).map_or_else(|refusal| refusal.code(), |_| "ok"))
    });
    println!("| {name} | {time:.1?} | {outcome} |");
}

fn batch(name: &str, venue: &mut Venue, part: impl Fn(u32) -> CommandBody) {
    let body = venue.batch((0..BATCH).map(part));
    command(&format!("batch of {BATCH} {name}"), venue, body);
}

fn read<T>(name: &str, work: impl Fn() -> T) {
    println!("| {name} | {:.1?} | |", median(|| timed(&work)));
}

fn stadium() -> Venue {
    Venue::new(hall(SEATS, 200, MAX_ZONES as u32), 1)
}

fn train() -> Venue {
    Venue::new(hall(65_536, 128, 64), LEGS)
}

/// Holds and then releases odd seats. Many commands share a reading of the clock, which takes
/// longer than one of them.
fn hold_and_release(name: &str, mut venue: Venue) {
    const COUNT: u32 = 100;
    let mut holding = Vec::new();
    let releasing = median(|| {
        let holds: Vec<_> = (0..COUNT).map(|n| venue.command(hold(&names([2 * n + 1])))).collect();
        let ends: Vec<_> = holds.iter().map(|one| venue.command(release(one.id.into()))).collect();
        let mut run =
            |all: &[Command]| all.iter().for_each(|one| assert!(venue.apply(one).is_ok()));
        holding.push(timed(|| run(&holds)) / COUNT);
        timed(|| run(&ends))
    }) / COUNT;
    holding.sort_unstable();
    let waiting = venue.map.waitlist().len();
    let holding = holding[holding.len() / 2];
    println!("| {name} | {releasing:.1?} | {waiting} wait; a hold takes {holding:.1?} |");
}

fn releases() {
    for seats in [1000, 50_000] {
        let venue = Venue::new(hall(seats, 100, 1), 1).leave_singles();
        hold_and_release(&format!("{seats} seats"), venue.clone());
        let venue = venue.queue(MAX_WAITLIST_ENTRIES, |_, join| couple(join));
        hold_and_release(&format!("{seats} seats, couples"), venue);
    }
    hold_and_release(
        "1000 seats, 118 legs, 32 channels, all differ",
        mixed_waitlist(118, MAX_WAITLIST_ENTRIES),
    );
    hold_and_release("1000 seats, buyers at their limit", buyers_at_limit(MAX_WAITLIST_ENTRIES));
}

fn waitlist() {
    let mut venue = mixed_waitlist(118, MAX_WAITLIST_ENTRIES);
    let leave = |number| Manage::LeaveWaitlist(entry_id(number)).into();
    command("leave from the middle", &venue, leave(5000));
    command("update the title", &venue, update(|update| update.title = Some("U".into())));
    command("close sales", &venue, CommandBody::CloseSales);
    venue.ok(leave(9999));
    command("join as the last", &venue, join(9999, couple));
    venue.ok(CommandBody::Freeze);
    command("thaw: check every entry", &venue, CommandBody::Thaw);

    for (seats, leg_count) in [(1990, 5), (10_000, 1)] {
        let mut venue = Venue::ranked(hall(seats, 100, 1), vec![2; seats as usize], leg_count);
        let all = venue.ok(block(&names(0..seats)));
        let mut venue = venue.queue(MAX_WAITLIST_ENTRIES, |n, join| {
            let leg = n as u16 % leg_count;
            join.request.quantity = 2;
            join.request.legs = Span::Legs(legs(leg, leg + 1));
        });
        venue.ok(unblock(all, "s0"));
        let name = |what| format!("{} couples, {seats} seats: {what}", venue.map.waitlist().len());
        command(&name("a pair is freed"), &venue, unblock(all, "s1"));
        command(&name("all are freed"), &venue, unblock(all, ""));
        command(&name("singles are freed"), &venue, unblock(all, &names((2..seats).step_by(2))));
    }
}

fn searches() {
    let zones = MAX_ZONES as u32;
    let ranks = (0..SEATS).map(|seat| 50_001 - (seat / 4) as u16).collect();
    let venues = [
        ("1024 zones", stadium()),
        ("best ranks last", Venue::ranked(hall(SEATS, 200, 1), ranks, 1)),
        ("only singles", Venue::new(hall(SEATS, 200, 1), 1).leave_singles()),
        ("one row", Venue::new(hall(SEATS, MAX_SEATS, 1), 1)),
        ("one row, 1024 zones", Venue::new(hall(SEATS, MAX_SEATS, zones), 1)),
    ];
    for (name, mut venue) in venues {
        let party = |size| best(size, Attributes::WINDOW);
        command(&format!("{name}: best 2"), &venue, party(2));
        command(&format!("{name}: best 100"), &venue, party(MAX_BEST_QUANTITY));
        if venue.map.layout().rows().len() > 1 {
            batch("of the same", &mut venue, |_| party(MAX_BEST_QUANTITY));
        }
    }
    let mut small = Venue::new(hall(20_000, 200, 1), 1).leave_singles();
    batch("best 100, 20,000 seats, only singles", &mut small, |_| best(100, Attributes::NONE));
    let join = join(0, |join| join.request.zone = Some(ZoneRef::Name("zöne".into())));
    command("unknown zone", &stadium(), join);
    read("validate and open the largest trip", stadium);
}

fn long_trip() {
    let mut venue = train();
    let group = |number: u32| names(number * 1000..(number + 1) * 1000);
    let held = venue.ok(hold(&group(64)));
    command("hold 1,000 seats", &venue, hold(&group(0)));
    command("hold 1,000 taken seats", &venue, hold(&group(64)));
    batch("holds of 1,000 seats", &mut venue, |number| hold(&group(number)));
    let CommandBody::HoldBest(mut short) = best(2, Attributes::WINDOW) else { unreachable!() };
    short.legs = Span::Legs(legs(500, 501));
    command("best 2 on one leg", &venue, CommandBody::HoldBest(short));
    command("extend", &venue, CommandBody::Extend(Extend { hold: held, ttl_ms: HOUR_MS }));
    command("begin payment", &venue, pay(held, 0));
    command("release", &venue, release(held));
    command("confirm", &venue, confirm(held));
    venue.ok(confirm(held));
    command("swap", &venue, swap(held, &group(64), &group(0)));
    command("transfer", &venue, transfer(held, "bob"));
    command("cancel", &venue, cancel(held, ""));
    command("block 10,000 seats", &venue, block(&names(0..10_000)));
    let blocked = venue.ok(block(&names(0..10_000)));
    command("unblock", &venue, unblock(blocked, ""));
    command("freeze", &venue, CommandBody::Freeze);
    let mut detour = route(LEGS);
    detour[500].name = "detour".into();
    command("replace one of 1,025 stops", &venue, update(|update| update.stops = Some(detour)));
    read("audit", || invariants::check(&venue.map).unwrap());
    for leg in (0..LEGS - 1).rev() {
        venue.ok(hold_on(&group(20), leg, leg + 1));
    }
    let last = hold_on(&group(20), LEGS - 1, LEGS);
    command("hold 1,000 seats that have 1,023 owners each", &venue, last);
    command("the same, refused", &venue, hold(&group(20)));
    command(
        "change a default rule of that trip",
        &venue,
        rules(|rules, _| rules.ttl_default_ms += 1),
    );
    command("cancel that trip", &venue, Manage::CancelTrip.into());
}

fn channels() {
    for (name, mut venue) in [("1024 legs", train()), ("1024 zones", stadium())] {
        let share = venue.map.layout().seats().len() as u32 / 33;
        let set = |number| nth_channel(number, &names((0..share).map(|seat| seat * 33 + number)));
        for number in 0..MAX_CHANNELS as u32 {
            venue.ok(set(number));
        }
        command(&format!("{name}: set a channel"), &venue, set(0));
        command("best 2", &venue, best(2, Attributes::WINDOW));
        command("hold 1,000 seats", &venue, hold(&names((0..1000).map(|seat| seat * 33 + 32))));
        command("update the title", &venue, update(|update| update.title = Some("U".into())));
        command("swap the vehicle", &venue, vehicle(renamed(venue.map.layout().spec().clone())));
        read("list channels", || venue.map.channels().map(|(_, used)| used).sum::<u32>());
    }
}

/// Holds with a fare class beside plain ones, on a train with four nested classes. The kinds take
/// turns, so that a change of load affects them alike.
fn class_holds() {
    const COUNT: u32 = 2000;
    type Kind = (&'static str, fn(CommandBody) -> CommandBody);
    type Request = (&'static str, fn(u32) -> CommandBody);
    let kinds: [Kind; 4] = [
        ("plain", |hold| hold),
        ("with a reference", |hold| with(hold, |options| options.reference = "order".into())),
        ("with a named class", |hold| in_class("c1", hold)),
        ("with the cheapest class", cheapest),
    ];
    let mut train = Venue::new(hall(COUNT, 20, 1), 12);
    for number in 0..4 {
        train.ok(class(&format!("c{number}"), COUNT / 2, |new| new.nested = Some(true)));
    }
    let requests: [Request; 2] =
        [("hold", |seat| hold(&names([seat]))), ("best 1", |_| best(1, Attributes::NONE))];
    for (request, body) in requests {
        let round = |(_, kind): Kind| {
            let mut venue = train.clone();
            let holds: Vec<_> = (0..COUNT).map(|seat| venue.command(kind(body(seat)))).collect();
            timed(|| holds.iter().for_each(|one| assert!(venue.apply(one).is_ok()))) / COUNT
        };
        let rounds: Vec<_> = (0..3 * ROUNDS).map(|_| kinds.map(round)).collect();
        let fastest = |kind: usize| rounds.iter().map(|times| times[kind]).min().unwrap();
        for (index, (kind, _)) in kinds.iter().enumerate() {
            let time = fastest(index);
            let ratio = fastest(0).div_duration_f64(fastest(index));
            println!("| {request} {kind} | {time:.2?} | {ratio:.2} of the plain throughput |");
        }
    }
}

fn class_limits() {
    let closed = |mut venue: Venue| {
        for number in 0..MAX_CLASSES {
            let limit = u32::from(number + 1 == MAX_CLASSES) * 100;
            venue.ok(class(&format!("c{number}"), limit, |new| new.nested = Some(true)));
        }
        venue
    };
    for (name, venue) in [("1024 legs", train()), ("1024 zones", stadium())] {
        let mut venue = closed(venue);
        command(&format!("{name}, 256 classes: set a limit"), &venue, class("c0", 1, |_| ()));
        command("hold in a closed class", &venue, in_class("c0", hold("s0")));
        command("best 2 in the cheapest", &venue, cheapest(best(2, Attributes::WINDOW)));
        batch("holds in the cheapest", &mut venue, |seat| cheapest(hold(&names([seat]))));
        read("list classes", || venue.map.fare_classes(venue.now, venue.map.legs()).len());
    }
    let rides = journeys(118);
    for (wanted, name) in [("c0", "a closed class"), ("", "the cheapest class")] {
        let mut venue = closed(Venue::new(hall(1000, 100, 1), 118));
        let held = venue.ok(in_class("c255", hold(&names(0..100))));
        let venue = venue.queue(rides.len(), |n, join| {
            join.request.legs = Span::Legs(rides[n]);
            join.options.fare_class = wanted.into();
            join.options.cheapest_class = wanted.is_empty();
        });
        let name = format!("release while {} wait for {name}", venue.map.waitlist().len());
        command(&name, &venue, release(held));
    }
}

fn selection() {
    let mut singles = Venue::new(hall(SEATS / 3 * 3, 3, 1), 1);
    singles.ok(selection_rules());
    command("gap rule, no choice avoids a gap: hold 2", &singles, hold("s0 s1"));
    command("best 2", &singles, best(2, Attributes::NONE));
    batch("such holds", &mut singles, |row| hold(&names([3 * row, 3 * row + 1])));

    let mut tables = Venue::new(hall(SEATS, 200, 1), 1);
    tables.ok(vehicle_with_units(hall(SEATS, 200, 1), (0..SEATS).map(|n| 1 + n / 4).collect()));
    tables.ok(selection_rules());
    command("only tables of 4: best 99", &tables, best(99, Attributes::NONE));
    command("best 100", &tables, best(100, Attributes::NONE));
    batch("of the same", &mut tables, |_| best(100, Attributes::NONE));

    // Each seat is free on one eighth of the trip.
    let mut venue = train();
    let share = LEGS / MAX_SEGMENTS as u16;
    for (first, part) in (0..65_536).step_by(128).zip((0..MAX_SEGMENTS as u16).cycle()) {
        let seats = names(first..first + 128);
        for (from, to) in [(0, part * share), ((part + 1) * share, LEGS)] {
            if from < to {
                venue.ok(hold_on(&seats, from, to));
            }
        }
    }
    command("1024 legs, 65,536 seats: best 2 with 7 changes", &venue, split(2));
    command("best 100 with 7 changes", &venue, split(100));
}

fn history() {
    let mut venue = Venue::new(hall(1000, 10, 1), 1);
    let expired = venue.ok(hold("s999"));
    venue.now = venue.now.plus_ms(DEFAULT_TTL_MS);
    for revision in 1..MAX_REVISIONS as u64 {
        venue.ok(rules(|rules, _| rules.ttl_default_ms += revision));
    }
    command("the last revision", &venue, rules(|_, _| {}));
    command("late confirm across all revisions", &venue, reacquire(expired));
    let booking = venue.ok(hold(&names(0..100)));
    venue.ok(confirm(booking));
    let mut seats = ["s99", "s100"];
    while venue.run(swap(booking, seats[0], seats[1])).is_ok() {
        seats.reverse();
    }
    for _ in 0..MAX_REMEMBERED / 2 {
        let held = venue.ok(hold("s500"));
        venue.ok(release(held));
    }
    command("cancel with a full history", &venue, cancel(booking, "s0"));
    batch("such cancels", &mut venue, |seat| cancel(booking, &names([seat])));
    batch("holds", &mut venue, |seat| hold(&names([200 + seat])));
    batch("holds, rolled back", &mut venue, |seat| hold(&names([200 + seat % (BATCH - 1)])));
    command("forget every id", &venue, CommandBody::Forget { before: Timestamp::MAX });
    read("history of a booking", || venue.map.history(booking));
    let mut filter = HoldFilter::default();
    filter.states = vec![HoldState::Released];
    read("list released holds", || venue.map.list_holds(&filter, 1000));
}

fn companions() {
    for (name, row_length) in [("one row", MAX_SEATS), ("rows of 200", 200)] {
        let mut spec = hall(SEATS, row_length, 1);
        for (seats, kind) in
            [(0..2000, Attributes::ACCESSIBLE), (4000..6000, Attributes::COMPANION)]
        {
            spec.seats[seats].iter_mut().for_each(|seat| seat.attributes = kind);
        }
        let mut venue = Venue::new(spec, 1);
        venue.ok(rules(|_, policy| policy.companion_needs_accessible = true));
        command(&format!("{name}: best companion seat"), &venue, best(1, Attributes::COMPANION));
        command("hold 500 of each kind", &venue, hold(&names((1500..2000).chain(4000..4500))));
    }
}

/// All cases but the last reseat as many places as [`MAX_RESEAT_WORK`] allows.
fn vehicle_swaps() {
    for (seats, party, row_length) in [(7000, 1, 100), (7000, 2, 1), (SEATS, 1, 200), (SEATS, 2, 1)]
    {
        let mut venue = Venue::new(hall(seats, 100, 1), 1);
        let count = seats.min(MAX_RESEAT_WORK as u32 / seats) / party;
        for number in 0..count {
            venue.ok(hold(&names(number * party..(number + 1) * party)));
        }
        let layout = Layout::ranked(renamed(hall(seats, row_length, 1)), vec![2; seats as usize]);
        let swap = update(|update| update.layout = Some(Arc::new(layout.unwrap())));
        command(
            &format!("{count} parties of {party}, {seats} seats in rows of {row_length}"),
            &venue,
            swap,
        );
    }
    let mut train = Venue::new(hall(1000, 2, 1), 1);
    for party in 0..250 {
        train.ok(hold(&names(party * 4..(party + 1) * 4)));
    }
    command(
        "250 parties of 4, 1000 seats in rows of 2",
        &train,
        vehicle(renamed(hall(1000, 2, 1))),
    );
}

/// A full train of 15 stops loses 30 % of its seats, and gets them back.
fn displaced() {
    const SEATS: u32 = 1000;
    const LEGS: u16 = 14;
    let mut train = Venue::new(hall(SEATS, 4, 1), LEGS);
    let mut bookings = Vec::new();
    for seat in 0..SEATS {
        let change_at = 1 + (seat % 13) as u16;
        for (from, to) in [(0, change_at), (change_at, LEGS)] {
            let booking = train.ok(hold_on(&names([seat]), from, to));
            train.ok(confirm(booking));
            bookings.push(booking);
        }
    }
    let smaller = displacing(&vehicle(hall(SEATS / 10 * 7, 4, 1)));
    command("2,000 bookings on 1,000 seats: swap to 700", &train, smaller.clone());
    train.ok(smaller);
    command("cancel one, whose seat goes to another", &train, cancel(bookings[0], ""));
    command("refuse a hold", &train, best(1, Attributes::NONE));
    read("count the displaced", || train.map.displaced_totals(train.now));
    command("swap back", &train, vehicle(hall(SEATS, 4, 1)));
    command(
        "cancel the trip, and keep the bookings",
        &train,
        cancel_trip_with(|it| it.displace = true),
    );
}

/// Commands and reads on a trip that has a hold for each place.
fn whole_trip(mut venue: Venue, holds: impl Iterator<Item = CommandBody>) {
    let holds: Vec<_> = holds.map(|hold| venue.ok(hold)).collect();
    venue.ok(release(holds[0]));
    let map = &venue.map;
    let legs = venue.map.legs();
    read("states of all seats", || map.view().seats(legs).flatten().count());
    read("free places", || map.view().free(ZoneNo::new(0), legs));
    read("owners of a seat", || map.seat_story(SeatNo::new(0), legs));
    read("list holds", || map.list_holds(&HoldFilter::default(), 1000));
    read("audit", || (invariants::check(map), map.digest()));
    read("encode a snapshot", || codec::encode_head(map));
    let state = codec::encode_state(map);
    read("load it", || codec::decode_state(&state, &|_| Some(map.trip().layout.clone())).unwrap());
    command("set a channel", &venue, channel("s0"));
    command("update the title", &venue, update(|update| update.title = Some("U".into())));
    read("preview an update", || map.preview(&Update::default()).unwrap());
    command("add a stop", &venue, update(|update| update.stops = Some(route(2))));
    command("cancel the trip", &venue, Manage::CancelTrip.into());
    command("archive", &venue, Manage::Delete { archive: true, force: true }.into());
    command("expire all now", &venue, CommandBody::ExpireNow(ExpireNow { hold: None }));
    batch("releases, rolled back", &mut venue, |n| release(holds[(BATCH - 1 - n) as usize]));
    venue.now = venue.now.plus_ms(DEFAULT_TTL_MS);
    command("all expire at once", &venue, CommandBody::Expire);
    let mut settings = EntrySettings::from(ClusterVersion::LATEST);
    settings.outage_ms = 1000;
    venue.map.configure(settings);
    command("credit an outage", &venue, CommandBody::Expire);
}
