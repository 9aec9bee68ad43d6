//! The public lists of shows.

use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::store::Statement;
use base::time::Time;
use base::validate;
use futures::future::try_join_all;
use serde::Deserialize;
use utoipa::IntoParams;

use super::local::Day;
use super::show_view::ShowView;
use super::shows::{Show, like_pattern};
use crate::app::App;
use crate::search_text_matches;

/// With `NULLS LAST`, the database would walk the index of start times through all past shows.
const ORDER: &str = "starts_at IS NULL, starts_at, id";

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ShowFilter {
    /// Words that must occur in the title, venue or stops. The first six are used.
    #[param(max_length = 200)]
    q: Option<String>,
    #[param(inline)]
    starts_after: Option<Time>,
    #[param(inline)]
    starts_before: Option<Time>,
    /// The day of the start, at the venue or the first stop.
    #[param(inline)]
    date: Option<Day>,
    trip_id: Option<String>,
}

pub(super) async fn upcoming(
    app: &App,
    filter: &ShowFilter,
    paging: Paging,
) -> Result<Page<ShowView>> {
    let source = concat!(
        "(SELECT * FROM shows WHERE listed_until > $1
            UNION ALL SELECT * FROM shows WHERE listed_until IS NULL) AS upcoming
        WHERE status = 'published' AND suspended = 0
        AND ($2 IS NULL OR starts_at >= $2) AND ($3 IS NULL OR starts_at < $3)
        AND ($4 IS NULL OR trip_id = $4) AND trip_state = 'open'
        AND ($11 IS NULL OR starts_on = $11 OR starts_on = '' AND starts_at BETWEEN $12 AND $13)",
        concat!(" AND", search_text_matches!("$5")),
        concat!(" AND", search_text_matches!("$6")),
        concat!(" AND", search_text_matches!("$7")),
        concat!(" AND", search_text_matches!("$8")),
        concat!(" AND", search_text_matches!("$9")),
        concat!(" AND", search_text_matches!("$10")),
    );
    let date = filter.date.map(|Day(day)| day.to_string());
    let (first, last) = filter.date.map(|day| shop_day(app, day)).transpose()?.unzip();
    let words = validate::line("q", filter.q.as_deref().unwrap_or(""), 0..=200)?;
    let bind = |statement: Statement| {
        let statement = statement.bind(&Time::now()).bind(&filter.starts_after);
        let statement = statement.bind(&filter.starts_before).bind(&filter.trip_id);
        let words = words.split_whitespace().chain(std::iter::repeat("")).take(6);
        let statement = words.fold(statement, |all, word| all.bind(&like_pattern(word)));
        statement.bind(&date).bind(&first).bind(&last)
    };
    page(app, source, paging, bind).await
}

/// The first and last millisecond of a day in the shop's time zone.
fn shop_day(app: &App, Day(day): Day) -> Result<(i64, i64)> {
    let start = day.to_zoned_datetime(app.config.time_zone()?).map_err(Error::internal)?;
    let end = start.end_of_day().map_err(Error::internal)?;
    Ok((start.timestamp().as_millisecond(), end.timestamp().as_millisecond()))
}

pub(super) async fn of_event(app: &App, event: &str, paging: Paging) -> Result<Page<ShowView>> {
    let source = "shows WHERE event_id = $1 AND trip_state = 'open'";
    page(app, source, paging, |statement| statement.bind(&event)).await
}

async fn page(
    app: &App,
    source: &'static str,
    paging: Paging,
    bind: impl Fn(Statement) -> Statement,
) -> Result<Page<ShowView>> {
    let page: Page<Show> = paging.select(&app.store, source, ORDER, bind).await?;
    let views = Vec::from_iter(page.data.iter().map(|show| ShowView::for_buyers(app, show)));
    let views = try_join_all(views).await?;
    Ok(page.with(views))
}
