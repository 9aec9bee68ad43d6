//! Routes for an organisation's seasons.

use std::collections::HashSet;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Empty, IdempotencyKey, Json, Path};
use base::store::sql;
use base::validate;
use client_sdk::new_command_id;
use identity::audit;
use identity::orgs::{Member, Staff, can};
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{Season, SeasonPrice, SeasonView, Terms, uncovered};
use crate::app::{App, Routes};
use crate::catalog::pricing::{self, Price};
use crate::catalog::shows::{self, Show};
use crate::catalog::sync;
use crate::ids::MAX_BOOKINGS;

/// Per organisation. All share the cluster's room for seasons.
const MAX_SEASONS: i64 = 20;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_own_seasons, create_season))
        .routes(routes!(update_own_season, delete_own_season))
}

/// List the organisation's seasons, the latest first
#[utoipa::path(get, path = "/api/v1/catalog/seasons", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Vec<SeasonView>>)))]
async fn list_own_seasons(
    State(app): State<App>,
    staff: Staff<can::View>,
) -> Result<Data<Vec<SeasonView>>> {
    let select = "SELECT * FROM seasons WHERE tenant_id = $1 ORDER BY listed_until DESC, id";
    let mut views = Vec::new();
    for season in sql!(select, staff.org.id).all::<Season>(&app.store.reader).await? {
        views.push(season.view(&app).await?);
    }
    Ok(views.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SeasonRequest {
    title: String,
    /// Upcoming shows with the same seats, zones and currency.
    #[schema(min_items = 2, max_items = 64)]
    show_ids: Vec<String>,
    /// For all dates together. Each zone needs one, unless it is off sale on a date.
    prices: Vec<SeasonPrice>,
    /// Lets buyers return single dates for their share of the price.
    #[serde(default)]
    prorated_returns: bool,
}

/// Put a season on sale
#[utoipa::path(post, path = "/api/v1/catalog/seasons", security(("token" = ["staff:pricing"])),
    responses((status = 201, body = Data<SeasonView>)))]
async fn create_season(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    key: IdempotencyKey,
    Json(body): Json<SeasonRequest>,
) -> Result<Created<SeasonView>> {
    let title = validate::line("title", &body.title, 1..=200)?;
    let shows = dates(&app, &staff.org.id, &body.show_ids).await?;
    check_prices(&app, &shows, &body.prices)?;
    let terms = Terms::new(&app, &shows, body.prices, body.prorated_returns).await?;
    let id = key.command_id(&staff.user.id).unwrap_or_else(new_command_id).to_string();
    let others = "SELECT COUNT(*) FROM seasons WHERE tenant_id = $1 AND id <> $2";
    if sql!(others, staff.org.id, id).count(&app.store.reader).await? >= MAX_SEASONS {
        let message = format!("an organisation has at most {MAX_SEASONS} seasons; delete one");
        return Err(Code::CONFLICT.error(message));
    }
    let tenant_id = staff.org.id.clone();
    let currency = shows[0].terms.currency.clone();
    let season = Season { id, tenant_id, title, currency, terms };
    season.define(&app, &Vec::from_iter(shows.iter().map(|show| show.trip_id.clone()))).await?;

    let Season { id, tenant_id, title, currency, terms } = &season;
    let listed_until = shows.last().and_then(|show| show.terms.boarding_ends(0));
    let insert = "INSERT INTO seasons (id, tenant_id, title, currency, terms, listed_until)
        VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING";
    let insert = sql!(insert, id, tenant_id, title, currency, terms, listed_until);
    let mut tx = app.store.begin().await?;
    if insert.execute(&mut *tx).await? == 1 {
        let details = json!({
            "title": title, "dates": shows.len(), "prices": terms.prices, "currency": currency,
            "prorated_returns": terms.prorated_returns,
        });
        audit::record(&mut tx, staff.actor(), "season.create", id, details).await?;
    }
    tx.commit().await?;
    let view = Season::get(&app.store, id).await?.view(&app).await?;
    let uncovered_dates = Some(uncovered::find(&app, &shows).await?).filter(|it| !it.is_empty());
    Ok(Created(SeasonView { uncovered_dates, ..view }))
}

