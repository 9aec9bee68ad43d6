//! Replaces `shop.rs` in a gateway build, whose database a shop may also use.

use std::fmt::Debug;
use std::time::Duration;

use axum::http::request::Parts;
use base::config::Config;
use base::config::sinks::Source;
use base::error::{Code, Error, Result};
use base::jobs::Job;
use base::service::Manifest;
use base::store::Store;
use identity::auth::Principal;

/// A shop creates a ticket key when it first starts. Before there were ticket keys, its data
/// consisted of messages, and of shows with their orders.
const SHOP_DATA: &str = "SELECT COUNT(*) WHERE EXISTS (SELECT 1 FROM ticket_keys)
    OR EXISTS (SELECT 1 FROM shows) OR EXISTS (SELECT 1 FROM deliveries)
    OR EXISTS (SELECT 1 FROM jobs WHERE message IS NOT NULL)";

pub(crate) enum Shop {}

impl Shop {
    pub(crate) async fn new(_: &gateway::app::App) -> Result<Option<Self>> {
        Ok(None)
    }

    pub(crate) async fn check_database(&self) -> Result<()> {
        match *self {}
    }

    pub(crate) fn visit<V>(&self, _: V) -> V {
        match *self {}
    }

    pub(crate) async fn check_prices(&self) -> Result<()> {
        match *self {}
    }

    pub(crate) fn check_writer(&self, _: Duration) -> Result<()> {
        match *self {}
    }
}

pub(crate) fn declare(manifest: Manifest) -> Manifest {
    Manifest { undeclared_data: Some(SHOP_DATA), ..manifest }
}

/// Refuses the shop's settings, unless `gateway_only` says that they are for other processes.
pub(crate) fn check_settings(config: &Config) -> Result<()> {
    let settings = [
        ("edge.payments", is_set(&config.payments)),
        ("edge.stripe", is_set(&config.stripe)),
        ("edge.external", is_set(&config.external)),
        ("edge.email", is_set(&config.email)),
        ("edge.sms", is_set(&config.sms)),
        ("edge.push", is_set(&config.push)),
        ("edge.notifications", is_set(&config.notifications)),
        ("edge.checkout", is_set(&config.checkout)),
        ("edge.fraud", is_set(&config.fraud)),
        ("edge.reserve_queue", is_set(&config.reserve_queue)),
        ("edge.tickets", is_set(&config.tickets)),
        ("edge.waitlist", is_set(&config.waitlist)),
        ("edge.retention", is_set(&config.retention)),
        ("edge.sinks.*.source", config.sinks.values().any(|sink| sink.source == Source::Orders)),
    ];
    let reason = "needs the shop, which this build does not include; remove the setting, ignore it \
        with --gateway-only, or build with `--features edge`";
    let is_ignored = config.gateway_only || config.drill;
    let refused = settings.into_iter().find(|&(_, is_set)| is_set && !is_ignored);
    refused.map_or(Ok(()), |(key, _)| Err(Error::invalid(key, reason)))
}

/// Sections with secrets cannot derive `PartialEq`.
fn is_set<T: Debug + Default>(section: &T) -> bool {
    format!("{section:?}") != format!("{:?}", T::default())
}

/// Only the shop can confine a guest's link to its order.
pub(crate) async fn check_link(
    _: &Store,
    _: &Principal,
    _: &str,
    _: &mut Parts,
    _: &[u8],
) -> Result<()> {
    Err(Code::UNAUTHORIZED.error("this link works only in the shop"))
}

/// The shop converts its rows when it starts.
pub(crate) async fn migrate(_: &Store, _: &Config) -> Result<()> {
    Ok(())
}

pub(crate) async fn update_gauges(_: &Store) -> Result<()> {
    Ok(())
}

pub(crate) async fn trace_context(_: &Store, _: &Job) -> Option<String> {
    None
}

pub(crate) fn has_template(_: &Config, _: &str) -> bool {
    false
}

pub(crate) fn register_metrics() {}
