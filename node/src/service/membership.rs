//! `Membership`: lists and changes members, judges their stops, and controls the rebalancer.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use proto::pb::membership_server::{Membership, MembershipServer};
use proto::pb::preview_membership_request::Change;
use proto::pb::{self, ClusterMap, MemberState, Problem};
use tonic::{Request, Response, Status};

use super::local::respond;
use crate::control::{Control, stop_reservations};
use crate::monitoring::Monitor;
use crate::monitoring::quorum_check::QuorumCheck;
use crate::peers::Peers;
use crate::placement::members::MAX_MEMBERS;
use crate::placement::redundancy::Voters;
use crate::placement::{groups, map, members};

/// How long a removal waits for missing reports. A node that has just started has none yet.
const REPORT_WAIT: Duration = Duration::from_secs(1);
const REPORT_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Serves `seatgrid.v1.Membership`.
pub(crate) struct MembershipService {
    control: Arc<Control>,
    monitor: Arc<Monitor>,
    quorum: QuorumCheck,
}

pub(crate) fn server(
    monitor: Arc<Monitor>,
    peers: Arc<Peers>,
) -> MembershipServer<MembershipService> {
    let control = Arc::clone(&monitor.control);
    let quorum = QuorumCheck { monitor: Arc::clone(&monitor), peers };
    MembershipServer::new(MembershipService { control, monitor, quorum })
}

impl MembershipService {
    fn map(&self) -> Result<Arc<ClusterMap>, Status> {
        self.control.metadata.adopted_map().map_err(Problem::into_status)
    }

    /// Returns the revision that contains the change.
    async fn change(
        &self,
        edit: impl Fn(&mut ClusterMap) -> Result<(), Problem>,
    ) -> Result<u64, Status> {
        let checked = |map: &mut ClusterMap| {
            let before = map.clone();
            edit(map)?;
            self.check_reserved_stops(&before, map)
        };
        let changed = self.control.metadata.change_map(checked).await;
        changed.map(|map| map.revision).map_err(Problem::into_status)
    }

    fn check_reserved_stops(&self, before: &ClusterMap, after: &ClusterMap) -> Result<(), Problem> {
        let reserved = Vec::from_iter(self.monitor.reserved_nodes());
        if reserved.is_empty() {
            return Ok(());
        }
        let survey = self.control.survey();
        let voters = self.control.metadata.voters();
        stop_reservations::check_change(before, after, &voters, &reserved, &survey)
    }

    fn known_nodes(&self, node_ids: &[u64]) -> Result<BTreeSet<u64>, Problem> {
        if !(1..=MAX_MEMBERS).contains(&node_ids.len()) {
            return Err(Problem::invalid("node_ids", format!("expected 1 to {MAX_MEMBERS} nodes")));
        }
        let nodes = BTreeSet::from_iter(node_ids.iter().copied());
        // No group needs an unknown node, so a mistyped id would always get a yes.
        let is_known = |id: u64| self.monitor.shards.routing().endpoints.contains_key(&id);
        if let Some(id) = nodes.iter().find(|&&id| !is_known(id)) {
            return Err(Problem::invalid("node_ids", format!("node {id} is not a member")));
        }
        Ok(nodes)
    }

    async fn check(&self, request: pb::CheckStopRequest) -> Result<pb::CheckStopResponse, Problem> {
        let verdict = self.quorum.stop(&self.known_nodes(&request.node_ids)?).await?;
        let revision = map::is_adopted(&self.control.directory.map()).then_some(verdict.revision);
        Ok(pb::CheckStopResponse { blockers: verdict.blockers, revision })
    }

    async fn reserve(
        &self,
        request: pb::ReserveStopRequest,
    ) -> Result<pb::ReserveStopResponse, Problem> {
        stop_reservations::validate(&request)?;
        // Without a metadata group, the call fails before the time for a check is spent.
        self.control.metadata.adopted_map()?;
        let nodes = BTreeSet::from_iter(request.nodes.iter().map(|node| node.node_id));
        let verdict = self.quorum.stop(&nodes).await?;
        let is_late = request.revision != verdict.revision;
        if is_late || !verdict.blockers.is_empty() {
            return Ok(pb::ReserveStopResponse { until_ms: None, blockers: verdict.blockers });
        }
        // A caller's wrong process id would end the reservation at once, so the node finds it.
        let reservation = |node_id: u64| {
            let process_id = verdict.statuses.process_id(node_id);
            pb::StopReservation { node_id, process_id, until_ms: 0 }
        };
        let stops = Vec::from_iter(nodes.into_iter().map(reservation));
        let now_ms = self.monitor.majority_time_ms();
        let until_ms = now_ms + request.lease_ms;
        let metadata = &self.control.metadata;
        let stored = stop_reservations::store(metadata, &verdict.state, &stops, now_ms, until_ms);
        Ok(pb::ReserveStopResponse { until_ms: stored.await?, blockers: Vec::new() })
    }

