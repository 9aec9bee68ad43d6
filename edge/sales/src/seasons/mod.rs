//! Seasons: shows with one layout, sold together for one price.
//!
//! A season ticket is an order with a booking for each remaining date, like a journey. The cluster
//! has a copy of each season's trips, to find and hold the same places on all of them.

mod shop_routes;
mod staff_routes;

use std::sync::Arc;

use base::config::Config;
use base::error::{Code, Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Store, row, sql};
use base::tenant;
use client_sdk::ids::TripId;
use client_sdk::{Client, pb};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::{App, Service};
use crate::catalog::shows::{Show, ShowView};
use crate::payments::amounts::Chargeable;
use crate::pricing::{Fare, Fares, Places};

pub(crate) use self::shop_routes::AvailabilityCache;

pub(crate) const SERVICE: Service = Service {
    routes: staff_routes::routes,
    direct_routes: shop_routes::routes,
    browse: &["/season-tickets"],
    audit_labels: &["SELECT title, 0 FROM seasons WHERE id = $1 AND tenant_id = $2"],
    ..Service::NONE
};

pub(crate) struct Season {
    id: String,
    tenant_id: String,
    title: String,
    currency: String,
    terms: Terms,
}
row!(Season: id, tenant_id, title, currency, terms);

#[derive(Serialize, Deserialize)]
struct Terms {
    /// In the order of their start.
    show_ids: Vec<String>,
    prices: Vec<SeasonPrice>,
}
stored_as!(Terms, String, to_json, from_json);

/// The price of one place in a zone, in minor units.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SeasonPrice {
    zone: String,
    amount: u32,
}

/// A show of a season.
#[derive(Clone)]
pub(crate) struct SeasonDate {
    pub(crate) season: Arc<Season>,
    position: usize,
}

impl SeasonDate {
    /// The date's share of the season's price.
    fn share(&self, config: &Config, price: &SeasonPrice) -> i64 {
        let Season { currency, terms, .. } = &*self.season;
        let chargeable = Chargeable::or_any(config, currency);
        chargeable.share(price.amount.into(), self.position, terms.show_ids.len())
    }

    pub(crate) fn fares(&self, config: &Config, places: &[Places<'_>]) -> Result<Fares> {
        let fare = |&Places { zone, passenger, quantity }: &Places<'_>| {
            let zone = zone.name.clone();
            let Some(price) = self.season.terms.prices.iter().find(|it| it.zone == zone) else {
                return Err(Code::CONFLICT.error(format!("the season has no price for {zone}")));
            };
            Ok(Fare { passenger, zone, quantity, price: self.share(config, price) })
        };
        places.iter().map(fare).collect::<Result<_>>().map(Fares)
    }
}

impl Season {
    async fn get(store: &Store, id: &str) -> Result<Arc<Self>> {
        let found = sql!("SELECT * FROM seasons WHERE id = $1", id).optional(&store.reader).await?;
        found.map(Arc::new).ok_or_else(|| Error::not_found("season"))
    }

    /// Its name in the cluster.
    pub(crate) fn name(&self) -> String {
        format!("{}season-{}", tenant::trip_prefix(&self.tenant_id), self.id)
    }

    /// The dates that are still on sale.
    async fn remaining(self: &Arc<Self>, app: &App) -> Result<Vec<(SeasonDate, Arc<Show>)>> {
        let mut dates = Vec::new();
        for (position, id) in self.terms.show_ids.iter().enumerate() {
            let show = match app.shows.get(id).await {
                // Retention has deleted it.
                Err(error) if error.code == Code::NOT_FOUND => continue,
                show => show?,
            };
            if show.sells_from(0) && show.terms.currency == self.currency {
                dates.push((SeasonDate { season: self.clone(), position }, show));
            }
        }
        Ok(dates)
    }

    /// Runs a call about these of its trips. Defines the season again if the cluster lacks it,
    /// as after a restore.
    pub(crate) async fn call<'a, T, F>(
        &self,
        app: &'a App,
        trips: &[TripId],
        call: impl Fn(&'a Client) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T, client_sdk::Error>>,
    {
        match app.cluster.call_on_all(trips, &call).await {
            Err(error) if error.is(pb::Code::UnknownSeason) => self.define(app, trips).await?,
            result => return result,
        }
        app.cluster.call_on_all(trips, &call).await
    }

    /// The cluster refuses trips whose seats or zones differ.
    async fn define(&self, app: &App, trips: &[TripId]) -> Result<()> {
        let name = self.name();
        app.cluster.call_on_all(trips, |client| client.set_season(&name, trips)).await
    }

    async fn view(self: &Arc<Self>, app: &App) -> Result<SeasonView> {
        let (remaining, mut shows) = (self.remaining(app).await?, Vec::new());
        for (_, show) in &remaining {
            shows.push(ShowView::load(app, show).await?);
        }
        let present = |price: &SeasonPrice| {
            let sum: i64 = remaining.iter().map(|(date, _)| date.share(&app.config, price)).sum();
            SeasonPrice { zone: price.zone.clone(), amount: sum as u32 }
        };
        Ok(SeasonView {
            id: self.id.clone(),
            title: self.title.clone(),
            currency: self.currency.clone(),
            dates: self.terms.show_ids.len(),
            full_prices: self.terms.prices.clone(),
            prices: self.terms.prices.iter().map(present).collect(),
            shows,
        })
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = Season)]
struct SeasonView {
    id: String,
    title: String,
    currency: String,
    /// The number of its shows, including those that are no longer on sale.
    dates: usize,
    /// For all dates.
    full_prices: Vec<SeasonPrice>,
    /// For the dates in `shows`.
    prices: Vec<SeasonPrice>,
    /// The dates that are still on sale, earliest first.
    shows: Vec<ShowView>,
}
