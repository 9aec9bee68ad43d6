//! What `seatgrid rush` does in the database. No route leads here, and it is not a stable API.

use std::time::Duration;

use base::config::{Config, ProviderName};
use base::error::{Code, Error, Result};
use base::ids;
use base::jobs::{self, JobState};
use base::time::Time;
use client_sdk::Client;
use client_sdk::ids::TripId;
use identity::audit::Actor;
use reqwest::Url;
use sales::catalog::shows::{self, Offer};
use sales::catalog::waiting_room::{self, Settings};
use sales::orders::reads::rehearsal as reads;
use sales::orders::reads::takings::Takings;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection};

use crate::Operator;

pub use sales::orders::reads::rehearsal::Ticket;

const SERVER_TIMEOUT: Duration = Duration::from_secs(60);

/// Access to a shop that takes no real money.
pub struct Rehearsal(Operator);

impl Rehearsal {
    /// Refuses a shop that is set up for real payments, or has any.
    #[base::boxed]
    pub async fn connect(config: Config, client: Client) -> Result<Self> {
        if config.payments.provider != Some(ProviderName::Sandbox) {
            return Err(Code::CONFLICT.error("a rehearsal needs edge.payments.provider = sandbox"));
        }
        let operator = Operator::connect(config, client).await?;
        if Takings::read(&operator.0.store).await?.has_provider_payments {
            return Err(Code::CONFLICT.error("the database has payments outside the sandbox"));
        }
        Ok(Self(operator))
    }

    /// Puts the trip on sale, and returns the id of its show.
    #[base::boxed]
    pub async fn publish(
        &self,
        trip: &TripId,
        offer: &Offer,
        admit_per_minute: Option<u32>,
    ) -> Result<String> {
        self.0.publish(trip, offer, None).await?;
        let app = self.0.0.shop()?;
        let show = shows::get(&app.store, &shows::id_of(trip.as_str())).await?;
        let settings = Settings { admit_per_minute, auto_per_minute: None };
        waiting_room::configure(app, Actor::system(&show.tenant_id), &show, settings, None).await?;
        Ok(show.id)
    }

    /// Returns the id and the access token of each new buyer.
    pub async fn create_buyers(
        &self,
        count: usize,
        ttl: Duration,
    ) -> Result<Vec<(String, String)>> {
        let until = Time::now().plus_ms(ttl.as_millis() as u64);
        identity::auth::create_rehearsal_buyers(&self.0.0, count, until).await
    }

    /// The number of jobs that are due, running or waiting for a retry.
    pub async fn job_backlog(&self) -> Result<i64> {
        jobs::count_backlog(&self.0.0.store).await
    }

    pub async fn dead_jobs(&self) -> Result<i64> {
        jobs::count_due(&self.0.0.store, JobState::Dead).await
    }

    pub async fn tickets(&self, show: &str) -> Result<Vec<Ticket>> {
        reads::tickets(&self.0.0.store, show).await
    }

    /// Each payment's booking, and what the provider's own ledger has captured and not returned.
    pub async fn captures(&self, show: &str) -> Result<Vec<(String, i64)>> {
        reads::captures(&self.0.0.store, show).await
    }
}

/// A new database on a PostgreSQL server.
pub struct ScratchDatabase {
    server: Url,
    pub name: String,
}

impl ScratchDatabase {
    pub async fn create(server: &str) -> Result<Self> {
        // `dbname` would take precedence over the new database's name in the path.
        let is_valid = |url: &Url| {
            matches!(url.scheme(), "postgres" | "postgresql")
                && !url.cannot_be_a_base()
                && url.query_pairs().all(|(key, _)| key != "dbname")
        };
        let invalid = || Error::invalid("--postgres", "must be postgres://USER@HOST/DATABASE");
        let mut server = Url::parse(server).ok().filter(is_valid).ok_or_else(invalid)?;
        base::store::postgres_tls::require(&Config::default(), &mut server)
            .map_err(|error| Error::invalid("--postgres", error))?;
        let database = Self { server, name: format!("seatgrid_rush_{}", &ids::secret()[..12]) };
        database.run(format!("CREATE DATABASE {}", database.name)).await?;
        Ok(database)
    }

    pub fn url(&self) -> String {
        let mut url = self.server.clone();
        url.set_path(&format!("/{}", self.name));
        url.into()
    }

    pub async fn remove(&self) -> Result<()> {
        self.run(format!("DROP DATABASE {} WITH (FORCE)", self.name)).await
    }

    #[base::boxed]
    async fn run(&self, statement: String) -> Result<()> {
        let run = async {
            let mut connection = PgConnection::connect(self.server.as_str()).await?;
            connection.execute(AssertSqlSafe(statement)).await?;
            connection.close().await
        };
        Ok(tokio::time::timeout(SERVER_TIMEOUT, run).await.map_err(|_| Error::timed_out())??)
    }
}
