//! Forwards unary calls to the shard's leader, or for a stale read to any replica.
//!
//! A forwarded call disables further forwarding, so it takes one hop at most. An attempt is
//! repeated only after `NOT_LEADER`, which always means that nothing was executed.

use std::error::Error;
use std::time::Duration;

use actors::limits::OVERLOAD_RETRY_MS;
use prost::Message;
use proto::ids::ShardId;
use proto::metadata::{
    allows_forwarding, declare_release, disable_forwarding, is_resent, mark_resent,
};
use proto::pb::{Code, LeaderHint, Problem, ReadMode};
use proto::problem::PROBLEM_KEY;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{ConnectError, Request, Response, Status};

use super::backend::Backend;
use super::call_limits::{Deadline, deadline_exceeded};
use crate::peers::Client;
use crate::security::scope;
use crate::share::{self, Pool, Taken};
use crate::wire;
use crate::wire::query::Freshness;

/// Maximum time that a call waits for a reachable leader.
const LEADER_WAIT: Duration = Duration::from_secs(2);
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(25);

/// Timeout of a forwarded call that has no deadline. It exceeds the longest wait of `ReadFeed`.
pub(super) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(35);

/// Total size of the calls that are being forwarded or are waiting for a leader.
const MAX_PENDING_BYTES: usize = 64 << 20;

/// The least that a call counts towards [`MAX_PENDING_BYTES`], which allows 8,192 calls.
const MIN_CALL_BYTES: usize = 8 << 10;

/// What a call does, which decides where it may run and whether it may be repeated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CallKind {
    Command,
    Read,
    /// Runs on the local replica if that can serve it, and otherwise on the leader.
    SessionRead,
    StaleRead,
}

impl From<Freshness> for CallKind {
    fn from(freshness: Freshness) -> Self {
        match freshness {
            Freshness::Linearizable => Self::Read,
            Freshness::After(_) => Self::SessionRead,
            Freshness::Stale => Self::StaleRead,
        }
    }
}

impl From<ReadMode> for CallKind {
    fn from(mode: ReadMode) -> Self {
        Freshness::from(mode).into()
    }
}

/// The routing parameters of one call.
#[derive(Clone, Copy)]
pub(super) struct Call {
    kind: CallKind,
    pub(super) shard: ShardId,
    pub(super) deadline: Instant,
    may_forward: bool,
    pub(super) resent: bool,
}

/// Runs calls on the local shard or on its leader.
#[derive(Clone)]
pub(super) struct Forwarder {
    pub(super) node: Backend,
    pending_bytes: Pool,
}

impl Forwarder {
    pub(super) fn new(node: Backend) -> Self {
        Self { node, pending_bytes: Pool::default() }
    }

    /// Reads the routing parameters of a request for `trip`.
    pub(super) fn call<M>(
        &self,
        kind: CallKind,
        trip: &str,
        request: &Request<M>,
    ) -> Result<Call, Status> {
        let trip = wire::trip_id(trip).map_err(|it| wire::malformed(it).into_status())?;
        scope::check_trip(trip.as_str()).map_err(Problem::into_status)?;
        Ok(Call::new(kind, self.node.shards.shard_of(&trip), request))
    }

    /// Like [`Self::call`], for a request that names its shard.
    pub(super) fn shard_call<M>(
        &self,
        kind: CallKind,
        shard: u32,
        request: &Request<M>,
    ) -> Result<Call, Status> {
        Ok(Call::new(kind, self.node.shards.id(shard).map_err(Problem::into_status)?, request))
    }

    /// Passes `message` to `remote` if another node has to run the call, and otherwise to `local`.
    pub(super) async fn run<M, T, L, R>(
        &self,
        mut call: Call,
        message: M,
        local: impl Fn(M) -> L,
        remote: impl Fn(Client, Request<M>) -> R,
    ) -> Result<T, Problem>
    where
        M: Message + Clone,
        L: Future<Output = Result<T, Problem>>,
        R: Future<Output = Result<Response<T>, Status>>,
    {
        if !call.may_forward {
            return local(message).await;
        }
        let table = &self.node.shards;
        let retry_until = call.retry_until();
        // The nodes that have replied `NOT_LEADER` since the last pause, and the last one's hint.
        let mut tried = Vec::new();
        let mut hinted = None;
        loop {
            let target = self.target(call, &tried, hinted.take());
            let result = match target {
                None => local(message.clone()).await,
                // Boxed to keep the future of a local call small.
                Some(node) => Box::pin(self.send(call, node, &message, &remote)).await,
            };
            let problem = match result {
                Err(problem) if problem.code() == Code::NotLeader => problem,
                result => return result,
            };
            if call.kind == CallKind::SessionRead && target.is_none() {
                // The local replica is behind. The request keeps its position for the leader.
                call.kind = CallKind::Read;
                continue;
            }
            if let Some(node) = target.filter(|_| table.serving(call.shard).is_none()) {
                tried.push(node);
                hinted = problem.leader.map(|hint| hint.node_id).filter(|&id| id != node);
                if let Some(leader) = hinted {
                    table.cache().redirect(call.shard, leader);
                }
                table.cache().request_refresh();
                continue;
            }
            if self.is_out_of_time(retry_until) {
                let has_leader = table.live_leader(call.shard).is_some();
                let no_leader = || table.name_cause(call.shard, wire::not_leader(None));
                return Err(if has_leader { problem } else { no_leader() });
            }
            let _permit = self.reserve(message.encoded_len())?;
            tried.clear();
            self.pause(call.shard).await;
        }
    }

