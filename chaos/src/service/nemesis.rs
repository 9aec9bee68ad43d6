//! Aims the fault of a step at its requests.

use std::cell::Cell;
use std::time::Duration;

use anyhow::Result;
use tokio::time::{Instant, sleep, sleep_until};

use super::countdown::Countdown;
use super::gate::Gates;
use super::outcome::{self, Outcome};
use super::owners::is_kind;
use super::player::{Missed, Player};
use super::step::{Action, Call, Gate, Step, Strike};
use super::traffic::Waves;

/// Time for resumed nodes to reject the commands that waited in their sockets.
const DRAIN: Duration = Duration::from_millis(500);

/// A step's fault in progress.
struct Fault<'a> {
    step: Step,
    gate: Gate,
    gates: Gates<'a>,
    /// The length of the trip's feed before the step.
    known: usize,
    /// Set when the step's commands have ended: whether any of them succeeded.
    accepted: Cell<Option<bool>>,
}

impl Fault<'_> {
    /// How often the feed shows its command as executed since the step began.
    async fn executions(&self) -> Result<usize> {
        let Some(kind) = self.gates.call.change() else { return Ok(0) };
        let feed = self.gates.inventory.changes(self.gates.trip).await?;
        Ok(feed[self.known..].iter().filter(|record| is_kind(record, kind)).count())
    }
}

enum Effect {
    NotReached,
    Missed(String),
    Struck,
}

