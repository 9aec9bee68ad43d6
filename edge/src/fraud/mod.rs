//! Buyer limits at reserve, and risk checks between payment and confirmation.
//!
//! An order that needs a review has its seats confirmed in the cluster but gets no tickets. The
//! review can therefore outlast the hold without the seats being sold to another buyer.

pub(crate) mod checks;
mod facts;
mod hook;
pub(crate) mod limits;
mod policy;
mod reviews;
mod routes;
mod screening;

use std::time::Duration;

use moka::future::Cache;

use self::hook::Hook;
pub(crate) use self::policy::Decision;
use self::policy::Policy;
pub(crate) use self::screening::screen;
use crate::app::App;
use crate::config::Config;
use crate::error::Result;
use crate::personal_data::Table;
use crate::rules::RuleSets;
use crate::service::Service;
use crate::store::Store;
use crate::store::jobs::{Job, JobKind, Progress};

pub(crate) const SERVICE: Service = Service {
    routes: routes::routes,
    tasks: |tasks| {
        tasks.jobs(JobKind::ExpireReview, u32::MAX, async |app: App, job: Job| {
            reviews::expire(&app, &job.subject).await.map(|()| Progress::Done)
        });
    },
    personal: &[Table {
        name: "risk_checks",
        key: "id",
        sealed: &[],
        export: Some(
            "SELECT order_id, status, facts, created_at, decided_at FROM risk_checks
            WHERE order_id IN (SELECT id FROM bookings WHERE user_id = $1)",
        ),
        // The hook's reason is free text, which can describe the buyer.
        erase: &["UPDATE risk_checks SET reasons = '[]'
            WHERE order_id IN (SELECT id FROM bookings WHERE user_id = $1)"],
    }],
    ..Service::NONE
};

const OVER_LIMIT_TTL: Duration = Duration::from_secs(3600);
const MAX_OVER_LIMIT_USERS: u64 = 100_000;

pub(crate) struct Fraud {
    policies: RuleSets<Policy>,
    hook: Option<Hook>,
    /// Users that recently exceeded a limit. Only theirs are checked before the hold, which keeps
    /// SQL off the path of other buyers' refusals.
    over_limit: Cache<String, ()>,
}

impl Fraud {
    pub(crate) fn new(config: &Config, store: &Store) -> Result<Self> {
        let over_limit =
            Cache::builder().time_to_live(OVER_LIMIT_TTL).max_capacity(MAX_OVER_LIMIT_USERS);
        Ok(Self {
            policies: RuleSets::new(store.clone()),
            hook: Hook::new(&config.fraud)?,
            over_limit: over_limit.build(),
        })
    }

    pub(crate) fn was_over_limit(&self, user: &str) -> bool {
        self.over_limit.contains_key(user)
    }

    pub(crate) async fn record_over_limit(&self, user: &str) {
        self.over_limit.insert(user.to_owned(), ()).await;
    }
}
