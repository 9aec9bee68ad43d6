//! An organisation's price rules. They change a zone's base fare, one ticket at a time.

mod class_routes;
mod classes;
mod facts;
mod fare_routes;
mod fares;
mod lowest;
mod preview;
mod renamed_stops;
mod review;
mod rule_routes;
mod rule_set;
pub(crate) mod season;
mod tariff;
pub mod upgrade;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use self::fares::{Fare, Fares, Passenger};
use base::cache::Cache;
use base::error::Result;
use base::store::Store;

use self::rule_set::PriceRules;
use crate::app::{App, Service};
use crate::catalog::shows::{Show, Terms};
use crate::rules::RuleSets;

pub(crate) use self::classes::ClassFilter;
pub use self::classes::{has_only_discounts, wastes_class};
pub use self::renamed_stops::{RenamedStops, StopName};
pub use self::review::{Depth, PriceReview};
pub use self::season::paused_seasons;
pub use self::tariff::{Places, Tariff, minutes_until};
pub use crate::catalog::split_offers::{SplitOffers, free_with_changes, totals_by_zone};

pub const SERVICE: Service = Service {
    routes: || rule_routes::routes().merge(class_routes::routes()),
    direct_routes: || fare_routes::routes().merge(preview::routes()),
    counts: &[("price_rules", |store, org| Box::pin(count_rules(store, org)))],
    ..Service::NONE
};

pub struct Pricing {
    rules: RuleSets<PriceRules>,
    /// By show and its revision.
    renamed_stops: Cache<Arc<RenamedStops>>,
}

impl Pricing {
    pub fn new(store: &Store) -> Self {
        Self { rules: RuleSets::new(store.clone()), renamed_stops: renamed_stops::cache() }
    }

    /// Whether one of the organisation's rules has this name of a zone.
    pub(crate) async fn names_zone(&self, tenant: &str, zone: &str) -> Result<bool> {
        Ok(self.rules.get(tenant).await?.names_zone(zone))
    }

    /// The cheapest ticket that an adult can buy for the whole trip.
    pub(crate) async fn lowest_price(&self, app: &App, show: &Show) -> Result<Option<i64>> {
        lowest::lowest_price(app, show).await
    }

    /// The stops that a rule names, and to which the `new` terms give another name.
    pub(crate) async fn renamed_stops(
        &self,
        app: &App,
        show: &Show,
        new: &Terms,
    ) -> Result<RenamedStops> {
        let [old, new] = [&show.terms, new].map(|terms| StopName::of_terms(&show.id, terms));
        RenamedStops::between(app, &show.tenant_id, &old, &new).await
    }

    /// Refuses new names of zones, by their old ones, that would change what the rules charge.
    pub async fn check_renamed_zones(
        &self,
        tenant: &str,
        renamed: &BTreeMap<String, String>,
    ) -> Result<()> {
        let rules = self.rules.read(tenant).await?.set;
        renamed.iter().try_for_each(|(old, new)| rules.check_renamed_zone(old, new))
    }
}

async fn count_rules(store: &Store, tenant: &str) -> Result<i64> {
    Ok(Pricing::new(store).rules.read(tenant).await?.set.0.len() as i64)
}
