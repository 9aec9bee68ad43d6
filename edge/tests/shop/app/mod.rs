//! The test app: a node, an edge and a database on a runtime and a clock of their own.

pub(crate) mod buyer;
pub(crate) mod clock;
mod cluster;
pub(crate) mod database;
mod edge;
pub(crate) mod gateway_trip;
mod guest;
pub(crate) mod http;
mod mail;
pub(crate) mod org;
pub(crate) mod picker;
pub(crate) mod trip_backup;

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use client_sdk::{Client, pb};
use futures::FutureExt as _;
use jiff::Timestamp;
use seatgrid_edge_server::{Config, Password, Role, Time};
use serde_json::json;

use self::buyer::Buyer;
use self::clock::{Clock, at};
use self::database::Database;
use self::edge::Edge;
use self::http::Http;
use self::mail::Mailbox;
use self::org::Show;

/// Timeout for every condition that a test waits on.
const DEADLINE: Duration = Duration::from_secs(90);
const REMINDER: &str = "Subject: Reminder:";
const PASSWORD: &str = "correct horse";
/// Has the lowest cost that Argon2 allows.
const PASSWORD_HASH: &str = "$argon2id$v=19$m=8,t=1,p=1$QsiXkYYK8jE$qVRiKneMv9e9fExlCl1OaQ";

pub(crate) struct TestApp {
    pub(crate) clock: Arc<Clock>,
    pub(crate) cluster: Client,
    pub(crate) database: Database,
    pub(crate) admin: Http,
    /// Has an API key with the scope `manage`.
    pub(crate) gateway: Http,
    pub(crate) public: Http,
    pub(crate) edge: Edge,
    accounts: seatgrid_edge_server::Database,
    mailbox: Mailbox,
    /// Renamed to detect when the edge has read the change feed.
    marker: Show,
    last_id: Cell<u32>,
}

/// Runs `test` on a new app. Fails if it leaves jobs that are dead or do not finish.
pub(crate) fn run<T>(test: impl AsyncFnOnce(&TestApp) -> Result<T>) -> Result<T> {
    run_with(&[], test)
}

/// Like [`run`], with `settings` as the edge's environment variables. With any, it uses SQLite.
pub(crate) fn run_with<T>(
    settings: &[(String, String)],
    test: impl AsyncFnOnce(&TestApp) -> Result<T>,
) -> Result<T> {
    let directory = tempfile::tempdir()?;
    let clock = Arc::new(Clock::start());
    let shared = clock.clone();
    let install_clock = move || {
        let clock = shared.clone();
        Time::set_thread_clock(move || clock.now_ms());
    };
    install_clock();
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    runtime.worker_threads(1).on_thread_start(install_clock).enable_all();
    runtime.build()?.block_on(Box::pin(async {
        let (mut nodes, client) = cluster::start(clock.clone()).await?;
        let app = Box::pin(TestApp::start(directory.path(), clock, client, settings)).await?;
        let checked = Box::pin(async {
            let value = test(&app).await?;
            app.settle().await.map(|()| value)
        });
        let outcome = AssertUnwindSafe(checked).catch_unwind().await;
        app.database.remove().await?;
        nodes.stop_all().await;
        outcome.unwrap_or_else(|panic| resume_unwind(panic))
    }))
}

/// Repeats `read` until its result satisfies `done`. A timeout is an error, so that the model test
/// can shrink it.
pub(crate) async fn until<T: std::fmt::Debug>(
    what: &str,
    read: impl AsyncFn() -> Result<T>,
    done: impl Fn(&T) -> bool,
) -> Result<T> {
    let poller = testkit::Poller::new(DEADLINE);
    loop {
        let value = read().await?;
        if done(&value) {
            return Ok(value);
        }
        let timed_out = || format!("timed out waiting for {what}: {value:?}");
        tokio::time::sleep(poller.interval().with_context(timed_out)?).await;
    }
}

impl TestApp {
    async fn start(
        directory: &Path,
        clock: Arc<Clock>,
        cluster: Client,
        settings: &[(String, String)],
    ) -> Result<Self> {
        let database = Database::create(directory, settings.is_empty()).await?;
        let mail = directory.join("mail");
        let overrides = [
            ("SEATGRID_EDGE__DATABASE_URL".to_owned(), database.url.clone()),
            ("SEATGRID_EDGE__EMAIL__DIRECTORY".to_owned(), mail.display().to_string()),
        ];
        let overrides = overrides.into_iter().chain(settings.iter().cloned());
        let edge = Edge::new(Config::parse(include_str!("edge.toml"), overrides)?, &cluster)?;
        let accounts = edge.start().await?;
        let public = Http::new(edge.address()?)?;
        let mut app = Self {
            clock,
            cluster,
            database,
            admin: public.clone(),
            gateway: public.clone(),
            public,
            edge,
            accounts,
            mailbox: Mailbox::create(mail)?,
            marker: Show::default(),
            last_id: Cell::new(0),
        };
        app.admin = app.account(Role::Admin).await?.http;
        let key = app.admin.post("admin/api-keys", json!({"name": "Gateway", "scope": "manage"}));
        app.gateway = app.public.bearer(&key.await?.text("key")?);
        app.marker = Show::open(&app, "marker", at(30, "00:00")).await?;
        Ok(app)
    }

