//! A season's dates, and each date's share of its price.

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

use super::{Fare, Fares, Places};
use crate::app::App;
use crate::catalog::shows::Show;
use crate::payments::amounts::Chargeable;

pub(crate) struct Season {
    pub(crate) id: String,
    pub(crate) tenant_id: String,
    pub(crate) title: String,
    pub(crate) currency: String,
    pub(crate) terms: Terms,
}
row!(Season: id, tenant_id, title, currency, terms);

#[derive(Serialize, Deserialize)]
pub(crate) struct Terms {
    /// In the order of their start.
    pub(crate) show_ids: Vec<String>,
    pub(crate) prices: Vec<SeasonPrice>,
}
stored_as!(Terms, String, to_json, from_json);

/// The price of one place in a zone, in minor units.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SeasonPrice {
    pub(crate) zone: String,
    pub(crate) amount: u32,
}

/// A show of a season.
#[derive(Clone)]
pub(crate) struct SeasonDate {
    pub(crate) season: Arc<Season>,
    position: usize,
}

impl SeasonDate {
    /// The date's share of the season's price.
    pub(crate) fn share(&self, config: &Config, price: &SeasonPrice) -> i64 {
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
    pub(crate) async fn get(store: &Store, id: &str) -> Result<Arc<Self>> {
        let found = sql!("SELECT * FROM seasons WHERE id = $1", id).optional(&store.reader).await?;
        found.map(Arc::new).ok_or_else(|| Error::not_found("season"))
    }

    /// Its name in the cluster.
    pub(crate) fn name(&self) -> String {
        format!("{}season-{}", tenant::trip_prefix(&self.tenant_id), self.id)
    }

    /// The dates that are still on sale.
    pub(crate) async fn remaining(
        self: &Arc<Self>,
        app: &App,
    ) -> Result<Vec<(SeasonDate, Arc<Show>)>> {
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
    pub(crate) async fn define(&self, app: &App, trips: &[TripId]) -> Result<()> {
        let name = self.name();
        app.cluster.call_on_all(trips, |client| client.set_season(&name, trips)).await
    }
}
