//! Answers the reads of a pipeline.

use std::time::Duration;

use actors::ids::Timestamp;
use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt as _};
use proto::pb::{self, Code, Problem, pipeline_reply::Reply};

use super::local::{charged, run_query};
use super::reply_sinks::tagged;
use crate::call_memory::Charge;
use crate::security::Reach;
use crate::shards::ShardTable;
use crate::wire::query;

/// A hold with its seats is far larger than the reply to a command.
const MAX_REPLIES_PER_MESSAGE: usize = 64;

pub(super) struct Read {
    pub(super) tag: u32,
    /// 0 for none.
    pub(super) timeout_ms: u32,
    pub(super) request: Box<pb::GetHoldRequest>,
}

/// Yields replies as they are ready, so that a slow shard delays only its own reads.
pub(super) fn replies<'a>(
    shards: &'a ShardTable,
    reach: &'a Reach,
    reads: Vec<Read>,
    now: Timestamp,
    stream: &Charge,
) -> impl Stream<Item = Vec<(pb::PipelineReply, Charge)>> + use<'a> {
    let replies = reads.into_iter().map(|read| read.answer(shards, reach, now, stream.another()));
    let replies = FuturesUnordered::from_iter(replies);
    replies.ready_chunks(MAX_REPLIES_PER_MESSAGE)
}

/// Marks a read that was shed, so that the client does not throttle its holds for it.
pub(super) fn refusal(mut problem: Problem) -> Box<Problem> {
    if problem.code() == Code::Overloaded {
        problem.field = "get_hold".into();
    }
    problem.into()
}

impl Read {
    async fn answer(
        self,
        shards: &ShardTable,
        reach: &Reach,
        now: Timestamp,
        charge: Charge,
    ) -> (pb::PipelineReply, Charge) {
        let mut hold = self.run(shards, now, charge.clone()).await;
        reach.hide_other_trips(&mut hold);
        let reply = match hold {
            Ok(hold) => Reply::Hold(hold.into()),
            Err(problem) => Reply::Problem(refusal(problem)),
        };
        (tagged(self.tag, reply), charge)
    }

    async fn run(
        &self,
        shards: &ShardTable,
        now: Timestamp,
        charge: Charge,
    ) -> Result<pb::GetHoldResponse, Problem> {
        let read = run_query(shards, charged(query::get_hold(&self.request, now)?, Some(charge)));
        if self.timeout_ms == 0 {
            return read.await;
        }
        let read = tokio::time::timeout(Duration::from_millis(self.timeout_ms.into()), read).await;
        read.map_err(|_| Problem::new(Code::DeadlineExceeded, "the read timed out"))?
    }
}
