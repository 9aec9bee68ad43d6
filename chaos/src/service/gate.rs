//! Injects the API faults of one trip. Each is on every node, so that it survives a leader change.

use std::time::Duration;

use anyhow::Result;
use client_sdk::ids::TripId;
use client_sdk::pb::order_fault_request::Effect;
use client_sdk::{Error, pb};

use super::inventory::Inventory;
use super::step::{Call, Gate};

/// The longest fault that a node accepts. Each gate is removed explicitly.
const GATE_MS: u64 = 600_000;

/// The gates in front of one command. A command meets the oldest one.
pub(super) struct Gates<'a> {
    pub(super) inventory: &'a Inventory,
    pub(super) trip: &'a TripId,
    pub(super) call: Call,
    /// For [`Gate::Delay`].
    pub(super) delay: Duration,
}

impl Gates<'_> {
    pub(super) async fn add(&self, gate: Gate) -> Result<()> {
        let faults = &self.inventory.cluster.faults;
        for command in self.call.commands() {
            let trip_id = self.trip.to_string();
            let command = (*command).to_owned();
            let scope = Some(pb::FaultScope { trip_id, command, ..Default::default() });
            let effect = Some(self.effect(gate));
            let order = pb::OrderFaultRequest { scope, effect, for_ms: GATE_MS };
            self.inventory
                .on_each_node(async |node| faults.order(node, order.clone()).await)
                .await?;
        }
        Ok(())
    }

    /// The number of commands that have reached a gate.
    pub(super) async fn count(&self, gate: Gate) -> Result<u64> {
        let lists = self.inventory.on_each_node(async |node| self.list(node, gate).await).await?;
        Ok(lists.iter().flatten().map(|fault| fault.met).sum())
    }

    pub(super) async fn remove(&self, gate: Gate) -> Result<()> {
        let remove = async |node: &str| -> Result<(), Error> {
            for fault in self.list(node, gate).await? {
                self.inventory.cluster.faults.end(node, Some(fault.fault_id)).await?;
            }
            Ok(())
        };
        self.inventory.on_each_node(remove).await.map(drop)
    }

    /// Faults are found by their content, because a restarted node uses its ids again.
    async fn list(&self, node: &str, gate: Gate) -> Result<Vec<pb::OrderedFault>, Error> {
        let is_wanted = |order: &pb::OrderFaultRequest| {
            order.effect == Some(self.effect(gate))
                && order.scope.as_ref().is_some_and(|scope| scope.trip_id == self.trip.as_str())
        };
        let mut faults = self.inventory.cluster.faults.list(node).await?.faults;
        faults.retain(|fault| fault.order.as_ref().is_some_and(is_wanted));
        Ok(faults)
    }

    fn effect(&self, gate: Gate) -> Effect {
        let delay = |ms| Effect::DelayAnswers(pb::DelayAnswers { ms });
        match gate {
            // Only a fault counts the commands of one trip, so this is the mildest one.
            Gate::Open => delay(1),
            Gate::Delay => delay(self.delay.as_millis() as u64),
            Gate::Lose => Effect::LoseAnswers(pb::LoseAnswers {}),
            Gate::Overload => Effect::RefuseOverloaded(pb::RefuseOverloaded {}),
        }
    }
}
