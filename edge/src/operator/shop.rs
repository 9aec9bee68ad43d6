//! The administrative operations that need the shop.

use base::error::{Error, Result};
use client_sdk::ids::TripId;
use gateway::history;
use identity::accounts::users::User;
use sales::catalog::events::{self, EventRequest};
use sales::catalog::publish;
use sales::catalog::shows::Offer;
use sales::orders::issues::{self, PaymentIssue, Resolution};
use sales::orders::reconcile::{self, Reconciliation};
use sales::orders::restore;
use sales::pricing::upgrade::{self, PriceChange};
use sales::startup::{self, Process};

use super::{Database, Operator};
use crate::layers::Layers;

impl Database {
    /// Lists the open payment issues of all organisations.
    pub async fn payment_issues(&self, limit: u32) -> Result<Vec<PaymentIssue>> {
        issues::list_open(&self.0, limit).await
    }
}

impl Operator {
    /// The IANA name of the shop's time zone, or `UTC` if it has none.
    pub fn time_zone(&self) -> Result<String> {
        Ok(sales::catalog::time_zones::name(&self.0.config.time_zone()?))
    }

    /// Puts a trip on sale, optionally as a show of the event with the given slug. Returns false,
    /// and changes nothing, if it is on sale already.
    pub async fn publish(&self, trip: &TripId, offer: &Offer, event: Option<&str>) -> Result<bool> {
        let event = match event {
            Some(slug) => Some(events::by_slug(&self.0.store, slug).await?.id),
            None => None,
        };
        Ok(publish::run(self.shop_to_change().await?, trip, offer, event.as_deref())
            .await?
            .is_some())
    }

    /// The stored prices of upcoming trips that are off sale, or that a zone's own price replaces.
    pub async fn price_changes(&self) -> Result<Vec<PriceChange>> {
        upgrade::list(self.0.shop()?).await
    }

    /// Lets the shop start on an upgraded database, whatever [`Self::price_changes`] lists.
    pub async fn accept_price_changes(&self) -> Result<()> {
        upgrade::accept(self.0.shop()?).await
    }

    /// Creates a published event, unless the slug is taken.
    pub async fn ensure_event(
        &self,
        owner: &User,
        slug: &str,
        name: &str,
        venue: &str,
    ) -> Result<()> {
        let request = EventRequest {
            slug: Some(slug.into()),
            name: Some(name.into()),
            venue: Some(venue.into()),
            ..EventRequest::default()
        };
        events::create(&self.0, &owner.id, request).await.map(drop)
    }

    /// Resolves the payment issue with this id, or that of the dead refund job with this id.
    pub async fn resolve_payment_issue(
        &self,
        id: &str,
        resolution: Resolution,
        note: Option<&str>,
    ) -> Result<PaymentIssue> {
        issues::resolve::as_operator(self.shop_to_settle().await?, id, resolution, note).await
    }

    /// Lists the unknown payments that [`Self::reconcile_after_restore`] would refund, and changes
    /// nothing.
    pub async fn preview_unknown_refunds(&self) -> Result<Reconciliation> {
        let mut report = restore::preview(self.0.shop()?).await?;
        report.notes.extend(history::preview(&self.0).await?);
        Ok(report)
    }

    /// Compares recent payments with the provider and the cluster, and repairs what it safely can.
    pub async fn reconcile(&self) -> Result<Reconciliation> {
        reconcile::run(self.shop_to_settle().await?).await
    }

    /// Like [`Self::reconcile`], after the cluster or the database was restored from a backup.
    /// Paid bookings that the cluster lacks are booked again or refunded. Sales that the database
    /// lacks become payment issues. Set `refund_unknown` if the database was restored: lost orders
    /// that cannot have been used are then refunded, and their seats released.
    pub async fn reconcile_after_restore(&self, refund_unknown: bool) -> Result<Reconciliation> {
        restore::run(self.shop_to_settle().await?, refund_unknown).await
    }

    /// Stores a new history and blocks the trips, which a read-only operation must not do.
    async fn shop_to_change(&self) -> Result<&services::app::App> {
        let shop = self.0.shop()?;
        startup::check_database(shop, Process::Command).await?;
        Box::pin(history::refresh(&self.0)).await?;
        Ok(shop)
    }

    /// Like [`Self::shop_to_change`], for an operation that can refund and notify buyers.
    async fn shop_to_settle(&self) -> Result<&services::app::App> {
        startup::check_settings(&self.0.shop()?.config)?;
        self.shop_to_change().await
    }
}

impl Layers {
    pub(crate) fn shop(&self) -> Result<&services::app::App> {
        self.shop
            .as_ref()
            .map(|shop| &shop.0)
            .ok_or_else(|| Error::invalid("edge.gateway_only", "this needs the shop"))
    }
}
