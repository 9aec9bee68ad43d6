//! Injects the faults of one step.

use std::time::Duration;

use anyhow::{Context as _, Result};
use rustix::process::Signal;
use serde::Serialize;

use super::cluster::{JOINERS, MEMBERS, others};
use super::fault::Part;
use super::process::Process;
use super::rules::Rule;
use super::setup::Shop;
use super::wait::until;
use super::{Fault, Step, buyers, database, provider, recovery};
use crate::devices::rng::SeededRng;

/// How long old nodes run beside the restored cluster: several election timeouts.
const OLD_NODES_STAY: Duration = Duration::from_secs(10);

/// A fault that took effect. Times are in milliseconds since the run began.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Fired {
    /// Its kind.
    pub fault: Fault,
    /// What it acted on.
    pub target: String,
    /// When it took effect.
    pub fired_ms: u64,
    /// When it ended, unless the run ended first.
    pub ended_ms: Option<u64>,
    /// When every edge had completed a purchase again.
    pub recovered_ms: Option<u64>,
}

pub(super) struct Nemesis<'a> {
    shop: &'a Shop<'a>,
    step: &'a Step,
    node: u64,
    /// An index.
    edge: usize,
    cluster_backup: String,
    database_backup_ms: u64,
    /// The ids of open disputes, and whether the shop will win them.
    disputes: Vec<(String, bool)>,
}

impl<'a> Nemesis<'a> {
    /// Chooses the targets.
    pub(super) fn new(shop: &'a Shop<'a>, step: &'a Step, rng: &mut SeededRng) -> Self {
        let node = rng.between(*MEMBERS.start(), *MEMBERS.end());
        let edge = rng.below(shop.system.edges.len() as u64) as usize;
        Self {
            shop,
            step,
            node,
            edge,
            cluster_backup: String::new(),
            database_backup_ms: 0,
            disputes: Vec::new(),
        }
    }

    /// Returns once the shop sells again.
    pub(super) async fn run(mut self, fired: &mut Vec<Fired>) -> Result<()> {
        let shop = self.shop;
        let step = self.step;
        let first = fired.len();
        let clock = shop.system.clock;
        let findings = &shop.system.findings;
        for &fault in &step.faults {
            self.prepare(fault)
                .await
                .with_context(|| format!("cannot prepare {}", fault.name()))?;
        }
        if step.loses_data() {
            recovery::open_trip(shop).await?;
            recovery::buy_seat(shop).await?;
            tokio::time::sleep(Duration::from_millis(step.for_ms)).await;
        }
        // Faults that need traffic begin before those that stop it.
        for &fault in step.faults.iter().rev() {
            self.begin(fault).await.with_context(|| format!("{} did not fire", fault.name()))?;
            let target = self.target(fault);
            let fired_ms = clock.now_ms();
            fired.push(Fired { fault, target, fired_ms, ended_ms: None, recovered_ms: None });
        }
        if !step.loses_data() {
            tokio::time::sleep(Duration::from_millis(step.for_ms)).await;
        }
        recovery::check_during(shop, step, self.edge).await?;
        for record in fired[first..].iter_mut().rev() {
            self.allow_followers_to_exit();
            findings.require(Rule::SellsAgain, self.end(record.fault).await)?;
            record.ended_ms = Some(clock.now_ms());
        }
        self.allow_followers_to_exit();
        findings.require(Rule::SellsAgain, recovery::resume(shop, step).await)?;
        fired[first..].iter_mut().for_each(|record| record.recovered_ms = Some(clock.now_ms()));
        Ok(())
    }

    /// The consumer and the archiver report a new history by exiting.
    fn allow_followers_to_exit(&self) {
        if self.step.any(Fault::changes_history) {
            self.process(Fault::KillConsumer).allow_exit(true);
            self.process(Fault::KillArchiver).allow_exit(true);
        }
    }

