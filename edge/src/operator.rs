//! Administrative operations for the command line.

use base::config::Config;
use base::error::{Error, Result};
use base::jobs::JobState;
use base::store::{self, Store};
use base::tenant::PLATFORM;
use client_sdk::Client;
use client_sdk::ids::TripId;
use gateway::history;
use identity::accounts::password::Password;
use identity::accounts::users::{self, Profile, Role, User};
use identity::audit::{self, Actor};
use identity::auth::api_keys::{self, NewApiKey, Scope};
use sales::catalog::events::{self, EventRequest};
use sales::catalog::publish;
use sales::catalog::shows::Offer;
use sales::orders::issues::{self, PaymentIssue, Resolution};
use sales::orders::reconcile::{self, Reconciliation};
use sales::orders::{restore, unknown};
use serde_json::json;

use crate::database;
use crate::jobs::{self, Job};
use crate::layers::{App, Layers};

/// Operations that need only the edge's database.
#[non_exhaustive]
pub struct Database(Store);

impl Database {
    /// Connects and migrates. A missing SQLite file is created.
    pub async fn open(config: &Config) -> Result<Self> {
        database::open(config).await.map(Self)
    }

    /// Fails if the configuration names a SQLite file that does not exist.
    pub fn ensure_exists(config: &Config) -> Result<()> {
        match store::sqlite_file(config)? {
            Some(file) if !file.exists() => {
                Err(Error::not_found(&format!("edge database {}", file.display())))
            }
            _ => Ok(()),
        }
    }

    /// Creates an account.
    pub async fn create_user(
        &self,
        email: &str,
        full_name: &str,
        password: Password,
        role: Role,
    ) -> Result<User> {
        let profile = Profile { email, full_name, phone: "" };
        let user = users::create(&self.0, profile, password, role).await?;
        let actor = Actor::system(PLATFORM);
        audit::submit(&self.0, actor, "user.create", &user.id, json!({"role": role})).await?;
        Ok(user)
    }

    /// Looks a local account up by its e-mail address.
    pub async fn find_user(&self, email: &str) -> Result<Option<User>> {
        users::by_email(&self.0, email).await
    }

    /// Creates a key for the inventory API.
    pub async fn create_api_key(&self, name: &str, scope: Scope) -> Result<NewApiKey> {
        api_keys::create(&self.0, Actor::system(PLATFORM), name, scope).await
    }

    /// Lists unfinished jobs, dead letters first.
    pub async fn jobs(&self, state: Option<JobState>, limit: u32) -> Result<Vec<Job>> {
        jobs::list(&self.0, state, limit).await
    }

    /// Lists the open payment issues of all organisations.
    pub async fn payment_issues(&self, limit: u32) -> Result<Vec<PaymentIssue>> {
        issues::list_open(&self.0, limit).await
    }

    /// Runs one dead letter again, or all of them. Returns how many there were.
    pub async fn retry_jobs(&self, id: Option<&str>) -> Result<u64> {
        base::jobs::retry(&self.0, id, None).await
    }
}

/// Operations that also need the cluster or the payment provider.
#[non_exhaustive]
pub struct Operator(pub(crate) App);

impl Operator {
    /// Opens the database and sets up the providers.
    pub async fn connect(config: Config, client: Client) -> Result<Self> {
        let store = database::open(&config).await?;
        Layers::new(config, store, client).await.map(Self)
    }

    /// The database behind this connection.
    #[must_use]
    pub fn database(&self) -> Database {
        Database(self.0.store.clone())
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
        issues::resolve::as_operator(self.shop_to_change().await?, id, resolution, note).await
    }

    /// Lists the unknown payments that [`Self::reconcile_after_restore`] would refund, and changes
    /// nothing.
    pub async fn preview_unknown_refunds(&self) -> Result<Reconciliation> {
        let mut report = unknown::preview(self.0.shop()?).await?;
        report.notes.extend(history::preview(&self.0).await?);
        Ok(report)
    }

    /// Compares recent payments with the provider and the cluster, and repairs what it safely can.
    pub async fn reconcile(&self) -> Result<Reconciliation> {
        reconcile::run(self.shop_to_change().await?).await
    }

    /// Like [`Self::reconcile`], after the cluster or the database was restored from a backup.
    /// Paid bookings that the cluster lacks are booked again or refunded. With `refund_unknown`,
    /// captured payments that the database lacks are refunded and their seats released.
    pub async fn reconcile_after_restore(&self, refund_unknown: bool) -> Result<Reconciliation> {
        restore::run(self.shop_to_change().await?, refund_unknown).await
    }

    /// Stores a new history and blocks the trips, which a read-only operation must not do.
    async fn shop_to_change(&self) -> Result<&services::app::App> {
        let shop = self.0.shop()?;
        Box::pin(history::refresh(&self.0)).await?;
        Ok(shop)
    }
}
