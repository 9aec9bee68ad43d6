//! Membership changes with faults at the moments that random ones rarely hit.
//!
//! All shards move together; the faults are timed by shard 0. The invariants find most violations.

use actors::ids::ShardId;
use raft::{Replica, ShardLog as _};

use super::restart_all;
use super::steps::{Steps, is};
use crate::sim::nemesis::Nemesis;
use crate::sim::node::End;
use crate::world::Witness;
use crate::world::placement::Move;
use crate::world::timing::Timing;

/// Finishes the random moves, runs the scripts, and makes every node a voter of every shard.
pub(in crate::sim) async fn run(nemesis: &mut Nemesis) -> Result<(), String> {
    let mut script = Steps(nemesis);
    script.settle().await?;
    restart_all(script.0, Timing::production()).await?;
    script.interrupted_joint_configuration().await?;
    script.wiped_voter_among_stale_peers().await?;
    script.removed_voters_and_a_stalled_learner().await?;
    let all: Vec<u64> = script.0.cluster.machines.keys().copied().collect();
    script.move_to(&all, false).await?;
    script.0.cluster.world.placement.lock().is_partial = false;
    Ok(())
}

impl Steps<'_> {
    /// Only the new voters receive the joint configuration, so the old ones elect another leader.
    /// The first leader must lose its lease although it has a majority of the new voters.
    async fn interrupted_joint_configuration(&mut self) -> Result<(), String> {
        self.begin("interrupted joint configuration");
        self.move_to(&[1, 2, 3], true).await?;
        self.elect(1).await?;
        let network = &self.0.cluster.world.network;
        [2, 3].into_iter().for_each(|node| network.clog(1, node, 20));
        self.begin_move(&[1, 4, 5], false);
        self.wait("the configuration is joint", |it| is(it, 1, |r| r.membership().is_joint()))
            .await?;
        self.partition(&[2, 3]);
        self.wait("an old voter leads", |it| {
            it.world.look_at_all(ShardId::new(0));
            [2, 3].into_iter().any(|node| is(it, node, may_answer))
        })
        .await?;
        self.settle().await
    }

    /// After the move to 1, 4 and 5, nodes 2 and 3 still have the joint configuration. Node 1 helps
    /// depose leader 5 and is wiped. It must not trust 2 and 3 and follow 5 again.
    async fn wiped_voter_among_stale_peers(&mut self) -> Result<(), String> {
        self.begin("wiped voter among stale peers");
        self.elect(5).await?;
        self.partition(&[1, 4]);
        // An uncommitted entry keeps the deposed leader retrying after its heartbeats stop.
        let deposed = self.0.cluster.running.get(&5).map(|process| process.shards[0].0.clone());
        tokio::spawn(async move { Some(deposed?.start_audit().await) });
        self.elect(4).await?;
        let cluster = &mut self.0.cluster;
        cluster.end(1, End::Kill);
        cluster.machines.entry(1).and_modify(|machine| machine.replace_disks());
        cluster.damaged(1);
        self.partition(&[4]);
        self.connect(1, &[2, 3]);
        self.0.cluster.start(1).await.map_err(|_| "node 1 failed to start".to_owned())?;
        self.observe().await;
        self.connect(1, &[5]);
        self.observe().await;
        self.settle().await
    }

    /// Node 2 misses the move away from 1, 2 and 3, and must not be elected by node 1, which has
    /// deleted its replica. Node 1 then returns with a hung disk, and must not replace a voter.
    async fn removed_voters_and_a_stalled_learner(&mut self) -> Result<(), String> {
        self.begin("removed voters and a stalled learner");
        self.move_to(&[1, 2, 3], false).await?;
        self.elect(3).await?;
        self.partition(&[2]);
        self.begin_move(&[3, 4, 5], false);
        self.wait("the move is done", |it| it.world.placement.is_done()).await?;
        self.0.cluster.end(2, End::Kill);
        self.begin_move(&[3, 4, 5], true);
        let is_empty = |replica: &Replica<Witness>| replica.membership().voter_sets.is_empty();
        self.wait("node 1 has deleted its replica", |it| is(it, 1, is_empty)).await?;
        self.begin_move(&[3, 4, 5], false);
        self.0.cluster.start(2).await.map_err(|_| "node 2 failed to start".to_owned())?;
        self.connect(2, &[1]);
        self.observe().await;

        self.0.cluster.machines[&1].spindle.hang();
        self.begin_move(&[1, 4, 5], false);
        self.elect(5).await?;
        self.observe().await;
        self.0.cluster.end(4, End::Kill);
        self.observe().await;
        self.wait("the shard survives one failure", |it| it.leader(0).is_some()).await?;
        self.settle().await
    }

    fn begin_move(&self, voters: &[u64], deletes: bool) {
        let world = &self.0.cluster.world;
        let next = Move { voters: voters.iter().copied().collect(), deletes, ..Move::default() };
        (0..world.shards).for_each(|shard| world.begin_move(shard, next.clone()));
    }

    pub(super) async fn move_to(&mut self, voters: &[u64], deletes: bool) -> Result<(), String> {
        self.begin_move(voters, deletes);
        self.settle().await
    }
}

fn may_answer(replica: &Replica<Witness>) -> bool {
    replica.leadership().may_answer
}