    /// The process that a fault kills, freezes or disconnects.
    fn process(&self, fault: Fault) -> &'a Process {
        let system = self.shop.system;
        match fault.part() {
            Part::Cluster => &system.cluster.nodes[&self.node],
            Part::Consumer => &system.consumer.process,
            Part::Archiver => &system.archiver.process,
            _ => &system.edges[self.edge].process,
        }
    }

    fn target(&self, fault: Fault) -> String {
        match fault {
            Fault::KillMajority | Fault::UnsafeRecover => format!("all but node {}", self.node),
            _ if fault.changes_history() => "cluster".into(),
            _ if fault.stops_all_edges() => "database".into(),
            _ if matches!(fault.part(), Part::Provider | Part::Money) => "provider".into(),
            _ => self.process(fault).name.clone(),
        }
    }

    /// Fixes the state that a store will go back to.
    async fn prepare(&mut self, fault: Fault) -> Result<()> {
        let system = self.shop.system;
        match fault {
            Fault::RestoreCluster => self.cluster_backup = system.archiver.back_up().await?,
            Fault::RestoreArchive => self.cluster_backup = system.archiver.latest(),
            Fault::OldNodesReturn => {
                system.cluster.grow().await?;
                self.cluster_backup = system.archiver.back_up().await?;
            }
            Fault::UnsafeRecover => system.cluster.kill([self.node]).await?,
            Fault::RestoreDatabase => {
                self.database_backup_ms = system.clock.now_ms();
                system.database.back_up(self.process(fault)).await?;
            }
            _ => {}
        }
        Ok(())
    }

    async fn begin(&mut self, fault: Fault) -> Result<()> {
        use Fault::*;
        let system = self.shop.system;
        let cluster = &system.cluster;
        let postgres = system.database.postgres();
        match fault {
            KillNode | KillEdge | KillConsumer | KillArchiver => self.process(fault).kill().await?,
            FreezeNode | FreezeEdge | FreezeConsumer | FreezeArchiver => {
                self.process(fault).signal(Signal::STOP)?
            }
            SilentNode => cluster.silence(self.node),
            KillMajority | UnsafeRecover => cluster.kill(others(self.node)).await?,
            RestoreCluster | RestoreArchive | OldNodesReturn => {
                cluster.kill(MEMBERS.chain(JOINERS)).await?
            }
            SilentCommit | LostCommitReply => {
                let proxy = &postgres?.proxies[self.edge];
                let marker = self.shop.prober.id.clone();
                proxy.set(database::Mode::SilentCommit {
                    marker,
                    delivered: fault == LostCommitReply,
                });
                until(async || proxy.forwards().then_some(()).context("no order was committed"))
                    .await?;
            }
            SilentDatabase => postgres?.proxies[self.edge].set(database::Mode::Silent),
            ReadOnlyDatabase => postgres?.refuse_writes().await?,
            RestartDatabase => postgres?.process.kill().await?,
            RestoreDatabase => {
                for edge in &system.edges {
                    edge.process.kill().await?;
                }
            }
            ProviderErrors => self.impair_provider(provider::Mode::Errors).await?,
            SilentProvider => self.impair_provider(provider::Mode::Silent).await?,
            LateEvents => self.impair_provider(provider::Mode::LateEvents).await?,
            Dispute => self.open_disputes().await?,
            FailedRefund => self.fail_refund().await?,
        }
        Ok(())
    }

    async fn end(&self, fault: Fault) -> Result<()> {
        use Fault::*;
        let system = self.shop.system;
        let cluster = &system.cluster;
        let postgres = system.database.postgres();
        match fault {
            KillNode => cluster.start([self.node])?,
            KillMajority => cluster.start(others(self.node))?,
            KillConsumer => system.consumer.start()?,
            KillArchiver => system.archiver.start()?,
            FreezeNode | FreezeEdge | FreezeConsumer | FreezeArchiver => {
                self.process(fault).signal(Signal::CONT)?
            }
            RestoreCluster | RestoreArchive => cluster.restore(&self.cluster_backup).await?,
            OldNodesReturn => self.restore_beside_old_nodes().await?,
            UnsafeRecover => cluster.recover_from(self.node).await?,
            SilentDatabase => postgres?.proxies[self.edge].set(database::Mode::Forward),
            ReadOnlyDatabase => postgres?.accept_writes().await?,
            RestartDatabase => postgres?.start().await?,
            RestoreDatabase => {
                system.database.restore().await?;
                system.journal.lock().roll_back_to(self.database_backup_ms);
            }
            ProviderErrors | SilentProvider | LateEvents => {
                system.provider.set(provider::Mode::Working)
            }
            Dispute => {
                let account = &mut system.provider.state.lock().account;
                self.disputes.iter().for_each(|(id, won)| account.close_dispute(id, *won));
            }
            // An edge starts once the cluster and the database are back. The others are permanent.
            KillEdge | SilentNode | SilentCommit | LostCommitReply | FailedRefund => {}
        }
        Ok(())
    }

    async fn restore_beside_old_nodes(&self) -> Result<()> {
        let cluster = &self.shop.system.cluster;
        cluster.restore(&self.cluster_backup).await?;
        until(async || cluster.check_reads().await).await?;
        cluster.start(JOINERS)?;
        JOINERS.for_each(|id| cluster.nodes[&id].allow_exit(true));
        tokio::time::sleep(OLD_NODES_STAY).await;
        cluster.kill(JOINERS).await?;
        cluster.wipe(JOINERS)
    }

    async fn impair_provider(&self, mode: provider::Mode) -> Result<()> {
        let provider = &self.shop.system.provider;
        provider.set(mode);
        until(async || provider.has_fired().then_some(()).context("too few payments")).await
    }

    async fn open_disputes(&mut self) -> Result<()> {
        let system = self.shop.system;
        for won in [false, true] {
            let paid = recovery::buy_seat(self.shop).await?;
            system.journal.lock().announce_loss(&paid.booking.id, u32::from(!won));
            self.disputes
                .push((system.provider.state.lock().account.open_dispute(&paid.intent)?, won));
        }
        Ok(())
    }

    /// The refund fails only after the shop has recorded its success.
    async fn fail_refund(&self) -> Result<()> {
        let buyer = self.shop.prober();
        let paid = recovery::buy_seat(self.shop).await?;
        until(async || buyers::cancel(buyer, &paid.booking).await).await?;
        let refunded = until(async || {
            let order = buyer.get(&format!("orders/{}", paid.booking.id)).await?;
            anyhow::ensure!(order["refunds"][0]["state"] == "refunded", "no refund for {order}");
            Ok(())
        });
        buyer.system.findings.require(Rule::Money, refunded.await)?;
        buyer.system.provider.state.lock().account.fail_refund(&paid.intent)
    }
}
