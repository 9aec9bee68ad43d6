//! The scratch database. Tests use only the job queue and the sandbox provider's ledger.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use anyhow::{Result, ensure};
use seatgrid_edge_server::Config;
pub(crate) use shop_invariants::Ledger;
use sqlx::any::AnyPoolOptions;
use sqlx::{AnyPool, AssertSqlSafe};
use tokio::sync::OnceCell;

/// Names a PostgreSQL server, on which each app creates a database.
const SERVER_VARIABLE: &str = "SEATGRID_TEST_POSTGRES";
/// Some kinds of job are retried without limit.
const MAX_ATTEMPTS: i64 = 5;

/// Each app starts with a copy, because the migrations cost more than most tests.
static MIGRATED_SQLITE: OnceCell<Vec<u8>> = OnceCell::const_new();

fn sqlite_url(path: &Path) -> String {
    format!("sqlite://{}", path.display())
}

async fn migrate_sqlite() -> Result<Vec<u8>> {
    let directory = tempfile::tempdir()?;
    let url = sqlite_url(&directory.path().join("edge.db"));
    let config = Config::parse(
        include_str!("edge.toml"),
        [
            ("SEATGRID_EDGE__DATABASE_URL".to_owned(), url.clone()),
            ("SEATGRID_EDGE__EMAIL__DIRECTORY".to_owned(), directory.path().display().to_string()),
        ],
    )?;
    seatgrid_edge_server::Database::open(&config).await?;
    // The file alone lacks what is still in the write-ahead log.
    let copy = directory.path().join("copy.db");
    let vacuum = sqlx::query("VACUUM INTO $1").bind(copy.display().to_string());
    vacuum.execute(&AnyPool::connect(&url).await?).await?;
    Ok(fs::read(copy)?)
}

pub(crate) struct Database {
    pub(crate) url: String,
    pool: AnyPool,
    /// The PostgreSQL server and the database's name.
    server: Option<(AnyPool, String)>,
}

impl Database {
    pub(super) async fn create(directory: &Path, may_use_server: bool) -> Result<Self> {
        sqlx::any::install_default_drivers();
        let options = AnyPoolOptions::new().max_connections(1).test_before_acquire(false);
        let Some(server_url) = std::env::var(SERVER_VARIABLE).ok().filter(|_| may_use_server)
        else {
            let path = directory.join("edge.db");
            let mut file = File::options().create_new(true).write(true).mode(0o600).open(&path)?;
            file.write_all(MIGRATED_SQLITE.get_or_try_init(migrate_sqlite).await?)?;
            let url = sqlite_url(&path);
            return Ok(Self { pool: options.connect_lazy(&url)?, url, server: None });
        };
        let server = options.clone().connect(&server_url).await?;
        let name = format!("shop_{}", uuid::Uuid::now_v7().simple());
        sqlx::raw_sql(AssertSqlSafe(format!("CREATE DATABASE {name}"))).execute(&server).await?;
        let mut url = reqwest::Url::parse(&server_url)?;
        url.set_path(&name);
        let pool = options.connect_lazy(url.as_str())?;
        Ok(Self { url: url.into(), pool, server: Some((server, name)) })
    }

    pub(super) async fn remove(&self) -> Result<()> {
        self.pool.close().await;
        if let Some((server, name)) = &self.server {
            let statement = format!("DROP DATABASE {name} WITH (FORCE)");
            sqlx::raw_sql(AssertSqlSafe(statement)).execute(server).await?;
        }
        Ok(())
    }

    /// The shop's copy of a show's trip.
    pub(crate) async fn terms(&self, show: &str) -> Result<String> {
        let select = sqlx::query_scalar("SELECT terms FROM shows WHERE id = $1");
        Ok(select.bind(show.to_owned()).fetch_one(&self.pool).await?)
    }

    /// Puts an earlier copy back, as if the shop had yet to read the change feed.
    pub(crate) async fn set_terms(&self, show: &str, terms: String) -> Result<()> {
        let update = sqlx::query("UPDATE shows SET terms = $2 WHERE id = $1");
        Ok(update.bind(show.to_owned()).bind(terms).execute(&self.pool).await.map(drop)?)
    }

