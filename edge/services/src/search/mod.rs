//! Search between two stops, and station autocomplete.
//!
//! Each process keeps the timetable in memory and follows the catalog's changes. Free seats and
//! prices are read when a result is shown.

mod connections;
mod names;
mod offers;
mod party;
mod places;
mod rejected;
mod routes;
mod stations;
mod timetable;

use std::sync::Arc;
use std::time::Duration;

use base::cache::Cache;
use base::error::{Error, Result};
use base::time::Time;
use parking_lot::RwLock;
use sales::catalog::changes;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use self::stations::Suggester;
use self::timetable::Timetable;
use crate::app::{App, Service};

pub(crate) const SERVICE: Service = Service {
    direct_routes: routes::routes,
    browse: &["/search"],
    tasks: |tasks| tasks.every("search index", 1000, follow),
    ..Service::NONE
};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Departed trips and unused stations are dropped by loading the timetable anew.
const RELOAD_INTERVAL: Duration = Duration::from_secs(3600);
const OPERATOR_TTL: Duration = Duration::from_secs(60);
const MAX_OPERATORS: u64 = 10_000;

pub struct Search {
    timetable: RwLock<Timetable>,
    /// `None` until the timetable has been loaded.
    suggester: watch::Sender<Option<Arc<Suggester>>>,
    /// The names of organisations, by id.
    operators: Cache<String>,
}

impl Search {
    pub(crate) fn new() -> Self {
        Self {
            timetable: RwLock::default(),
            suggester: watch::Sender::new(None),
            operators: Cache::new(MAX_OPERATORS, Some(OPERATOR_TTL)),
        }
    }

    /// Waits for the first load, so that a new process never answers from a partial timetable.
    async fn loaded(&self) -> Result<Arc<Suggester>> {
        let mut receiver = self.suggester.subscribe();
        let suggester = receiver.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
        suggester.ok_or_else(|| Error::internal("the search index has stopped"))
    }

    async fn index_stations(&self) -> Result<()> {
        let Some(stations) = self.timetable.write().changed_stations() else { return Ok(()) };
        let built = spawn_blocking(move || Suggester::new(stations)).await;
        let suggester = built.map_err(Error::internal)?;
        self.suggester.send_replace(Some(Arc::new(suggester)));
        Ok(())
    }
}

/// Loads the timetable, and then applies changes until the next load is due.
async fn follow(app: App) -> Result<()> {
    let store = &app.store;
    let search = &app.search;
    let started = Instant::now();
    let mut applied = changes::latest(store).await?;
    let mut timetable = Timetable::default();
    let mut reader = changes::Reader::new(None);
    while let Some(shows) = reader.next(store).await? {
        shows.iter().for_each(|show| timetable.update(show, &app.config, Time::now()));
    }
    // The old timetable is dropped outside the lock.
    let old = std::mem::replace(&mut *search.timetable.write(), timetable);
    drop(old);
    while started.elapsed() < RELOAD_INTERVAL {
        search.index_stations().await?;
        sleep(POLL_INTERVAL).await;
        let latest = changes::latest(store).await?;
        // The database was restored.
        if latest < applied {
            break;
        }
        let mut reader = changes::Reader::new(Some(applied));
        while latest > applied
            && let Some(shows) = reader.next(store).await?
        {
            // Results are completed from the cache, which must not be older than the timetable.
            app.shows.invalidate();
            for show in &shows {
                search.timetable.write().update(show, &app.config, Time::now());
            }
        }
        applied = latest;
    }
    Ok(())
}
