//! An app whose database can go back in time while its cluster and its provider do not.

use std::net::TcpListener;

use anyhow::{Context as _, Result};
use seatgrid_edge_server::Reconciliation;
use serde_json::json;
use sqlx::{AnyConnection, AssertSqlSafe, Connection as _};

use super::provider::Provider;
use crate::app::buyer::Buyer;
use crate::app::clock::at;
use crate::app::{self, TestApp};

pub(super) struct Site<'a> {
    pub(super) app: &'a TestApp,
    pub(super) provider: Provider,
}

/// Always uses SQLite. The test starts on day 0 at 06:00.
pub(super) fn run<T>(test: impl AsyncFnOnce(&Site<'_>) -> Result<T>) -> Result<T> {
    let socket = TcpListener::bind("127.0.0.1:0")?;
    let settings = [
        ("PAYMENTS__PROVIDER", "external".into()),
        ("EXTERNAL__URL", format!("http://{}", socket.local_addr()?)),
        ("EXTERNAL__SECRET", "secret-".repeat(8)),
        ("EXTERNAL__JOBS_PER_SECOND", "1000".into()),
    ];
    let settings = settings.map(|(name, value)| (format!("SEATGRID_EDGE__{name}"), value));
    app::run_with(&settings, async |app| {
        let provider = Provider::serve(socket)?;
        app.advance_to(at(0, "06:00")).await?;
        test(&Site { app, provider }).await
    })
}

impl Site<'_> {
    /// Pays for a reservation, and confirms it.
    pub(super) async fn pay(&self, buyer: &Buyer, booking: &str) -> Result<()> {
        let payment = buyer.http.post("payments", json!({"booking_id": booking})).await?;
        self.provider.set(&payment.text("transaction_id")?, "state", json!("captured"))?;
        buyer.confirm(booking).await.map(drop)
    }

    pub(super) async fn back_up(&self) -> Result<()> {
        self.app.settle().await?;
        self.execute(format!("VACUUM INTO '{}.backup'", self.file()?)).await
    }

    /// Follows the manual: stops the edge, restores, reconciles, and starts the edge.
    pub(super) async fn restore(&self) -> Result<Reconciliation> {
        self.app.edge.stop().await?;
        // Other connections stay open, so the rows are replaced instead of the file.
        let select = "SELECT name FROM sqlite_schema WHERE type = 'table'";
        let tables: Vec<(String,)> =
            sqlx::query_as(select).fetch_all(&mut self.connect().await?).await?;
        let copies = String::from_iter(tables.iter().map(|(name,)| {
            format!("DELETE FROM main.{name}; INSERT INTO main.{name} SELECT * FROM old.{name};")
        }));
        let attach = format!("ATTACH '{}.backup' AS old", self.file()?);
        self.execute(format!(
            "PRAGMA foreign_keys = OFF; {attach}; BEGIN IMMEDIATE; {copies} COMMIT"
        ))
        .await?;
        self.reconcile_and_start().await
    }

    pub(super) async fn reconcile_again(&self) -> Result<Reconciliation> {
        self.app.edge.stop().await?;
        self.reconcile_and_start().await
    }

    async fn reconcile_and_start(&self) -> Result<Reconciliation> {
        let report = self.app.edge.operator().await?.reconcile_after_restore(true).await?;
        self.app.edge.start().await?;
        self.app.settle().await?;
        Ok(report)
    }

    async fn execute(&self, script: String) -> Result<()> {
        sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut self.connect().await?).await?;
        Ok(())
    }

    async fn connect(&self) -> Result<AnyConnection> {
        Ok(AnyConnection::connect(&self.app.database.url).await?)
    }

    fn file(&self) -> Result<&str> {
        self.app.database.url.strip_prefix("sqlite://").context("the database is not SQLite")
    }
}
