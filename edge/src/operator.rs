//! Administrative operations for the command line.

use client_sdk::Client;
use client_sdk::ids::TripId;
use serde_json::json;

use crate::app::{App, Services};
use crate::audit::{self, Actor};
use crate::auth::api_keys::{self, NewApiKey, Scope};
use crate::auth::password::Password;
use crate::auth::users::{self, Profile, Role, User};
use crate::catalog::events::{self, EventRequest};
use crate::catalog::publish;
use crate::catalog::shows::Offer;
use crate::checkout::reconcile::{self, Reconciliation};
use crate::checkout::restore;
use crate::config::Config;
use crate::error::{Error, Result};
use crate::orgs::PLATFORM;
use crate::store::jobs::{self, Job, JobState};
use crate::store::{self, Store};

/// Operations that need only the edge's database.
#[non_exhaustive]
pub struct Database(Store);

impl Database {
    /// Connects and migrates. A missing SQLite file is created.
    pub async fn open(config: &Config) -> Result<Self> {
        Store::open(config).await.map(Self)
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

    /// Runs one dead letter again, or all of them. Returns how many there were.
    pub async fn retry_jobs(&self, id: Option<&str>) -> Result<u64> {
        jobs::retry(&self.0, id, None).await
    }
}

/// Operations that also need the cluster or the payment provider.
#[non_exhaustive]
pub struct Operator(pub(crate) App);

impl Operator {
    /// Opens the database and sets up the providers.
    pub async fn connect(config: Config, client: Client) -> Result<Self> {
        Services::new(config, client).await.map(Self)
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
        Ok(publish::run(&self.0, trip, offer, event.as_deref()).await?.is_some())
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
        events::create(&self.0.store, &owner.id, request).await.map(drop)
    }

    /// Compares recent payments with the provider and the cluster, and repairs what it safely can.
    pub async fn reconcile(&self) -> Result<Reconciliation> {
        reconcile::run(&self.0).await
    }

    /// Like [`Self::reconcile`], after the cluster or the database was restored from a backup.
    /// Paid bookings that the cluster lacks are booked again or refunded. With `refund_unknown`,
    /// captured payments that the database lacks are refunded and their seats released.
    pub async fn reconcile_after_restore(&self, refund_unknown: bool) -> Result<Reconciliation> {
        restore::run(&self.0, refund_unknown).await
    }
}
