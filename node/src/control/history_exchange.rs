//! Compares histories with the peers. Joins a newer one, or stops a node that it excludes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::machine::ShardMachine;
use futures::future::join_all;
use mutants::ProcessMutant;
use proto::pb;
use raft::RaftNode;
use tokio::sync::mpsc;
use tracing::warn;

use super::Control;
use super::discovery::{Answer, describe};
use crate::history::record::{Local, Relation};
use crate::placement::map;

const INTERVAL: Duration = Duration::from_millis(500);

/// The interval of a restored node, which serves nothing until it has its history.
const WAITING_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) struct Exchange {
    control: Arc<Control>,
    raft: RaftNode<ShardMachine>,
    /// The peers and their history ids that have been logged.
    logged: BTreeSet<(u64, u64)>,
    /// The history that every peer has been told about.
    announced: Option<u64>,
}

impl Exchange {
    /// A node that has no history of its own asks its peers once before it starts any replica.
    pub(crate) async fn start(
        control: Arc<Control>,
        raft: RaftNode<ShardMachine>,
    ) -> Result<Self, String> {
        let mut exchange = Self { control, raft, logged: BTreeSet::new(), announced: None };
        let local = exchange.local();
        if local.is_blank || local.history.waits_for != 0 {
            exchange.round().await?;
        }
        if let Some(node) = exchange.control.directory.history.waits_for() {
            warn!("this node was restored, and waits until node {node} is restored and started");
        }
        Ok(exchange)
    }

    /// Runs until the node has to stop, and sends the reason to `failed`.
    pub(crate) async fn run(mut self, failed: mpsc::Sender<String>) {
        loop {
            if let Err(why) = self.round().await {
                return drop(failed.send(why).await);
            }
            let is_waiting = self.control.directory.history.waits_for().is_some();
            tokio::time::sleep(if is_waiting { WAITING_INTERVAL } else { INTERVAL }).await;
        }
    }

    fn local(&self) -> Local {
        let directory = &self.control.directory;
        let known = directory.map();
        Local {
            node: directory.id,
            history: directory.history.own(),
            cluster_uid: known.cluster_uid,
            is_blank: !map::is_adopted(&known) && self.raft.stored_groups().is_empty(),
        }
    }

    async fn round(&mut self) -> Result<(), String> {
        self.ask().await;
        let directory = &self.control.directory;
        let local = self.local();
        let mut foreign = Vec::from_iter(directory.history.foreign());
        foreign.sort_unstable_by_key(|(_, history)| std::cmp::Reverse(history.id));
        let peers = directory.addresses();
        let mut replaced = 0;
        for (peer, theirs) in foreign {
            let own = local.history.id;
            let id = theirs.id;
            let outdated = |event| {
                format!(
                    "this node's data predates {event} of the cluster: it has history {own}, but \
                     node {peer} has {id}; move the data directory away and join the cluster again"
                )
            };
            match local.relation(peer, &theirs) {
                Relation::Adopt => {
                    let adopted = directory.history.adopt(&theirs);
                    return adopted.map_err(|error| format!("cannot store the history: {error}"));
                }
                _ if ProcessMutant::AcceptsOldPeers.is_planted() => continue,
                Relation::Lost => return Err(outdated("an unsafe recovery")),
                Relation::Replaced => replaced += usize::from(peers.contains_key(&peer)),
                Relation::Ignore => {}
            }
            // A majority, so that a trial restore at one member's address cannot stop a cluster.
            if 2 * replaced >= peers.len().max(1) {
                return Err(outdated("a restore"));
            }
            if self.logged.insert((peer, id)) {
                warn!("ignoring node {peer} while it has history {id}; this node has {own}");
            }
        }
        Ok(())
    }

    /// Asks the peers that have no control link, which needs equal histories when it is opened.
    async fn ask(&mut self) {
        let directory = &self.control.directory;
        let survey = self.control.survey();
        let own = directory.history.own();
        let is_new = self.announced.replace(own.id) != Some(own.id);
        let foreign = directory.history.foreign();
        let request = &pb::DescribeClusterRequest {
            revision: u64::MAX,
            history: Some(pb::NodeHistory {
                cluster_id: directory.cluster_id.clone(),
                node_id: directory.id,
                history: Some(own),
            }),
            ..Default::default()
        };
        let ask = |peer: u64| async move {
            let answer = describe(directory.client_of(peer), request.clone()).await;
            if let Answer::Described(response) = answer
                && response.cluster_id == directory.cluster_id
            {
                directory.history.note(peer, response.history.unwrap_or_default());
            }
        };
        let mut peers = directory.addresses();
        peers.remove(&directory.id);
        peers.retain(|id, _| is_new || !survey.is_up(*id) || foreign.contains_key(id));
        join_all(peers.into_keys().map(ask)).await;
    }
}
