//! Stacks the layers, and collects the routes and tasks of their services.

use std::sync::{Arc, OnceLock};

use base::config::Config;
use base::error::{Error, Result};
use base::jobs::Runner;
use base::service::{Manifest, Service};
use base::store::Store;
use client_sdk::Client;
use identity::personal_data::{self, Eraser};
use tokio::task::JoinSet;

use crate::http::readiness::Readiness;

pub(crate) type App = Arc<Layers>;
pub(crate) type Routes = base::service::Routes<App>;

pub(crate) struct Layers {
    below: gateway::app::App,
    /// `None` with `gateway_only`.
    pub(crate) shop: Option<services::app::App>,
    /// The listener's certificate, if it uses TLS. Only a server sets it.
    pub(crate) certificate: OnceLock<Arc<tls::CertStore>>,
    pub(crate) readiness: Readiness,
}
base::layer!(Layers, gateway::app::App);

pub(crate) fn manifest() -> Manifest {
    Manifest::default()
        .with(identity::app::SERVICES)
        .with(gateway::app::SERVICES)
        .with(sales::app::SERVICES)
        .with(services::app::SERVICES)
}

impl Layers {
    /// Call `gateway::history::refresh` before using the cluster.
    #[base::boxed]
    pub(crate) async fn new(config: Config, store: Store, client: Client) -> Result<App> {
        let base = base::app::Services::new(config, store, client, manifest());
        let identity = identity::app::Services::new(base, services::notifications::has_sms).await?;
        let below = gateway::app::Services::new(identity)?;
        let mut shop = None;
        if !below.config.gateway_only {
            let sales = sales::app::Services::new(below.clone()).await?;
            shop = Some(services::app::Services::new(sales)?);
        }
        Ok(Arc::new(Self {
            below,
            shop,
            certificate: OnceLock::new(),
            readiness: Readiness::default(),
        }))
    }

    pub(crate) fn shop(&self) -> Result<&services::app::App> {
        self.shop.as_ref().ok_or_else(|| Error::invalid("edge.gateway_only", "this needs the shop"))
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
        runner.start(|app, job| Box::pin(sales::orders::jobs::trace_context(&app.store, job)))
    }

    fn visit<V: Visitor>(&self, visitor: V) -> V {
        let visitor = visitor.add(identity::app::SERVICES, self).add(gateway::app::SERVICES, self);
        match &self.shop {
            Some(shop) => {
                visitor.add(sales::app::SERVICES, shop).add(services::app::SERVICES, shop)
            }
            None => visitor,
        }
    }
}

/// Collects something from the services of each layer, whose states have different types.
trait Visitor {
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
