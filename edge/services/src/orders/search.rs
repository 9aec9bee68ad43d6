//! Finds orders. Each filter reads through an index, so its cost does not grow with the history.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Page, Paging, Query};
use base::store::{Statement, sql};
use base::validate;
use client_sdk::ids::HoldId;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use sales::catalog::local::Day;
use sales::catalog::{shows, time_zones};
use sales::orders::bookings::Booking;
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

/// Conditions on `bookings`, with their parameters.
#[derive(Default)]
pub(super) struct Selection {
    conditions: Vec<String>,
    values: Vec<String>,
}

impl Selection {
    pub(super) async fn new(app: &App, seller: &Seller, filter: &OrderFilter) -> Result<Self> {
        let text = validate::line("q", filter.q.as_deref().unwrap_or_default(), 0..=254)?;
        let mut selection = Self::default();
        // Appending '' keeps the planner off the index of all but the narrowest condition.
        if let Some(id) = &filter.show_id {
            shows::of_org(&app.store, seller.tenant(), id).await?;
            selection.add(if text.is_empty() { "show_id = ?" } else { "show_id || '' = ?" }, id);
        }
        if text.contains('@') {
            selection.add_address(app, &text)?;
        } else if !text.is_empty() {
            let ids = named_bookings(app, &text, filter.show_id.as_deref()).await?;
            let list = String::from_iter(ids.iter().map(|id| format!(", '{id}'")));
            selection.conditions.push(format!("id IN (''{list})"));
        }
        let is_narrow = !selection.conditions.is_empty();
        let tenant = if is_narrow { "tenant_id || '' = ?" } else { "tenant_id = ?" };
        selection.add(tenant, seller.tenant());
        selection.add_days(filter, &time_zone(app, seller)?)?;
        Ok(selection)
    }

    fn add(&mut self, condition: &'static str, value: &str) {
        self.values.push(value.to_owned());
        self.conditions.push(condition.replace('?', &format!("${}", self.values.len())));
    }

    fn add_address(&mut self, app: &App, text: &str) -> Result<()> {
        let invalid = |_| Error::invalid("q", "must be a whole address, such as name@example.com");
        let condition = "id IN (
            SELECT b.id FROM users u JOIN bookings b ON b.user_id = u.id WHERE u.email_index = ?
            UNION ALL
            SELECT b.id FROM order_contacts c
                JOIN bookings b ON b.id = c.order_id OR b.journey_id = c.order_id
            WHERE c.email_index = ? AND c.tenant_id = b.tenant_id)";
        self.add(condition, &app.store.vault.index(&validate::email(text).map_err(invalid)?));
        Ok(())
    }

    fn add_days(&mut self, filter: &OrderFilter, zone: &TimeZone) -> Result<()> {
        let (first, last) = (filter.from.map(|day| day.0), filter.to.map(|day| day.0));
        if first.zip(last).is_some_and(|(first, last)| last < first) {
            return Err(Error::invalid("to", "must not be before the first day"));
        }
        let start = |day: Date| {
            let start = day.to_zoned(zone.clone()).map_err(Error::internal);
            start.map(|start| start.timestamp().as_millisecond().to_string())
        };
        if let Some(day) = first {
            self.add("created_at >= CAST(? AS BIGINT)", &start(day)?);
        }
        if let Some(day) = last {
            self.add("created_at < CAST(? AS BIGINT)", &start(gtfs::add_days(day, 1))?);
        }
        Ok(())
    }

    /// The table with its `WHERE` clause. A reservation is no order until its payment starts.
    pub(super) fn source(&self) -> String {
        format!("bookings WHERE payment_id IS NOT NULL AND {}", self.conditions.join(" AND "))
    }

    pub(super) fn bind(&self, statement: Statement) -> Statement {
        self.values.iter().fold(statement, Statement::bind)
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
    let select = "SELECT b.id FROM orders o JOIN bookings b ON b.id = o.id OR b.journey_id = o.id
        WHERE o.reference = $1";
    for (id,) in sql!(select, reference).all::<(String,)>(&app.store.reader).await? {
        ids.insert(id.parse()?);
    }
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
#[utoipa::path(get, path = "/api/v1/operator/orders", security(("token" = ["staff:catalog"])),
    params(OrderFilter, Paging), responses((status = 200, body = Page<OrderMatch>)))]
async fn search_orders(
    State(app): State<App>,
    seller: Seller,
    Query(filter): Query<OrderFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<OrderMatch>> {
    let selection = Selection::new(&app, &seller, &filter).await?;
    let (source, order) = (selection.source(), "created_at DESC, id DESC");
    let page: Page<Booking> =
        paging.select(&app.store, &source, order, |it| selection.bind(it)).await?;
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
