//! Everything that the server needs from the shop. `no_shop.rs` replaces it in a gateway build.

use std::time::Duration;

use base::config::{Config, ProviderName};
use base::error::Result;
use base::service::Manifest;
use base::store::Store;
use metrics::gauge;
use sales::admission::queue;
use sales::orders::{bookings, issues};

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

    pub(crate) fn visit<V: Visitor>(&self, visitor: V) -> V {
        visitor.add(sales::app::SERVICES, &self.0).add(services::app::SERVICES, &self.0)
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
    match config.payments.provider {
        None => tracing::warn!("edge.payments.provider is not set; buyers cannot pay"),
        Some(ProviderName::Sandbox) => tracing::warn!("sandbox payments: no money is taken"),
        Some(ProviderName::Stripe | ProviderName::External) => {}
    }
    if config.email.is_none() {
        tracing::warn!("[edge.email] is not set; confirmations and resets are not sent");
    }
    if config.lacks_public_url() {
        let url = config.listen_url();
        tracing::warn!("edge.public_url is not set; links in messages point to {url}");
    }
    Ok(())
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
