//! Fare classes, selection rules and split seats, through the command line and the SDK.

use client_sdk::ids::TripId;
use client_sdk::pb::Code;
use client_sdk::{Event, FeedStart, Hold, SetClass, SetClasses, TripReplica};

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn classes_limit_holds_and_waitlist_offers() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout compartment-coach.json --stops A,B,C
        class set t Saver --limit 2
        hold t --best 3 --cheapest | 4 | class Saver has only 2 left | !available
        class set t Flex
        hold t 5A 5B --cheapest --id #1 | 0 | class Saver
        hold t 5A 5B --cheapest --id #1 | 0 | class Saver | replayed
        hold t 6A --class Saver | 4 | next open class: Flex
        hold t 6A --class Gold | 3 | class list
        hold t --best 1 --cheapest | 0 | class Flex
        waitlist join t --class Saver --id #2 | 0 | waiting | class Saver
        class set t Saver --limit 5 --legs 1..2
        class list t | 0 | Saver all | no 2, 5 on 1..2 2 0
        class list t --legs 1..2 | 0 | 5 on 1..2 2 3
        release t #1
        waitlist show t #2 | 0 | state held | class Saver
        class set t Saver --opens-at 2099-01-01T00:00:00Z
        trip show t | 0 | 5 on 1..2 1 0 2099-01-01T00:00:00Z
        hold t 8A --class Saver | 4
        hold t 8A --class Saver --override-rules | 0 | class Saver
        class set t Saver --opens-at none --unlimited
        hold t 8B --class Saver
        holds t | 0 | Saver | Flex
        class remove t Flex
        class remove t Flex | 3
        feed tail --no-follow | 0 | class Saver",
    );
    let client = &operator.client;
    let trip = TripId::new("t").unwrap();
    client.set_class(SetClass::new(&trip, "Flex").rank(9).limit(4)).await.unwrap();
    let version = client.set_class(SetClass::new(&trip, "Saver").limit(0)).await.unwrap().version;
    let error = client.hold(Hold::seats(&trip, ["8C"]).fare_class("Saver")).await.unwrap_err();
    assert_eq!(error.code(), Code::ClassClosed);
    assert_eq!(error.refusal().unwrap().next_class.as_deref(), Some("Flex"));

    let mut from_feed = TripReplica::default();
    let mut from_snapshot = TripReplica::default();
    let mut feed = client.tail_feed(FeedStart::Oldest).await.unwrap();
    while from_feed.version() < version {
        for change in &feed.next().await.unwrap().changes {
            from_feed.apply_feed(change).unwrap();
        }
    }
    let snapshot = client.trip(&trip, client_sdk::TripView::with_seats()).await.unwrap();
    from_snapshot.apply(&Event::Snapshot(snapshot.into())).unwrap();
    let limits = Vec::from_iter(from_feed.classes().iter().map(|it| (it.name.as_str(), it.limit)));
    assert_eq!(limits, [("Saver", Some(0)), ("Flex", Some(4))]);
    assert_eq!(from_feed.classes(), from_snapshot.classes());
    for replica in [from_feed, from_snapshot] {
        assert_eq!(replica.seat(4).unwrap().unit, 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn selection_rules_outlast_updates_and_a_split_booking_is_one_passenger() {
    let operator = Operator::start().await;
    operator.script(
        "layout lint compartment-coach.json | 0 | 2 units
        trip open t --layout compartment-coach.json --whole-units --no-single-gaps
        trip update t --max-per-hold 9
        trip show t | 0 | units are sold whole; no single gaps
        hold t 1A | 4 | nearest valid choice: 1A 1B 2A 2B
        hold t 5B | 4 | nearest valid choice
        hold t 5B --override-rules
        trip update t --whole-units=false
        trip show t | 0 | no single gaps | !sold whole
        trip open s --layout compartment-coach.json --stops Ulm,Bonn,Kiel
        hold s 1A 1B 2A 2B 3A 3B
        hold s 4A --legs 1..2
        hold s 4B --legs 0..1
        hold s --best 1 --zone Compartment | 4 | --split allows
        class set s Saver
        hold s --best 1 --zone Compartment --split --cheapest --id #1 | 0 | seats 4A | change to 4B at Bonn
        confirm s #1 | 0 | 4A on 0..1, 4B on 1..2
        lookup s #1 | 0 | change to 4B at Bonn
        holds s | 0 | segment of
        trip manifest s | 0 | bookings 1 | places 1 | 4A Ulm Kiel | change to 4B at Bonn
        trip manifest s --legs 1..2 | 0 | bookings 1 | 4A Ulm Kiel | change to 4B at Bonn
        trip manifest s --csv | 0 | 4A; change to 4B at Bonn | hold_id,class | ,\"Saver\"
        trip swap-vehicle s --layout coach-50.json --dry-run | 0 | 4A from Ulm to Bonn; 4B from Bonn to Kiel no place
        trip swap-vehicle s --layout ~/renamed.txt --map-zone Compartment=Standard --dry-run | 0 | (segment of | each segment
        swap s #1 --give 4A --take 5A | 4
        cancel s #1
        trip manifest s | 0 | bookings 0",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn classes_close_and_count_what_a_seller_can_hold() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json --stops A,B,C --no-single-gaps
        class apply t ../classes.json
        class apply t coach-50.json | 2 | class apply --help
        class close t saver gold | 3 | no fare class gold
        class close t saver standard
        class open t standard --legs 0..1
        class list t | 0 | 6, closed 0 0 | 4, closed on 1..2 0 0
        hold t 1A 1B --class standard | 4 | class standard is closed | next open class: flex
        hold t 1A 1B --cheapest --legs 0..1 --id #1 | 0 | class standard
        swap t #1 --give 1A --take 1C | 4 | --override-rules
        swap t #1 --give 1A --take 1C --override-rules
        channel set t agent 5A 5B
        trip availability t --channel agent --seats | 0 | Standard 2 | none 0 2 | seats 5A 5B
        trip availability t --class standard --legs 0..1 | 0 | Standard 8
        trip availability t --class saver --seats | 0 | Standard 0 | seats none
        trip availability t --channel web | 4 | no channel web",
    );
    let client = &operator.client;
    let trip = TripId::new("t").unwrap();
    let read = async || client.trip(&trip, Default::default()).await.unwrap().classes;
    let before = read().await;
    operator.script("class apply t ../classes.json --replace");
    assert_ne!(read().await, before);
    client.set_classes(SetClasses::copy(&trip, &before)).await.unwrap();
    assert_eq!(read().await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_season_sells_the_zone_that_every_date_can_sell() {
    let operator = Operator::start().await;
    let dir = tempfile::tempdir().unwrap();
    let layout = dir.path().join("hall.json");
    let rows = r#"[{"row": 1, "pattern": "AB", "zone": "Stalls"},
        {"row": 2, "pattern": "ABCD", "zone": "Circle"}]"#;
    let zones = r#"[{"name": "Stalls"}, {"name": "Circle"}]"#;
    std::fs::write(&layout, format!(r#"{{"name": "Hall", "zones": {zones}, "rows": {rows}}}"#))
        .unwrap();
    let layout = layout.display();
    operator.script(&format!(
        "trip open a --layout {layout}
        trip open b --layout {layout}
        season set s --trips a,b
        channel set a agent --zone Stalls --quota 2
        season show s --seats | 0 | Stalls 2 0 | Circle 4 4 | !1A
        season hold s --best 2 | 0 | 2A | !1A
        channel remove a agent
        class set a saver --zone Circle --limit 1
        class set b saver
        season show s --class saver --seats | 0 | Stalls 2 0 | Circle 4 1 | free seats 2C 2D
        season hold s --best 1 --class saver | 0 | 2C
        season hold s --best 1 --class saver | 4 | trip a: | class saver"
    ));
}
