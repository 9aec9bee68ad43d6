//! A deletion and a forced vehicle swap are undone while other trips sell. The test counts the
//! bookings itself, from the replies that it got and the plans that were printed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use client_sdk::{Cancel, Client, Confirm, HoldBest};
use futures::TryStreamExt as _;
use serde_json::Value;
use testkit::blocking::until;
use tokio::runtime::Runtime;

use super::{Site, TRIPS};

/// Books and cancels on one trip, and remembers what the cluster has acknowledged.
struct Seller<'a> {
    runtime: &'a Runtime,
    client: &'a Client,
    trip: TripId,
    /// The seats of each booking that it has not cancelled.
    booked: BTreeMap<HoldId, BTreeSet<String>>,
}

impl Seller<'_> {
    fn book(&mut self, seats: u32) -> HoldId {
        let held = self.runtime.block_on(self.client.hold_best(HoldBest::new(&self.trip, seats)));
        let held = held.unwrap();
        self.runtime.block_on(self.client.confirm(Confirm::new(&self.trip, held.hold))).unwrap();
        self.booked.insert(held.hold, held.seats.into_iter().collect());
        held.hold
    }

    fn book_pairs(&mut self, count: usize) {
        for _ in 0..count {
            self.book(2);
        }
    }

    /// Cancels a booking that is live in the cluster, and returns its id.
    fn cancel_one(&mut self) -> HoldId {
        let id = *self.sold().keys().next().unwrap();
        self.runtime.block_on(self.client.cancel(Cancel::all(&self.trip, id))).unwrap();
        self.booked.remove(&id).unwrap();
        id
    }

    fn keep_selling(&mut self, is_done: &AtomicBool, sales: &AtomicUsize) {
        while !is_done.load(Ordering::SeqCst) {
            self.book(1);
            sales.fetch_add(1, Ordering::SeqCst);
            if self.booked.len() > 20 {
                self.cancel_one();
            }
        }
    }

    /// Takes over the seats that the plan has announced. Only a listed loss ends a booking.
    fn accept(&mut self, plan: &Value) {
        for item in plan["items"].as_array().unwrap() {
            let id: HoldId = item["hold"].as_str().unwrap().parse().unwrap();
            if item["loss"] == true {
                self.booked.remove(&id).unwrap();
            } else if let Some(seats) = self.booked.get_mut(&id) {
                let announced: BTreeSet<String> =
                    serde_json::from_value(item["to"].clone()).unwrap();
                assert_eq!(announced.len(), seats.len(), "{item}");
                assert!(announced == *seats || item["conflict"] == true, "{item}");
                *seats = announced;
            }
        }
    }

    fn sold(&self) -> BTreeMap<HoldId, BTreeSet<String>> {
        let request = pb::ListHoldsRequest { trip_id: self.trip.to_string(), ..Default::default() };
        let holds: Vec<_> =
            self.runtime.block_on(self.client.list_holds(request).try_collect()).unwrap();
        assert!(holds.iter().all(|hold| hold.state() == HoldState::Confirmed));
        let seats = |it: pb::GetHoldResponse| {
            (HoldId::from_slice(&it.hold_id).unwrap(), it.seats.into_iter().collect())
        };
        holds.into_iter().map(seats).collect()
    }

    fn assert_count(&self) {
        assert_eq!(self.sold(), self.booked, "{}", self.trip);
        let seats = Vec::from_iter(self.booked.values().flatten());
        assert_eq!(BTreeSet::from_iter(&seats).len(), seats.len(), "a seat was sold twice");
    }
}

/// Ends the other sellers also if the test panics.
struct Finish<'a>(&'a AtomicBool);

impl Drop for Finish<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::SeqCst);
    }
}

/// Applies exactly the plan of a dry run.
fn restore(site: &Site, seller: &mut Seller<'_>) -> Value {
    let command = format!("trip restore {} --from copy --prefer earlier", seller.trip);
    let plan = site.run(&format!("{command} --dry-run"));
    site.run(&format!("{command} --force --plan {}", plan["plan_id"].as_str().unwrap()));
    seller.accept(&plan);
    plan
}

/// The trip is opened again, and sells the same seats to other buyers.
fn delete_and_sell_on(site: &Site, seller: &mut Seller<'_>) {
    seller.book_pairs(4);
    seller.cancel_one();
    site.run(&format!("trip delete {} --force", seller.trip));
    site.run(&format!("trip open {} --layout samples/layouts/coach-50.json", seller.trip));
    seller.book_pairs(14);
    seller.cancel_one();
}

/// The minibus has room for less than half of the bookings.
fn swap_and_sell_on(site: &Site, seller: &mut Seller<'_>) {
    seller.book_pairs(6);
    let swap = "--layout samples/layouts/minibus.txt --force";
    site.run(&format!("trip swap-vehicle {} {swap}", seller.trip));
    // Seven pairs fit, and an eighth is kept with the last seat.
    let sold = seller.sold();
    assert_eq!((sold.len(), sold.values().flatten().count()), (8, 15));
    seller.cancel_one();
    seller.cancel_one();
    seller.book(2);
    seller.book(1);
}

#[test]
fn no_seat_is_sold_twice_and_no_booking_is_missing_that_the_plan_did_not_list() {
    let (site, _node) = Site::source(&[1]);
    let runtime = Runtime::new().unwrap();
    let client = runtime.block_on(site.client());
    let mut sellers = TRIPS.map(|trip| Seller {
        runtime: &runtime,
        client: &client,
        trip: TripId::new(trip).unwrap(),
        booked: BTreeMap::new(),
    });
    let [deleted, swapped, others @ ..] = &mut sellers;
    let is_done = AtomicBool::new(false);
    let sales = AtomicUsize::new(0);
    thread::scope(|scope| {
        let _finish = Finish(&is_done);
        for other in others {
            scope.spawn(|| other.keep_selling(&is_done, &sales));
        }
        deleted.book_pairs(10);
        swapped.book_pairs(10);
        site.run("backup create copy");
        delete_and_sell_on(&site, deleted);
        swap_and_sell_on(&site, swapped);
        let before = sales.load(Ordering::SeqCst);
        // 13 earlier and 13 later pairs are one too many for 50 seats.
        assert_eq!(restore(&site, deleted)["losses"], 1);
        assert_eq!(restore(&site, swapped)["losses"], 0);
        until("sales on the other trips", || sales.load(Ordering::SeqCst) > before);
        deleted.cancel_one();
        deleted.book(2);
        swapped.book(2);
    });
    assert_eq!([0, 1].map(|index| sellers[index].booked.len()), [25, 17]);
    sellers.iter().for_each(Seller::assert_count);
    assert_eq!(site.run("check")["verdict"], "clean");
}
