//! `Cluster`: topology, status, leadership transfer, snapshots, audits, reopening and the settings
//! of imports.

use std::sync::Arc;
use std::time::Duration;

use proto::ids::ShardId;
use proto::metadata::{PROBE_DISK_KEY, selected_shards};
use proto::pb::cluster_server::Cluster;
use proto::pb::{self, Code, Problem};
use raft::{HandOverError, ShardLog as _};
use tonic::{Request, Response, Status};

use super::backend::Backend;
use super::forward::{CallKind, Forwarder};
use super::local::respond;
use crate::audit::results;
use crate::backup::ArchiveRetention;
use crate::control::reopening::Reopening;
use crate::monitoring::Monitor;
use crate::peers::Client;
use crate::security::{import_settings, scope};
use crate::wire;

/// Time limit per shard for `SnapshotNow`.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);

/// Serves `seatgrid.v1.Cluster`.
pub(crate) struct ClusterService {
    node: Backend,
    forwarder: Forwarder,
    monitor: Arc<Monitor>,
    retention: Arc<ArchiveRetention>,
    reopening: Reopening,
}

impl ClusterService {
    pub(crate) fn new(
        node: Backend,
        monitor: Arc<Monitor>,
        retention: Arc<ArchiveRetention>,
        reopening: Reopening,
    ) -> Self {
        Self { forwarder: Forwarder::new(node.clone()), node, monitor, retention, reopening }
    }

    async fn transfer(
        &self,
        request: pb::TransferLeaderRequest,
    ) -> Result<pb::TransferLeaderResponse, Problem> {
        let table = &self.node.shards;
        let id = ShardId::new(request.shard);
        let shard = table.readable(id)?;
        let not_leader = || wire::not_leader(table.hint(id, shard.replica.leadership().leader));
        if !shard.replica.leadership().leads {
            return Err(not_leader());
        }
        let begun = match request.to_node {
            0 => shard.replica.hand_over(0).await.map(drop),
            to => shard.replica.hand_over_to(to).await,
        };
        match begun {
            Ok(()) => Ok(pb::TransferLeaderResponse {}),
            Err(HandOverError::NotLeader) => Err(not_leader()),
            Err(HandOverError::NoSuchVoter) => {
                let voters = shard.replica.status().voters.into_keys();
                let others = Vec::from_iter(voters.filter(|&voter| voter != table.node()));
                let why = format!("must be one of the shard's other voters: {others:?}");
                Err(Problem::invalid("to_node", why))
            }
            Err(unready) => {
                let why = format!("the leadership of shard {id} was not transferred: {unready}");
                Err(Problem::new(Code::MembershipRefused, why))
            }
        }
    }

    async fn audit(&self, shard: ShardId) -> Result<pb::StartAuditResponse, Problem> {
        let local = self.node.shards.readable(shard)?;
        let started = local.handle.start_audit().await;
        let index = started.map_err(|failure| self.node.shards.failure_problem(shard, failure))?;
        Ok(pb::StartAuditResponse { index })
    }
}

#[tonic::async_trait]
impl Cluster for ClusterService {
    async fn get_topology(
        &self,
        request: Request<pb::GetTopologyRequest>,
    ) -> Result<Response<pb::GetTopologyResponse>, Status> {
        let selected = selected_shards(request.metadata(), self.node.shards.count());
        let mut topology = self.monitor.topology(selected);
        topology.nodes.iter_mut().for_each(|node| self.monitor.tls.set_scheme(&mut node.endpoint));
        if let Ok(Some(tenant)) = scope::tenant() {
            topology.tenant_prefix.clone_from(&tenant.settings.prefix);
        }
        Ok(Response::new(topology))
    }

    async fn get_status(
        &self,
        request: Request<pb::GetStatusRequest>,
    ) -> Result<Response<pb::GetStatusResponse>, Status> {
        let status = self.monitor.status().await;
        if request.metadata().contains_key(PROBE_DISK_KEY) {
            self.monitor.wal.probe();
        }
        Ok(Response::new(status))
    }

    async fn transfer_leader(
        &self,
        request: Request<pb::TransferLeaderRequest>,
    ) -> Result<Response<pb::TransferLeaderResponse>, Status> {
        let call =
            self.forwarder.shard_call(CallKind::Command, request.get_ref().shard, &request)?;
        let local = |body| self.transfer(body);
        let remote =
            |to: Client, request| async move { to.cluster().transfer_leader(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn reopen(
        &self,
        request: Request<pb::ReopenRequest>,
    ) -> Result<Response<pb::ReopenResponse>, Status> {
        respond(self.reopening.reopen(request.into_inner()).await)
    }

    async fn report_edge(
        &self,
        request: Request<pb::ReportEdgeRequest>,
    ) -> Result<Response<pb::ReportEdgeResponse>, Status> {
        let reported = self.reopening.report_edge(request.into_inner()).await;
        respond(reported.map(|()| pb::ReportEdgeResponse {}))
    }

    async fn get_import_settings(
        &self,
        request: Request<pb::GetImportSettingsRequest>,
    ) -> Result<Response<pb::GetImportSettingsResponse>, Status> {
        let stored = import_settings::get(&self.reopening.metadata, &request.get_ref().name).await;
        respond(stored.map(|settings| pb::GetImportSettingsResponse { settings }))
    }

    async fn set_import_settings(
        &self,
        request: Request<pb::SetImportSettingsRequest>,
    ) -> Result<Response<pb::SetImportSettingsResponse>, Status> {
        let stored = import_settings::set(&self.reopening.metadata, request.into_inner()).await;
        respond(stored.map(|()| pb::SetImportSettingsResponse {}))
    }

    async fn snapshot_now(
        &self,
        _request: Request<pb::SnapshotNowRequest>,
    ) -> Result<Response<pb::SnapshotNowResponse>, Status> {
        for shard in self.node.shards.groups() {
            let written = self.retention.write_snapshot(&shard, SNAPSHOT_TIMEOUT).await;
            if written.is_none() && !shard.is_removed() {
                let number = shard.handle.shard();
                let why = match shard.replica.damage() {
                    Some(damage) => format!("shard {number} cannot write a snapshot: {damage}"),
                    None => format!("the snapshot of shard {number} timed out"),
                };
                return Err(Problem::new(Code::Unavailable, why).into_status());
            }
        }
        let replicas = self.monitor.status().await.replicas;
        Ok(Response::new(pb::SnapshotNowResponse { replicas }))
    }

    async fn start_audit(
        &self,
        request: Request<pb::StartAuditRequest>,
    ) -> Result<Response<pb::StartAuditResponse>, Status> {
        let call = self.forwarder.shard_call(CallKind::Read, request.get_ref().shard, &request)?;
        let local = |_| self.audit(call.shard);
        let remote = |to: Client, request| async move { to.cluster().start_audit(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn get_audit(
        &self,
        request: Request<pb::GetAuditRequest>,
    ) -> Result<Response<pb::GetAuditResponse>, Status> {
        let request = request.into_inner();
        let shard = self.node.shards.id(request.shard).map_err(Problem::into_status)?;
        respond(results::local(&self.node.shards, shard, request.index).await)
    }
}
