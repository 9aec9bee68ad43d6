//! A dispatcher that takes coaches through their day: it sells rides, and then delays a coach,
//! corrects its progress, replaces it or ends it early, while it leaves one stop after another.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::{BuyerId, Legs, Timestamp, TripId};
use actors::seat_map::{
    Adjacent, Attributes, Cancel, Command, CommandBody, Conditions, Confirm, Grant, HoldBest,
    HoldOptions, HoldQuantity, Manage, Part, Refusal, Reply, Span, StopDetails, TripGuard,
    TripPolicy, Update, ZoneRef,
};

use super::call::Client;
use crate::oracle::Called;
use crate::trips::{LEGS, RIDE_PREFIX, STANDING, coach, vehicle};

/// The planned time of a leg.
const LEG_MS: u64 = 2_000;

/// The steps before departure, which all sell, and those of the ride.
const SALES: usize = 10;
const STEPS: usize = 30;

const MAX_PAUSE_MS: u64 = 700;

/// Sends random commands. The invariants check their outcomes.
pub(crate) struct Dispatcher {
    client: Client,
    trip: TripId,
    /// The commands and grants of the present ride.
    sent: Vec<Command>,
    grants: Vec<Grant>,
    /// The planned departure from the first stop, in log time.
    departure_ms: u64,
}

impl Dispatcher {
    pub(crate) fn new(client: Client) -> Self {
        Self { client, trip: ride(0), sent: Vec::new(), grants: Vec::new(), departure_ms: 0 }
    }

    /// Works while `open` returns true.
    pub(crate) async fn run(mut self, open: impl Fn() -> bool) {
        for step in (0..).take_while(|_| open()) {
            match step % (SALES + STEPS) {
                0 => self.begin(step).await,
                1..SALES => self.sell().await,
                SALES => self.set_timetable().await,
                _ => self.step().await,
            }
        }
    }

    async fn begin(&mut self, number: usize) {
        self.trip = ride(number);
        self.sent.clear();
        self.grants.clear();
        self.open().await;
    }

    async fn open(&mut self) {
        let mut policy = TripPolicy::default();
        policy.close_at_departure = true;
        // This coach has no limit for buyers, and lets late confirms reacquire their seats.
        self.call(Manage::Open(Arc::new(coach(2)), policy).into()).await;
    }

    async fn step(&mut self) {
        tokio::time::sleep(Duration::from_millis(self.below(MAX_PAUSE_MS))).await;
        let mut update = Update::default();
        update.force = self.below(3) > 0;
        match self.below(40) {
            0..10 => return self.sell().await,
            10..14 => return self.retry().await,
            14..17 => return self.revisit_hold().await,
            17..21 => self.delay(&mut update),
            21..25 => update.departed_stops = Some(self.below(u64::from(LEGS) + 2) as u32),
            25..28 => {
                let stop_count = 2 + self.below(u64::from(LEGS) - 1) as usize;
                self.set_stops(&mut update, stop_count);
                update.shorten_rides = true;
            }
            28..30 => update.capacities = vec![("standing".into(), 1 + self.below(4) as u32)],
            30..39 => {
                let first = self.below(3) as u32;
                update.layout = Some(vehicle(first..first + 1 + self.below(2) as u32));
            }
            _ => {
                self.call(Manage::CancelNotDeparted(TripGuard::default()).into()).await;
                return;
            }
        }
        self.call(Manage::Update(Box::new(update)).into()).await;
    }

    /// Lets the coach leave soon. Only a grant tells the log time, which clock faults move.
    async fn set_timetable(&mut self) {
        let Some(grant) = self.grants.last() else { return };
        self.departure_ms = grant.expires_at.as_unix_ms().saturating_sub(2 * LEG_MS);
        let mut update = Update::default();
        self.set_stops(&mut update, usize::from(LEGS) + 1);
        self.call(Manage::Update(Box::new(update)).into()).await;
    }

    /// The first stops of the route, at their planned times.
    fn set_stops(&self, update: &mut Update, count: usize) {
        let mut stops = coach(0).stops[..count].to_vec();
        for (index, stop) in (0..).zip(&mut stops) {
            stop.departs_at = Some(Timestamp::from_unix_ms(self.departure_ms + index * LEG_MS));
        }
        update.stops = Some(stops.into());
    }

    fn delay(&mut self, update: &mut Update) {
        self.set_stops(update, usize::from(LEGS) + 1);
        let late_ms = self.departure_ms + self.below(2 * LEG_MS);
        update.stop_details = vec![StopDetails::default(); usize::from(LEGS) + 1];
        for (index, stop) in (0..).zip(&mut update.stop_details) {
            stop.expected_departure_ms = late_ms + index * LEG_MS;
        }
    }

    /// Holds places for a part of the route, and usually confirms them.
    async fn sell(&mut self) {
        let hold = self.hold();
        match self.call(hold).await {
            Called::Decided(Ok(Reply::Held(grant))) => {
                self.grants.push(grant.clone());
                if self.below(5) > 0 {
                    self.call(confirm(&grant)).await;
                }
            }
            Called::Decided(Err(Refusal::TripNotFound)) => self.open().await,
            _ => {}
        }
    }

    fn hold(&mut self) -> CommandBody {
        let from = self.below(3) as u16;
        let to = from + 1 + self.below(u64::from(LEGS - from)) as u16;
        let legs = Span::Legs(Legs::new(from, to).expect("the ride ends at a later stop"));
        let buyer = BuyerId::default();
        let quantity = 1 + self.below(2) as u32;
        let body = if self.below(4) == 0 {
            let zone = ZoneRef::Number(STANDING);
            CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms: 0 })
        } else {
            CommandBody::HoldBest(HoldBest {
                buyer,
                quantity,
                zone: Some(ZoneRef::Name("seats".into())),
                required: Attributes::NONE,
                wanted: Attributes::NONE,
                avoided: Attributes::NONE,
                adjacent: Adjacent::Preferred,
                legs,
                ttl_ms: 0,
            })
        };
        let mut options = HoldOptions::default();
        options.after_departure = self.below(2) == 0;
        // Legs alone are refused once the coach has lost its last stops and got them back.
        let mut stops = Conditions::default();
        stops.from_stop = format!("stop {from}");
        stops.to_stop = format!("stop {to}");
        let body = body.with_options(options).expect("a hold can have options");
        body.with_conditions(stops).expect("a hold can name its stops")
    }

    /// Repeats a command. The coach may have left further stops since.
    async fn retry(&mut self) {
        if let Some(command) = self.client.rng().pick(&self.sent).cloned() {
            self.client.call_with(&self.trip, command).await;
        }
    }

    /// Confirms or cancels an earlier hold, which may be unseated by now.
    async fn revisit_hold(&mut self) {
        let Some(grant) = self.client.rng().pick(&self.grants).cloned() else { return };
        let cancel = CommandBody::Cancel(Cancel { hold: grant.hold, part: Part::All });
        let body = if self.below(2) == 0 { confirm(&grant) } else { cancel };
        self.call(body).await;
    }

    fn below(&mut self, end: u64) -> u64 {
        self.client.rng().below(end)
    }

    async fn call(&mut self, body: CommandBody) -> Called {
        let command = Command { id: self.client.new_id(), body };
        self.sent.push(command.clone());
        self.client.call_with(&self.trip, command).await
    }
}

fn ride(number: usize) -> TripId {
    TripId::new(&format!("{RIDE_PREFIX}{number}")).expect("a short word is a trip id")
}

fn confirm(grant: &Grant) -> CommandBody {
    CommandBody::Confirm(Confirm { hold: grant.hold, fence: None, late: None })
}
