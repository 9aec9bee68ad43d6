//! `Faults`: the fault injection API.

use std::time::Duration;

use actors::request::{Answer, CommandRequest, NEVER, Waiter};
use actors::seat_map::{Command, CommandBody, ExpireNow, Reply};
use proto::pb::faults_server::Faults as Service;
use proto::pb::order_fault_request::Effect;
use proto::pb::pipeline_reply::Reply as Wire;
use proto::pb::{self, Code, Problem};
use raft::ShardLog as _;
use tonic::{Request, Response, Status};
use tracing::warn;

use super::backend::Backend;
use super::forward::{CallKind, Forwarder};
use super::local::respond;
use super::reply_sinks::{UnarySink, encode};
use crate::faults::targets_shard;
use crate::peers::Client;
use crate::security::scope;
use crate::wire;

/// Prefix of the `authorization` metadata value.
const BEARER: &str = "Bearer ";

/// Serves `seatgrid.v1.Faults`.
pub(crate) struct FaultsService {
    node: Backend,
    forwarder: Forwarder,
}

impl FaultsService {
    pub(crate) fn new(node: Backend) -> Self {
        Self { forwarder: Forwarder::new(node.clone()), node }
    }

    fn authorize<T>(&self, request: Request<T>) -> Result<T, Status> {
        // The rule table has already required the role `chaos`, which the token also grants.
        if scope::caller().is_some() && self.node.faults.is_enabled() {
            return Ok(request.into_inner());
        }
        let presented = request.metadata().get("authorization");
        let presented = presented.and_then(|value| value.to_str().ok()?.strip_prefix(BEARER));
        self.node.faults.authorize(presented).map_err(Problem::into_status)?;
        Ok(request.into_inner())
    }

    async fn expire(
        &self,
        request: pb::ExpireNowRequest,
    ) -> Result<pb::ExpireNowResponse, Problem> {
        let trip = wire::trip_id(&request.trip_id)?;
        let named = (!request.hold_id.is_empty()).then(|| wire::hold_id(&request.hold_id));
        let hold = named.transpose()?;
        warn!(%trip, ?hold, "forcing hold expiry");
        let shard = self.node.shards.shard_of(&trip);
        let (sink, answer) = UnarySink::new();
        let body = CommandBody::ExpireNow(ExpireNow { hold });
        let command = Command { id: wire::new_command_id(), body };
        let waiter = Waiter { sink, tag: 0 };
        let request =
            CommandRequest { trip, command, waiter, resent: true, wanted_until_ms: NEVER };
        self.node.shards.admit(shard, [request].into_iter().collect());
        let stopped = |_| Problem::new(Code::ShuttingDown, "the node is stopping");
        match answer.await.map_err(stopped)? {
            (Answer::Decided { outcome: Ok(Reply::Expired { count }), .. }, _) => {
                Ok(pb::ExpireNowResponse { expired: count })
            }
            answer => match encode(&self.node.shards, shard, answer, true) {
                Wire::Problem(problem) => Err(*problem),
                _ => Err(super::inventory::reply_mismatch()),
            },
        }
    }
}

#[tonic::async_trait]
impl Service for FaultsService {
    async fn order_fault(
        &self,
        request: Request<pb::OrderFaultRequest>,
    ) -> Result<Response<pb::OrderFaultResponse>, Status> {
        let order = self.authorize(request)?;
        let of_leaders = matches!(order.effect, Some(Effect::ChangeLeaders(_)));
        let fault = self.node.faults.inject(order).map_err(Problem::into_status)?;
        warn!(fault = fault.fault_id, order = ?fault.order, "fault injection started");
        if of_leaders {
            tokio::spawn(change_leaders(self.node.clone(), fault.fault_id));
        }
        Ok(Response::new(pb::OrderFaultResponse { fault: Some(fault) }))
    }

    async fn list_faults(
        &self,
        request: Request<pb::ListFaultsRequest>,
    ) -> Result<Response<pb::ListFaultsResponse>, Status> {
        self.authorize(request)?;
        let faults = self.node.faults.list();
        Ok(Response::new(pb::ListFaultsResponse { node_id: self.node.shards.node(), faults }))
    }

    async fn end_fault(
        &self,
        request: Request<pb::EndFaultRequest>,
    ) -> Result<Response<pb::EndFaultResponse>, Status> {
        let id = self.authorize(request)?.fault_id;
        let ended = self.node.faults.end(id);
        warn!(fault = id, ended, "fault injection ended");
        let ended = u32::try_from(ended).unwrap_or(u32::MAX);
        Ok(Response::new(pb::EndFaultResponse { ended }))
    }

    async fn expire_now(
        &self,
        request: Request<pb::ExpireNowRequest>,
    ) -> Result<Response<pb::ExpireNowResponse>, Status> {
        let token = request.metadata().get("authorization").cloned();
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request);
        let body = self.authorize(request)?;
        let call = call?;
        // The leader checks the token again, because it may have fault injection disabled.
        let remote = |to: Client, mut request: Request<pb::ExpireNowRequest>| {
            if let Some(token) = &token {
                request.metadata_mut().insert("authorization", token.clone());
            }
            async move { to.faults().expire_now(request).await }
        };
        respond(self.forwarder.run(call, body, |body| self.expire(body), remote).await)
    }
}

/// Periodically transfers the shards that this node leads, until the fault ends.
async fn change_leaders(node: Backend, fault: u64) {
    let mut rotation = 0;
    while let Some(order) = node.faults.leaders_to_change(fault) {
        let shards = node.shards.groups();
        let count = node.shards.count();
        let is_target = |shard| targets_shard(&order, proto::ids::ShardId::new(shard), count);
        for shard in shards.iter().filter(|it| it.replica.shards().any(is_target)) {
            let leads = shard.replica.leadership().leads;
            if leads && shard.replica.hand_over(rotation).await.is_ok() {
                node.faults.count_transfer(fault);
            }
        }
        rotation += 1;
        tokio::time::sleep(order.every).await;
    }
}

/// Simulates a lost reply by stalling the call for `longest`.
pub(super) async fn stall(longest: Duration) -> Problem {
    tokio::time::sleep(longest).await;
    Problem::new(Code::UnknownOutcome, "injected fault: the reply was dropped")
}
