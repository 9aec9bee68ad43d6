//! The state that every layer has.

use std::sync::Arc;

use client_sdk::Client;
use tokio_util::sync::CancellationToken;

use crate::cluster::Cluster;
use crate::config::Config;
use crate::service::Manifest;
use crate::store::Store;

pub type App = Arc<Services>;

pub struct Services {
    pub config: Config,
    pub store: Store,
    pub cluster: Cluster,
    pub manifest: Manifest,
    /// Ends change streams and job workers.
    pub shutdown: CancellationToken,
}

impl Services {
    pub fn new(config: Config, store: Store, client: Client, manifest: Manifest) -> App {
        let cluster = Cluster::new(client);
        let shutdown = CancellationToken::new();
        Arc::new(Self { config, store, cluster, manifest, shutdown })
    }
}

/// Lets a layer's state stand in for that of the layers below, which is in its field `below`.
#[macro_export]
macro_rules! layer {
    ($state:ty, $below:ty) => {
        impl std::ops::Deref for $state {
            type Target = $below;

            fn deref(&self) -> &$below {
                &self.below
            }
        }

        impl AsRef<$crate::app::App> for $state {
            fn as_ref(&self) -> &$crate::app::App {
                &self.below
            }
        }
    };
}
