//! Runs one phase: a purchase, and the fault that is aimed at it.

use std::cell::Cell;
use std::process::Output;

use anyhow::Result;
use client_sdk::ids::TripId;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::config::Config;
use super::inventory::{Inventory, SEAT};
use super::journal::Journal;
use super::orders::{Order, State};
use super::phase::{Call, Gate, Moment, Phase, Strike};
use super::program::{Program, succeeded, summary};
use crate::shop::wait::POLL;
use crate::verify::call::Kind;

/// The result of a phase.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Fired {
    /// Its name.
    pub phase: &'static str,
    /// What it does.
    pub means: &'static str,
    /// The trip of its purchase.
    pub trip: String,
    /// When it began, in milliseconds since the run began.
    pub began_ms: u64,
    /// When it ended.
    pub ended_ms: u64,
    /// Why it proves nothing, if its fault did not strike or its purchase did not complete.
    pub missed: Option<String>,
    /// Whether a hold was refused because the same purchase already had the seat.
    #[serde(skip)]
    pub(super) collided: bool,
}

/// The reason why a phase proves nothing, if there is one.
type Missed = Option<String>;

pub(super) struct Nemesis<'a> {
    pub(super) config: &'a Config,
    pub(super) inventory: &'a Inventory,
    pub(super) program: &'a Program<'a>,
    pub(super) journal: &'a Journal,
}

