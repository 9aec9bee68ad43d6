//! Keeps a client with its own cluster.
//!
//! An advertised address can lead to another cluster, for example through a port forward or a
//! reused IP address. Such an address is *foreign*, and gets only topology requests until it
//! answers for the client's cluster. Only the configured endpoints say which cluster that is. The
//! address of a node that is too old is treated in the same way.
//!
//! The client moves only to a restore of its cluster. A new, empty cluster would sell every seat
//! again, and the sales of a drill are thrown away.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use proto::metadata::ClusterName;
use proto::pb::GetTopologyResponse;
use proto::ring::MAX_SHARDS;

use super::member::Member;
use super::{Shard, State, Topology, contains};
use crate::error::Error;

/// What the nodes with the client's uid have reported. A restored node reports its history before
/// it has a uid, so `State::history` cannot tell whether a cluster is newer than the client's.
#[derive(Clone, Default)]
pub(super) struct Lineage {
    /// Empty unless the cluster was restored.
    origin_uid: String,
    history: u64,
    is_drill: bool,
}

impl Lineage {
    fn learn(&mut self, view: &GetTopologyResponse) {
        if !view.origin_uid.is_empty() {
            self.origin_uid.clone_from(&view.origin_uid);
        }
        self.history = self.history.max(view.history);
        self.is_drill |= view.drill;
    }
}

impl<N: Member> Topology<N> {
    /// Takes the cluster's id and shard count from the first view.
    pub(super) fn begin_with(
        &self,
        state: &mut State<N>,
        view: &GetTopologyResponse,
    ) -> Result<(), Error> {
        let count = view.shard_count;
        if count == 0 || count > MAX_SHARDS {
            return Err(Error::protocol(format!("invalid shard count {count}")));
        }
        if state.shards.is_empty() {
            let unknown = || Shard { leader: None, leader_id: 0, term: 0, moves: 0 };
            state.shards.resize_with(count as usize, unknown);
            state.cluster.id.clone_from(&view.cluster_id);
            N::name_cluster(&self.setting, &state.cluster);
            self.shard_count.store(count, Ordering::Relaxed);
        }
        Ok(())
    }

    /// The addresses that the client was configured with.
    pub(crate) fn seeds(&self) -> Vec<Arc<N>> {
        self.state.read().seeds.clone()
    }

    /// Takes the cluster and the nodes that another client with the same endpoints knows.
    pub(crate) fn inherit(&self, other: &Self) -> Result<(), Error> {
        let other = other.state.read();
        let view = GetTopologyResponse {
            cluster_id: other.cluster.id.clone(),
            shard_count: other.shards.len() as u32,
            ..Default::default()
        };
        let mut state = self.state.write();
        self.begin_with(&mut state, &view)?;
        self.set_uid(&mut state, &other.cluster.uid);
        for (address, known) in &other.by_endpoint {
            let node = state.node(address, &self.setting)?;
            node.health().set_foreign(known.health().is_foreign());
        }
        state.foreign.clone_from(&other.foreign);
        state.lineage.clone_from(&other.lineage);
        state.history = other.history;
        Ok(())
    }

    pub(crate) fn has_uid(&self) -> bool {
        !self.state.read().cluster.uid.is_empty()
    }

    /// Empty until a configured endpoint has reported it.
    pub(crate) fn uid(&self) -> String {
        self.state.read().cluster.uid.clone()
    }

    fn set_uid(&self, state: &mut State<N>, uid: &str) {
        uid.clone_into(&mut state.cluster.uid);
        N::name_cluster(&self.setting, &state.cluster);
    }

    /// Records which cluster `node` has answered for. Fails if that is another one.
    pub(crate) fn identify(&self, node: &Arc<N>, view: &GetTopologyResponse) -> Result<(), Error> {
        let mut state = self.state.write();
        self.begin_with(&mut state, view)?;
        if let Some(other) = state.other_cluster(view) {
            drop(state);
            let answer = format!("this node belongs to {other}");
            let message = self.set_foreign(Arc::as_ptr(node).addr(), &answer);
            return Err(Error::Unavailable { message });
        }
        let brings_uid = state.cluster.uid.is_empty() && !view.cluster_uid.is_empty();
        if brings_uid && contains(&state.seeds, node) {
            self.set_uid(&mut state, &view.cluster_uid);
            // The other addresses and the open pipelines have not been checked against it yet.
            self.refresh.request();
            state.by_endpoint.values().for_each(|node| node.reopen_streams());
        }
        if !view.cluster_uid.is_empty() && view.cluster_uid == state.cluster.uid {
            state.lineage.learn(view);
        }
        if node.health().set_foreign(false) {
            let State { foreign, by_endpoint, .. } = &mut *state;
            foreign.retain(|at, _| by_endpoint.get(at).is_some_and(|it| it.health().is_foreign()));
        }
        Ok(())
    }

    /// Records that the [`Member`] at the memory address `node` has refused a call with `answer`.
    pub(crate) fn refused_by_other_cluster(&self, node: usize, answer: &str) {
        self.set_foreign(node, answer);
        // The cluster may have been restored.
        self.refresh.request();
    }

