//! Finds a seller's orders by reference, address, name, show and day.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Page, Paging, Query};
use base::time::Time;
use base::validate;
use client_sdk::ids::HoldId;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use sales::catalog::local::Day;
use sales::catalog::{shows, time_zones};
use sales::orders::reads::{self, Key, Selection};
use sales::orders::{BookingView, holders, reference};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::Seller;
use super::detail::OrderBuyer;
use crate::app::{App, Routes};

const MAX_NAME_MATCHES: usize = 1000;
const REFERENCE_CHARS: usize = "7KQ4-M2XD".len();

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(search_orders))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct OrderFilter {
    /// A reference, a booking's id or a whole e-mail address. With `show_id`, also words of a
    /// passenger's or the buyer's name.
    #[param(max_length = 254)]
    q: Option<String>,
    pub(super) show_id: Option<String>,
    /// The first day of ordering, in the organisation's time zone.
    #[param(inline)]
    pub(super) from: Option<Day>,
    /// The last day.
    #[param(inline)]
    pub(super) to: Option<Day>,
}

impl OrderFilter {
    pub(super) async fn selection(&self, app: &App, seller: &Seller) -> Result<Selection> {
        let text = validate::line("q", self.q.as_deref().unwrap_or_default(), 0..=254)?;
        let show = self.show_id.as_deref();
        if let Some(id) = show {
            shows::of_org(&app.store, seller.tenant(), id).await?;
        }
        let invalid = |_| Error::invalid("q", "must be a whole address, such as name@example.com");
        let key = if text.is_empty() {
            None
        } else if text.contains('@') {
            Some(Key::EmailIndex(app.store.vault.index(&validate::email(&text).map_err(invalid)?)))
        } else {
            Some(Key::Bookings(named_bookings(app, &text, show).await?))
        };
        let (from, until) = self.period(&time_zone(app, seller)?)?;
        Ok(Selection::new(seller.tenant(), show, key).ordered_between(from, until))
    }

    fn period(&self, zone: &TimeZone) -> Result<(Option<Time>, Option<Time>)> {
        let first = self.from.map(|day| day.0);
        let last = self.to.map(|day| day.0);
        if first.zip(last).is_some_and(|(first, last)| last < first) {
            return Err(Error::invalid("to", "must not be before the first day"));
        }
        let start = |day: Date| {
            let start = day.to_zoned_datetime(zone.clone()).map_err(Error::internal);
            start.map(|start| Time(start.timestamp().as_millisecond()))
        };
        let next = last.map(|day| gtfs::add_days(day, 1));
        Ok((first.map(start).transpose()?, next.map(start).transpose()?))
    }
}

/// Names are encrypted, so they are compared in memory, one trip at a time.
async fn named_bookings(app: &App, text: &str, show: Option<&str>) -> Result<Vec<HoldId>> {
    if let Ok(id) = text.parse() {
        return Ok(vec![id]);
    }
    let reference = reference::normalize(text);
    let mut ids = match show {
        Some(show) => holders::of_show(&app.store, show).await?.matching_bookings(text),
        None if reference.len() == REFERENCE_CHARS => [].into(),
        None => {
            let reason = "is no order reference or e-mail address; to find a name, choose a trip";
            return Err(Error::invalid("q", reason));
        }
    };
    if ids.len() > MAX_NAME_MATCHES {
        let reason =
            format!("matches more than {MAX_NAME_MATCHES} bookings; give more of the name");
        return Err(Error::invalid("q", reason));
    }
    ids.extend(reads::bookings_by_reference(&app.store, &reference).await?);
    Ok(Vec::from_iter(ids))
}

pub(super) fn time_zone(app: &App, seller: &Seller) -> Result<TimeZone> {
    match &seller.org {
        Some(org) => time_zones::parse("time_zone", &org.time_zone),
        None => app.config.time_zone(),
    }
}

#[derive(Serialize, ToSchema)]
struct OrderMatch {
    order_id: String,
    buyer: OrderBuyer,
    booking: BookingView,
}

/// Search the organisation's orders, newest first, with one entry per booking
#[utoipa::path(get, path = "/api/v1/operator/orders", security(("token" = ["staff:orders"])),
    params(OrderFilter, Paging), responses((status = 200, body = Page<OrderMatch>)))]
async fn search_orders(
    State(app): State<App>,
    seller: Seller,
    Query(filter): Query<OrderFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<OrderMatch>> {
    let page = filter.selection(&app, &seller).await?.page(&app.store, paging).await?;
    let mut matches = Vec::new();
    for booking in &page.data {
        matches.push(OrderMatch {
            order_id: booking.order_id().to_string(),
            buyer: OrderBuyer::of(&app.store, booking).await?,
            booking: booking.view(&app).await?,
        });
    }
    Ok(page.with(matches))
}
