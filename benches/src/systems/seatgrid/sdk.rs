//! A client that calls `Client::hold` with seat names, as a Rust service would.

use std::io;
use std::time::Duration;

use client_sdk::ids::{BuyerId, HoldId, Legs, TripId};
use client_sdk::pb::Code;
use client_sdk::{Cancel, Client, Confirm, Error, Hold, Release, TripView, new_hold_id};

use super::{seat_name, trip};
use crate::lane::{Answer, Lane};
use crate::seller::{Action, Order, Seller};
use crate::systems::calls::Calls;
use crate::workload::{SeatRequest, Step};

/// A task that awaits several calls on a shared client.
pub(crate) struct SdkLane {
    client: Client,
    epoch: u32,
    /// The latest hold id of each token.
    holds: Vec<HoldId>,
    calls: Calls<(u32, Answer)>,
}

impl SdkLane {
    /// Creates a lane with up to `depth` calls in flight.
    pub(super) fn new(client: &Client, epoch: u32, depth: u32) -> Self {
        let holds = (0..depth).map(|_| new_hold_id()).collect();
        Self { client: client.clone(), epoch, holds, calls: Calls::new() }
    }
}

impl Lane for SdkLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let client = self.client.clone();
        let trip = trip(self.epoch, ask.trip);
        let id = &mut self.holds[token as usize];
        match ask.step {
            Step::Hold => {
                let hold = hold(&trip, ask);
                *id = hold.id;
                let call = async move { (token, answer(client.hold(hold).await, Answer::Held)) };
                self.calls.push(call);
            }
            Step::Confirm => {
                let end = Confirm::new(&trip, *id);
                let call = async move { (token, answer(client.confirm(end).await, Answer::Ended)) };
                self.calls.push(call);
            }
            Step::Release => {
                let end = Release::new(&trip, *id);
                let call = async move { (token, answer(client.release(end).await, Answer::Ended)) };
                self.calls.push(call);
            }
        }
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        self.calls.finished(|answer| into.push(answer)).await;
        Ok(())
    }
}

/// A shared client for the trips of one inventory.
pub(crate) struct SdkSeller {
    pub(super) client: Client,
    pub(super) epoch: u32,
}

impl Seller for SdkSeller {
    async fn read(&self, number: u32) -> io::Result<()> {
        let read = self.client.trip(&trip(self.epoch, number), TripView::default()).await;
        read.map(drop).map_err(io::Error::other)
    }

    async fn change(&self, action: Action, Order { id, ask }: Order) -> io::Result<Answer> {
        let client = &self.client;
        let trip = trip(self.epoch, ask.trip);
        Ok(match action {
            Action::Hold => {
                answer(client.hold(Hold { id, ..hold(&trip, &ask) }).await, Answer::Held)
            }
            Action::Confirm => answer(client.confirm(Confirm::new(&trip, id)).await, Answer::Ended),
            Action::Release => answer(client.release(Release::new(&trip, id)).await, Answer::Ended),
            Action::Cancel => answer(client.cancel(Cancel::all(&trip, id)).await, Answer::Ended),
        })
    }
}

fn hold(trip: &TripId, ask: &SeatRequest) -> Hold {
    let buyer = BuyerId::new(itoa::Buffer::new().format(ask.buyer));
    let mut hold = Hold::seats(trip, ask.seats().map(seat_name))
        .buyer(buyer.expect("a number is a buyer id"))
        .ttl(Duration::from_secs(ask.ttl_s.into()));
    hold.legs = ask.legs().and_then(|it| Legs::new(*it.start(), *it.end() + 1).ok());
    hold
}

fn answer<T>(result: Result<T, Error>, success: Answer) -> Answer {
    match result {
        Ok(_) => success,
        Err(Error::Refused(refusal)) if refusal.code == Code::SeatTaken => Answer::Taken,
        Err(_) => Answer::Failed,
    }
}
