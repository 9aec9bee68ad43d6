//! Leadership transfer before a graceful shutdown.

use std::time::Duration;

use futures::future::join_all;
use raft::{Machine, Replica, ShardLog as _};

use crate::control::Control;
use crate::shards::{Shard, ShardTable};

/// Time limit for transferring all shards.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Time before a transfer is retried: twice the default maximum election timeout.
const TRANSFER_TIMEOUT: Duration = Duration::from_millis(600);

/// Transfers every shard that this node leads. On timeout, a shard falls back to an election.
pub(crate) async fn transfer_leadership(shards: &ShardTable) {
    let local = shards.groups();
    let all = join_all(local.iter().map(|shard| hand_over(shard)));
    let _ = tokio::time::timeout(DRAIN_TIMEOUT, all).await;
}

/// Makes one attempt to transfer the metadata group, whose elections delay no sale.
pub(crate) async fn transfer_metadata(control: &Control) {
    if let Some(replica) = control.metadata.replica().filter(|it| it.leadership().confirmed)
        && let Some(to) = replica.successor(0).filter(|&to| control.survey().is_up(to))
    {
        let transfer = async {
            if replica.hand_over_to(to).await.is_ok() {
                wait_for_new_leader(replica).await;
            }
        };
        let _ = tokio::time::timeout(TRANSFER_TIMEOUT, transfer).await;
    }
}

async fn hand_over(shard: &Shard) {
    loop {
        // Only a leader with a quorum can transfer leadership.
        if !shard.replica.leadership().confirmed {
            return;
        }
        let rotation = shard.handle.shard().get() as usize;
        match shard.replica.hand_over(rotation).await {
            Ok(_) => {}
            // The node keeps selling while a voter catches up.
            Err(error) if error.may_pass() => continue,
            Err(_) => return,
        }
        let elsewhere = wait_for_new_leader(&shard.replica);
        if tokio::time::timeout(TRANSFER_TIMEOUT, elsewhere).await.is_ok() {
            return;
        }
    }
}

/// Waits until the new leader is known, so that waiting clients can be redirected to it.
async fn wait_for_new_leader<M: Machine>(replica: &Replica<M>) {
    loop {
        let moves = replica.leadership_moves();
        let leadership = replica.leadership();
        if !leadership.leads && leadership.leader.is_some() {
            return;
        }
        moves.await;
    }
}
