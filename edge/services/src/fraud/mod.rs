//! Buyer limits at reserve, and risk checks between payment and confirmation.
//!
//! An order that needs a review has its seats confirmed in the cluster but gets no tickets. The
//! review can therefore outlast the hold without the seats being sold to another buyer.

pub(crate) mod checks;
mod facts;
mod hook;
mod policy;
mod reviews;
mod routes;
mod screening;

use base::config::Config;
use base::error::Result;
use base::jobs;
use base::store::{Store, Table};
use sales::admission::limits::BuyerLimits;
use sales::rules::RuleSets;

use self::hook::Hook;
use self::policy::Policy;
use crate::app::Service;

pub(crate) use self::screening::screen;

pub(crate) const SERVICE: Service = Service {
    routes: routes::routes,
    tasks: |tasks| {
        tasks.jobs(jobs::Policy::UNTIL_DONE, reviews::expire);
        tasks.every("purge of risk checks", 60_000, checks::purge);
    },
    personal: &[Table {
        name: "risk_checks",
        key: "id",
        sealed: &[],
        export: Some(concat!(
            "SELECT order_id, status, facts, created_at, decided_at FROM risk_checks
            WHERE order_id IN ",
            sales::bookings_of_user!()
        )),
        // The hook's reason is free text, which can describe the buyer.
        erase: &[concat!(
            "UPDATE risk_checks SET reasons = '[]' WHERE order_id IN ",
            sales::bookings_of_user!()
        )],
    }],
    ..Service::NONE
};

pub struct Fraud {
    policies: RuleSets<Policy>,
    hook: Option<Hook>,
}

impl Fraud {
    pub fn new(config: &Config, store: &Store) -> Result<Self> {
        Ok(Self { policies: RuleSets::new(store.clone()), hook: Hook::new(&config.fraud)? })
    }

    pub async fn limits(&self, tenant: &str) -> Result<BuyerLimits> {
        Ok(self.policies.get(tenant).await?.limits)
    }
}