    /// Waits before the next attempt, but not beyond a change of the leader.
    async fn pause(&self, shard: ShardId) {
        let Some(local) = self.node.shards.get(shard.get()) else {
            return sleep(RETRY_INTERVAL).await;
        };
        tokio::select! {
            () = sleep(RETRY_INTERVAL) => {}
            true = local.replica.changes() => {}
        }
    }

    /// The node to send the call to. `None` means this node, if only to produce the error.
    fn target(&self, call: Call, tried: &[u64], hinted: Option<u64>) -> Option<u64> {
        let table = &self.node.shards;
        let is_other =
            |node: &u64| *node != self.node.shards.node() && table.endpoint(*node).is_some();
        if table.serving(call.shard).is_none() {
            let mut nodes = hinted.into_iter().chain(table.candidates(call.shard));
            return nodes.find(|node| is_other(node) && !tried.contains(node));
        }
        match call.kind {
            CallKind::SessionRead | CallKind::StaleRead => None,
            CallKind::Command | CallKind::Read => table.live_leader(call.shard).filter(is_other),
        }
    }

    /// Makes one attempt at another node.
    pub(super) async fn send<M, T, R>(
        &self,
        call: Call,
        node_id: u64,
        message: &M,
        remote: impl FnOnce(Client, Request<M>) -> R,
    ) -> Result<T, Problem>
    where
        M: Message + Clone,
        R: Future<Output = Result<Response<T>, Status>>,
    {
        let target = self.node.shards.hint(call.shard, Some(node_id));
        let (Some(target), Some(client)) = (target, self.node.peers.client(node_id)) else {
            return Err(wire::not_leader(None));
        };
        let _permit = self.reserve(message.encoded_len())?;
        self.node.traffic.forwarded();
        call.outcome(target, remote(client, call.request(message.clone()))).await
    }

    pub(super) fn is_out_of_time(&self, retry_until: Instant) -> bool {
        Instant::now() + RETRY_INTERVAL > retry_until || *self.node.closing.borrow()
    }

    fn reserve(&self, bytes: usize) -> Result<Taken, Problem> {
        // Only a layout file is larger than a tenant's share. It would never be forwarded.
        let bytes = bytes.clamp(MIN_CALL_BYTES, share::of_one_tenant(MAX_PENDING_BYTES));
        let taken = self.pending_bytes.take(MAX_PENDING_BYTES, scope::tenant_name(), bytes);
        taken.ok_or_else(|| Problem {
            retry_after_ms: OVERLOAD_RETRY_MS,
            ..Problem::new(Code::Overloaded, "too many calls are waiting for the leader")
        })
    }
}

impl Call {
    pub(super) fn new<M>(kind: CallKind, shard: ShardId, request: &Request<M>) -> Self {
        let deadline = request.extensions().get::<Deadline>();
        Self {
            kind,
            shard,
            deadline: deadline.map_or_else(|| Instant::now() + DEFAULT_TIMEOUT, |at| at.0),
            may_forward: allows_forwarding(request.metadata()),
            resent: is_resent(request.metadata()),
        }
    }

    /// A call that the node makes for itself.
    pub(super) fn own(kind: CallKind, shard: ShardId, timeout: Duration, resent: bool) -> Self {
        Self { kind, shard, deadline: Instant::now() + timeout, may_forward: true, resent }
    }

    /// Retries stop well before the deadline: `NOT_LEADER` is a definite outcome and a timeout is not.
    pub(super) fn retry_until(self) -> Instant {
        Instant::now() + LEADER_WAIT.min(self.remaining() / 2)
    }

