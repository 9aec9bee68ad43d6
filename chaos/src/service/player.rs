//! Runs one script on trips of its own.

use std::process::Output;

use anyhow::Result;
use client_sdk::ids::TripId;
use futures::future::try_join_all;

use super::compare::{Snapshot, compare_script};
use super::config::Config;
use super::countdown::Countdown;
use super::coverage::Outcomes;
use super::inventory::Inventory;
use super::journal::Journal;
use super::operator::Operator;
use super::orders::{Order, State};
use super::phase::{Kind, Script};
use super::program::{Program, succeeded, summary};
use super::step::{Action, Gate, Step, Strike, Taken};
use super::traffic::{Request, Traffic, Waves};
use super::trial::{Fired, Trial};
use crate::verify::call;

/// The reason why a step proves nothing, if there is one.
pub(super) type Missed = Option<String>;

/// What all scripts of a run share.
#[derive(Clone, Copy)]
pub(super) struct Rig<'a> {
    pub(super) config: &'a Config,
    pub(super) inventory: &'a Inventory,
    pub(super) program: &'a Program<'a>,
    pub(super) journal: &'a Journal,
    /// Ends every trip id, because a service's database may have the orders of earlier runs.
    pub(super) run_id: &'a str,
}

pub(super) struct Player<'a> {
    pub(super) rig: Rig<'a>,
    pub(super) script: &'a Script,
    /// One trip, or the two of a journey or an exchange.
    trips: Vec<TripId>,
    /// For the last trip, which the faults strike.
    pub(super) operator: Operator<'a>,
    /// For the trip that the orders of an exchange leave.
    pub(super) origin: Option<Operator<'a>>,
    traffic: Traffic,
    pub(super) met: Outcomes,
}

