//! An operator that sells on its own trips while it updates, cancels, deletes and reopens them.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::{BuyerId, HoldId, Timestamp, TripId};
use actors::seat_map::{
    Adjacent, Attributes, Cancel, Channel, Command, CommandBody, Conditions, Confirm, Grant, Hold,
    HoldBest, HoldOptions, HoldQuantity, Join, Layout, Manage, Part, Refusal, Release, Reply,
    Seats, Span, StopDetails, Transfer, TripDetails, TripGuard, TripPolicy, Update, ZoneRef,
    derived_id,
};

use super::call::Client;
use crate::oracle::Called;
use crate::trips::{LEGS, MANAGED_PREFIX, STANDING, TTL_MIN_MS, coach, vehicle};

pub(super) const TRIPS: u64 = 3;

/// No vehicle has more rows.
const ROWS: u64 = 4;

const CHANNEL: &str = "agent";

const MAX_PAUSE_MS: u64 = 1_200;

/// Retries and commands on earlier holds choose among this many.
const RECENT: usize = 16;

pub(super) fn managed_trip(number: u64) -> TripId {
    TripId::new(&format!("{MANAGED_PREFIX}{number}")).expect("a short word is a trip id")
}

/// Sends random commands. The invariants check their outcomes.
pub(crate) struct Manager {
    client: Client,
    sent: Vec<(TripId, Command)>,
    grants: Vec<(TripId, Grant)>,
    joined: Vec<(TripId, HoldId)>,
    /// Whether holds have `if_names`.
    guards_names: bool,
}

impl Manager {
    pub(crate) fn new(client: Client, guards_names: bool) -> Self {
        Self { client, sent: Vec::new(), grants: Vec::new(), joined: Vec::new(), guards_names }
    }

    /// Works while `open` returns true.
    pub(crate) async fn run(mut self, open: impl Fn() -> bool) {
        while open() {
            let trip = managed_trip(self.below(TRIPS));
            self.step(&trip).await;
            tokio::time::sleep(Duration::from_millis(self.below(MAX_PAUSE_MS))).await;
        }
    }

    async fn step(&mut self, trip: &TripId) {
        let command = match self.below(50) {
            0..14 => return self.sell(trip).await,
            14..16 => return self.release_early(trip).await,
            16..21 => return self.retry().await,
            21..26 => return self.revisit_hold().await,
            26..33 => Manage::Update(Box::new(self.update(trip))),
            33..36 => Manage::SetChannel(self.channel(trip)),
            36 => self.cancel_trip(),
            37..44 => self.join(trip),
            44..47 => return self.revisit_entry().await,
            _ => Manage::Delete { archive: self.below(2) == 0, force: self.below(4) > 0 },
        };
        self.call(trip, command.into()).await;
    }

    /// Holds places and usually confirms them. Opens the trip instead if it is missing.
    async fn sell(&mut self, trip: &TripId) {
        let hold = self.hold().if_names(self.guess_names(trip)).expect("a hold names places");
        let next = match self.call(trip, hold).await {
            Called::Decided(Ok(Reply::Held(grant))) => {
                self.grants.push((trip.clone(), grant.clone()));
                if self.below(3) == 0 {
                    return;
                }
                confirm(&grant)
            }
            Called::Decided(Err(Refusal::TripNotFound)) => {
                let mut policy = TripPolicy::default();
                policy.archive_after_ms = 1 + self.below(8_000);
                let ids = if self.below(2) == 0 { stop_ids() } else { Vec::new() };
                Manage::open(
                    Arc::new(coach(self.below(4))),
                    policy,
                    TripDetails::new(ids, String::new()),
                )
                .into()
            }
            _ => return,
        };
        self.call(trip, next).await;
    }

