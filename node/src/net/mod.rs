//! Socket-level support for the listeners and the peer transport.

mod admin_port;
pub(crate) mod client_port;
pub(crate) mod connection;
pub(crate) mod descriptors;
pub(crate) mod dial_overrides;
pub(crate) mod listener;
pub(crate) mod node_tls;
pub mod ports;
mod preface;
pub(crate) mod task_group;
pub(crate) mod until_revoked;

use std::time::Duration;

use tokio::sync::watch;

/// How long a new connection may take for its HTTP/2 preface, or for its first HTTP/1 headers.
const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The silence after which a gRPC port sends a ping. It closes the connection 20 s later.
pub(crate) const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// Calls that a client may cancel before a gRPC port has started them. One more closes the
/// connection with all its calls, and h2's default of 20 is reached when many time out together.
pub(crate) const MAX_CANCELLED_UNSTARTED_CALLS: usize = 16_384;

/// Waits until the node is closing or has been dropped.
pub(crate) async fn closed(mut closing: watch::Receiver<bool>) {
    let _ = closing.wait_for(|&closing| closing).await;
}