/// The key of a command in the file, and its output.
pub(super) type Ended = (&'static str, Output);

pub(super) async fn play(rig: Rig<'_>, script: &Script) -> Result<Trial> {
    let began_ms = rig.journal.now_ms();
    let inventory = rig.inventory;
    let mut player = Player::open(rig, script).await?;
    // A retry for a fixed seat under a new id shows only as a refusal.
    let before =
        if script.counts_collisions() { Some(inventory.collisions().await?) } else { None };
    let mut missed = None;
    let mut taken = Vec::new();
    for step in &script.steps {
        let why = Box::pin(player.take(*step)).await?;
        taken.push(Taken { step: *step, missed: why.clone() });
        // A random step often does not apply, and the next one does not depend on it.
        if why.is_some() && script.seed.is_none() {
            missed = why;
            break;
        }
    }
    let has_collided = match before {
        Some(before) => inventory.collisions().await? > before,
        None => false,
    };
    rig.program.check_exit().await?;
    let Player { trips, traffic, met, .. } = player;
    let fired = Fired {
        phase: script.phase,
        means: script.means,
        trip: trips[0].to_string(),
        began_ms,
        ended_ms: rig.journal.now_ms(),
        missed,
        brief: script.seed.is_none() && script.steps.iter().any(|step| step.is_brief),
        seed: script.seed,
        steps: taken.iter().map(Taken::to_string).collect(),
        purchases: traffic.requests.len(),
    };
    let script = script.clone();
    Ok(Trial {
        script,
        taken,
        trips,
        traffic,
        fired,
        met,
        has_collided,
        comparison: Default::default(),
        timeline: Default::default(),
        is_busy: Default::default(),
    })
}

impl<'a> Player<'a> {
    async fn open(rig: Rig<'a>, script: &'a Script) -> Result<Self> {
        let first = TripId::new(&format!("{}-{}", script.label, rig.run_id))?;
        let mut trips = vec![first.clone()];
        let mut operator = Operator::open(rig.inventory, first).await?;
        let mut origin = None;
        if matches!(script.kind, Kind::Journey | Kind::Exchange) {
            let second = TripId::new(&format!("{}-second-{}", script.label, rig.run_id))?;
            trips.push(second.clone());
            let second = Operator::open(rig.inventory, second).await?;
            let first = std::mem::replace(&mut operator, second);
            origin = (script.kind == Kind::Exchange).then_some(first);
        }
        let mut traffic = Traffic::default();
        traffic.is_journey = script.kind == Kind::Journey;
        Ok(Self { rig, script, trips, operator, origin, traffic, met: Default::default() })
    }

    async fn take(&mut self, step: Step) -> Result<Missed> {
        self.traffic.has_lost_booking |= step.change().is_some_and(|it| it.ends_bookings());
        if matches!(step.gate, None | Some((Gate::Open, _)))
            && let Some(strike) = step.strike
            && let Some(why) = self.strike(strike).await?
        {
            return Ok(Some(why));
        }
        let Some(action) = step.action else { return Ok(None) };
        let before = if action.is_purchase() { Vec::new() } else { self.orders().await? };
        let Some(waves) = self.requests(action, &before).await? else {
            return Ok(Some("`orders` lists no paid order to refund or exchange".to_owned()));
        };
        let missed = match step.gate {
            Some(gate) => self.send_under_fault(step, gate, action, &waves).await?,
            None if step.strike == Some(Strike::Restore) => {
                self.send_while_closed(action, &waves).await?
            }
            None => self.send_without_fault(action, &waves, &before).await?,
        };
        let listed = self.orders().await?;
        self.traffic.note_orders(&listed, &waves);
        Ok(missed)
    }

    async fn requests(&mut self, action: Action, listed: &[Order]) -> Result<Option<Waves>> {
        if action.is_refund() {
            return Ok(self.traffic.refund(action, listed));
        }
        let operator = match &self.origin {
            Some(origin) if action.is_purchase() => origin,
            _ => &self.operator,
        };
        let free = operator.free_seats().await?;
        let seats = if free.is_empty() { operator.seats() } else { free };
        if action == Action::Exchange {
            return Ok(self.traffic.exchange(self.trips[0].as_str(), &seats[0], listed));
        }
        let is_idempotent = self.rig.config.idempotent_buy;
        Ok(Some(self.traffic.buy(action, self.trips[0].as_str(), &seats, is_idempotent)))
    }

    async fn send_without_fault(
        &mut self,
        action: Action,
        waves: &Waves,
        before: &[Order],
    ) -> Result<Missed> {
        let ended = self.send(action, waves).await?;
        // The faults of other trips can make any random request fail.
        if self.script.seed.is_some() || action == Action::Decline {
            return self.wait_until_finished().await.map(|()| None);
        }
        if let Some(why) = self.failure(&ended)? {
            return Ok(Some(why));
        }
        let order = &waves[0][0].order;
        let missed = if action == Action::Exchange {
            let is_moved = |it: &Order| {
                Some(&it.id) == order.as_ref()
                    && it.state == State::Paid
                    && it.trip == self.operator.trip.as_str()
            };
            let is_done = self.wait_for(|orders| orders.iter().any(is_moved)).await?;
            (!is_done).then_some("`orders` does not list the order as paid on $SECOND_TRIP")
        } else if let Some(id) = order {
            if !self.script.is_required() {
                self.traffic.expect_refund(id, before);
            }
            let is_refunded = |it: &Order| it.id == *id && it.state == State::Refunded;
            let is_done = self.wait_for(|orders| orders.iter().any(is_refunded)).await?;
            (!is_done).then_some("`orders` does not list the order as refunded")
        } else {
            // A service that names its orders after `$BUYER` makes no second one.
            let is_new = |it: &Order| action == Action::BuyAgain || self.traffic.is_new(it);
            let is_paid = |it: &Order| it.state == State::Paid && is_new(it);
            let is_done = self.wait_for(|orders| orders.iter().any(is_paid)).await?;
            (!is_done).then_some("nothing was sold: `orders` lists no paid order for $TRIP")
        };
        if missed.is_none() {
            self.wait_until_finished().await?;
        }
        Ok(missed.map(str::to_owned))
    }

    /// Says why if all commands have failed. In a required phase that is an error.
    pub(super) fn failure(&self, ended: &[Ended]) -> Result<Missed> {
        let best = ended.iter().max_by_key(|(_, output)| output.status.success());
        match best.map(|(key, output)| succeeded(key, output)) {
            Some(Err(error)) if self.script.is_required() => Err(error),
            Some(Err(error)) => Ok(Some(error.to_string())),
            _ => Ok(None),
        }
    }

    pub(super) async fn send(&self, action: Action, waves: &Waves) -> Result<Vec<Ended>> {
        let mut ended = Vec::new();
        for wave in waves {
            ended.extend(try_join_all(wave.iter().map(|it| self.command(action, it))).await?);
        }
        Ok(ended)
    }

    async fn command(&self, action: Action, request: &Request) -> Result<Ended> {
        let Rig { config, program, journal, .. } = self.rig;
        let (key, line) = config.command_for(action, self.script.kind)?;
        let mut env = vec![
            ("TRIP", request.trip.as_str()),
            ("REQUEST", &request.id),
            ("BUYER", &request.buyer),
            ("SEAT", &request.seat),
        ];
        env.extend(self.trips.get(1).map(|trip| ("SECOND_TRIP", trip.as_str())));
        env.extend(request.order.as_deref().map(|order| ("ORDER", order)));
        let (source, kind) = match action {
            Action::Exchange => ("exchange", call::Kind::Other),
            _ if action.is_refund() => ("refund", call::Kind::Cancel),
            _ => ("buy", call::Kind::Hold),
        };
        let invoked_ms = journal.now_ms();
        let subject = request.order.as_ref().unwrap_or(&request.id);
        self.note(source, &format!("`{key}` started for {subject}"));
        let output = program.run(key, line, &env).await?;
        self.note(source, &format!("ended {}", summary(&output)));
        journal.call(kind, invoked_ms, output.status.success());
        Ok((key, output))
    }

    pub(super) fn note(&self, source: &'static str, text: &str) {
        self.rig.journal.note(&self.trips[0], source, text);
    }

    async fn orders(&self) -> Result<Vec<Order>> {
        Ok(self.rig.program.orders().await?.of(&self.trips))
    }

    /// Returns whether the orders met the condition within the settle period.
    async fn wait_for(&self, condition: impl Fn(&[Order]) -> bool) -> Result<bool> {
        let mut countdown = Countdown::new(self.rig.config.settle);
        loop {
            let is_met = condition(&self.orders().await?);
            if is_met || countdown.is_over() {
                return Ok(is_met);
            }
            countdown.pause().await;
        }
    }

    /// An order that stays pending is reported when the orders are compared.
    pub(super) async fn wait_until_finished(&self) -> Result<()> {
        self.wait_for(|orders| orders.iter().all(|it| it.state != State::Pending)).await.map(drop)
    }

    /// Whether the service has nothing left to do. After a request that was `accepted`, a missing
    /// order means that it has not begun.
    pub(super) async fn is_idle(&self, accepted: bool) -> Result<bool> {
        let orders = self.orders().await?;
        self.rig.inventory.read_feed().await?;
        let feed = self.trips.iter().flat_map(|trip| self.rig.inventory.known_changes(trip));
        let has_begun = !accepted || !orders.is_empty();
        let snapshot = Snapshot { orders, feed: feed.collect(), payments: None };
        Ok(has_begun && compare_script(&self.trips, &snapshot, &self.traffic).is_settled())
    }
}
