//! Detects restores and unsafe recoveries.

use proto::pb::GetTopologyResponse;

use crate::client::Client;
use crate::credentials::Dialer;
use crate::error::Error;
use crate::topology::refresh;

impl Client {
    /// The cluster's history id: 0 at first, and greater after each restore or unsafe recovery,
    /// which may have lost acknowledged commands. Asks all nodes and returns the greatest.
    pub async fn history(&self) -> Result<u64, Error> {
        Ok(self.newest_topology().await?.history)
    }

    /// The view of a node that has the greatest [history id](Client::history). It also says whether
    /// that history is a drill.
    pub async fn newest_topology(&self) -> Result<GetTopologyResponse, Error> {
        let topology = &self.shared.topology;
        let (views, mut error) = refresh::views_of(&topology.sources()).await;
        topology.adopt_successor(&views);
        let mut own = Vec::new();
        for (node, view) in views {
            match topology.identify(&node, &view) {
                Ok(()) => own.push(view),
                Err(foreign) => error = foreign,
            }
        }
        // A node that is cut off from its peers does not learn that the cluster was reopened.
        own.into_iter().max_by_key(|view| (view.history, !view.closed)).ok_or(error)
    }

    /// The uid of the client's cluster, which changes when the client follows a restore. Empty
    /// while a new cluster is starting.
    #[must_use]
    pub fn cluster_uid(&self) -> String {
        self.shared.topology.uid()
    }

    /// The view of a cluster with the same id to which a configured endpoint leads, although the
    /// client does not follow it there.
    #[doc(hidden)]
    pub async fn other_topology(&self) -> Option<GetTopologyResponse> {
        let topology = &self.shared.topology;
        let (views, _) = refresh::views_of(&topology.seeds()).await;
        let id = topology.cluster_id();
        let is_other = |(node, view): &(_, GetTopologyResponse)| {
            view.cluster_id == id && topology.identify(node, view).is_err()
        };
        views.into_iter().find(is_other).map(|(_, view)| view)
    }

    /// A client with its own connections, whose calls execute only in the given
    /// [history](Client::history). In a later one they fail with [`Error::is_history_changed`].
    /// Needs a tokio runtime.
    #[must_use]
    pub fn in_history(&self, history: u64) -> Self {
        self.with_dialer(self.shared.topology.setting.clone().in_history(history))
    }

    /// A client of the same cluster, with its own connections.
    pub(super) fn with_dialer(&self, dialer: Dialer) -> Self {
        let shared = self.sibling(dialer).expect("this client has the same nodes and shards");
        shared.topology.refresh.request();
        Self::start(shared)
    }
}
