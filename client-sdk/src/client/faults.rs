//! Fault injection, for testing a booking service against a staging cluster.

use proto::ids::{HoldId, TripId};
use proto::methods::Method;
use proto::pb;
use proto::pb::faults_client::FaultsClient;
use tonic::metadata::{Ascii, MetadataValue};

use crate::client::Client;
use crate::client::unary::Target;
use crate::credentials::{Channel, bearer};
use crate::error::Error;
use crate::topology::node::Node;

/// A client for the fault injection API.
///
/// A fault affects one node until it expires or the node stops. Nodes without a `[faults]`
/// configuration section reject every call.
#[derive(Clone, Debug)]
pub struct Faults {
    client: Client,
    bearer: Option<MetadataValue<Ascii>>,
}

impl Faults {
    /// Authenticates with the token from `[faults]`. Surrounding whitespace is trimmed.
    ///
    /// # Errors
    /// Returns [`Error::Invalid`] if the token is not a valid header value.
    pub fn new(client: &Client, token: &str) -> Result<Self, Error> {
        Ok(Self { client: client.clone(), bearer: Some(bearer(token)?) })
    }

    /// Authenticates with the client's own credential, which needs the role `chaos`.
    #[must_use]
    pub fn with_role(client: &Client) -> Self {
        Self { client: client.clone(), bearer: None }
    }

    /// Starts a fault on the node at `endpoint`.
    pub async fn order(
        &self,
        endpoint: &str,
        order: pb::OrderFaultRequest,
    ) -> Result<pb::OrderedFault, Error> {
        let node = self.client.node(endpoint)?;
        let mut faults = faults(&node);
        let ordered = self.client.call_node(&node, faults.order_fault(self.signed(order))).await?;
        ordered.fault.ok_or_else(|| Error::protocol("OrderFaultResponse has no fault"))
    }

    /// Lists the active faults on the node at `endpoint`.
    pub async fn list(&self, endpoint: &str) -> Result<pb::ListFaultsResponse, Error> {
        let node = self.client.node(endpoint)?;
        let mut faults = faults(&node);
        let list = self.signed(pb::ListFaultsRequest {});
        self.client.call_node(&node, faults.list_faults(list)).await
    }

    /// Stops one fault on the node at `endpoint`, or all if `None`. Returns the number stopped.
    pub async fn end(&self, endpoint: &str, fault: Option<u64>) -> Result<u32, Error> {
        let node = self.client.node(endpoint)?;
        let mut faults = faults(&node);
        let end = self.signed(pb::EndFaultRequest { fault_id: fault.unwrap_or(0) });
        Ok(self.client.call_node(&node, faults.end_fault(end)).await?.ended)
    }

    /// Expires one hold, or all live holds of the trip if `None`. Returns the number expired.
    pub async fn expire_now(&self, trip: &TripId, hold: Option<HoldId>) -> Result<u32, Error> {
        let hold_id = hold.map_or_else(Vec::new, |hold| hold.as_bytes().to_vec()).into();
        let request = pb::ExpireNowRequest { trip_id: trip.to_string(), hold_id };
        let call = |target: Target| {
            let mut request = target.request(request.clone());
            self.sign(&mut request);
            async move { Ok(FaultsClient::new(target.channel).expire_now(request).await?.into_inner()) }
        };
        Ok(self
            .client
            .shared
            .unary(Method::ExpireNow, self.client.shard_of(trip), call)
            .await?
            .expired)
    }

    fn signed<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        self.sign(&mut request);
        request
    }

    fn sign<T>(&self, request: &mut tonic::Request<T>) {
        if let Some(bearer) = &self.bearer {
            request.metadata_mut().insert("authorization", bearer.clone());
        }
    }
}

fn faults(node: &Node) -> FaultsClient<Channel> {
    FaultsClient::new(node.channel())
}