    pub(crate) fn unique(&self, prefix: &str) -> String {
        self.last_id.update(|id| id + 1);
        format!("{prefix}-{}", self.last_id.get())
    }

    pub(crate) async fn buyer(&self) -> Result<Buyer> {
        self.account(Role::User).await
    }

    async fn account(&self, role: Role) -> Result<Buyer> {
        let email = format!("{}@example.com", self.unique("user"));
        let password = Password::Hashed(PASSWORD_HASH.into());
        let id = self.accounts.create_user(&email, "Test Buyer", password, role).await?.id;
        let login = self.public.post("auth/login", json!({"email": email, "password": PASSWORD}));
        Ok(Buyer { http: self.public.bearer(&login.await?.text("access_token")?), id, email })
    }

    /// Leaves out reminders and resent or replaced tickets, which announce no change.
    pub(crate) fn mail(&self, buyer: &Buyer) -> Result<Vec<String>> {
        let mut all = self.mailbox.to(&buyer.email)?;
        all.extend(self.mailbox.to(&buyer.second_address())?);
        let subjects = [REMINDER, "Subject: Your tickets:", "Subject: New tickets for"];
        all.retain(|text| !subjects.iter().any(|subject| text.contains(subject)));
        Ok(all)
    }

    /// Everything that was sent to an address. It takes the messages out of the mail directory.
    pub(crate) fn mail_to(&self, address: &str) -> Result<Vec<String>> {
        self.mailbox.to(address)
    }

    /// The messages that are still in the mail directory.
    pub(crate) fn mail_files(&self) -> Result<Vec<std::path::PathBuf>> {
        self.mailbox.files()
    }

    pub(crate) fn reminders(&self, buyer: &Buyer) -> Result<Vec<String>> {
        let all = self.mailbox.to(&buyer.email)?;
        Ok(all.into_iter().filter(|text| text.contains(REMINDER)).collect())
    }

    /// The trip's live holds and bookings, read from the cluster.
    pub(crate) async fn holds(&self, show: &Show) -> Result<Vec<pb::GetHoldResponse>> {
        let trip_id = show.trip_id.clone();
        let request = pb::ListHoldsRequest { trip_id, page_size: 1000, ..Default::default() };
        Ok(self.cluster.list_holds_page(request).await?.holds)
    }

    /// Moves the clock forward and lets the work that falls due finish.
    pub(crate) async fn advance_to(&self, time: Timestamp) -> Result<()> {
        self.clock.advance_to(time);
        self.settle().await
    }

    /// Starts the stopped edge at a later time, and lets it catch up.
    pub(crate) async fn start_edge_at(&self, time: Timestamp) -> Result<()> {
        self.clock.advance_to(time);
        self.edge.start().await?;
        self.settle().await
    }

    /// Lets 16 minutes pass in which the cluster answers. It takes a long step of the clock for an
    /// outage, and until then keeps the records that the step would have ended.
    pub(crate) async fn run_past_outage(&self) -> Result<()> {
        for _ in 0..80 {
            self.clock.advance_to(Timestamp::from_millisecond(self.clock.now_ms() + 12_000)?);
            let title = json!({"title": self.unique("title")});
            self.gateway.post(&self.marker.inventory("/update"), title).await?.ok()?;
        }
        self.settle().await
    }

    /// Waits until the edge has read the change feed and no job is due or running.
    pub(crate) async fn settle(&self) -> Result<()> {
        // The second pass covers the rest of the marker's feed batch and the changes made by jobs.
        for _ in 0..2 {
            let title = self.unique("title");
            self.gateway
                .post(&self.marker.inventory("/update"), json!({"title": title}))
                .await?
                .ok()?;
            let path = format!("shows/{}", self.marker.id);
            let shown = async || self.public.get(&path).await?.text("title");
            until("the feed follower", shown, |shown| *shown == title).await?;
            let jobs = async || self.database.unsettled_jobs(self.clock.now_ms()).await;
            until("jobs", jobs, Vec::is_empty).await?;
        }
        Ok(())
    }
}
