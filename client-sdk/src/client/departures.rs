//! Lists trips by stop and time.

use proto::ids::ShardId;
use proto::limits::MAX_PAGE_SIZE;
use proto::methods::Method;
use proto::pb;

use crate::client::Client;
use crate::client::reads::inventory;
use crate::error::Error;

impl Client {
    /// Returns all trips that can be boarded at a stop, earliest first. Set `before_ms` to bound
    /// the list, and use [`Client::enquire`] for their free places.
    ///
    /// # Errors
    /// Fails if a shard has no reachable leader.
    pub async fn list_departures(
        &self,
        mut request: pb::ListDeparturesRequest,
    ) -> Result<Vec<pb::Departure>, Error> {
        if request.page_size == 0 {
            request.page_size = MAX_PAGE_SIZE;
        }
        let mut all = Vec::new();
        loop {
            let page = self.list_departures_page(request.clone()).await?;
            all.extend(page.departures);
            if page.next_page_token.is_empty() {
                return Ok(all);
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Returns one page of [`Client::list_departures`].
    pub async fn list_departures_page(
        &self,
        request: pb::ListDeparturesRequest,
    ) -> Result<pb::ListDeparturesResponse, Error> {
        // Any node can list all trips. A leader is known to be in touch with the cluster.
        let call = self.call_to(Method::ListDepartures, ShardId::new(0));
        let send =
            |channel, request| async move { inventory(channel).list_departures(request).await };
        self.shared.rpc(call.slow(self.long_attempt_timeout()), request, send).await
    }
}
