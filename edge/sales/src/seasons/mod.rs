//! Seasons: shows with one layout, sold together for one price.
//!
//! A season ticket is an order with a booking for each remaining date, like a journey. The cluster
//! has a copy of each season's trips, to find and hold the same places on all of them.

mod shop_routes;
mod staff_routes;
mod uncovered;

use base::error::Result;
use serde::Serialize;
use utoipa::ToSchema;

use crate::app::{App, Service};
use crate::catalog::names::NamesId;
use crate::catalog::show_view::ShowView;
use crate::pricing::season::{Pause, Season, SeasonPrice, Terms, is_for_sale, names_id};

pub(crate) use self::shop_routes::AvailabilityCache;

pub(crate) const SERVICE: Service = Service {
    routes: staff_routes::routes,
    direct_routes: shop_routes::routes,
    browse: &["/season-tickets"],
    audit_labels: &["SELECT title, 0 FROM seasons WHERE id = $1 AND tenant_id = $2"],
    ..Service::NONE
};

impl Season {
    async fn view(&self, app: &App) -> Result<SeasonView> {
        let remaining = self.remaining(app).await?;
        let mut shows = Vec::new();
        for (_, show) in &remaining {
            shows.push(ShowView::load(app, show).await?);
        }
        let present = |(index, price): (usize, &SeasonPrice)| {
            let amount = self.remaining_price(&app.config, index, &remaining) as u32;
            SeasonPrice { zone: price.zone.clone(), amount }
        };
        let prices = self.terms.prices.iter().enumerate().map(present);
        Ok(SeasonView {
            id: self.id.clone(),
            title: self.title.clone(),
            currency: self.currency.clone(),
            dates: self.terms.dates.len(),
            full_prices: self.terms.prices.clone(),
            prices: prices.filter(|price| is_for_sale(&remaining, &price.zone)).collect(),
            prorated_returns: self.terms.prorated_returns,
            shows,
            names_id: names_id(&remaining),
            pause: self.pause(&remaining),
            uncovered_dates: None,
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
    /// For the dates in `shows`, and the zones that are for sale on all of them.
    prices: Vec<SeasonPrice>,
    /// Whether returning a date refunds its share. Otherwise the dates that a buyer keeps cost
    /// their single prices, and the rest is refunded.
    prorated_returns: bool,
    /// The dates that are still on sale, earliest first.
    shows: Vec<ShowView>,
    /// Send it as `if_names` with the seats or the zone.
    names_id: Option<NamesId>,
    /// Not null while those dates cannot be sold together.
    pause: Option<Pause>,
    /// Only when the season is created, and only if season tickets that are already sold have some
    /// of its dates but lack these.
    #[serde(skip_serializing_if = "Option::is_none")]
    uncovered_dates: Option<Vec<uncovered::UncoveredDate>>,
}
