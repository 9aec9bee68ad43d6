//! A leader's part in splits and membership changes, through the same calls as a real node.

use std::time::Duration;

use actors::ids::ShardId;
use raft::{MembershipStep, MembershipTarget, Replica, ShardLog as _};

use crate::world::placement::Move;
use crate::world::{Witness, World};

/// Pause between two steps.
pub(super) const STEP_INTERVAL: Duration = Duration::from_millis(50);

/// Carries out the splits and moves of one group in one process.
pub(super) struct Rebalancer {
    pub(super) world: World,
    pub(super) replica: Replica<Witness>,
}

impl Rebalancer {
    pub(super) async fn run(self) {
        let Self { world, replica } = &self;
        let group = self.replica.group();
        loop {
            tokio::time::sleep(STEP_INTERVAL).await;
            if let Err(what) = world.placement.check(group, &replica.membership()) {
                return world.oracle.violation("log_agreement", what);
            }
            if replica.leadership().may_answer && world.placement.note_led(group) {
                world.trace.line(format_args!("shard {group} has been split off"));
            }
            let split = world.placement.lock().splitting.range(replica.shards()).last().copied();
            let wanted = world.placement.lock().moves.get(&group).cloned();
            if let Some(at) = split {
                // Like a step, it is repeated until it has had its effect.
                let _ = replica.split(at).await;
            } else if let Some(wanted) =
                wanted.filter(|it| !it.is_done && replica.leadership().leads)
            {
                self.step(&wanted).await;
            }
        }
    }

    async fn step(&self, wanted: &Move) {
        let world = &self.world;
        let shard = self.replica.group();
        let version = world.oracle.version(ShardId::new(shard)).get();
        let target = MembershipTarget::new(wanted.voters.clone(), version);
        world.placement.lock().stepped.insert(shard, wanted.revision);
        match self.replica.step_membership(&target).await {
            Ok(MembershipStep::Done) => {
                // `Done` is returned without waiting, so the move is still the latest.
                world.trace.line(format_args!("shard {shard} has moved to {:?}", wanted.voters));
                world.placement.lock().moves.entry(shard).and_modify(|it| it.is_done = true);
            }
            Ok(MembershipStep::Changed) => {
                let membership = self.replica.membership();
                let voters = &membership.voter_sets;
                let learners = &membership.learners;
                world.trace.line(format_args!("shard {shard}: {voters:?}, learners {learners:?}"));
                if membership.is_joint() {
                    tokio::time::sleep(wanted.joint_pause).await;
                }
            }
            // Refusals last only as long as the faults, which the liveness checks verify.
            Ok(_) | Err(_) => {}
        }
    }
}
