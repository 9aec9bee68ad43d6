//! Stacks the layers, and collects the routes and tasks of their services.

use std::sync::{Arc, OnceLock};

use base::config::Config;
use base::error::Result;
use base::jobs::Runner;
use base::service::{Manifest, Service};
use base::store::Store;
use client_sdk::Client;
use identity::personal_data::{self, Eraser};
use tokio::task::JoinSet;

use crate::http::readiness::Readiness;
use crate::shop::{self, Shop};

pub(crate) type App = Arc<Layers>;
pub(crate) type Routes = base::service::Routes<App>;

pub(crate) struct Layers {
    below: gateway::app::App,
    /// `None` with `gateway_only`, and in a build without the shop.
    pub(crate) shop: Option<Shop>,
    /// The listener's certificate, if it uses TLS. Only a server sets it.
    pub(crate) certificate: OnceLock<Arc<tls::CertStore>>,
    pub(crate) readiness: Readiness,
}
base::layer!(Layers, gateway::app::App);

pub(crate) fn manifest() -> Manifest {
    shop::declare(Manifest::default().with(identity::app::SERVICES).with(gateway::app::SERVICES))
}

impl Layers {
    /// Call `gateway::history::refresh` before using the cluster.
    #[base::boxed]
    pub(crate) async fn new(config: Config, store: Store, client: Client) -> Result<App> {
        let base = base::app::Services::new(config, store, client, manifest());
        let identity = identity::app::Services::new(base, shop::has_template).await?;
        let below = gateway::app::Services::new(identity)?;
        gateway::history::mode::check_cluster(&below).await?;
        let shop = Shop::new(&below).await?;
        Ok(Arc::new(Self {
            below,
            shop,
            certificate: OnceLock::new(),
            readiness: Readiness::default(),
        }))
    }

    pub(crate) fn routes(&self) -> ServiceRoutes {
        self.visit(ServiceRoutes { stored: Routes::new(), direct: Routes::new() })
    }

    pub(crate) fn start_tasks(&self) -> JoinSet<()> {
        let Background { mut runner, erasers } =
            self.visit(Background { runner: Runner::new(self), erasers: Vec::new() });
        if self.shop.is_some() {
            personal_data::run_jobs(&mut runner.tasks::<identity::app::App>(self), erasers);
        }
        runner.start(|app, job| Box::pin(shop::trace_context(&app.store, job)))
    }

    fn visit<V: Visitor>(&self, visitor: V) -> V {
        let visitor = visitor.add(identity::app::SERVICES, self).add(gateway::app::SERVICES, self);
        match &self.shop {
            Some(shop) => shop.visit(visitor),
            None => visitor,
        }
    }
}

/// Collects something from the services of each layer, whose states have different types.
pub(crate) trait Visitor {
    fn add<A: Clone + Send + Sync + 'static>(self, services: &[Service<A>], app: &A) -> Self;
}

pub(crate) struct ServiceRoutes {
    /// Their responses are stored under the `Idempotency-Key`.
    pub(crate) stored: Routes,
    pub(crate) direct: Routes,
}

impl Visitor for ServiceRoutes {
    fn add<A: Clone + Send + Sync + 'static>(self, services: &[Service<A>], app: &A) -> Self {
        services.iter().fold(self, |Self { stored, direct }, service| Self {
            stored: stored.merge((service.routes)().with_state(app.clone())),
            direct: direct.merge((service.direct_routes)().with_state(app.clone())),
        })
    }
}

struct Background {
    runner: Runner,
    erasers: Vec<Eraser>,
}

impl Visitor for Background {
    fn add<A: Clone + Send + Sync + 'static>(mut self, services: &[Service<A>], app: &A) -> Self {
        for service in services {
            (service.tasks)(&mut self.runner.tasks(app));
            if let Some(erase) = service.erase {
                let app = app.clone();
                self.erasers.push(Box::new(move |user| erase(app.clone(), user)));
            }
        }
        self
    }
}
