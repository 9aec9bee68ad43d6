//! Routes for operator commands that must reach a particular node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select_ok;
use parking_lot::Mutex;
use proto::ids::ShardId;
use proto::metadata::NodeName;
use proto::methods::{Class, Method};
use proto::pb;
use tokio::time::timeout;

use crate::client::Client;
use crate::credentials::{Addressee, Channel};
use crate::error::Error;
use crate::retry::call::Call;
use crate::topology::node::{Node, address};
use crate::topology::refresh;

/// Time limit for each step of [`Client::near_metadata_leader`].
const SEARCH_TIMEOUT: Duration = Duration::from_secs(1);

/// New connections for that search. Behind a load balancer, they can lead to other nodes.
const SPARE_CONNECTIONS: usize = 3;

/// Stands between an endpoint and the id of the node to which that endpoint relays.
const RELAY_SEPARATOR: &str = "#node-";

#[derive(Clone, Debug, Default)]
pub(super) struct OperatorRoutes {
    /// The node behind each direct endpoint that [`Client::node_topology`] has returned.
    names: Arc<Mutex<BTreeMap<String, NodeName>>>,
    /// See [`Client::near_metadata_leader`].
    metadata_node: Option<Arc<Node>>,
}

impl Client {
    /// Like [`Client::topology`], with endpoints that each lead to their own node. If the nodes
    /// advertise a load balancer, or no address that answers, another node relays the calls.
    #[doc(hidden)]
    pub async fn node_topology(&self) -> Result<pb::GetTopologyResponse, Error> {
        let (source, mut view) = self.topology_with_source().await?;
        let advertised = Vec::from_iter(view.nodes.iter().map(|node| node.endpoint.clone()));
        let uses = |endpoint: &str| {
            advertised.iter().filter(|it| address(it) == address(endpoint)).count()
        };
        let is_reachable = uses(&source.endpoint) > 0 || self.reaches_any(&advertised).await;
        for pb::NodeInfo { node_id, endpoint } in &mut view.nodes {
            if is_reachable && uses(endpoint) == 1 {
                let name = NodeName::new(&view.cluster_id, *node_id);
                self.routes.names.lock().insert(endpoint.clone(), name);
            } else {
                *endpoint = format!("{}{RELAY_SEPARATOR}{node_id}", source.endpoint);
            }
        }
        Ok(view)
    }

    /// Returns the known node at `endpoint`, or creates a new connection.
    pub(crate) fn node(&self, endpoint: &str) -> Result<Arc<Node>, Error> {
        let (endpoint, addressee) = match Self::split_relayed(endpoint) {
            Some((relay, id)) => (relay, Some(Addressee::Relayed(id))),
            None => {
                (endpoint, self.routes.names.lock().get(endpoint).copied().map(Addressee::Direct))
            }
        };
        let mut known = self.shared.topology.sources().into_iter();
        let node = match known.find(|node| address(&node.endpoint) == address(endpoint)) {
            Some(node) => node,
            None => Arc::new(Node::new(endpoint, &self.shared.topology.setting)?),
        };
        match addressee {
            Some(addressee) => node.addressing(addressee).map(Arc::new),
            None => Ok(node),
        }
    }

    /// The relay and the node, if calls to an endpoint from [`Client::node_topology`] are relayed.
    #[doc(hidden)]
    #[must_use]
    pub fn split_relayed(endpoint: &str) -> Option<(&str, u64)> {
        let (relay, id) = endpoint.split_once(RELAY_SEPARATOR)?;
        Some((relay, id.parse().ok()?))
    }

    /// A client whose calls about members and access go to a node that is in contact with the
    /// metadata group's leader, if the leader of shard 0 is not.
    #[doc(hidden)]
    pub async fn near_metadata_leader(self) -> Self {
        let listed = timeout(SEARCH_TIMEOUT, self.members()).await;
        if !matches!(listed, Ok(Ok(listed)) if listed.metadata_leader == 0) {
            return self;
        }
        let mut nodes = self.shared.topology.sources();
        let new = nodes.iter().cycle().take(SPARE_CONNECTIONS);
        nodes.extend(Vec::from_iter(new.flat_map(|node| node.reconnected().map(Arc::new))));
        let candidates = nodes.into_iter().map(|node| {
            let mut client = self.clone();
            client.routes.metadata_node = Some(node);
            Box::pin(async move {
                let is_in_contact = client.members().await.is_ok_and(|it| it.metadata_leader != 0);
                if is_in_contact { Ok(client) } else { Err(()) }
            })
        });
        match timeout(SEARCH_TIMEOUT, select_ok(candidates)).await {
            Ok(Ok((client, _))) => client,
            _ => self,
        }
    }

    /// Makes a call that any member answers. The leader of shard 0 is known to be up.
    pub(super) async fn metadata_rpc<M: Clone + Send, T, R>(
        &self,
        method: Method,
        message: M,
        send: impl Fn(Channel, tonic::Request<M>) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<tonic::Response<T>, tonic::Status>> + Send,
    {
        let mut has_lost = false;
        if let Some(node) = &self.routes.metadata_node {
            let call = send(node.channel(), tonic::Request::new(message.clone()));
            match self.call_node(node, call).await {
                Err(error) if may_send_again(method, &error) && error.is_retryable() => {
                    has_lost = error.may_have_executed();
                }
                result => return result,
            }
        }
        let call = Call::to(method, ShardId::new(0)).after_lost_attempt(has_lost);
        self.shared.rpc(call.slow(self.options().deadline), message, send).await
    }

    async fn reaches_any(&self, endpoints: &[String]) -> bool {
        let nodes = Vec::from_iter(endpoints.iter().flat_map(|endpoint| self.node(endpoint)));
        let mut fetches = Vec::new();
        for node in &nodes {
            fetches.push(Box::pin(refresh::fetch(node)));
        }
        !fetches.is_empty() && select_ok(fetches).await.is_ok()
    }
}

/// Whether `method` may go to another node after an attempt has ended with `error`.
pub(super) fn may_send_again(method: Method, error: &Error) -> bool {
    let is_lost = matches!(error, Error::Unknown { .. });
    !(is_lost && method.class() == Class::Once)
}
