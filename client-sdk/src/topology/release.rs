//! Recognizes a node that is older than the oldest release that works.
//!
//! A topology names no release. But only nodes since 0.5.0 report a `cluster_uid`, so one that
//! does is accepted without a further call. A node that is starting has no uid either, so a node
//! without one gets an enquiry without items: before 0.5.0, that method was `UNIMPLEMENTED`.

use proto::metadata::OLDEST_RELEASE;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::{EnquireRequest, GetTopologyResponse};
use proto::problem::PROBLEM_KEY;
use tonic::Status;

use crate::credentials::Channel;
use crate::error::Error;

/// The field that a [`refusal`] names.
const FIELD: &str = "endpoints";

/// Whether the node that has sent `view` on `channel` is too old. Fails if it does not reply.
pub(super) async fn is_too_old(
    channel: Channel,
    view: &GetTopologyResponse,
) -> Result<bool, Status> {
    if !view.cluster_uid.is_empty() {
        return Ok(false);
    }
    match InventoryClient::new(channel).enquire(EnquireRequest::default()).await {
        Ok(_) => Ok(false),
        Err(status) if status.code() == tonic::Code::Unimplemented => Ok(true),
        // A node that refuses the enquiry, such as for a missing role, knows the method.
        Err(status) if status.metadata().contains_key(PROBLEM_KEY) => Ok(false),
        Err(status) => Err(status),
    }
}

/// The error about such a node. It is not retried.
pub(super) fn refusal(endpoint: &str) -> Error {
    let message = format!(
        "the node at {endpoint} is too old for this client; upgrade it to Seatgrid \
         {OLDEST_RELEASE} or later"
    );
    Error::invalid(FIELD, message)
}

/// Whether `error` is a [`refusal`].
pub(super) fn is_refusal(error: &Error) -> bool {
    matches!(error, Error::Invalid(invalid) if invalid.field == FIELD)
}
