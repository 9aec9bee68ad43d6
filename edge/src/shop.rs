//! Everything that the server needs from the shop. `no_shop.rs` replaces it in a gateway build.

use std::time::Duration;

use base::config::{Config, Mode};
use base::error::Result;
use base::service::Manifest;
use base::store::Store;
use metrics::gauge;
use sales::admission::queue;
use sales::orders::{bookings, issues};
use sales::startup::{self, Process};

use crate::layers::Visitor;

pub(crate) use sales::guests::check_link;
pub(crate) use sales::orders::jobs::trace_context;
pub(crate) use sales::payments::failure::register_metrics;
pub(crate) use services::notifications::has_template;

pub(crate) struct Shop(pub(crate) services::app::App);

impl Shop {
    pub(crate) async fn new(below: &gateway::app::App) -> Result<Option<Self>> {
        if below.config.gateway_only {
            return Ok(None);
        }
        let sales = sales::app::Services::new(below.clone()).await?;
        Ok(Some(Self(services::app::Services::new(sales)?)))
    }

    pub(crate) async fn check_database(&self) -> Result<()> {
        startup::check_database(&self.0, Process::Server).await
    }

    pub(crate) fn visit<V: Visitor>(&self, visitor: V) -> V {
        visitor.add(sales::app::SERVICES, &self.0).add(services::app::SERVICES, &self.0)
    }

    /// Fails if an upgrade would change prices that no operator has seen.
    pub(crate) async fn check_prices(&self) -> Result<()> {
        sales::pricing::upgrade::ensure_accepted(&self.0).await
    }

    pub(crate) fn check_writer(&self, stall: Duration) -> Result<()> {
        self.0.booking_writer.check(stall)
    }
}

pub(crate) fn declare(manifest: Manifest) -> Manifest {
    manifest.with(sales::app::SERVICES).with(services::app::SERVICES)
}

pub(crate) fn check_settings(config: &Config) -> Result<()> {
    if config.gateway_only {
        return Ok(());
    }
    startup::check_settings(config)?;
    match config.mode() {
        Some(Mode::Sandbox) => tracing::info!("sandbox payments: no money is taken"),
        Some(Mode::Test) => tracing::info!("Stripe's test keys: no money is taken"),
        Some(Mode::Drill) => tracing::info!("a drill: no money moves, and no message is sent"),
        Some(Mode::Live) | None => {}
    }
    config.check_public_url()
}

/// Converts the rows of earlier releases.
pub(crate) async fn migrate(store: &Store, config: &Config) -> Result<()> {
    sales::orders::legacy::migrate(store, config).await?;
    sales::catalog::legacy::migrate(store).await
}

pub(crate) async fn update_gauges(store: &Store) -> Result<()> {
    gauge!("active_reservations").set(bookings::count_active(store).await? as f64);
    gauge!("reserve_queue_depth").set(queue::depth(store).await? as f64);
    gauge!("payment_issues_open").set(issues::count_open(store).await? as f64);
    Ok(())
}
