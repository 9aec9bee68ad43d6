//! A client that calls `Client::hold` with seat names, as a Rust service would.

use std::io;
use std::time::Duration;

use client_sdk::ids::{BuyerId, HoldId, Legs};
use client_sdk::pb::Code;
use client_sdk::{Client, Confirm, Error, Hold, Release, new_hold_id};

use super::{seat_name, trip};
use crate::lane::{Answer, Lane};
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
        let (client, trip) = (self.client.clone(), trip(self.epoch, ask.trip));
        let id = &mut self.holds[token as usize];
        match ask.step {
            Step::Hold => {
                let buyer = BuyerId::new(itoa::Buffer::new().format(ask.buyer));
                let mut hold = Hold::seats(&trip, ask.seats().map(seat_name))
                    .buyer(buyer.expect("a number is a buyer id"))
                    .ttl(Duration::from_secs(ask.ttl_s.into()));
                hold.legs = ask.legs().and_then(|it| Legs::new(*it.start(), *it.end() + 1).ok());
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

fn answer<T>(result: Result<T, Error>, success: Answer) -> Answer {
    match result {
        Ok(_) => success,
        Err(Error::Refused(refusal)) if refusal.code == Code::SeatTaken => Answer::Taken,
        Err(_) => Answer::Failed,
    }
}
