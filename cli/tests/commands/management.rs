//! Changing trips that are on sale, and listing their bookings.

use client_sdk::ids::TripId;
use client_sdk::{Event, SeatMapView, pb};
use futures::TryStreamExt as _;

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn stops_close_at_departure_and_follow_a_delay() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json --stops A,B,C --departure A=2020-01-01T10:00Z
        hold t 1A --id #1
        trip update t --departure B=2090-01-01T10:00Z --close-offset -5m
        trip show t | 0 | open (boarding from B) | stops close 5m before departure
        hold t 3A -o json | 4 | SALE_CLOSED
        hold t 3A --legs 1..2
        trip update t --delay 20m --delay-from B --id #2
        trip update t --delay 20m --delay-from B --id #2 | 4 | has run
        trip update t --stops A,X,B,C --max-per-buyer 2
        trip show t | 0 | 0 A 2020-01-01T10:00:00Z 1 X 2 B 2090-01-01T10:20:00Z | stops close
        lookup t #1 | 0 | legs 0..3
        trip update t --stops A,X,C | 4 | --dry-run
        trip update t --stops A,X,Bonn,C --rename-stops --departure 2=2020-01-01T11:00Z
        trip show t | 0 | closed (departed)
        trip update t --close-at-departure=false
        trip show t | 0 | sale open | at most 2 per buyer
        trip update t --reset-rules
        trip show t | 0 | !rules
        trip update t --arrival Z=2090-01-01T10:00Z | 2 | no stop named | 2 Bonn
        trip update t | 2 | nothing to change",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn capacity_changes_keep_bookings() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout hall-1000.json
        hold t --zone Standing --quantity 4
        trip update t --capacity Standing=3 | 4
        trip update t --capacity Standing=3 --dry-run | 0 | 4 × Standing does not fit
        trip update t --capacity Standing=20 --archive-after 2d --id #1
        trip update t --capacity Standing=20 --archive-after 2d --id #1 | 0 | replayed
        trip show t | 0 | Standing 20 16 4 | archived 48h after
        trip update t --delay 5m | 2 | no times",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vehicle_swap_is_previewed_and_then_applied() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json
        hold t 1A
        hold t 9A 9B --id #1
        confirm t #1
        trip swap-vehicle t --layout minibus.txt --dry-run | 0 | kept 1 moved 1 | --if-version 4
        trip swap-vehicle t --layout minibus.txt --if-version 3 | 4 | the trip has changed
        trip swap-vehicle t --layout minibus.txt --if-version 4 | 0 | moved 1
        lookup t #1 | 0 | confirmed | !9A
        trip swap-vehicle t --layout hall-1000.json | 4 | --force
        trip swap-vehicle t --layout hall-1000.json --force | 0 | ended 2",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn channels_and_entitlements_restrict_seats() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json --entitlements accessible --companion-needs-accessible
        hold t 2A | 4 | --entitled
        hold t 2B | 4
        hold t 2A 2B --entitled accessible --id #1
        confirm t #1
        channel set t box 2A | 4 | seatgrid holds t | !--force
        channel set t box 5A 5B
        channel set t agent --zone Standard --quota 3 --release-at 2090-01-01T00:00Z
        hold t 5A | 4 | --channel
        hold t 5A --channel box
        channel list t | 0 | box 1 never 5A 5B | agent 0 2090-01-01T00:00:00Z 3 × Standard
        channel remove t box
        channel remove t box | 3
        hold t 5B
        sale close t
        transfer t #1 --to bo | 4
        transfer t #1 --to bo --entitled accessible
        lookup t #1 | 0 | buyer bo | entitled accessible",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn bookings_are_listed_and_exported() {
    let operator = Operator::start().await;
    operator.script(
        r##"trip open t --layout coach-50.json --stops A,B,C
        trip open u --layout minibus.txt
        hold t 1A 1B --buyer =1+1 --reference 007 --legs 1..2 --id #1
        confirm t #1
        hold t 3A --buyer ann
        hold u 4A --buyer ann
        holds t --state confirmed | 0 | 1A 1B | !3A
        holds t --reference 007 | 0 | 1A 1B | !3A
        holds t --legs 0..1 | 0 | 3A | !1A
        holds t --limit 1 | 0 | see --limit
        holds t --limit 2 | 0 | !see --limit
        holds --buyer ann | 0 | 3A | 4A | !1A
        trip manifest t | 0 | places 2 | 1A 1B B C =1+1 007 | !3A
        trip manifest t --csv | 0 | ,2,"B","C","'=1+1","'007",
        trip manifest t --legs 0..1 -o json | 0 | "bookings":[]
        trip manifest missing | 3"##,
    );
    let request = pb::ListHoldsRequest { page_size: 1, ..Default::default() };
    let holds: Vec<_> = operator.client.list_holds(request).try_collect().await.unwrap();
    assert_eq!(Vec::from_iter(holds.iter().map(|hold| &hold.trip_id)), ["t", "t", "u"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_follows_a_trip_that_is_removed_and_reopened() {
    let operator = Operator::start().await;
    operator.script("trip open t --layout coach-50.json");
    let mut watch = operator.client.watch(&TripId::new("t").unwrap(), 0);
    let mut view = SeatMapView::default();
    view.apply(&watch.next().await.unwrap()).unwrap();
    operator.script(
        "hold t 9A --id #1
        confirm t #1
        trip swap-vehicle t --layout minibus.txt
        trip delete t | 4 | --force
        trip archive t | 4
        trip cancel t | 0 | ended 1
        trip show t | 0 | closed (trip cancelled)
        trip delete t --id #2
        trip show t | 3
        trip open t --layout coach-50.json
        trip delete t --id #2 | 0 | replayed",
    );
    while !view.is_removed() {
        view.apply(&watch.next().await.unwrap()).unwrap();
    }
    assert!(view.is_cancelled());
    assert_eq!(view.count(pb::SeatState::Free), 15);
    assert!(matches!(watch.next().await.unwrap(), Event::Snapshot(trip) if trip.version == 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_channel_keeps_its_release_time_when_it_gets_other_seats() {
    Operator::start().await.script(
        "trip open t --layout coach-50.json
        channel set t agent 1A --release-at 2090-01-01T10:00:00Z
        channel set t agent 1A 1B
        channel list t | 0 | 2090-01-01T10:00:00Z",
    );
}