    async fn release(
        &self,
        request: pb::ReleaseStopRequest,
    ) -> Result<pb::ReleaseStopResponse, Problem> {
        self.known_nodes(&request.node_ids)?;
        let now_ms = self.monitor.majority_time_ms();
        stop_reservations::release(&self.control.metadata, &request, now_ms).await
    }

    /// Whether every member that is not known to be dead reports.
    fn has_all_reports(&self) -> bool {
        let known = self.control.directory.map();
        let survey = self.control.survey();
        map::present(&known).all(|member| member.dead || survey.is_up(member.node_id))
    }

    async fn await_reports(&self) {
        let deadline = Instant::now() + REPORT_WAIT;
        while !self.has_all_reports() && Instant::now() < deadline {
            tokio::time::sleep(REPORT_POLL_INTERVAL).await;
        }
    }

    fn remove(
        &self,
        map: &mut ClusterMap,
        request: &pb::RemoveMemberRequest,
    ) -> Result<(), Problem> {
        members::remove(map, request, &self.control.survey(), &self.control.metadata.voters())
    }
}

#[tonic::async_trait]
impl Membership for MembershipService {
    async fn list_members(
        &self,
        _request: Request<pb::ListMembersRequest>,
    ) -> Result<Response<pb::ListMembersResponse>, Status> {
        let known = self.map()?;
        let survey = self.control.survey();
        let leaders = survey.leaders();
        let metadata_voters = self.control.metadata.voters();
        let status = |member: &pb::Member| {
            let id = member.node_id;
            let report = survey.reports.get(&id);
            pb::MemberStatus {
                member: Some(member.clone()),
                up: survey.is_up(id),
                replicas: known.placements.iter().filter(|it| it.voters.contains(&id)).count()
                    as u32,
                metadata_voter: metadata_voters.contains(&id),
                leaders: leaders.values().filter(|(report, _)| report.node == id).count() as u32,
                trips: report.map_or(0, |report| report.trips),
                live_holds: report.map_or(0, |report| report.live_holds),
            }
        };
        Ok(Response::new(pb::ListMembersResponse {
            revision: known.revision,
            replication_factor: known.replication_factor,
            paused: known.paused,
            members: known.members.iter().map(status).collect(),
            under_replicated_shards: survey.under_replicated(&known),
            metadata_leader: self.control.metadata.live_leader().unwrap_or(0),
            warnings: self.control.policy().zone_warning(&known).into_iter().collect(),
        }))
    }

    async fn add_member(
        &self,
        request: Request<pb::AddMemberRequest>,
    ) -> Result<Response<pb::AddMemberResponse>, Status> {
        let member = request.into_inner().member.unwrap_or_default();
        let revision = self.change(|map| members::add(map, &member)).await?;
        Ok(Response::new(pb::AddMemberResponse { revision }))
    }

    async fn update_member(
        &self,
        request: Request<pb::UpdateMemberRequest>,
    ) -> Result<Response<pb::UpdateMemberResponse>, Status> {
        let request = request.into_inner();
        let revision = self.change(|map| members::update(map, &request)).await?;
        Ok(Response::new(pb::UpdateMemberResponse { revision }))
    }

    async fn remove_member(
        &self,
        request: Request<pb::RemoveMemberRequest>,
    ) -> Result<Response<pb::RemoveMemberResponse>, Status> {
        let request = request.into_inner();
        self.await_reports().await;
        let revision = self.change(|map| self.remove(map, &request)).await?;
        Ok(Response::new(pb::RemoveMemberResponse { revision }))
    }

    async fn preview_membership(
        &self,
        request: Request<pb::PreviewMembershipRequest>,
    ) -> Result<Response<pb::PreviewMembershipResponse>, Status> {
        let mut before = self.map()?;
        let mut after = ClusterMap::clone(&before);
        let mut concerns_joining = false;
        let changed = match request.into_inner().change {
            Some(Change::Add(addition)) => {
                concerns_joining = true;
                members::add(&mut after, &addition.member.unwrap_or_default())
            }
            Some(Change::Update(update)) => {
                concerns_joining = map::state_of(&before, update.node_id) == MemberState::Joining;
                members::update(&mut after, &update)
            }
            Some(Change::Remove(removal)) => {
                self.await_reports().await;
                self.remove(&mut after, &removal)
            }
            Some(Change::ReplicationFactor(factor)) => {
                members::set_replication_factor(&mut after, factor)
            }
            None => Err(Problem::invalid("change", "a change is required")),
        };
        changed.map_err(Problem::into_status)?;
        // Such a change has its effect only once the admitted nodes run.
        if concerns_joining {
            members::assume_joined(Arc::make_mut(&mut before));
            members::assume_joined(&mut after);
        }
        let after = Arc::new(after);
        let targets_before = self.control.targets(&before).await;
        let targets_after = self.control.targets(&after).await;
        let metadata = self.control.metadata.voters();
        let planned = Voters::planned(&before, &targets_before, &metadata);
        let warnings = planned.losses(&Voters::planned(&after, &targets_after, &metadata));
        Ok(Response::new(pb::PreviewMembershipResponse { warnings }))
    }

