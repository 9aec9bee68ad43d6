//! Who gets which places.

use std::time::Duration;

use actors::seat_map::{Attributes, MAX_PAUSE_MS};
use proto::pb::{self, Code, HoldState, LeftReason};
use tokio::time::sleep;

use super::{Railway, Vehicle, new_seats, onto, outcomes, party, riding, seats, singles};
use crate::calls::{id, names};

const NO_ROOM: Result<&str, LeftReason> = Err(LeftReason::NoRoom);

/// 450 parties of one to four, in the seats up to `S900`.
fn full_train() -> Vec<pb::BookingToLoad> {
    let mut free = (1..=900).map(|number| format!("S{number}"));
    let sizes = [1, 2, 1, 4, 1, 3].into_iter().cycle();
    let rides = [(0, 3), (0, 2), (1, 3), (0, 3), (0, 3)].into_iter().cycle();
    let booking = |((number, size), (from, to))| {
        let seats = free.by_ref().take(size).collect();
        riding(from, to, pb::BookingToLoad { seats, ..party(number, &[]) })
    };
    (1..=450).zip(sizes).zip(rides).map(booking).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_train_moves_to_three_that_the_public_is_buying() {
    let railway = Railway::start().await;
    let Railway { cluster, .. } = &railway;
    let targets = ["second", "third", "fourth"];
    railway.strand("first", seats(900), full_train()).await;
    for (hour, trip) in (1..).zip(targets) {
        railway.open(trip, 60 * hour, seats(900)).await;
        // Four parties leave 340 seats, with gaps in every row.
        let group = |number: u32| {
            let own = (1..=900).filter(|seat| seat % 45 < 28 && seat % 4 == number);
            let seats = own.map(|seat| format!("S{seat}")).collect();
            pb::BookingToLoad { seats, ..party(1_000 + u128::from(number), &[]) }
        };
        railway.book(trip, (0..4).map(group)).await;
    }

    // Whenever it buys, the public leaves 310 seats on each train.
    let public = async |trip: &str| {
        for number in 2_000..2_030 {
            let request = pb::HoldBestRequest {
                trip_id: trip.into(),
                hold_id: id(number),
                quantity: 1,
                ..Default::default()
            };
            match rpc!(cluster, Inventory.hold_best, request).map_err(|why| why.code()) {
                Ok(_) | Err(Code::InsufficientStock) => {}
                Err(Code::Overloaded) => sleep(Duration::from_millis(20)).await,
                Err(code) => panic!("{code:?}"),
            }
        }
    };
    let buying = futures::future::join_all(targets.map(public));
    let (response, _) = tokio::join!(railway.rebook("first", &targets), buying);
    assert!(outcomes(&response).iter().all(Result::is_ok), "{:?}", outcomes(&response));
    assert_eq!((response.bookings.len(), response.remaining), (450, 0));
    assert_eq!(railway.assert_moved("first", &targets, 450).await, 900);

    for trip in targets {
        let holds = railway.holds(trip).await;
        let (moved, others): (Vec<_>, Vec<_>) = holds.iter().partition(|it| it.exchange.is_some());
        let fences = moved.iter().map(|hold| hold.fence);
        let taking = fences.clone().min().unwrap()..fences.max().unwrap();
        // A stalled machine can miss the renewals of the pause, but not its first period.
        let paused_until_ms =
            others.iter().map(|it| it.granted_at_ms).min().unwrap() + MAX_PAUSE_MS;
        for hold in others.iter().filter(|hold| hold.granted_at_ms < paused_until_ms) {
            assert!(!taking.contains(&hold.fence), "{trip} was on sale: {hold:?}");
        }
        for new in moved {
            let listed = response.bookings.iter().find(|it| it.new_hold_id == new.hold_id).unwrap();
            assert_eq!((listed.to_trip_id.as_str(), new_seats(listed)), (trip, &new.seats[..]));
            assert_eq!(
                (&listed.reference, listed.quantity),
                (&new.reference, new.seats.len() as u32)
            );
        }
    }
    assert_eq!(railway.rebook("first", &targets).await, pb::RebookResponse::default());
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dry_run_shows_the_moves_and_a_repeat_makes_the_rest() {
    let railway = Railway::start().await;
    let entitlements = Attributes::WOMEN_ONLY.bits();
    let pair = pb::BookingToLoad { entitlements, ..party(2, &["S2", "S3"]) };
    railway.strand("a", seats(8), [party(1, &["S1"]), pair, party(3, &["S4", "S5"])]).await;
    railway.open("late", 120, seats(2)).await;
    railway.open("next", 30, seats(1)).await;

    let dry_run = pb::RebookRequest { dry_run: true, ..onto("a", &["late", "next"]) };
    let plan = railway.try_rebook(dry_run).await.unwrap();
    assert_eq!(outcomes(&plan), [Ok("next"), Ok("late"), NO_ROOM]);
    let pair = &plan.bookings[1];
    assert_eq!((pair.quantity, new_seats(pair)), (2, &names(&["S1", "S2"])[..]));
    assert_eq!((pair.from_stop.as_str(), pair.to_stop.as_str()), ("Ash", "Dale"));
    assert_eq!((pair.departure_ms, pair.arrival_ms), (railway.minute(120), railway.minute(300)));
    assert_eq!(pair.later_by_ms, Some(120 * 60_000));
    assert_eq!((railway.holds("a").await.len(), railway.holds("late").await.len()), (3, 0));

    let mut done = railway.rebook("a", &["late", "next"]).await;
    let new_id = done.bookings[1].new_hold_id.clone();
    done.bookings.iter_mut().for_each(|booking| booking.new_hold_id.clear());
    assert_eq!(done, plan);
    let new = railway.lookup("late", &new_id).await;
    assert_eq!((new.buyer_id.as_str(), new.reference.as_str()), ("buyer-2", "order-2"));
    assert_eq!(new.entitlements, entitlements);
    let old = railway.lookup("a", &id(2)).await;
    assert_eq!(old.state(), HoldState::Cancelled);
    assert_eq!(old.exchange.unwrap().replaced_by[0].hold_id, new_id);

    assert_eq!(outcomes(&railway.rebook("a", &["late", "next"]).await), [NO_ROOM]);
    railway.open("extra", 200, seats(2)).await;
    assert_eq!(outcomes(&railway.rebook("a", &["late", "extra"]).await), [Ok("extra")]);
    assert_eq!(railway.assert_moved("a", &["next", "late", "extra"], 3).await, 5);
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sale_rules_do_not_apply_but_blocks_and_channels_do() {
    let railway = Railway::start().await;
    let Railway { cluster, .. } = &railway;
    let saver = pb::BookingToLoad { fare_class: "saver".into(), ..party(1, &["S1", "S2"]) };
    let of_agent = pb::BookingToLoad { channel: "agent".into(), ..party(3, &["S8"]) };
    let class = |trip: &str, limit| pb::SetClassRequest {
        trip_id: trip.into(),
        command_id: id(90),
        name: "saver".into(),
        limit: Some(limit),
        ..Default::default()
    };
    let channel = |trip: &str, seat| pb::SetChannelRequest {
        trip_id: trip.into(),
        command_id: id(91),
        channel: Some(pb::Channel {
            name: "agent".into(),
            seats: names(&[seat]),
            ..Default::default()
        }),
        if_names: 0,
    };
    railway.open("a", 0, seats(8)).await;
    rpc!(cluster, Management.set_class, class("a", 2)).unwrap();
    rpc!(cluster, Management.set_channel, channel("a", "S8")).unwrap();
    railway.book("a", [saver, party(2, &["S3"]), of_agent]).await;
    railway.cancel("a").await;

    let rules =
        pb::SaleRules { max_seats_per_buyer: 1, max_seats_per_hold: 1, ..Default::default() };
    railway
        .open_as(pb::OpenTripRequest { rules: Some(rules), ..railway.train("b", 60, seats(4)) })
        .await;
    rpc!(cluster, Management.set_class, class("b", 0)).unwrap();
    rpc!(cluster, Management.set_channel, channel("b", "S1")).unwrap();
    let trip_id = || "b".to_owned();
    let seats = names(&["S2"]);
    let block =
        pb::BlockRequest { trip_id: trip_id(), command_id: id(92), seats, ..Default::default() };
    rpc!(cluster, Inventory.block, block).unwrap();
    let action = pb::SaleAction::Close.into();
    let close = pb::SetSaleRequest { trip_id: trip_id(), command_id: id(93), action };
    rpc!(cluster, Inventory.set_sale, close).unwrap();

    let response = railway.rebook("a", &["b"]).await;
    assert_eq!(outcomes(&response), [Ok("b"), NO_ROOM, Ok("b")]);
    let saver = railway.lookup("b", &response.bookings[0].new_hold_id).await;
    assert_eq!((saver.seats, saver.fare_class.as_str()), (names(&["S3", "S4"]), "saver"));
    let of_agent = railway.lookup("b", &response.bookings[2].new_hold_id).await;
    assert_eq!((of_agent.seats, of_agent.channel.as_str()), (names(&["S1"]), "agent"));
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn needs_come_first_and_then_the_zone_that_was_sold() {
    let railway = Railway::start().await;
    let with_wheelchair = |standard, wheelchair| Vehicle { wheelchair, ..seats(standard) };

    // The youngest booking has the need, and takes the ordinary seat that the oldest could use.
    let bookings = [party(1, &["S1"]), party(2, &["S2", "W1"]), party(3, &["W2"])];
    railway.strand("a", with_wheelchair(2, 2), bookings).await;
    railway.open("a-steps", 30, Vehicle { standing: 9, ..seats(0) }).await;
    railway.open("a-ramp", 60, with_wheelchair(1, 1)).await;
    let response = railway.rebook("a", &["a-steps", "a-ramp"]).await;
    assert_eq!(outcomes(&response), [Ok("a-steps"), Ok("a-ramp"), NO_ROOM]);
    assert_eq!(new_seats(&response.bookings[1]), ["S1", "W1"]);
    let standing = railway.lookup("a-steps", &response.bookings[0].new_hold_id).await;
    assert_eq!((standing.zone.as_str(), standing.quantity), ("Deck", 1));
    assert_eq!(response.bookings[0].other_zones, ["Deck"]);

    // First class waits for a later train. The second such booking then gets what is left.
    let vehicle = Vehicle { first: 2, standing: 2, ..seats(1) };
    let on_deck = pb::BookingToLoad { zone: "Deck".into(), quantity: 2, ..party(4, &[]) };
    let bookings = [party(1, &["F1"]), party(2, &["F2"]), party(3, &["S1"]), on_deck];
    railway.strand("b", vehicle, bookings).await;
    railway.open("b-next", 30, Vehicle { standing: 1, ..seats(4) }).await;
    railway.open("b-late", 60, Vehicle { first: 1, ..seats(0) }).await;
    let response = railway.rebook("b", &["b-next", "b-late"]).await;
    assert_eq!(outcomes(&response), [Ok("b-late"), Ok("b-next"), Ok("b-next"), Ok("b-next")]);
    let other_zones = Vec::from_iter(response.bookings.iter().map(|it| it.other_zones.join(",")));
    assert_eq!(other_zones, ["", "Standard", "", "Standard"]);
    assert_eq!(new_seats(&response.bookings[3]).len(), 2, "a party does not half stand");

    // A party is spread over zones rather than left, and a spare accessible seat is used.
    railway.strand("c", seats(4), [party(1, &["S1", "S2", "S3"])]).await;
    railway.open("c-next", 30, Vehicle { first: 1, ..with_wheelchair(1, 1) }).await;
    let response = railway.rebook("c", &["c-next"]).await;
    assert_eq!(new_seats(&response.bookings[0]), ["S1", "W1", "F1"]);

    // A seat that needs an entitlement is not given to somebody who had a similar one without.
    let women_only = |mut train: pb::OpenTripRequest| {
        let place = &mut train.layout.as_mut().unwrap().rows[0].places[0];
        place.attributes = Attributes::WOMEN_ONLY.bits();
        train
    };
    railway.open_as(women_only(railway.train("d", 0, seats(1)))).await;
    railway.book("d", singles(1)).await;
    railway.cancel("d").await;
    let entitlements = Attributes::WOMEN_ONLY.bits();
    let rules = Some(pb::SaleRules { entitlements, ..Default::default() });
    let strict = pb::OpenTripRequest { rules, ..railway.train("d-next", 30, seats(2)) };
    railway.open_as(women_only(strict)).await;
    assert_eq!(new_seats(&railway.rebook("d", &["d-next"]).await.bookings[0]), ["S2"]);
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn age_gives_way_if_another_order_leaves_fewer_behind() {
    let railway = Railway::start().await;
    // By age, the single passenger would take one of the only two seats that the pair can use.
    railway.strand("a", seats(3), [party(1, &["S1"]), party(2, &["S2", "S3"])]).await;
    railway.open("a-next", 30, seats(2)).await;
    railway.open("a-late", 60, seats(1)).await;
    let response = railway.rebook("a", &["a-next", "a-late"]).await;
    assert_eq!(outcomes(&response), [Ok("a-late"), Ok("a-next")]);

    // By age, the two short rides would share a seat, and the longer ones would need two more.
    let bookings = [
        riding(0, 1, party(1, &["S1"])),
        riding(2, 3, party(2, &["S2"])),
        riding(0, 2, party(3, &["S2"])),
        riding(1, 3, party(4, &["S1"])),
    ];
    railway.strand("b", seats(2), bookings).await;
    railway.open("b-next", 30, seats(1)).await;
    railway.open("b-late", 60, seats(1)).await;
    railway.rebook("b", &["b-next", "b-late"]).await;
    assert_eq!(railway.assert_moved("b", &["b-next", "b-late"], 4).await, 4);

    // If no order helps, the oldest go.
    railway.strand("c", seats(3), singles(3)).await;
    railway.open("c-next", 30, seats(2)).await;
    let response = railway.rebook("c", &["c-next"]).await;
    assert_eq!(outcomes(&response), [Ok("c-next"), Ok("c-next"), NO_ROOM]);
    railway.stop().await;
}
