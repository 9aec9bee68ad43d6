//! An organisation's price rules. They change a zone's base fare, one ticket at a time.

mod facts;
mod fare_routes;
mod fares;
mod preview;
mod rule_routes;
mod rule_set;
mod tariff;

pub(crate) use self::fares::{Fares, Passenger};
use self::rule_set::PriceRules;
pub(crate) use self::tariff::{Tariff, minutes_until};
use crate::error::Result;
use crate::rules::RuleSets;
use crate::service::Service;
use crate::store::Store;

pub(crate) const SERVICE: Service = Service {
    routes: rule_routes::routes,
    direct_routes: || fare_routes::routes().merge(preview::routes()),
    ..Service::NONE
};

pub(crate) struct Pricing {
    rules: RuleSets<PriceRules>,
}

impl Pricing {
    pub(crate) fn new(store: &Store) -> Self {
        Self { rules: RuleSets::new(store.clone()) }
    }

    pub(crate) async fn count_rules(&self, tenant: &str) -> Result<usize> {
        Ok(self.rules.read(tenant).await?.set.0.len())
    }
}
