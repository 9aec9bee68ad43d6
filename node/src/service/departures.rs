//! Lists departures across shards. Each node makes a page from the shards that it leads, and the
//! node that was called merges the pages.

use std::sync::Arc;

use actors::shard::DepartureSearch;
use futures::future::try_join_all;
use proto::pb::{self, Problem};
use tonic::Request;

use super::backend::Backend;
use super::forward::{CallKind, Forwarder};
use crate::peers::Client;
use crate::shards::LocalShard;
use crate::wire::departures;

impl Forwarder {
    /// The prefix must have been limited to the caller's trips.
    pub(super) async fn list_departures(
        &self,
        mut request: Request<pb::ListDeparturesRequest>,
    ) -> Result<pb::ListDeparturesResponse, Problem> {
        let search = &Arc::new(departures::search(request.get_ref(), self.node.now())?);
        // All nodes must search from the same time.
        request.get_mut().after_ms = search.query.after.as_unix_ms();
        if search.query.before <= search.query.after {
            return Ok(pb::ListDeparturesResponse::default());
        }
        let local = |_, shards| self.node.departures(search, shards);
        let remote =
            |to: Client, request| async move { to.inventory().list_departures(request).await };
        let pages = self.fan_out(CallKind::Read, request, local, remote).await?;
        Ok(departures::merge(pages, search))
    }
}

impl Backend {
    async fn departures(
        &self,
        search: &Arc<DepartureSearch>,
        shards: Vec<Arc<LocalShard>>,
    ) -> Result<pb::ListDeparturesResponse, Problem> {
        let page_of = |local: Arc<LocalShard>| async move {
            let found = local.handle.departures(search).await;
            let found = found.map_err(|why| self.shards.read_problem(local.handle.shard(), why))?;
            let departures = found.into_iter().map(departures::departure).collect();
            Ok::<_, Problem>(pb::ListDeparturesResponse { departures, ..Default::default() })
        };
        Ok(departures::merge(try_join_all(shards.into_iter().map(page_of)).await?, search))
    }
}
