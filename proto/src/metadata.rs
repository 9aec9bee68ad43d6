//! Request metadata of unary calls.

use tonic::metadata::{MetadataMap, MetadataValue};

/// Marks a retry of a command whose outcome is unknown.
pub const RESENT_KEY: &str = "seatgrid-resent";

/// Makes a node that is not the leader reply `NOT_LEADER` instead of forwarding the call.
pub const NO_FORWARD_KEY: &str = "seatgrid-no-forward";

/// Set by gRPC libraries on automatic retries. The C core strips it if the application sets it.
const ATTEMPTS_KEY: &str = "grpc-previous-rpc-attempts";

/// Whether the call is marked as a retry.
#[must_use]
pub fn is_resent(metadata: &MetadataMap) -> bool {
    is_set(metadata, RESENT_KEY) || is_set(metadata, ATTEMPTS_KEY)
}

/// Marks the call as a retry, also for nodes that predate [`RESENT_KEY`].
pub fn mark_resent(metadata: &mut MetadataMap) {
    for key in [RESENT_KEY, ATTEMPTS_KEY] {
        metadata.insert(key, MetadataValue::from_static("1"));
    }
}

/// Whether a node may forward the call to the leader.
#[must_use]
pub fn allows_forwarding(metadata: &MetadataMap) -> bool {
    !is_set(metadata, NO_FORWARD_KEY)
}

/// Sets [`NO_FORWARD_KEY`].
pub fn disable_forwarding(metadata: &mut MetadataMap) {
    metadata.insert(NO_FORWARD_KEY, MetadataValue::from_static("1"));
}

fn is_set(metadata: &MetadataMap, key: &str) -> bool {
    metadata.get(key).is_some_and(|value| value != "0" && value != "false")
}