    fn remaining(self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Builds the request to the leader.
    fn request<M>(self, message: M) -> Request<M> {
        let mut request = Request::new(message);
        request.set_timeout(self.remaining());
        disable_forwarding(request.metadata_mut());
        declare_release(request.metadata_mut());
        scope::forward(request.metadata_mut());
        crate::history::closed::forward(request.metadata_mut());
        proto::trace::inject(request.metadata_mut());
        if self.resent {
            mark_resent(request.metadata_mut());
        }
        request
    }

    /// Waits for the leader's response. A command that may have reached the leader has an unknown
    /// outcome unless the leader says otherwise.
    async fn outcome<T>(
        self,
        leader: LeaderHint,
        response: impl Future<Output = Result<Response<T>, Status>>,
    ) -> Result<T, Problem> {
        let status = match timeout_at(self.deadline, response).await {
            Ok(Ok(response)) => return Ok(response.into_inner()),
            Ok(Err(status)) => status,
            Err(_) => return Err(deadline_exceeded()),
        };
        let problem = Problem::from_status(&status);
        let node = leader.node_id;
        Err(match problem.code() {
            // The client must not conclude that this node belongs to another cluster.
            _ if problem.other_cluster => {
                let message = format!("the address of node {node} leads to another cluster");
                Problem { leader: Some(leader), ..Problem::new(Code::NotLeader, message) }
            }
            Code::DeadlineExceeded => deadline_exceeded(),
            // The leader has executed nothing, and its successor can take the call.
            Code::ShuttingDown => {
                let message = format!("node {node}, which leads the trip's shard, is stopping");
                Problem { leader: Some(leader), ..Problem::new(Code::NotLeader, message) }
            }
            _ if status.metadata().contains_key(PROBLEM_KEY) => problem,
            // During an upgrade, the leader can lack a method that this release has added.
            _ if status.code() == tonic::Code::Unimplemented => Problem::new(
                Code::Unavailable,
                format!("the leader, node {node}, runs an older release; upgrade it"),
            ),
            _ if self.kind != CallKind::Command || is_connect_error(&status) => {
                let message = format!("cannot reach node {node}, which leads the trip's shard");
                Problem { leader: Some(leader), ..Problem::new(Code::NotLeader, message) }
            }
            _ => {
                let message =
                    format!("no reply from the leader, node {node}; retry with the same id");
                Problem::new(Code::UnknownOutcome, message)
            }
        })
    }
}

/// Whether the call failed before any of it was sent.
fn is_connect_error(status: &Status) -> bool {
    std::iter::successors(status.source(), |&error| error.source())
        .any(|error| error.is::<ConnectError>())
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use proto::pb::HoldRequest;
    use proto::pb::inventory_client::InventoryClient;
    use tokio::net::{TcpListener, TcpSocket};
    use tonic::transport::Endpoint;

    use super::*;
    use crate::net::node_tls::NodeTls;

    fn call(kind: CallKind) -> Call {
        let deadline = Instant::now() + DEFAULT_TIMEOUT;
        Call { kind, shard: ShardId::new(0), deadline, may_forward: true, resent: true }
    }

    async fn forward_hold(address: SocketAddr) -> Code {
        let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
        let mut client = InventoryClient::new(NodeTls::default().channel(&endpoint, 1));
        let call = call(CallKind::Command);
        let response = client.hold(call.request(HoldRequest::default()));
        call.outcome(LeaderHint::default(), response).await.unwrap_err().code()
    }

    #[test]
    fn a_forwarded_request_keeps_deadline_and_marker_and_takes_no_second_hop() {
        let expired = Call { deadline: Instant::now(), ..call(CallKind::Command) };
        let request = expired.request(());
        assert_eq!(request.metadata().get("grpc-timeout").unwrap(), "0n");
        assert_eq!(request.metadata().get("seatgrid-resent").unwrap(), "1");
        assert!(!allows_forwarding(request.metadata()));
        assert!(!is_resent(Call { resent: false, ..expired }.request(()).metadata()));
    }

    #[tokio::test]
    async fn a_refused_connection_means_not_executed() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        assert_eq!(forward_hold(socket.local_addr().unwrap()).await, Code::NotLeader);
    }

    #[tokio::test]
    async fn a_disconnect_after_the_request_leaves_the_outcome_unknown() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move {
            let (socket, _) = listener.accept().await.unwrap();
            let mut connection = h2::server::handshake(socket).await.unwrap();
            connection.accept().await.unwrap().unwrap();
        });
        assert_eq!(forward_hold(address).await, Code::UnknownOutcome);
    }

    #[tokio::test]
    async fn only_the_leaders_own_errors_are_definite() {
        use CallKind::{Command, Read};
        let typed = |code| Problem::new(code, "").into_status();
        let foreign = Problem { other_cluster: true, ..Problem::new(Code::Unavailable, "") };
        for (kind, status, expected) in [
            (Command, typed(Code::SeatTaken), Code::SeatTaken),
            (Command, typed(Code::Overloaded), Code::Overloaded),
            (Command, typed(Code::ShuttingDown), Code::NotLeader),
            (Command, Status::unavailable("proxy"), Code::UnknownOutcome),
            (Command, Status::resource_exhausted("proxy"), Code::UnknownOutcome),
            (Command, Status::cancelled("Timeout expired"), Code::DeadlineExceeded),
            (Read, Status::unavailable("proxy"), Code::NotLeader),
            (Command, foreign.into_status(), Code::NotLeader),
        ] {
            let outcome = call(kind).outcome::<()>(LeaderHint::default(), async { Err(status) });
            assert_eq!(outcome.await.unwrap_err().code(), expected);
        }
    }
}
