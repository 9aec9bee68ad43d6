//! The rebalancer, which runs on the leader of the metadata group.
//!
//! Each round compares the map with the reports, and then changes the map or sends orders. Only
//! timers are kept between rounds, so the next leader resumes any move.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use proto::pb::{ClusterMap, LeaderTransfer, MemberState};
use tracing::{debug, info, warn};

use super::message::{Body, Order};
use super::zone_returns::ZoneReturns;
use super::{Control, PEER_TIMEOUT};
use crate::metadata::ProposeError;
use crate::placement::plan::RebalancePlan;
use crate::placement::survey::Survey;
use crate::placement::{groups, map, progress};

/// Leadership transfers per round. Each pauses its shard for a moment.
const MAX_TRANSFERS: usize = 16;

/// Time for transfers to show in the reports before further ones are ordered.
const TRANSFER_PAUSE: Duration = Duration::from_millis(500);

/// `reserved` returns the nodes whose stop is reserved.
pub(crate) async fn run(control: Arc<Control>, reserved: impl Fn() -> BTreeSet<u64>) {
    let mut maps = control.directory.watch();
    let mut rebalancer = None;
    loop {
        let known = maps.borrow_and_update().clone();
        if map::is_adopted(&known) && control.metadata.live_leader() == Some(control.directory.id) {
            let rebalancer = rebalancer.get_or_insert_with(|| Rebalancer::new(&control));
            if let Err(error) = rebalancer.round(&known, &reserved).await {
                debug!(%error, "the rebalancer could not change the map");
            }
        } else {
            rebalancer = None;
            control.zone_delays_ms.lock().clear();
        }
        tokio::select! {
            () = tokio::time::sleep(control.interval()) => {}
            Ok(()) = maps.changed() => {}
        }
    }
}

struct Rebalancer<'a> {
    control: &'a Control,
    /// When each member was last heard from, or first missed.
    last_seen: BTreeMap<u64, Instant>,
    /// The leader of each shard, and since when they have been the same.
    leaders: (Vec<u64>, Instant),
    next_transfers: Instant,
    zone_returns: ZoneReturns,
    /// The groups without a voter in the leader zone, as last logged.
    groups_outside_zone: usize,
}

impl<'a> Rebalancer<'a> {
    fn new(control: &'a Control) -> Self {
        let now = Instant::now();
        Self {
            control,
            last_seen: BTreeMap::new(),
            leaders: (Vec::new(), now),
            next_transfers: now,
            zone_returns: ZoneReturns::default(),
            groups_outside_zone: 0,
        }
    }

    async fn round(
        &mut self,
        known: &Arc<ClusterMap>,
        reserved: &impl Fn() -> BTreeSet<u64>,
    ) -> Result<(), ProposeError> {
        // A stop that is granted after this raises the revision, so the round then changes nothing.
        self.control.metadata.await_map(known).await?;
        let reserved = reserved();
        let targets = self.control.targets(known).await;
        let survey = self.control.survey();
        if self.record_facts(known, &survey).await? {
            return Ok(());
        }
        let plan = self.control.plan(known, &targets, &survey, &reserved);
        self.order_moves(known, &plan, &survey);
        self.check_leader_zone(known);
        let mut next = ClusterMap::clone(known);
        if !known.paused {
            next.spread_leaders = self.spread_leaders(known, &plan, &survey);
            progress::start_splits(&mut next, &plan);
        } else {
            self.control.zone_delays_ms.lock().clear();
        }
        let max_moves = self.control.options.max_moves as usize;
        let started = progress::start_moves(&mut next, &targets, &plan, &reserved, max_moves);
        self.control.metadata.replace_map(known, next).await?;
        for shard in started {
            let from = &known.placements[shard as usize].voters;
            let to = &targets[shard as usize];
            info!(shard, ?from, ?to, "moving a shard");
        }
        Ok(())
    }

    /// Updates the map with what has happened. Returns whether anything has.
    async fn record_facts(
        &mut self,
        known: &ClusterMap,
        survey: &Survey,
    ) -> Result<bool, ProposeError> {
        let mut next = known.clone();
        let moved = progress::follow_leaders(&mut next, survey);
        let removed =
            progress::complete_removals(&mut next, &self.control.metadata.voters(), survey);
        let revived_or_dead = self.detect_failures(&mut next, survey);
        let has_changed = next != *known;
        self.control.metadata.replace_map(known, next).await?;
        self.control.moves_completed.fetch_add(moved.len() as u64, Ordering::Relaxed);
        moved.into_iter().for_each(|shard| info!(shard, "moved a shard"));
        removed.into_iter().for_each(|node| info!(node, "removed a member"));
        for (node, is_dead) in revived_or_dead {
            match is_dead {
                true => warn!(node, "a member is dead; rebuilding its replicas on other nodes"),
                false => info!(node, "a dead member has returned"),
            }
        }
        Ok(has_changed)
    }

