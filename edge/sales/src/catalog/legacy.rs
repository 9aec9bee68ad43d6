//! Completes the search columns of shows that an earlier release wrote.

use base::error::Result;
use base::store::{Store, row, sql};

use super::shows::Terms;
use super::spelling;

struct Row {
    id: String,
    terms: Terms,
    search_text: String,
}
row!(Row: id, terms, search_text);

/// Can be interrupted, and can run in several processes at once.
#[base::boxed]
pub async fn migrate(store: &Store) -> Result<()> {
    let select =
        "SELECT id, terms, search_text FROM shows WHERE starts_on IS NULL ORDER BY id LIMIT 500";
    let update = "UPDATE shows SET starts_on = $2, search_text = $3
        WHERE id = $1 AND starts_on IS NULL AND search_text = $4";
    loop {
        let rows: Vec<Row> = sql!(select).all(&store.reader).await?;
        if rows.is_empty() {
            return Ok(());
        }
        let mut tx = store.begin().await?;
        for Row { id, terms, search_text } in rows {
            let folded = spelling::fold(&search_text);
            sql!(update, id, terms.starts_on(), folded, search_text).execute(&mut *tx).await?;
        }
        tx.commit().await?;
    }
}
