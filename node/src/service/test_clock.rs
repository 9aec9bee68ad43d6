//! `TestClock`: advances the time of a test cluster.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::Timestamp;
use proto::pb::test_clock_server::{TestClock as Service, TestClockServer};
use proto::pb::{self, Code, Problem};
use raft::ShardLog as _;
use tokio::time::{sleep, timeout};
use tonic::{Request, Response, Status};

use super::backend::Backend;
use super::forward::{CallKind, Forwarder, RETRY_INTERVAL};
use super::local::respond;
use crate::clock::test_clock::TestClock;
use crate::peers::Client;
use crate::wire;

/// How long an advance waits for expiry, elections included.
const EXPIRY_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn server(
    node: Backend,
    clock: Option<Arc<TestClock>>,
) -> TestClockServer<TestClockService> {
    TestClockServer::new(TestClockService { forwarder: Forwarder::new(node), clock })
}

/// Serves `seatgrid.v1.TestClock`.
pub(crate) struct TestClockService {
    forwarder: Forwarder,
    /// Only in a test cluster.
    clock: Option<Arc<TestClock>>,
}

impl TestClockService {
    fn clock(&self) -> Result<&TestClock, Problem> {
        let why = "only a cluster from `seatgrid dev --ephemeral` can advance its clock";
        self.clock.as_deref().ok_or_else(|| Problem::new(Code::PermissionDenied, why))
    }

    async fn advance(&self, by_ms: u64) -> Result<pb::AdvanceClockResponse, Problem> {
        let failed = |error| Problem::new(Code::Internal, format!("cannot set the clock: {error}"));
        let too_far = || Problem::invalid("by_ms", "the clock advances by 100 years at most");
        let advanced_ms = self.clock()?.advance(by_ms).map_err(failed)?.ok_or_else(too_far)?;
        let now_ms = self.forwarder.node.clock.wall_ms() + advanced_ms;
        let expire = async {
            for shard in 0..self.forwarder.node.shards.count() {
                let request = || Request::new(pb::AwaitExpiryRequest { shard, until_ms: now_ms });
                while self.await_expiry(request()).await.is_err() {
                    sleep(RETRY_INTERVAL).await;
                }
            }
        };
        let why = "the clock has advanced, but expiry is pending; run `seatgrid cluster health`";
        timeout(EXPIRY_TIMEOUT, expire).await.map_err(|_| Problem::new(Code::Unavailable, why))?;
        Ok(pb::AdvanceClockResponse { now_ms, advanced_ms })
    }

    /// Only the leader is known to have applied every acknowledged hold.
    async fn await_on_leader(
        &self,
        request: pb::AwaitExpiryRequest,
    ) -> Result<pb::AwaitExpiryResponse, Problem> {
        let table = &self.forwarder.node.shards;
        let until = Timestamp::from_unix_ms(request.until_ms);
        let id = table.id(request.shard)?;
        loop {
            let shard = table.readable(id)?;
            let leadership = shard.replica.leadership();
            if !leadership.leads {
                return Err(wire::not_leader(table.hint(id, leadership.leader)));
            }
            let has_overdue = shard.handle.has_overdue(until).await;
            if !has_overdue.map_err(|failure| table.read_problem(id, failure))? {
                return Ok(pb::AwaitExpiryResponse {});
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

#[tonic::async_trait]
impl Service for TestClockService {
    async fn advance_clock(
        &self,
        request: Request<pb::AdvanceClockRequest>,
    ) -> Result<Response<pb::AdvanceClockResponse>, Status> {
        respond(self.advance(request.into_inner().by_ms).await)
    }

    async fn await_expiry(
        &self,
        request: Request<pb::AwaitExpiryRequest>,
    ) -> Result<Response<pb::AwaitExpiryResponse>, Status> {
        self.clock().map_err(Problem::into_status)?;
        let call = self.forwarder.shard_call(CallKind::Read, request.get_ref().shard, &request)?;
        let local = |request| self.await_on_leader(request);
        let remote = |to: Client, request: Request<pb::AwaitExpiryRequest>| async move {
            to.test_clock().await_expiry(request).await
        };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }
}
