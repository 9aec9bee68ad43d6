//! The services and layers of the client port.

use std::sync::Arc;

use proto::metadata::NodeName;
use proto::pb;
use proto::pb::backup_server::BackupServer;
use proto::pb::changes_server::ChangesServer;
use proto::pb::cluster_server::ClusterServer;
use proto::pb::faults_server::FaultsServer;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::service::Routes;
use tonic_health::pb::health_server::HealthServer;
use tower::ServiceBuilder;

use super::addressee::AddresseeCheck;
use super::backend::Backend;
use super::call_limits::CallLimitsLayer;
use super::changes::ChangesService;
use super::cluster::ClusterService;
use super::cluster_check::ClusterCheck;
use super::coordinators::Coordinators;
use super::faults::FaultsService;
use super::health::HealthService;
use super::relay::Relay;
use super::release_check::ReleaseCheck;
use super::{
    bundles, feed, inventory, management, membership, parts, scrubber, seasons, security,
    test_clock, trip_restore, waitlist,
};
use crate::backup::{ArchiveRetention, BackupService};
use crate::bundle::season_store::SeasonStore;
use crate::call_memory::{CallMemoryLayer, own_encoding};
use crate::clock::test_clock::TestClock;
use crate::control::Control;
use crate::error::StartError;
use crate::history::closed::ClosedCheck;
use crate::history::layer::HistoryLayer;
use crate::monitoring::{Monitor, activity};
use crate::net::client_port::Services;
use crate::security::{Access, AccessLayer, scope};

/// What the services need. Each is given only its own part.
pub(crate) struct Handles {
    pub(crate) backend: Backend,
    pub(crate) control: Arc<Control>,
    pub(crate) access: Arc<Access>,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) retention: Arc<ArchiveRetention>,
    pub(crate) backups: BackupServer<BackupService>,
    pub(crate) test_clock: Option<Arc<TestClock>>,
}

pub(crate) fn client_services(handles: Handles) -> Result<Services, StartError> {
    let Handles { backend, control, access, monitor, retention, backups, test_clock } = handles;
    let metadata = &control.metadata;
    let history = &control.directory.history;
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(pb::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let failed = |e: tonic_reflection::server::Error| StartError::Service(e.to_string());
    let changes = ChangesServer::new(ChangesService::new(backend.clone(), Arc::clone(history)));
    let cluster =
        ClusterService::new(backend.clone(), Arc::clone(&monitor), retention, control.reopening());
    let faults = FaultsServer::new(FaultsService::new(backend.clone()));
    let health = HealthService::new(monitor.readiness.clone(), backend.closing.clone());
    let security = security::server(backend.clone(), Arc::clone(&access), metadata.clone());
    let node = backend.shards.node();
    let memory = backend.call_memory.clone();
    let peers = Arc::clone(&backend.peers);
    let store = SeasonStore::new(node, metadata.clone(), Arc::clone(&peers));
    let coordinators = Arc::new(Coordinators::new(backend.clone()));
    let membership = membership::server(Arc::clone(&monitor), Arc::clone(&peers));
    let routes = Routes::new(inventory::server(backend.clone()).accept_compressed(Gzip))
        .add_service(management::server(backend.clone()).accept_compressed(Gzip))
        .add_service(waitlist::server(backend.clone()).accept_compressed(Gzip))
        .add_service(bundles::server(Arc::clone(&coordinators)).accept_compressed(Gzip))
        .add_service(seasons::server(store, coordinators).accept_compressed(Gzip))
        .add_service(parts::server(backend.clone(), metadata.clone()))
        .add_service(feed::server(backend.clone()).accept_compressed(Gzip))
        .add_service(scrubber::server(Arc::clone(&monitor.scrubber)).accept_compressed(Gzip))
        .add_service(activity::server(Arc::clone(&monitor)).accept_compressed(Gzip))
        .add_service(backups)
        .add_service(trip_restore::server(backend.clone()))
        .add_service(changes.accept_compressed(Gzip))
        .add_service(ClusterServer::new(cluster).accept_compressed(Gzip))
        .add_service(membership.accept_compressed(Gzip))
        .add_service(security.accept_compressed(Gzip))
        .add_service(faults.accept_compressed(Gzip))
        .add_service(test_clock::server(backend, test_clock).accept_compressed(Gzip))
        .add_service(HealthServer::new(health).accept_compressed(Gzip))
        .add_service(reflection().build_v1().map_err(failed)?.accept_compressed(Gzip))
        .add_service(reflection().build_v1alpha().map_err(failed)?.accept_compressed(Gzip));
    let own = NodeName::new(&control.directory.cluster_id, node);
    let directory = &control.directory;
    let layers = ServiceBuilder::new()
        .layer_fn(|inner| AddresseeCheck { inner, own })
        .layer_fn(|inner| ReleaseCheck { inner })
        .layer(CallLimitsLayer)
        .layer_fn(|inner| CallMemoryLayer { inner, memory: memory.clone() })
        .layer(AccessLayer(access))
        .layer_fn(|inner| ClusterCheck { inner, directory: Arc::clone(directory) })
        .layer(HistoryLayer(Arc::clone(history)))
        .layer_fn(|inner| ClosedCheck {
            inner,
            history: Arc::clone(history),
            authorize: scope::check_while_closed,
        })
        .map_response(own_encoding);
    Ok(Services::new(layers.service(Relay { routes: routes.prepare(), own, peers })))
}