impl Nemesis<'_> {
    pub(super) async fn run(&self, phase: &Phase, trip: &TripId) -> Result<Fired> {
        let began_ms = self.journal.now_ms();
        self.inventory.open(trip).await?;
        // A retry for a fixed seat under a new id shows only as a refusal.
        let gates_hold = matches!(phase.gate, Some((_, Call::Hold)));
        let before = if gates_hold { Some(self.inventory.collisions().await?) } else { None };
        let missed = self.purchase(phase, trip).await?;
        let collided = match before {
            Some(before) => {
                // The counter names no trip, so retries in the background must end in this phase.
                let is_done = |orders: &[Order]| orders.iter().all(|it| it.state != State::Pending);
                self.wait_for_orders(trip, is_done).await?;
                self.inventory.collisions().await? > before
            }
            None => false,
        };
        self.program.check_exit().await?;
        Ok(Fired {
            phase: phase.name,
            means: phase.means,
            trip: trip.to_string(),
            began_ms,
            ended_ms: self.journal.now_ms(),
            missed,
            collided,
        })
    }

    async fn purchase(&self, phase: &Phase, trip: &TripId) -> Result<Missed> {
        if phase.during == Moment::Buy && phase.is_fault() {
            return self.under_fault(phase, trip, None).await;
        }
        succeeded("buy", &self.command(trip, None).await?)?;
        let Some(order) = self.wait_for_order(trip, State::Paid).await? else {
            return Ok(Some("nothing was sold: `orders` lists no paid order for $TRIP".to_owned()));
        };
        match (phase.during, phase.strike) {
            (Moment::Refund, Some(_)) => self.under_fault(phase, trip, Some(&order)).await,
            (Moment::Refund, None) => {
                succeeded("refund", &self.command(trip, Some(&order)).await?)?;
                let is_refunded = self.wait_for_order(trip, State::Refunded).await?.is_some();
                Ok((!is_refunded).then(|| "`orders` does not list the order as refunded".into()))
            }
            _ => self.strike(phase, trip).await,
        }
    }

    /// Runs `refund` for an order, or else `buy`.
    async fn command(&self, trip: &TripId, order: Option<&Order>) -> Result<Output> {
        let buyer = format!("buyer-{trip}");
        let mut env = vec![("TRIP", trip.as_str()), ("BUYER", &buyer), ("SEAT", SEAT)];
        env.extend(order.map(|order| ("ORDER", order.id.as_str())));
        let (key, line, kind) = match order.and(self.config.refund.as_ref()) {
            Some(line) => ("refund", line, Kind::Cancel),
            None => ("buy", &self.config.buy, Kind::Hold),
        };
        let invoked_ms = self.journal.now_ms();
        self.journal.note(trip, key, "started");
        let output = self.program.run(key, line, &env).await?;
        self.journal.note(trip, key, &format!("ended {}", summary(&output)));
        self.journal.call(kind, invoked_ms, output.status.success());
        Ok(output)
    }

    async fn wait_for_order(&self, trip: &TripId, state: State) -> Result<Option<Order>> {
        let is_wanted = |order: &Order| order.state == state;
        let orders = self.wait_for_orders(trip, |orders| orders.iter().any(is_wanted)).await?;
        Ok(orders.into_iter().find(is_wanted))
    }

    /// Returns the trip's orders once they meet the condition, or after the settle period.
    async fn wait_for_orders(
        &self,
        trip: &TripId,
        condition: impl Fn(&[Order]) -> bool,
    ) -> Result<Vec<Order>> {
        let deadline = Instant::now() + self.config.settle;
        loop {
            let is_last = Instant::now() >= deadline;
            let mut orders = self.program.orders().await?;
            orders.retain(|order| order.trip == trip.as_str());
            if condition(&orders) || is_last {
                return Ok(orders);
            }
            sleep(POLL).await;
        }
    }

    /// Runs the command and the fault side by side. The command may fail only if it met the gate.
    async fn under_fault(
        &self,
        phase: &Phase,
        trip: &TripId,
        order: Option<&Order>,
    ) -> Result<Missed> {
        let Some(gate) = phase.gate else { return self.strike(phase, trip).await };
        self.inventory.close_gate(trip, gate, self.config.fault).await?;
        let names = gate.1.commands().join(" or ");
        let effect = match gate.0 {
            Gate::Lose => "loses its reply",
            Gate::Delay => "gets a late reply",
            Gate::Overload => "is rejected with OVERLOADED",
        };
        self.journal.note(trip, "fault", &format!("every {names} {effect}"));
        let ended = Cell::new(None);
        let command = async {
            let output = self.command(trip, order).await;
            ended.set(Some(Instant::now()));
            output
        };
        let fault = async {
            let is_met = self.wait_for_gate(trip, gate, &ended).await?;
            let missed = if is_met { self.strike(phase, trip).await? } else { None };
            self.journal.note(trip, "fault", "commands are answered again");
            self.inventory.open_gate().await?;
            if is_met && phase.strike == Some(Strike::KillService) {
                self.program.start().await?;
                self.journal.note(trip, "fault", "the service is ready again");
            }
            anyhow::Ok((is_met, missed))
        };
        let (output, (is_met, missed)) = tokio::try_join!(command, fault)?;
        if is_met {
            return Ok(missed);
        }
        succeeded(if order.is_some() { "refund" } else { "buy" }, &output)?;
        Ok(Some(format!("the fault did not strike: the service sent no {names} for $TRIP")))
    }

    /// Waits until a command has met the gate, at most for the settle period after `ended`.
    async fn wait_for_gate(
        &self,
        trip: &TripId,
        (gate, call): (Gate, Call),
        ended: &Cell<Option<Instant>>,
    ) -> Result<bool> {
        loop {
            let is_last = ended.get().is_some_and(|at| at.elapsed() >= self.config.settle);
            // The gate counts a command before it is executed.
            let is_met = self.inventory.is_gate_met().await?
                && (gate == Gate::Overload
                    || !self.inventory.seats(trip, call.change()).await?.is_empty());
            if is_met || is_last {
                return Ok(is_met);
            }
            sleep(POLL / 2).await;
        }
    }

    async fn strike(&self, phase: &Phase, trip: &TripId) -> Result<Missed> {
        let note = |text: &str| self.journal.note(trip, "fault", text);
        let mut has_struck = true;
        match phase.strike {
            None => {}
            Some(Strike::Wait) => sleep(self.config.fault).await,
            Some(Strike::Expire) => {
                note("the hold is expired, and its seat is blocked");
                has_struck = self.inventory.expire(trip).await?;
            }
            Some(Strike::SwapVehicle) => {
                note("the vehicle is swapped");
                has_struck = self.inventory.swap_vehicle(trip).await?;
            }
            Some(Strike::HandOver) => {
                let leader = self.inventory.leader(None).await?;
                note(&format!("node {leader} transfers its leadership"));
                self.inventory.hand_over(leader).await?;
            }
            Some(Strike::KillLeader) => {
                let leader = self.inventory.leader(None).await?;
                note(&format!("the leader, node {leader}, is killed"));
                self.inventory.kill_leader(leader).await?;
            }
            Some(Strike::KillService) => {
                self.program.check_exit().await?;
                note("the service is killed");
                self.program.kill().await?;
            }
        }
        Ok((!has_struck).then(|| "the fault did not strike: the purchase had no seat".to_owned()))
    }
}
