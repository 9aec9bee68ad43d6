//! A data directory's history: how one begins, which nodes may join it, and its file.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use actors::clock::Clock as _;
use proto::pb::{History, LostNode};

use crate::clock::SystemClock;
use crate::data_dir::durable_file;

/// Absent in the first history.
pub(crate) const FILE: &str = "HISTORY";

/// How far an id exceeds the previous one if the clock is behind that: one day. Feed offsets derive
/// from ids, and need room for the lost changes.
const STEP_WITHOUT_CLOCK_MS: u64 = 86_400_000;

pub(crate) fn load(data_dir: &Path) -> io::Result<History> {
    let path = data_dir.join(FILE);
    let named = |error| io::Error::other(format!("{}: {error}", path.display()));
    durable_file::read_message(&path).map(Option::unwrap_or_default).map_err(named)
}

pub(crate) fn save(data_dir: &Path, history: &History) -> io::Result<()> {
    std::fs::create_dir_all(data_dir)?;
    durable_file::write_message(&data_dir.join(FILE), history)
}

/// Ids are Unix milliseconds, because only the clock tells two restores of one backup apart.
fn next_id(previous: u64) -> u64 {
    let now_ms = SystemClock::start().wall_ms();
    if now_ms > previous { now_ms } else { previous + STEP_WITHOUT_CLOCK_MS }
}

/// The history of `node` after restoring a backup of history `previous`. Nodes are restored
/// separately, so the `first` one chooses the id and the others wait for it.
pub(crate) fn restored(previous: u64, node: u64, first: u64) -> History {
    if node != first {
        return History {
            id: previous,
            restore_id: u64::MAX,
            waits_for: first,
            closed: true,
            ..History::default()
        };
    }
    let id = next_id(previous);
    History { id, restore_id: id, closed: true, ..History::default() }
}

/// The history after an unsafe recovery. Each survivor chooses an id, and the greatest wins.
pub(crate) fn recovered(own: &History, lost: &BTreeSet<u64>, cluster_uid: u64) -> History {
    let lost = lost.iter().map(|&node_id| LostNode { node_id, history: own.id }).collect();
    let id = next_id(own.id);
    let restore_id = own.restore_id;
    let next = History { id, restore_id, lost, cluster_uid, ..History::default() };
    merged(own, &History { drill: own.drill, closed: true, ..next })
}

/// `next`, with the losses, the fence limit and the origin that only `own` has.
pub(super) fn merged(own: &History, next: &History) -> History {
    let mut lost = [&own.lost[..], &next.lost].concat();
    lost.sort_unstable_by_key(|it| (it.node_id, std::cmp::Reverse(it.history)));
    lost.dedup_by_key(|it| it.node_id);
    let origin_uid = if next.origin_uid == 0 { own.origin_uid } else { next.origin_uid };
    History { lost, origin_uid, after_fence: own.after_fence.max(next.after_fence), ..*next }
}

/// What a node knows about itself.
pub(crate) struct Local {
    pub(crate) node: u64,
    pub(crate) history: History,
    /// 0 without a cluster map.
    pub(crate) cluster_uid: u64,
    /// It has neither a replica's data nor a cluster map.
    pub(crate) is_blank: bool,
}

/// What a peer's different history means for this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Relation {
    /// The peer has to change, not this node.
    Ignore,
    /// This node's data belongs to the peer's history.
    Adopt,
    /// An unsafe recovery has declared this node lost.
    Lost,
    /// The peer's cluster is newer, and may have replaced this one.
    Replaced,
}

impl Local {
    pub(crate) fn relation(&self, peer: u64, theirs: &History) -> Relation {
        let own = &self.history;
        if theirs.id <= own.id {
            return Relation::Ignore;
        }
        if own.waits_for != 0 {
            let is_awaited = peer == own.waits_for && theirs.restore_id > own.id;
            return if is_awaited { Relation::Adopt } else { Relation::Ignore };
        }
        let uids = [self.cluster_uid, theirs.cluster_uid];
        if self.is_blank {
            Relation::Adopt
        } else if theirs.drill && !own.drill {
            Relation::Ignore
        } else if theirs.restore_id != own.restore_id || uids[0] != uids[1] && !uids.contains(&0) {
            Relation::Replaced
        } else if theirs.lost.iter().any(|it| it.node_id == self.node && own.id <= it.history) {
            Relation::Lost
        } else {
            Relation::Adopt
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Relation::{Adopt, Ignore, Lost, Replaced};
    use super::*;

    fn node(node: u64, history: &History) -> Local {
        Local { node, history: history.clone(), cluster_uid: 9, is_blank: false }
    }

    #[test]
    fn only_restored_and_blank_nodes_join_a_restore() {
        let old = History::default();
        let new = restored(0, 1, 1);
        let waiting = node(2, &restored(0, 2, 1));
        assert_eq!([1, 4].map(|peer| waiting.relation(peer, &new)), [Adopt, Ignore]);
        assert_eq!(waiting.relation(1, &recovered(&old, &[3].into(), 9)), Ignore);
        assert_eq!(node(4, &old).relation(1, &new), Replaced);
        assert_eq!(Local { is_blank: true, ..node(4, &old) }.relation(1, &new), Adopt);
        assert_eq!(node(1, &new).relation(4, &old), Ignore);
    }

    #[test]
    fn survivors_join_a_recovery_and_lost_data_never_does() {
        let old = History::default();
        let first = recovered(&old, &[2, 3].into(), 9);
        let second = recovered(&first, &[4].into(), 9);
        assert_eq!([2, 4, 5].map(|id| node(id, &old).relation(1, &second)), [Lost, Lost, Adopt]);
        assert_eq!([2, 4].map(|id| node(id, &first).relation(1, &second)), [Adopt, Lost]);
        assert_eq!(Local { cluster_uid: 8, ..node(5, &old) }.relation(1, &first), Replaced);
    }

    #[test]
    fn a_recovery_keeps_the_origin_of_a_restore() {
        let restored = History { origin_uid: 7, ..restored(0, 1, 1) };
        assert_eq!(recovered(&restored, &[2].into(), 9).origin_uid, 7);
    }

    #[test]
    fn ids_grow_although_the_clock_is_behind() {
        assert!(restored(1 << 50, 1, 1).id > 1 << 50);
    }
}