    /// Marks members as dead or alive, and returns those that changed. A member is silent only if
    /// Raft has not heard from it either, so that a failure of the links alone moves nothing.
    fn detect_failures(&mut self, next: &mut ClusterMap, survey: &Survey) -> Vec<(u64, bool)> {
        let after = Duration::from_secs(self.control.options.rebuild_after_s.into());
        let followers = self.control.metadata.replica().map(|it| it.membership().followers);
        let mut changed = Vec::new();
        for member in next.members.iter_mut().filter(|member| map::is_present(member.state())) {
            let id = member.node_id;
            let now = Instant::now();
            let reports = survey.reports.contains_key(&id) || id == self.control.directory.id;
            let silence = followers.as_ref().and_then(|all| all.get(&id)?.last_contact);
            let last_seen = self.last_seen.entry(id).or_insert(now);
            if reports || silence.is_some_and(|silence| silence < PEER_TIMEOUT.min(after)) {
                *last_seen = now;
            }
            let is_overdue = !after.is_zero() && now - *last_seen >= after;
            let is_dead = !reports && (member.dead || is_overdue);
            if is_dead != member.dead {
                member.dead = is_dead;
                changed.push((id, is_dead));
            }
        }
        changed
    }

    /// Orders the running moves and splits, and the deletion of leftover replicas.
    fn order_moves(&self, known: &ClusterMap, plan: &RebalancePlan, survey: &Survey) {
        let links = &self.control.links;
        let leaders = survey.leaders();
        let order = |shard, term| Order { shard, revision: known.revision, term, to: 0 };
        for planned in plan.moves.iter().filter(|planned| planned.running) {
            // A new voter must know of the move first, or it could obey an older order to delete.
            let since = known.placements[planned.shard as usize].target_revision;
            let knows = |id| survey.reports.get(id).is_some_and(|report| report.revision >= since);
            if let Some((leader, led)) = leaders.get(&planned.shard)
                && planned.to.iter().all(|id| planned.from.contains(id) || knows(id))
            {
                links.send(leader.node, Body::Move(order(planned.shard, led.term)));
            }
        }
        for head in
            groups::heads(known).filter(|it| !groups::running_splits(known, it.shard).is_empty())
        {
            head.voters
                .iter()
                .for_each(|&node| links.send(node, Body::Split(order(head.shard, 0))));
        }
        for &(node, shard) in &plan.leftovers {
            links.send(node, Body::Delete(order(shard, 0)));
        }
    }

    /// Warns about groups that cannot be led in the leader zone, as all are if it is misspelt.
    fn check_leader_zone(&mut self, known: &ClusterMap) {
        let policy = self.control.policy();
        let Some(zone) = policy.leader_zone else { return };
        let groups = policy.groups_outside_zone(known);
        if std::mem::replace(&mut self.groups_outside_zone, groups) < groups {
            warn!(
                zone,
                groups, "groups have no replica in the leader zone; see `seatgrid member list`"
            );
        }
    }

    /// Orders the leadership transfers that are due. Returns whether spreading is to continue.
    fn spread_leaders(
        &mut self,
        known: &ClusterMap,
        plan: &RebalancePlan,
        survey: &Survey,
    ) -> bool {
        let leaders = survey.leaders();
        let now = Instant::now();
        let current: Vec<u64> = leaders.values().map(|(report, _)| report.node).collect();
        if current != self.leaders.0 {
            self.leaders = (current, now);
        }
        let is_stable = !plan.is_moving()
            && plan.leaderless.is_empty()
            && survey.reports.values().all(|report| report.revision >= known.revision);
        let is_moving = |shard: u32| !known.placements[shard as usize].target.is_empty();
        let is_return = |it: &LeaderTransfer| self.control.policy().is_return(known, it);
        let returns = plan.transfers.iter().filter(|it| is_return(it) && !is_moving(it.shard));
        self.zone_returns.observe(returns.map(|it| it.shard), now);
        let is_spreading = known.spread_leaders && is_stable;
        let due = plan.transfers.iter().filter(|transfer| {
            let is_drained = map::state_of(known, transfer.from) != MemberState::Active;
            match is_return(transfer) {
                _ if is_drained && !is_moving(transfer.shard) => true,
                true => self.zone_returns.take(transfer.shard, is_spreading, now),
                false => is_spreading,
            }
        });
        let limit = if now >= self.next_transfers { MAX_TRANSFERS } else { 0 };
        for transfer in due.take(limit) {
            let term = leaders.get(&transfer.shard).map_or(0, |(_, led)| led.term);
            let order =
                Order { shard: transfer.shard, revision: known.revision, term, to: transfer.to };
            self.control.links.send(transfer.from, Body::HandOver(order));
            self.next_transfers = now + TRANSFER_PAUSE;
        }
        *self.control.zone_delays_ms.lock() = self.zone_returns.delays_ms(is_spreading, now);
        let delay = Duration::from_secs(self.control.options.spread_leaders_after_s.into());
        let is_overdue = !delay.is_zero() && now - self.leaders.1 >= delay;
        match is_stable {
            true => !plan.transfers.is_empty() && (known.spread_leaders || is_overdue),
            false => known.spread_leaders,
        }
    }
}
