//! Fare classes on real nodes.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures::future::join_all;
use proto::ids::TripId;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use proto::ring::shard_of;
use testkit::{DEADLINE, until};

use crate::calls::{Inventory, TRIP, id, now_ms};
use crate::support::Cluster;

impl Cluster {
    async fn set_class(&self, name: &str, request: pb::SetClassRequest) -> Result<(), Problem> {
        let name = name.to_owned();
        let command_id = id(rand::random());
        rpc!(self, Management.set_class, pb::SetClassRequest { name, command_id, ..request })
            .map(drop)
    }

    /// The name, used places and available places of each class.
    async fn classes(&self) -> Vec<(String, u32, u32)> {
        let classes = self.trip(TRIP).await.classes.into_iter();
        classes.map(|class| (class.name, class.used, class.available)).collect()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_class_of_ten_sells_ten_seats_to_1000_buyers_through_a_failover() {
    let mut cluster = Cluster::start().await.with_coach().await;
    cluster.set_class("saver", request!(SetClassRequest { limit: Some(10) })).await.unwrap();
    cluster.set_class("flex", request!(SetClassRequest {})).await.unwrap();
    cluster.wait_until_led().await;
    let leader = cluster.leader_of(TRIP).await;
    let channel = cluster.channel(leader % 3 + 1).await;
    let answered = AtomicU32::new(0);
    let buy = async |buyer: u128| {
        let request = request!(HoldBestRequest {
            hold_id: id(buyer),
            quantity: 1,
            fare_class: "saver".into()
        });
        // Most buyers arrive while the leader changes.
        tokio::time::sleep(Duration::from_millis(buyer.min(200) as u64)).await;
        let outcome = loop {
            let mut request = tonic::Request::new(request.clone());
            proto::metadata::mark_resent(request.metadata_mut());
            let outcome = Inventory::new(channel.clone()).hold_best(request).await;
            match outcome.map_err(|status| Problem::from_status(&status)) {
                Err(why) if why.code >= Code::Overloaded as i32 => {}
                outcome => break outcome,
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        };
        answered.fetch_add(1, Ordering::Relaxed);
        outcome
    };
    let failover = async {
        until("the sale begins", async || answered.load(Ordering::Relaxed) > 0).await;
        cluster.stop_node(leader).await;
    };
    let sale = tokio::time::timeout(2 * DEADLINE, join_all((1..=1_000).map(buy)));
    let (outcomes, ()) = tokio::join!(sale, failover);
    let mut seats = std::collections::BTreeSet::new();
    for outcome in outcomes.unwrap() {
        match outcome.map(|response| response.into_inner().held.unwrap()) {
            Ok(held) => assert!(held.fare_class == "saver" && seats.insert(held.seats)),
            Err(why) => assert_eq!((why.code(), &*why.next_class), (Code::ClassClosed, "flex")),
        }
    }
    assert_eq!(seats.len(), 10);
    assert_eq!(cluster.classes().await, [("saver".into(), 10, 0), ("flex".into(), 0, 40)]);

    cluster.start_node(leader).await;
    cluster.snapshot(&[leader % 3 + 1]).await;
    cluster.restart(Duration::ZERO).await;
    assert_eq!(cluster.classes().await[0], ("saver".into(), 10, 0));
    classes_reach_replies_reads_and_the_feed(&cluster).await;
    cluster.audit().await;
    cluster.stop().await;
}

async fn classes_reach_replies_reads_and_the_feed(cluster: &Cluster) {
    let of_seat = |hold: u128, seat: u32, class: &str| {
        let seat_numbers = vec![seat];
        let fare_class = class.to_owned();
        request!(HoldRequest { hold_id: id(hold), seat_numbers, fare_class })
    };
    let trip = cluster.trip(TRIP).await;
    let free = trip.seats.iter().filter(|seat| seat.state() == pb::SeatState::Free);
    let free = Vec::from_iter(free.map(|seat| seat.number));
    let Reply::Problem(closed) =
        cluster.pipelined(Command::Hold(of_seat(2_001, free[0], "saver"))).await
    else {
        panic!("the class is sold out")
    };
    assert_eq!((closed.code(), closed.requested, closed.available), (Code::ClassClosed, 1, 0));
    let cheapest = pb::HoldRequest { cheapest_class: true, ..of_seat(2_002, free[0], "") };
    let staff = pb::HoldRequest { override_rules: true, ..of_seat(2_003, free[1], "saver") };
    for (request, class) in [(cheapest, "flex"), (staff, "saver")] {
        let reply = cluster.pipelined(Command::Hold(request)).await;
        assert!(matches!(&reply, Reply::Held(held) if held.fare_class == class), "{reply:?}");
    }
    assert_eq!(cluster.lookup(2_002).await.fare_class, "flex");
    let unknown = rpc!(cluster, Inventory.hold, of_seat(2_004, free[2], "first")).unwrap_err();
    assert_eq!(unknown.code(), Code::UnknownClass);

    let join = request!(JoinWaitlistRequest {
        hold_id: id(2_005),
        quantity: 1,
        fare_class: "saver".into()
    });
    assert_eq!(rpc!(cluster, Waitlist.join_waitlist, join).unwrap().queue_position, 1);
    let waiting = rpc!(cluster, Waitlist.list_waitlist, request!(ListWaitlistRequest {})).unwrap();
    assert_eq!(waiting.entries[0].fare_class, "saver");

    let legs = Some(pb::Legs { from: 1, to: 2 });
    let opens_at_ms = Some(now_ms() + 1_000);
    let late = request!(SetClassRequest { limit: Some(3), legs, opens_at_ms });
    cluster.set_class("late", late).await.unwrap();
    until("the class opens without a command", async || cluster.classes().await[2].2 == 3).await;
    let no_legs = request!(SetClassRequest { limit: Some(3), legs: Some(pb::Legs::default()) });
    assert_eq!(cluster.set_class("late", no_legs).await.unwrap_err().code(), Code::InvalidLegs);

    let shard = shard_of(&TripId::new(TRIP).unwrap(), 3).get();
    let read = pb::ReadFeedRequest { shard, ..Default::default() };
    let leader = cluster.leader_of(TRIP).await;
    let changes = rpc!(cluster, Feed.read_feed, read, [leader]).unwrap().changes;
    assert_eq!(changes.iter().filter(|change| change.fare_class == "flex").count(), 1);
    let definition = changes.into_iter().rev().find_map(|change| change.definition).unwrap();
    assert_eq!(definition.classes[2].leg_limits, [pb::LegLimit { leg: 1, limit: 3 }]);
}
