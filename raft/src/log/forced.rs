//! The log writes of an unsafe recovery, also for a group that a logged split has yet to create.

use std::collections::{BTreeMap, BTreeSet};

use openraft::BasicNode;
use prost::Message as _;

use super::codec;
use super::slots::CHECKED;
use super::store::slot;
use crate::log::epoch::{epoch_of, first_term_of};
use crate::types::{Entry, EntryPayload, LogId, Membership, Vote, log_id};
use crate::wal::{GroupId, Op, Wal};

/// Set in the leader id of a forced entry. The id then differs from that of every entry that a
/// leader wrote, while the survivors' logs keep their order.
const FORCED_NODE_BIT: u64 = 1 << 63;

/// The latest unsafe recovery of a group.
#[derive(prost::Message)]
pub(crate) struct Forced {
    #[prost(uint32, tag = "1")]
    epoch: u32,
    /// The voters that it removed.
    #[prost(uint64, repeated, tag = "2")]
    lost: Vec<u64>,
}

impl Forced {
    fn read(wal: &Wal, group: GroupId) -> Option<Self> {
        Some(Self::decode(wal.meta(group, slot::FORCED)?).expect(CHECKED))
    }

    /// Records a recovery. One that is repeated before an election adds to the earlier one.
    pub(crate) fn record(wal: &Wal, group: GroupId, epoch: u32, mut lost: BTreeSet<u64>) -> Op {
        let earlier = Self::read(wal, group).filter(|it| it.epoch == epoch);
        lost.extend(earlier.into_iter().flat_map(|it| it.lost));
        let data = Self { epoch, lost: Vec::from_iter(lost) }.encode_to_vec().into();
        Op::Meta { slot: slot::FORCED, data }
    }

    /// The writes that recover the group which `split` creates, if `parent` was recovered after it
    /// had logged that entry. They match those of a survivor that had already applied the split.
    pub(crate) fn inherit(wal: &Wal, parent: GroupId, split: LogId, old: &Membership) -> Vec<Op> {
        let is_later = |it: &Self| it.epoch > epoch_of(split.leader_id.term);
        let Some(Self { epoch, lost }) = Self::read(wal, parent).filter(is_later) else {
            return Vec::new();
        };
        let survivors = old.nodes().filter(|(id, _)| !lost.contains(id));
        let survivors: BTreeMap<u64, BasicNode> =
            survivors.map(|(&id, node)| (id, node.clone())).collect();
        if survivors.is_empty() || survivors.len() > old.voter_ids().count() / 2 {
            return Vec::new();
        }
        vec![first_vote(epoch), membership_entry(id_after(split), survivors.into())]
    }
}

/// The id of a forced entry that follows `last`.
pub(crate) fn id_after(last: LogId) -> LogId {
    log_id(last.leader_id.term, last.leader_id.node_id | FORCED_NODE_BIT, last.index + 1)
}

pub(crate) fn first_vote(epoch: u32) -> Op {
    Op::Meta { slot: slot::VOTE, data: codec::encode_vote(&Vote::new(first_term_of(epoch), 0)) }
}

pub(crate) fn membership_entry(log_id: LogId, membership: Membership) -> Op {
    let payload = EntryPayload::Membership(membership);
    Op::Entry { index: log_id.index, data: codec::encode_entry(&Entry { log_id, payload }) }
}
