//! The errors of calls that a shard did not run, with their cause and a leader hint.

use actors::limits::MAX_COMMAND_BYTES;
use actors::request::Failure;
use actors::shard::{Overload, ReadFailure};
use proto::ids::ShardId;
use proto::pb::{Code, Problem};
use raft::ShardLog as _;

use super::ShardTable;
use crate::placement::map::name_nodes;
use crate::wire;

/// Retry delay of a shed hold. Space returns far more slowly than a queue drains.
const RETRY_AFTER_MS: u64 = 1_000;

impl ShardTable {
    /// The error for a call that needs a replica which this node does not have.
    pub(crate) fn not_here(&self, shard: ShardId) -> Problem {
        let problem = wire::not_leader(self.hint(shard, None));
        let node = self.node();
        let leader = &problem.message;
        let message = format!("node {node} has no up-to-date replica of shard {shard}; {leader}");
        Problem { message, ..problem }
    }

    /// The error that ends a stream of a replica that [is cut off](LocalShard::is_cut_off). It has
    /// no hint, because the last known leader is probably outdated.
    pub(crate) fn cut_off_problem(&self, shard: ShardId) -> Problem {
        let node = self.node();
        let message = format!("node {node} has lost contact with the leader of shard {shard}");
        Problem { message, ..wire::not_leader(None) }
    }

    /// Converts the failure of a command that has not been executed.
    pub(crate) fn failure_problem(&self, shard: ShardId, failure: Failure) -> Problem {
        if failure == Failure::Overloaded
            && let Some(nodes) = self.get(shard.get()).map(|local| local.full_disks())
            && !nodes.is_empty()
        {
            return shed_problem(&nodes);
        }
        let problem = wire::failure_problem(failure, |leader| self.hint(shard, leader));
        match (failure, self.get(shard.get())) {
            (Failure::Stopped, None) => self.not_here(shard),
            (Failure::TooLarge, Some(local)) => {
                let limit = local.replica.max_payload_bytes().min(MAX_COMMAND_BYTES);
                let message = format!(
                    "{} of {limit} bytes: half the smallest storage.segment_mib of the shard's \
                     nodes, and at most 16 MiB",
                    problem.message
                );
                Problem { message, ..problem }
            }
            (Failure::Overloaded, Some(local)) => {
                let message = match local.handle.overload() {
                    Overload::Memory => "idempotency records fill memory.remember_mib",
                    Overload::Tenant => "the tenant has reached its max_idempotency_records",
                    _ => return self.name_cause(shard, problem),
                };
                Problem { message: message.to_owned(), ..problem }
            }
            (Failure::NotLeader { leader: None }, _) => self.name_cause(shard, problem),
            _ => problem,
        }
    }

    pub(crate) fn read_problem(&self, shard: ShardId, failure: ReadFailure) -> Problem {
        let convert = |failure| wire::read_problem(failure, |leader| self.hint(shard, leader));
        let lacked_memory =
            || self.get(shard.get()).is_some_and(|local| local.handle.last_read_lacked_memory());
        match failure {
            ReadFailure::Stopped => self.failure_problem(shard, Failure::Stopped),
            ReadFailure::NotLeader { .. } => self.name_cause(shard, convert(failure)),
            ReadFailure::Overloaded if lacked_memory() => {
                let node = self.node();
                let message = format!("the trips in memory fill memory.trips_mib of node {node}");
                Problem { message, ..convert(failure) }
            }
            failure => convert(failure),
        }
    }

    /// Replaces the message of an error that is only the consequence of damage, a stall or a lost
    /// majority.
    pub(crate) fn name_cause(&self, shard: ShardId, problem: Problem) -> Problem {
        let Some(local) = self.get(shard.get()) else { return problem };
        if local.replica.leadership().leads && local.replica.is_damaged() {
            let message = format!("node {} has damaged data of shard {shard}", self.node());
            return Problem { message, ..problem };
        }
        let own = local.replica.is_stalled().then(|| local.replica.stall()).flatten();
        let message = match (own, &local.replica.stalled_quorum()[..]) {
            (Some(stall), _) => format!("node {} is stalled: {stall}", self.node()),
            (None, []) => match &local.replica.unreachable_quorum()[..] {
                [] => return problem,
                nodes => format!(
                    "shard {shard} has no working majority: node {} cannot reach {}",
                    self.node(),
                    name_nodes(nodes)
                ),
            },
            (None, nodes) => format!(
                "shard {shard} has no working majority: an fsync hangs on {}",
                name_nodes(nodes)
            ),
        };
        Problem { message, ..problem }
    }
}

/// The error for a hold that was shed because of the disks of `nodes`.
fn shed_problem(nodes: &[u64]) -> Problem {
    let message = format!(
        "free disk space on {} is below disk.reserve_mib; new holds are rejected until it recovers",
        name_nodes(nodes)
    );
    Problem { retry_after_ms: RETRY_AFTER_MS, ..Problem::new(Code::Overloaded, message) }
}
