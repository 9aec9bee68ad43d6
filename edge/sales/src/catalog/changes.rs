//! Numbers the changes to shows, so that every process can follow them.

use base::error::Result;
use base::store::{Row, Store, Transaction, columns, sql};
use base::time::Time;

use super::shows::Show;

const PAGE_SHOWS: u32 = 500;

/// Takes the next number for `shows.sequence`. This blocks other changes until the commit, so it
/// belongs at the end of a transaction.
async fn advance(tx: &mut Transaction) -> Result<i64> {
    let update = "UPDATE catalog_clock SET sequence = sequence + 1 RETURNING sequence";
    sql!(update).count(&mut **tx).await
}

pub(super) async fn record(tx: &mut Transaction, shows: &[&str]) -> Result<()> {
    let sequence = advance(tx).await?;
    for id in shows {
        let update = sql!("UPDATE shows SET sequence = $2 WHERE id = $1", id, sequence);
        update.execute(&mut **tx).await?;
    }
    Ok(())
}

/// Takes the organisation's shows off sale, or puts them back.
pub(super) async fn set_suspended(tx: &mut Transaction, org: &str, suspended: bool) -> Result<()> {
    let update = if suspended {
        // `|| ''` keeps SQLite from reading all of the organisation's past shows.
        "UPDATE shows SET suspended = 1 WHERE tenant_id || '' = $1 AND trip_id IN (
            SELECT trip_id FROM shows WHERE trip_state IN ('open', 'unpriced')) RETURNING id"
    } else {
        "UPDATE shows SET suspended = 0 WHERE tenant_id = $1 AND suspended = 1 RETURNING id"
    };
    let shows: Vec<(String,)> = sql!(update, org).all(&mut **tx).await?;
    record(tx, &Vec::from_iter(shows.iter().map(|(id,)| id.as_str()))).await
}

/// Every change up to this number is committed.
pub async fn latest(store: &Store) -> Result<i64> {
    sql!("SELECT sequence FROM catalog_clock").count(&store.reader).await
}

/// Pages through the journeys that changed after a number, in any state.
pub struct Reader {
    select: &'static str,
    after: (i64, String),
}

/// A show and the value by which the reader orders it.
struct Entry(i64, Show);

impl sqlx::FromRow<'_, sqlx::any::AnyRow> for Entry {
    fn from_row(row: &sqlx::any::AnyRow) -> sqlx::Result<Self> {
        Ok(Self(columns::get(row, "sort_key")?, Show::from_row(row)?))
    }
}

impl Row for Entry {
    fn columns() -> Vec<&'static str> {
        Show::columns()
    }
}

impl Reader {
    /// Without a number, reads the journeys that can still be boarded.
    pub fn new(after: Option<i64>) -> Self {
        // `COALESCE` keeps SQLite from choosing the index by event, which has all past journeys.
        let select = if after.is_some() {
            "SELECT *, sequence AS sort_key FROM shows WHERE (sequence, id) > ($1, $2)
            AND COALESCE(event_id, '') = '' ORDER BY sequence, id LIMIT $3"
        } else {
            "SELECT *, listed_until AS sort_key FROM shows WHERE (listed_until, id) > ($1, $2)
            AND COALESCE(event_id, '') = '' ORDER BY listed_until, id LIMIT $3"
        };
        Self { select, after: (after.unwrap_or(Time::now().0) + 1, String::new()) }
    }

    pub async fn next(&mut self, store: &Store) -> Result<Option<Vec<Show>>> {
        let select = sql!(self.select, self.after.0, self.after.1, PAGE_SHOWS);
        let entries: Vec<Entry> = select.all(&store.reader).await?;
        let Some(Entry(key, last)) = entries.last() else { return Ok(None) };
        self.after = (*key, last.id.clone());
        Ok(Some(entries.into_iter().map(|Entry(_, show)| show).collect()))
    }
}
