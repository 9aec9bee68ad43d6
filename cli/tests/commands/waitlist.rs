//! Waitlists, through the command line and the SDK.

use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{Event, HoldBest, JoinWaitlist, LeaveWaitlist, SetChannel, WaitlistStatus};
use testkit::DEADLINE;

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn freed_places_go_to_the_first_party_that_they_fit() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout hall-1000.json --stops A,B,C
        trip update t --capacity Standing=3
        hold t --zone Standing --quantity 3 --id #1
        confirm t #1
        waitlist join t --zone Standing --quantity 2 --buyer ann --id #2 | 0 | waiting | position 1
        waitlist join t --zone Standing --buyer bob --legs 1..2 --id #3 | 0 | position 2
        waitlist join t --zone Standing --buyer bob --legs 1..2 --id #3 | 0 | position 2
        waitlist join t --zone Standing --buyer cy --id #3 | 4 | a retry must repeat
        waitlist join t --zone Lawn | 3 | no zone Lawn
        waitlist list t | 0 | 2 × Standing 0..2 ann | 1 × Standing 1..2 bob
        waitlist list t --buyer bob | 0 | bob | !ann
        cancel t #1 --quantity 1
        waitlist show t #3 | 0 | state held | buyer bob
        hold t --zone Standing --quantity 1 | 4
        confirm t #3
        waitlist leave t #3 | 4
        waitlist leave t #2 | 0 | left the waitlist
        waitlist show t #2 | 3 | not on the waitlist
        waitlist join t --quantity 2 --id #4 | 0 | state held
        waitlist leave t #4 | 0 | offer released
        feed tail --no-follow | 0 | waitlist-joined | waitlist-offered",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_channel_release_makes_offers_without_a_command_and_after_a_restart() {
    let mut operator = Operator::start().await;
    operator.script("trip open t --layout hall-1000.json\ntrip update t --capacity Standing=1");
    let client = operator.client.clone();
    let trip = TripId::new("t").unwrap();
    let channel = |release_at_ms| {
        let name = "agent".into();
        let zone = "Standing".into();
        let channel = pb::Channel { name, zone, quota: 1, release_at_ms, ..Default::default() };
        SetChannel::new(&trip, channel)
    };
    client.set_channel(channel(0)).await.unwrap();
    let joins = [(); 3].map(|()| JoinWaitlist::new(HoldBest::new(&trip, 1).zone("Standing")));
    for (position, join) in (1..).zip(&joins) {
        let joined = client.join_waitlist(join.clone()).await.unwrap();
        assert_eq!(joined.queue_position, Some(position));
    }
    client.leave_waitlist(LeaveWaitlist::new(&trip, joins[0].hold.id)).await.unwrap();
    operator.script("cluster snapshot");
    operator.cluster.restart(Duration::ZERO).await;

    let retried = client.join_waitlist(joins[0].clone()).await;
    assert_eq!(retried.unwrap_err().code(), Code::UnknownHold);
    let mut list =
        pb::ListWaitlistRequest { trip_id: "t".into(), page_size: 1, ..Default::default() };
    for position in 1..=2 {
        let page = client.list_waitlist_page(list.clone()).await.unwrap();
        assert_eq!((page.entries[0].queue_position, page.length), (position, 2));
        list.page_token = page.next_page_token;
    }
    assert!(list.page_token.is_empty());

    let soon_ms = jiff::Timestamp::now().as_millisecond() as u64 + 500;
    client.set_channel(channel(soon_ms)).await.unwrap();
    let mut watch = client.watch(&trip, 0);
    let offer = async {
        loop {
            let _: Event = watch.next().await.unwrap();
            let status = client.waitlist_status(&trip, joins[1].hold.id).await.unwrap();
            if let WaitlistStatus::Offered(hold) = status {
                return hold;
            }
        }
    };
    let offer = tokio::time::timeout(DEADLINE, offer).await.unwrap();
    assert!(offer.granted_at_ms >= soon_ms && offer.quantity == 1);
}
