//! A cluster that is closed after a restore or unsafe recovery.

use proto::methods::Method;
use proto::pb;
use proto::pb::cluster_client::ClusterClient;

use crate::client::Client;
use crate::error::Error;

impl Client {
    /// A client with its own connections, whose commands run although the cluster is closed. It is
    /// for repairs, and needs the role `inventory-admin` besides `booking`. Needs a tokio runtime.
    #[must_use]
    pub fn while_closed(&self) -> Self {
        self.with_dialer(self.shared.topology.setting.clone().while_closed())
    }

    /// Lets a closed cluster sell again, unless the response names edges that have not finished.
    pub async fn reopen(&self, request: pb::ReopenRequest) -> Result<pb::ReopenResponse, Error> {
        let send =
            |channel, request| async move { ClusterClient::new(channel).reopen(request).await };
        self.metadata_rpc(Method::Reopen, request, send).await
    }

    /// Makes [`Client::reopen`] wait for this edge in every history after `reconciled_history`.
    pub async fn report_edge(&self, name: &str, reconciled_history: u64) -> Result<(), Error> {
        let request = pb::ReportEdgeRequest { name: name.to_owned(), reconciled_history };
        let send = |channel, request| async move {
            ClusterClient::new(channel).report_edge(request).await
        };
        self.metadata_rpc(Method::ReportEdge, request, send).await.map(drop)
    }
}