    /// Leaves a booking's ride as a release without this field has stored it.
    pub(crate) async fn drop_from_ride(&self, booking: &str, field: &str) -> Result<()> {
        let select = sqlx::query_scalar("SELECT ride FROM bookings WHERE id = $1");
        let ride: String = select.bind(booking.to_owned()).fetch_one(&self.pool).await?;
        let mut ride: serde_json::Map<_, _> = serde_json::from_str(&ride)?;
        ensure!(ride.remove(field).is_some(), "the ride has no {field}");
        let update = sqlx::query("UPDATE bookings SET ride = $2 WHERE id = $1");
        let update = update.bind(booking.to_owned()).bind(serde_json::to_string(&ride)?);
        Ok(update.execute(&self.pool).await.map(drop)?)
    }

    /// Leaves the database as the migration from a release with the earlier prices does.
    pub(crate) async fn require_price_check(&self) -> Result<()> {
        Ok(sqlx::query("DELETE FROM price_checks").execute(&self.pool).await.map(drop)?)
    }

    /// Makes a queued reservation that has failed wait for the queue's next run.
    pub(crate) async fn queue_again(&self, request: &str) -> Result<()> {
        let update = "UPDATE reservation_requests SET status = 'queued', error = NULL, run_at = 0
            WHERE id = $1";
        Ok(sqlx::query(update).bind(request.to_owned()).execute(&self.pool).await.map(drop)?)
    }

    /// The kinds of the jobs that are due, running or awaiting a retry. Fails on a dead job.
    pub(super) async fn unsettled_jobs(&self, now_ms: i64) -> Result<Vec<String>> {
        // A running job that is enqueued again has no attempts, so only its lease shows it.
        let select = "SELECT kind, state, CAST(attempts AS BIGINT), COALESCE(last_error, '')
            FROM jobs WHERE state = 'dead' OR run_at <= $1 OR attempts > 0 OR lease IS NOT NULL";
        let jobs: Vec<(String, String, i64, String)> =
            sqlx::query_as(select).bind(now_ms).fetch_all(&self.pool).await?;
        for (kind, state, attempts, error) in &jobs {
            ensure!(state != "dead" && *attempts <= MAX_ATTEMPTS, "job {kind} failed: {error}");
        }
        Ok(jobs.into_iter().map(|job| job.0).collect())
    }

    /// The errors of the jobs that await a retry.
    pub(crate) async fn job_errors(&self) -> Result<Vec<String>> {
        let select = "SELECT last_error FROM jobs WHERE last_error IS NOT NULL";
        Ok(sqlx::query_scalar(select).fetch_all(&self.pool).await?)
    }

    /// Makes a cancelled payment payable again, as with a provider that cannot cancel.
    pub(crate) async fn undo_cancellation(&self, payment: &str) -> Result<()> {
        let update = "UPDATE sandbox_intents SET status = 'open'
            WHERE payment_id = $1 AND status = 'cancelled'";
        let updated = sqlx::query(update).bind(payment.to_owned()).execute(&self.pool).await?;
        ensure!(updated.rows_affected() == 1, "payment {payment} was not cancelled");
        Ok(())
    }

    /// The total of the given payments.
    pub(crate) async fn ledger(
        &self,
        payments: impl IntoIterator<Item = &String>,
    ) -> Result<Ledger> {
        let select = "SELECT amount, refunded_amount, refunds FROM sandbox_intents
            WHERE payment_id = $1 AND status = 'captured'";
        let mut total = Ledger::default();
        for payment in payments {
            let query = sqlx::query_as::<_, (i64, i64, String)>(select).bind(payment.clone());
            for (captured, refunded, refunds) in query.fetch_all(&self.pool).await? {
                total.captured += captured;
                total.refunded += refunded;
                let refunds: Vec<serde_json::Value> = serde_json::from_str(&refunds)?;
                let own = refunds
                    .iter()
                    .filter(|it| it["outside"] == false && it["state"] == "succeeded");
                total.unrequested +=
                    refunded - own.filter_map(|it| it["amount"].as_i64()).sum::<i64>();
            }
        }
        Ok(total)
    }
}