    async fn get_quorum(
        &self,
        request: Request<pb::GetQuorumRequest>,
    ) -> Result<Response<pb::GetQuorumResponse>, Status> {
        let limit = match request.into_inner().status_timeout_ms {
            0 => Duration::MAX,
            ms => Duration::from_millis(ms),
        };
        respond(self.quorum.health(limit).await)
    }

    async fn check_stop(
        &self,
        request: Request<pb::CheckStopRequest>,
    ) -> Result<Response<pb::CheckStopResponse>, Status> {
        respond(self.check(request.into_inner()).await)
    }

    async fn reserve_stop(
        &self,
        request: Request<pb::ReserveStopRequest>,
    ) -> Result<Response<pb::ReserveStopResponse>, Status> {
        respond(self.reserve(request.into_inner()).await)
    }

    async fn release_stop(
        &self,
        request: Request<pb::ReleaseStopRequest>,
    ) -> Result<Response<pb::ReleaseStopResponse>, Status> {
        respond(self.release(request.into_inner()).await)
    }

    async fn get_rebalance(
        &self,
        request: Request<pb::GetRebalanceRequest>,
    ) -> Result<Response<pb::GetRebalanceResponse>, Status> {
        let mut known = self.map()?;
        let factor = request.into_inner().replication_factor;
        if factor != 0 {
            members::set_replication_factor(Arc::make_mut(&mut known), factor)
                .map_err(Problem::into_status)?;
        }
        let targets = self.control.targets(&known).await;
        let survey = self.control.survey();
        let reserved = self.monitor.reserved_nodes();
        let mut plan = self.control.plan(&known, &targets, &survey, &reserved);
        if !plan.splits.is_empty() && plan.moves.iter().all(|planned| !planned.running) {
            // Show the moves that will follow the splits.
            let after = Arc::new(groups::after_splits(&known, &plan.splits));
            let targets = self.control.targets(&after).await;
            plan.moves = self.control.plan(&after, &targets, &survey, &reserved).moves;
        }
        let mut blockers = plan.blockers(&known);
        if self.control.metadata.live_leader().is_none() {
            blockers.push("waiting for the metadata group to elect a leader".to_owned());
        }
        let leaving = known.members.iter().filter(|it| it.state() == MemberState::Leaving);
        let leaving: Vec<u64> = leaving.map(|member| member.node_id).collect();
        let is_placed = plan.moves.is_empty()
            && plan.splits.is_empty()
            && !plan.has_surplus
            && leaving.is_empty();
        let policy = self.control.policy();
        let is_led = plan.leaderless.is_empty()
            && !known.spread_leaders
            && !plan.transfers.iter().any(|transfer| policy.is_return(&known, transfer));
        Ok(Response::new(pb::GetRebalanceResponse {
            revision: known.revision,
            replication_factor: known.replication_factor,
            paused: known.paused,
            settled: is_placed && is_led,
            moves: plan.moves,
            groups: groups::heads(&known).map(|it| it.shard).collect(),
            splits: plan.splits,
            leader_transfers: plan.transfers,
            leaving,
            blockers,
        }))
    }

    async fn split_groups(
        &self,
        request: Request<pb::SplitGroupsRequest>,
    ) -> Result<Response<pb::SplitGroupsResponse>, Status> {
        if self.map()?.paused {
            let why = "rebalancing is paused; run `seatgrid cluster rebalance resume` first";
            return Err(Problem::new(pb::Code::MembershipRefused, why).into_status());
        }
        let shards = request.into_inner().shards;
        let edit =
            |map: &mut ClusterMap| shards.iter().try_for_each(|&at| groups::start_split(map, at));
        Ok(Response::new(pb::SplitGroupsResponse { revision: self.change(edit).await? }))
    }

    async fn rebalance(
        &self,
        request: Request<pb::RebalanceRequest>,
    ) -> Result<Response<pb::RebalanceResponse>, Status> {
        let request = request.into_inner();
        let edit = |map: &mut ClusterMap| {
            map.paused = request.paused.unwrap_or(map.paused);
            map.spread_leaders |= request.paused.is_none();
            members::set_replication_factor(map, request.replication_factor)
        };
        Ok(Response::new(pb::RebalanceResponse { revision: self.change(edit).await? }))
    }
}