    /// The names id that the trip has if its latest update was its only one, and succeeded. 0 skips
    /// the check.
    fn guess_names(&mut self, trip: &TripId) -> u64 {
        if !self.guards_names || self.below(3) == 0 {
            return 0;
        }
        let mut open = coach(0);
        let of_trip = self.sent.iter().rev().filter(|(of, _)| of == trip);
        let mut since_opening = of_trip.take_while(|(_, command)| command.body.opens().is_none());
        let latest = since_opening.find_map(|(_, command)| match command.body.manage() {
            Some(Manage::Update(update)) => Some(update),
            _ => None,
        });
        if let Some(update) = latest {
            open.stops = update.stops.clone().unwrap_or(open.stops);
            open.layout = update.layout.clone().unwrap_or(open.layout);
        }
        open.names_id()
    }

    /// Sends a release without an id of its own, both before and after its hold.
    async fn release_early(&mut self, trip: &TripId) {
        let hold = Command { id: self.client.new_id(), body: self.hold() };
        let body = CommandBody::Release(Release { hold: hold.id.into() });
        let release =
            Command { id: derived_id::of(&body).expect("a release has a derived id"), body };
        for command in [&release, &hold, &release, &hold] {
            self.client.call_with(trip, command.clone()).await;
        }
    }

    /// Repeats a command. Its trip may have been updated or reopened since.
    async fn retry(&mut self) {
        if let Some((trip, command)) = self.client.rng().pick(recent(&self.sent)) {
            self.client.call_with(trip, command.clone()).await;
        }
    }

    /// Confirms, cancels or transfers an earlier hold.
    async fn revisit_hold(&mut self) {
        let Some((trip, grant)) = self.client.rng().pick(recent(&self.grants)).cloned() else {
            return;
        };
        let body = match self.below(3) {
            0 => confirm(&grant),
            1 => {
                let mut conditions = Conditions::default();
                conditions.fence = Some(grant.fence.get());
                let cancel = CommandBody::Cancel(Cancel { hold: grant.hold, part: Part::All });
                cancel.with_conditions(conditions).expect("a cancel can have a fence")
            }
            _ => Manage::Transfer(Transfer::new(grant.hold, self.buyer())).into(),
        };
        self.call(&trip, body).await;
    }

    /// A party that is large for its zone, so that it often has to wait.
    fn join(&mut self, trip: &TripId) -> Manage {
        let request = HoldBest {
            buyer: self.buyer(),
            quantity: 3 + self.below(6) as u32,
            zone: (self.below(4) > 0).then_some(ZoneRef::Number(STANDING)),
            required: Attributes::NONE,
            wanted: Attributes::NONE,
            avoided: Attributes::NONE,
            adjacent: Adjacent::Preferred,
            legs: Span::Whole,
            ttl_ms: 0,
        };
        let hold = self.client.new_id().into();
        self.joined.push((trip.clone(), hold));
        Manage::JoinWaitlist(Join::new(hold, request))
    }

    /// Leaves the waitlist, or confirms an offer that may not have been made.
    async fn revisit_entry(&mut self) {
        let Some((trip, hold)) = self.client.rng().pick(recent(&self.joined)).cloned() else {
            return;
        };
        let body = match self.below(3) {
            0 => Manage::LeaveWaitlist(hold).into(),
            _ => CommandBody::Confirm(Confirm { hold, fence: None, late: None }),
        };
        self.call(&trip, body).await;
    }