    /// Returns the sentence that names both clusters.
    fn set_foreign(&self, node: usize, answer: &str) -> String {
        let explain = |cluster: &str, address: &str| {
            format!("the client's cluster is `{cluster}`, but {address} answered: {answer}")
        };
        self.exclude(node, explain).unwrap_or_else(|| answer.to_owned())
    }

    /// Makes the [`Member`] at the memory address `node` foreign, unless it is unknown. Returns the
    /// reason, which `explain` words from the client's cluster id and the node's address.
    pub(super) fn exclude(
        &self,
        node: usize,
        explain: impl FnOnce(&str, &str) -> String,
    ) -> Option<String> {
        let mut state = self.state.write();
        let State { cluster, foreign, by_endpoint, shards, .. } = &mut *state;
        let (address, node) =
            by_endpoint.iter().find(|(_, known)| Arc::as_ptr(known).addr() == node)?;
        let sentence = explain(&cluster.id, address);
        foreign.insert(address.clone(), sentence.clone());
        let is_new = node.health().set_foreign(true);
        if is_new {
            // Watches and feed polls of the shards that it seemed to lead take another route.
            for shard in shards {
                let is_led = shard.leader.as_ref().is_some_and(|it| Arc::ptr_eq(it, node));
                shard.moves += u64::from(is_led);
            }
        }
        drop(state);
        self.announce(is_new);
        Some(sentence)
    }

    /// Appends the addresses that lead to other clusters to an error message.
    pub(crate) fn with_foreign_addresses(&self, message: &str) -> String {
        let state = self.state.read();
        let mut parts = vec![message];
        parts.extend(state.foreign.values().map(String::as_str));
        parts.join("; ")
    }

    /// The view of a restore that has replaced the client's cluster. A configured endpoint leads to
    /// it, and no node answers for the client's cluster any more.
    pub(crate) fn successor<'a>(
        &self,
        views: &'a [(Arc<N>, GetTopologyResponse)],
    ) -> Option<&'a GetTopologyResponse> {
        let state = self.state.read();
        if state.has_own_view(views) {
            return None;
        }
        let is_successor = |(node, view): &&(Arc<N>, GetTopologyResponse)| {
            contains(&state.seeds, node) && state.is_namesake(view) && state.is_restored_as(view)
        };
        views.iter().find(is_successor).map(|(_, view)| view)
    }

    /// Moves to the [successor](Self::successor), if there is one. `views` must have the answer of
    /// every node that gives one. Returns whether the client has moved.
    pub(crate) fn adopt_successor(&self, views: &[(Arc<N>, GetTopologyResponse)]) -> bool {
        let Some(view) = self.successor(views) else { return false };
        let mut state = self.state.write();
        self.set_uid(&mut state, &view.cluster_uid);
        state.lineage.learn(view);
        // Histories and terms of different clusters are not comparable.
        state.history = 0;
        for shard in &mut state.shards {
            shard.term = 0;
            shard.set_leader(None, 0);
        }
        drop(state);
        self.sources().iter().for_each(|node| node.reopen_streams());
        self.announce(true);
        true
    }
}

impl<N> State<N> {
    fn has_own_view(&self, views: &[(Arc<N>, GetTopologyResponse)]) -> bool {
        views.iter().any(|(_, view)| view.cluster_uid == self.cluster.uid)
    }

    /// Whether only its uid tells the cluster of `view` from the client's.
    fn is_namesake(&self, view: &GetTopologyResponse) -> bool {
        let own = &self.cluster;
        let is_alike = view.cluster_id == own.id && view.shard_count as usize == self.shards.len();
        let has_both_uids = !own.uid.is_empty() && !view.cluster_uid.is_empty();
        is_alike && has_both_uids && view.cluster_uid != own.uid
    }

    /// Whether the cluster of `view` is a later restore of the client's.
    fn is_restored_as(&self, view: &GetTopologyResponse) -> bool {
        let own = &self.lineage;
        // Test sales and real sales must not mix, in either direction.
        if view.drill || own.is_drill {
            return false;
        }
        // The cluster is new, or its backup did not say where it was from.
        if view.origin_uid.is_empty() {
            return false;
        }
        let is_same_line = view.origin_uid == self.cluster.uid || view.origin_uid == own.origin_uid;
        // An earlier restore that is started again lacks the later sales, and is not closed.
        is_same_line && view.history > own.history
    }

    /// Describes the cluster of `view`, if that is not the client's.
    pub(super) fn other_cluster(&self, view: &GetTopologyResponse) -> Option<String> {
        let name = ClusterName::new(&view.cluster_id, &view.cluster_uid);
        let has_other_shards = view.shard_count as usize != self.shards.len();
        // A drill is known as one before it has a uid. Its history id must not be taken over.
        let is_live = !self.cluster.uid.is_empty() && !self.lineage.is_drill;
        let is_other_drill = is_live && view.drill && name.uid != self.cluster.uid;
        if name.id != self.cluster.id {
            Some(format!("cluster `{}`", name.id))
        } else if has_other_shards || is_other_drill || name.differs_from(&self.cluster) {
            Some(format!(
                "another cluster named `{}`; a client follows only a restore of its cluster, so \
                 create a new client if the change is intended",
                name.id
            ))
        } else {
            None
        }
    }
}
