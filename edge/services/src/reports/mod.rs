//! Sales and load factor reports.
//!
//! Requests read only projections in SQL: `orders.rs` builds one from the order events, and
//! `feed.rs` one from the change feed.

mod admin_routes;
mod breakdown;
mod cursor;
mod export;
mod feed;
mod load;
mod occupancy;
mod orders;
mod past_trips;
mod periods;
mod routes;
mod sales;

use base::store::{Statement, sql};
use sqlx::AssertSqlSafe;

use crate::app::{Service, Tasks};

pub(crate) use self::export::amount_cell;
pub(crate) use self::orders::purge_events;
pub(crate) use self::past_trips::{keep_load, purge_show};

pub(crate) const SERVICE: Service = Service {
    direct_routes: || routes::routes().merge(admin_routes::routes()),
    tasks,
    ..Service::NONE
};

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("the sales projection", 500, orders::project);
    for shard in 0..tasks.app.cluster.client.shard_count() {
        tasks.every("the occupancy projection", 1000, move |app| feed::follow(app, shard));
    }
}

/// `part` of `whole` to four decimal places, or `None` if there is no whole.
fn ratio(part: i64, whole: i64) -> Option<f64> {
    (whole > 0).then(|| (part as f64 / whole as f64 * 1e4).round() / 1e4)
}

/// `HEAD IN (values) TAIL`.
fn among(head: &'static str, values: &[&str], tail: &str) -> Statement {
    let places = Vec::from_iter((1..=values.len()).map(|number| format!("${number}")));
    let list = if places.is_empty() { "NULL".to_owned() } else { places.join(", ") };
    let statement = sql!(AssertSqlSafe(format!("{head} IN ({list}) {tail}")));
    values.iter().fold(statement, |statement, value| statement.bind(value))
}