impl Player<'_> {
    /// Runs the commands and the fault side by side.
    pub(super) async fn send_under_fault(
        &mut self,
        step: Step,
        (gate, call): (Gate, Call),
        action: Action,
        waves: &Waves,
    ) -> Result<Missed> {
        let inventory = self.rig.inventory;
        let trip = &self.operator.trip.clone();
        let gates = Gates { inventory, trip, call, delay: self.rig.config.fault };
        let known = inventory.changes(trip).await?.len();
        gates.add(gate).await?;
        if gate == Gate::Lose {
            // Counts the retries that follow the fault.
            gates.add(Gate::Open).await?;
        }
        gate.text(call).inspect(|text| self.note("fault", text));
        let fault = Fault { step, gate, gates, known, accepted: Cell::new(None) };
        let commands = async {
            let ended = self.send(action, waves).await?;
            fault.accepted.set(Some(ended.iter().any(|(_, output)| output.status.success())));
            anyhow::Ok(ended)
        };
        let (ended, effect) = tokio::try_join!(commands, self.run_fault(&fault))?;
        self.wait_until_finished().await?;
        let is_resent = gate == Gate::Lose && self.is_resent(&fault, waves).await?;
        match effect {
            Effect::NotReached => {
                let names = call.commands().join(" or ");
                let why =
                    format!("the fault did not strike: the service sent no {names} for $TRIP");
                Ok(self.failure(&ended)?.or(Some(why)))
            }
            Effect::Missed(why) => Ok(Some(why)),
            Effect::Struck => {
                self.met.extend(outcome::forced_by(step).into_iter().filter(|it| match it.1 {
                    // The cluster's counters tell which refusals there were.
                    Outcome::Refused(_) => false,
                    Outcome::Replayed | Outcome::Superseded => is_resent,
                    _ => true,
                }));
                Ok(None)
            }
        }
    }

    async fn run_fault(&self, fault: &Fault<'_>) -> Result<Effect> {
        let Fault { step, gate, gates, .. } = fault;
        if !self.wait_for_gate(fault).await? {
            self.lift(fault).await?;
            return Ok(Effect::NotReached);
        }
        let end = Instant::now() + self.rig.config.fault;
        let missed = match step.strike {
            Some(Strike::KillService) => return self.restart_service(fault).await,
            _ if *gate == Gate::Open => self.wait_for_refusal(fault).await.map(|()| None)?,
            Some(Strike::Pause) => {
                let before = gates.count(*gate).await?;
                self.strike(Strike::Pause).await?;
                let is_missed = gates.count(*gate).await? == before;
                is_missed.then(|| "the service sent no retry during the pause".to_owned())
            }
            Some(strike) => self.strike(strike).await?,
            None => None,
        };
        if *gate != Gate::Open && !step.is_brief {
            sleep_until(end).await;
        }
        self.lift(fault).await?;
        Ok(missed.map_or(Effect::Struck, Effect::Missed))
    }

    async fn lift(&self, fault: &Fault<'_>) -> Result<()> {
        if fault.gate != Gate::Open {
            self.note("fault", "commands are answered again");
        } else if let Some(change) = fault.step.change()
            && self.operator.undo(change).await?
        {
            self.note("fault", "the sale is no longer restricted");
        }
        fault.gates.remove(fault.gate).await
    }

    /// Waits until a command has reached the gate, and was executed if the gate allows that.
    async fn wait_for_gate(&self, fault: &Fault<'_>) -> Result<bool> {
        let Fault { gate, gates, accepted, .. } = fault;
        let config = self.rig.config;
        // A random command may be refused, and is then never executed.
        let mut countdown =
            Countdown::new(if self.script.seed.is_some() { config.fault } else { config.settle });
        let mut backoff = Countdown::new(Duration::MAX);
        loop {
            let is_last = match accepted.get() {
                Some(accepted) if !self.script.is_required() => self.is_idle(accepted).await?,
                _ => false,
            };
            let is_reached = gates.count(*gate).await? > 0;
            // The gate counts a command before it is executed.
            let awaits_change =
                matches!(gate, Gate::Lose | Gate::Delay) && gates.call.change().is_some();
            let is_met = is_reached && (!awaits_change || fault.executions().await? > 0);
            if is_met || is_last || countdown.is_over() {
                return Ok(is_met);
            }
            match is_reached || accepted.get().is_some() {
                true => countdown.pause().await,
                false => backoff.pause().await,
            }
        }
    }

    /// Keeps the sale restricted for `fault_ms`, or until the service has given up.
    async fn wait_for_refusal(&self, fault: &Fault<'_>) -> Result<()> {
        let mut countdown = Countdown::new(self.rig.config.fault);
        while !countdown.is_over() {
            match fault.accepted.get() {
                Some(accepted) if self.is_idle(accepted).await? => break,
                // A read stretches the countdown while the cluster is slow.
                _ => self.rig.inventory.read_feed().await?,
            }
            countdown.pause().await;
        }
        Ok(())
    }

    /// Whether the command was sent again after the fault, and not for a new hold.
    async fn is_resent(&self, fault: &Fault<'_>, waves: &Waves) -> Result<bool> {
        let gates = &fault.gates;
        let retries = gates.count(Gate::Open).await?;
        gates.remove(Gate::Open).await?;
        Ok(retries > 0 && fault.executions().await? <= waves[0].len())
    }

    async fn restart_service(&self, fault: &Fault<'_>) -> Result<Effect> {
        let program = self.rig.program;
        let _no_listing = program.suspend_listings().await;
        program.check_exit().await?;
        self.note("fault", Strike::KillService.text());
        program.kill().await?;
        self.lift(fault).await?;
        program.start().await?;
        self.note("fault", "the service is ready again");
        Ok(Effect::Struck)
    }

    /// Strikes the trip or the cluster.
    pub(super) async fn strike(&self, strike: Strike) -> Result<Missed> {
        let inventory = self.rig.inventory;
        if let Strike::Change(change) = strike {
            self.note("fault", strike.text());
            let why = "the fault did not strike: the purchase had no seat";
            let operator = match &self.origin {
                Some(origin) if change.affects_bookings() => origin,
                _ => &self.operator,
            };
            return Ok((!operator.apply(change).await?).then(|| why.to_owned()));
        }
        // `orders` may need the cluster. This also keeps such strikes from overlapping.
        let _no_listing = self.rig.program.suspend_listings().await;
        self.note("fault", strike.text());
        match strike {
            Strike::HandOver => inventory.hand_over().await?,
            Strike::KillLeader => inventory.kill_leader().await?,
            Strike::BackUp => inventory.back_up().await?,
            Strike::Restore => inventory.restore().await?,
            Strike::Pause => {
                inventory.pause(self.rig.config.fault).await?;
                sleep(DRAIN).await;
            }
            Strike::Change(_) | Strike::KillService => unreachable!("handled by the callers"),
        }
        Ok(None)
    }
}
