//! The services and layers of the client port.

use std::sync::Arc;
use std::time::Duration;

use proto::limits::{CONNECTION_WINDOW_BYTES, FRAME_BYTES, STREAM_WINDOW_BYTES};
use proto::pb;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::transport::{Server, server::Router};
use tonic_health::pb::health_server::HealthServer;
use tower::layer::util::{Identity as NoLayer, Stack};

use super::call_limits::CallLimitsLayer;
use super::changes::ChangesService;
use super::cluster::ClusterService;
use super::coordinators::Coordinators;
use super::faults::FaultsService;
use super::health::HealthService;
use super::{
    bundles, feed, inventory, management, membership, parts, seasons, security, test_clock,
    waitlist,
};
use crate::StartError;
use crate::history::layer::HistoryLayer;
use crate::security::AccessLayer;
use crate::state::NodeState;

/// HTTP/2 stream limit. Each pipeline and each unary call uses one stream.
const MAX_STREAMS_PER_CONNECTION: u32 = 16_384;

type ClientLayers = Stack<HistoryLayer, Stack<AccessLayer, Stack<CallLimitsLayer, NoLayer>>>;

pub(crate) fn client_services(state: &NodeState) -> Result<Router<ClientLayers>, StartError> {
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(pb::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let failed = |e: tonic_reflection::server::Error| StartError::Service(e.to_string());
    let changes = pb::changes_server::ChangesServer::new(ChangesService::new(state.clone()));
    let cluster = pb::cluster_server::ClusterServer::new(ClusterService::new(state.clone()));
    let faults = pb::faults_server::FaultsServer::new(FaultsService::new(state.clone()));
    let coordinators = Arc::new(Coordinators::new(state.clone()));
    Ok(Server::builder()
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_frame_size(FRAME_BYTES)
        .max_concurrent_streams(Some(MAX_STREAMS_PER_CONNECTION))
        .http2_keepalive_interval(Some(Duration::from_secs(10)))
        .layer(CallLimitsLayer)
        .layer(AccessLayer(Arc::clone(&state.access)))
        .layer(HistoryLayer(Arc::clone(state.history())))
        .add_service(inventory::server(state.clone()).accept_compressed(Gzip))
        .add_service(management::server(state.clone()).accept_compressed(Gzip))
        .add_service(waitlist::server(state.clone()).accept_compressed(Gzip))
        .add_service(bundles::server(Arc::clone(&coordinators)).accept_compressed(Gzip))
        .add_service(seasons::server(state.clone(), coordinators).accept_compressed(Gzip))
        .add_service(parts::server(state.clone()))
        .add_service(feed::server(state.clone()).accept_compressed(Gzip))
        .add_service(crate::telemetry::activity::server(state.clone()).accept_compressed(Gzip))
        .add_service(crate::backup::server(state.clone()))
        .add_service(changes.accept_compressed(Gzip))
        .add_service(cluster.accept_compressed(Gzip))
        .add_service(membership::server(state.clone()).accept_compressed(Gzip))
        .add_service(security::server(state.clone()).accept_compressed(Gzip))
        .add_service(faults.accept_compressed(Gzip))
        .add_service(test_clock::server(state.clone()).accept_compressed(Gzip))
        .add_service(HealthServer::new(HealthService::new(state.clone())).accept_compressed(Gzip))
        .add_service(reflection().build_v1().map_err(failed)?.accept_compressed(Gzip))
        .add_service(reflection().build_v1alpha().map_err(failed)?.accept_compressed(Gzip)))
}
