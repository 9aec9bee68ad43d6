//! Asks one node whether the groups keep their quorum, and reserves or releases stops through it.

use std::time::Duration;

use proto::metadata::NODE_KEY;
use proto::pb;
use proto::pb::membership_client::MembershipClient;
use tonic::{Response, Status};

use crate::client::Client;
use crate::error::Error;
use crate::topology::node::Node;

impl Client {
    /// What the groups lack now. `None` if the node at `endpoint` does not know the call.
    #[doc(hidden)]
    pub async fn quorum(
        &self,
        endpoint: &str,
        request: pb::GetQuorumRequest,
        timeout: Duration,
    ) -> Result<Option<pb::GetQuorumResponse>, Error> {
        let node = self.node(endpoint)?;
        let mut membership = MembershipClient::new(node.channel());
        self.call_if_known(timeout, &node, membership.get_quorum(request)).await
    }

    /// Whether some nodes can stop. `None` if the node at `endpoint` does not know the call.
    #[doc(hidden)]
    pub async fn check_stop(
        &self,
        endpoint: &str,
        request: pb::CheckStopRequest,
        timeout: Duration,
    ) -> Result<Option<pb::CheckStopResponse>, Error> {
        let node = self.node(endpoint)?;
        let mut membership = MembershipClient::new(node.channel());
        self.call_if_known(timeout, &node, membership.check_stop(request)).await
    }

    /// Reserves a stop, if the node at `endpoint` finds it safe.
    #[doc(hidden)]
    pub async fn reserve_stop(
        &self,
        endpoint: &str,
        request: pb::ReserveStopRequest,
        timeout: Duration,
    ) -> Result<pb::ReserveStopResponse, Error> {
        let node = self.node(endpoint)?;
        let mut membership = MembershipClient::new(node.channel());
        self.call_node_within(timeout, &node, membership.reserve_stop(request)).await
    }

    /// Ends reserved stops. `None` if the node at `endpoint` does not know the call.
    #[doc(hidden)]
    pub async fn release_stop(
        &self,
        endpoint: &str,
        request: pb::ReleaseStopRequest,
        timeout: Duration,
    ) -> Result<Option<pb::ReleaseStopResponse>, Error> {
        let node = self.node(endpoint)?;
        let mut membership = MembershipClient::new(node.channel());
        self.call_if_known(timeout, &node, membership.release_stop(request)).await
    }

    async fn call_if_known<T>(
        &self,
        timeout: Duration,
        node: &Node,
        call: impl Future<Output = Result<Response<T>, Status>>,
    ) -> Result<Option<T>, Error> {
        let mut is_unimplemented = false;
        let observed = async {
            let result = call.await;
            is_unimplemented =
                result.as_ref().is_err_and(|status| status.code() == tonic::Code::Unimplemented);
            result
        };
        let result = self.call_node_within(timeout, node, observed).await;
        match result {
            Err(_) if is_unimplemented => Ok(None),
            // A relay passes on only the calls that it knows.
            Err(Error::Invalid(invalid)) if invalid.field == NODE_KEY => Ok(None),
            result => result.map(Some),
        }
    }
}
