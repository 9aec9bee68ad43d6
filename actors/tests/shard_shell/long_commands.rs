//! Long work does not stop the other shards.

use std::cell::Cell;
use std::sync::Arc;

use seatgrid_actors::request::NEVER;
use seatgrid_actors::seat_map::{CommandBody, Layout, Manage, Open, SeatSpec, Update};

use super::rig::*;

fn arena() -> Open {
    let mut spec = trip().layout.spec().clone();
    let seat = |n: u32| SeatSpec { name: n.to_string().into(), ..spec.seats[0].clone() };
    spec.seats = (0..20_000).map(seat).collect();
    Open { layout: Arc::new(Layout::new(spec).unwrap()), ..trip() }
}

/// If the command kept the only worker, the other shard could answer only between its few steps.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn another_shard_answers_during_a_vehicle_swap() {
    let busy = Rig::new(DEADLINE).await;
    let other = Rig::new(DEADLINE).await;
    let open = arena();
    let mut spec = open.layout.spec().clone();
    spec.seats.reverse();
    let layouts = [Arc::new(Layout::new(spec).unwrap()), Arc::clone(&open.layout)];
    busy.ask_trip("arena", NEVER, 1, CommandBody::Open(open.into())).await;
    assert!(is_held(&other.hold(1, "1A").await));

    let mut swaps = (2..).zip(layouts.into_iter().cycle());
    testkit::until("the other shard answers meanwhile", async || {
        let (id, layout) = swaps.next().unwrap();
        let is_done = Cell::new(false);
        let mut update = Box::<Update>::default();
        update.layout = Some(layout);
        let swap = async {
            let swapped = busy.ask_trip("arena", NEVER, id, Manage::Update(update).into()).await;
            assert_eq!(swapped.code(), "OK");
            is_done.set(true);
        };
        let mut answers = 0;
        let keep_asking = async {
            while !is_done.get() {
                assert!(is_taken(&other.hold(2, "1A").await));
                answers += u32::from(busy.log.is_applying());
            }
        };
        tokio::join!(swap, keep_asking);
        answers >= 10
    })
    .await;
}
