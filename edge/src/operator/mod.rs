//! Administrative operations for the command line.

#[cfg(feature = "shop")]
mod shop;

use base::config::Config;
use base::error::{Error, Result};
use base::jobs::JobState;
use base::store::{self, Store};
use base::tenant::PLATFORM;
use client_sdk::Client;
use identity::accounts::password::Password;
use identity::accounts::users::{self, Profile, Role, User};
use identity::audit::{self, Actor};
use identity::auth::api_keys::{self, NewApiKey, Scope};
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

    /// Gives the database of `seatgrid dev` its encryption key. This is not a stable API.
    #[doc(hidden)]
    pub fn provide_development_key(config: &Config) -> Result<()> {
        store::keys::provide_for_development(config)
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
}
