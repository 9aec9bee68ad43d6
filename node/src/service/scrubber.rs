//! `Scrubber`: starts a pass on this node.

use std::sync::Arc;

use proto::pb;
use proto::pb::scrubber_server::{self, ScrubberServer};
use tonic::{Request, Response, Status};

use crate::scrub::Scrubber;

/// Serves `seatgrid.v1.Scrubber`.
pub(super) struct ScrubberService(Arc<Scrubber>);

pub(super) fn server(scrubber: Arc<Scrubber>) -> ScrubberServer<ScrubberService> {
    ScrubberServer::new(ScrubberService(scrubber))
}

#[tonic::async_trait]
impl scrubber_server::Scrubber for ScrubberService {
    async fn start_scrub(
        &self,
        _request: Request<pb::StartScrubRequest>,
    ) -> Result<Response<pb::StartScrubResponse>, Status> {
        Ok(Response::new(pb::StartScrubResponse { pass: self.0.request() }))
    }
}