/// The shows in the order of their start.
async fn dates(app: &App, org: &str, ids: &[String]) -> Result<Vec<Show>> {
    let invalid = |reason: String| Err(Error::invalid("show_ids", reason));
    if !(2..=MAX_BOOKINGS).contains(&ids.len()) {
        return invalid(format!("a season has 2 to {MAX_BOOKINGS} shows"));
    } else if HashSet::<_>::from_iter(ids).len() < ids.len() {
        return invalid("a show is listed twice".into());
    }
    let mut shows = Vec::<Show>::new();
    for id in ids {
        let mut show = shows::of_org(&app.store, org, id).await?;
        // An earlier release has written the show.
        if show.terms.seating.is_none() {
            sync::run(app, &show.trip_id, None).await?;
            show = shows::of_org(&app.store, org, id).await?;
        }
        let first = &shows.first().unwrap_or(&show).terms;
        if !show.sells_from(0) || show.terms.boarding_ends(0).is_none() {
            return invalid(format!("show {id} is not on sale, has begun or has no start time"));
        } else if show.terms.currency != first.currency {
            return invalid(format!("show {id} is not sold in {}", first.currency));
        }
        shows.push(show);
    }
    shows.sort_by_key(|show| show.terms.boarding_ends(0));
    Ok(shows)
}

fn check_prices(app: &App, shows: &[Show], prices: &[SeasonPrice]) -> Result<()> {
    let terms = &shows[0].terms;
    let names = terms.all_zones().map(|zone| zone.name.as_str());
    let names = Vec::from_iter(names.filter(|&zone| {
        prices.iter().any(|price| price.zone == zone)
            || shows.iter().all(|show| show.terms.ensure_for_sale(zone).is_ok())
    }));
    if names.is_empty() {
        return Err(Error::invalid("show_ids", "no zone is for sale on all of these dates"));
    }
    let prices = Vec::from_iter(prices.iter().map(|it| Price::new(Some(&it.zone), it.amount, 0)));
    pricing::check(&prices, &names)?;
    pricing::check_payable(&app.config, &terms.currency, &prices)
}

async fn own(app: &App, staff: &Member, id: &str) -> Result<Season> {
    let select = sql!("SELECT * FROM seasons WHERE tenant_id = $1 AND id = $2", staff.org.id, id);
    select.optional(&app.store.reader).await?.ok_or_else(|| Error::not_found("season"))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SeasonUpdate {
    /// Lets buyers return single dates for their share of the price.
    prorated_returns: bool,
}

/// Change a season's terms of return for new reservations
#[utoipa::path(put, path = "/api/v1/catalog/seasons/{id}",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<SeasonView>)))]
async fn update_own_season(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
    Json(body): Json<SeasonUpdate>,
) -> Result<Data<SeasonView>> {
    let mut season = own(&app, &staff, &id).await?;
    season.terms.prorated_returns = body.prorated_returns;
    let mut tx = app.store.begin().await?;
    sql!("UPDATE seasons SET terms = $2 WHERE id = $1", id, season.terms).execute(&mut *tx).await?;
    let details = json!({"title": season.title, "prorated_returns": body.prorated_returns});
    audit::record(&mut tx, staff.actor(), "season.update", &id, details).await?;
    tx.commit().await?;
    Ok(season.view(&app).await?.into())
}

/// Take a season off sale. Its shows and its tickets stay
#[utoipa::path(delete, path = "/api/v1/catalog/seasons/{id}",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<Empty>)))]
async fn delete_own_season(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
) -> Result<Data<Empty>> {
    let season = own(&app, &staff, &id).await?;
    app.cluster.current().delete_season(&season.name()).await?;
    let mut tx = app.store.begin().await?;
    if sql!("DELETE FROM seasons WHERE id = $1", id).execute(&mut *tx).await? == 1 {
        let details = json!({"title": season.title});
        audit::record(&mut tx, staff.actor(), "season.delete", &id, details).await?;
    }
    tx.commit().await?;
    Ok(Empty {}.into())
}