    fn hold(&mut self) -> CommandBody {
        let buyer = self.buyer();
        let legs = Span::Whole;
        let ttl_ms = TTL_MIN_MS + self.below(4_000);
        let body = if self.below(3) == 0 {
            let zone = ZoneRef::Number(STANDING);
            let quantity = 1 + self.below(3) as u32;
            CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms })
        } else {
            let seats = Seats::Names(self.seats().into_iter().map(Into::into).collect());
            CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms })
        };
        let mut options = HoldOptions::default();
        if self.below(5) == 0 {
            options.channel = CHANNEL.to_owned();
        }
        let mut stops = Conditions::default();
        if self.below(3) == 0 {
            stops.from_stop = format!("id {}", self.below(3));
            stops.to_stop = "stop 3".into();
        }
        let body = body.with_options(options).and_then(|body| body.with_conditions(stops));
        body.expect("a hold with short names")
    }

    /// The version is a guess, which is right for some young trips.
    fn cancel_trip(&mut self) -> Manage {
        let mut guard = TripGuard::default();
        guard.version = Some(1 + self.below(3));
        if self.below(2) == 0 { Manage::CancelTrip } else { Manage::CancelTripIf(guard) }
    }

    fn update(&mut self, trip: &TripId) -> Update {
        let mut update = Update::default();
        let mut stops = coach(0).stops.into_vec();
        update.force = self.below(2) == 0;
        match self.below(10) {
            0 => update.title = Some(format!("service {}", self.below(100)).into()),
            1 => update.capacities = vec![("standing".into(), 1 + self.below(12) as u32)],
            2 => {
                stops.remove(self.below(stops.len() as u64) as usize);
                update.stops = Some(stops.into());
            }
            // With an arrival time, the trip's policy archives it soon.
            3 => {
                stops.last_mut().expect("a coach has stops").arrives_at = self.last_deadline(trip);
                update.stops = Some(stops.into());
            }
            // A corrected name, and an earlier visit of a stop.
            4 => {
                stops[1].name = "renamed".into();
                stops.insert(0, stops[2].clone());
                update.stops = Some(stops.into());
                update.stop_details = stop_ids();
                update.stop_details.insert(0, update.stop_details[2].clone());
            }
            5 => {
                let mut spec = vehicle(1..ROWS as u32).spec().clone();
                spec.zones.iter_mut().for_each(|zone| zone.name = zone.name.to_uppercase().into());
                update.layout = Layout::new(spec).ok().map(Arc::new);
            }
            _ => {
                let first = self.below(2);
                let end = self.client.rng().between(first + 1, ROWS);
                update.layout = Some(vehicle(first as u32..end as u32));
            }
        }
        update
    }

    fn channel(&mut self, trip: &TripId) -> Channel {
        let mut channel = Channel::default();
        channel.name = CHANNEL.to_owned();
        match self.below(5) {
            // A channel without places is removed.
            0 => return channel,
            1 | 2 => channel.seats = self.seats(),
            _ => {
                channel.zone = "standing".to_owned();
                channel.quota = 1 + self.below(6) as u32;
            }
        }
        channel.release_at_ms =
            self.last_deadline(trip).map_or(0, |at| at.as_unix_ms() + self.below(20_000));
        channel
    }

    /// A time near the trip's log time, which clock faults move far from true time.
    fn last_deadline(&self, trip: &TripId) -> Option<Timestamp> {
        self.grants.iter().rfind(|(of, _)| of == trip).map(|(_, grant)| grant.expires_at)
    }

    /// One seat, or two in a row.
    fn seats(&mut self) -> Vec<String> {
        let row = 1 + self.below(ROWS);
        let first = self.below(4);
        let count = 1 + self.below(2);
        ('A'..='D')
            .skip(first as usize)
            .take(count as usize)
            .map(|letter| format!("{row}{letter}"))
            .collect()
    }

    fn buyer(&mut self) -> BuyerId {
        BuyerId::new(&format!("guest-{}", self.below(3))).expect("a short word is a buyer id")
    }

    fn below(&mut self, end: u64) -> u64 {
        self.client.rng().below(end)
    }

    async fn call(&mut self, trip: &TripId, body: CommandBody) -> Called {
        let command = Command { id: self.client.new_id(), body };
        self.sent.push((trip.clone(), command.clone()));
        self.client.call_with(trip, command).await
    }
}

/// An id for each stop of a coach.
fn stop_ids() -> Vec<StopDetails> {
    let mut stops = vec![StopDetails::default(); usize::from(LEGS) + 1];
    stops.iter_mut().zip(0..).for_each(|(stop, number)| stop.id = format!("id {number}"));
    stops
}

fn confirm(grant: &Grant) -> CommandBody {
    CommandBody::Confirm(Confirm { hold: grant.hold, fence: Some(grant.fence), late: None })
}

fn recent<T>(all: &[T]) -> &[T] {
    &all[all.len().saturating_sub(RECENT)..]
}
