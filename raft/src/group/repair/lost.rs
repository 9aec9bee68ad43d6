//! What a replica does when its group goes on although a record is damaged beyond repair.
//!
//! * The leader's snapshot marks such a record. The receiver stores it as damaged, and is then in
//!   the same state as a replica that has started with that damage. It votes, and keeps asking its
//!   peers for the record.
//! * A replica that has skipped commands cannot store a shard for a split. It gives that shard up,
//!   and is rebuilt in the new group.

use super::snapshots::snapshot_index;
use crate::group::Replica;
use crate::group::shard_log::ShardLog as _;
use crate::machine::Machine;
use crate::snapshot::kinds::RecordKind;
use crate::transport::LinkError;

impl<M: Machine> Replica<M> {
    /// Fails unless the shard may be replaced by a snapshot whose sender cannot read this record.
    pub(crate) fn check_lost_record(&self, shard: u32, key: &[u8]) -> Result<(), LinkError> {
        let refused = |why: &str| {
            let key = key.escape_ascii();
            Err(LinkError(format!("the snapshot's record \"{key}\" is damaged, and {why}")))
        };
        // A page has other content on each replica, so its key does not identify a local copy.
        let is_unit = matches!((M::RECORDS.kind)(key), RecordKind::Unit(_));
        if !is_unit || (M::RECORDS.stand_in)(key).is_none() {
            return refused("its shard needs it");
        }
        let store = &self.inner.shards.slot(shard).snapshots;
        let may_have_copy = match store.get(key) {
            Ok(Some(_)) => true,
            // The unit may be only in memory. The sender's repair asks for a snapshot with it.
            Ok(None) => snapshot_index(store) < self.inner.machines.applied_index(),
            Err(error) => !error.is_damage(),
        };
        if may_have_copy {
            return refused("the receiver may have its last copy");
        }
        Ok(())
    }

    /// Whether a follower is in a worse condition than this leader. A split should wait for it,
    /// because it cannot repair a shard that its peers have in another group.
    #[doc(hidden)]
    pub async fn has_follower_to_repair(&self) -> bool {
        if !self.leadership().leads {
            return false;
        }
        let Some(links) = self.inner.links.upgrade() else { return false };
        let peers = links.recall(self.group(), &self.other_voters(), &[]).await;
        peers.values().any(|peer| peer.condition() > self.condition())
    }

    /// Lets a split go on without the local data, once the peers can rebuild the new group here.
    pub(super) async fn release_blocked_split(&self) {
        let blocked = &self.inner.shards.blocked_split;
        let Some(group) = *blocked.lock() else { return };
        if self.could_recover(group).await {
            blocked.lock().take_if(|at| *at == group);
        }
    }
}
