//! Rewrites stored values: plaintext from before encryption, and ciphertext of former keys.

use base::crash;
use base::error::Result;
use base::jobs::timers;
use base::service::Manifest;
use base::store::keys::{self, GENERATED_KEY, INDEX_KEY};
use base::store::{Sealed, Store, Table, sql};
use serde::Serialize;
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;

use crate::accounts::users;
use crate::app::App;

const BATCH_ROWS: u32 = 500;
const ROTATION_INTERVAL_S: u32 = 60;
/// The row of `secrets` that says that no plaintext is left.
const ENCRYPTED: &str = "encrypted";

struct Column {
    table: &'static str,
    key: &'static str,
    name: &'static str,
}

fn columns(manifest: &Manifest) -> Vec<Column> {
    let of = |table: &'static Table| {
        table.sealed.iter().map(|&name| Column { table: table.name, key: table.key, name })
    };
    manifest.personal.iter().copied().flat_map(of).collect()
}

impl Column {
    /// Rows with a value that does not start with `$1`.
    fn outdated(&self) -> String {
        let Self { table, name, .. } = self;
        format!("{table} WHERE {name} <> '' AND SUBSTR({name}, 1, LENGTH($1)) <> $1")
    }

    /// Seals each outdated value's `plaintext` with the current key, and returns their number.
    async fn reseal(
        &self,
        store: &Store,
        plaintext: impl Fn(&Sealed) -> Result<String>,
    ) -> Result<usize> {
        let Self { table, key, name } = self;
        let outdated = self.outdated();
        let select = format!(
            "SELECT {key}, {name} FROM {outdated} AND {key} > $2 ORDER BY {key} LIMIT {BATCH_ROWS}"
        );
        // A value that has changed since it was read is left alone.
        let update = format!("UPDATE {table} SET {name} = $3 WHERE {key} = $1 AND {name} = $2");
        let mut after = String::new();
        let mut count = 0;
        loop {
            let batch = sql!(AssertSqlSafe(select.clone()), store.vault.current_prefix(), after);
            let batch: Vec<(String, String)> = batch.slow().all(&store.reader).await?;
            if batch.is_empty() {
                return Ok(count);
            }
            count += batch.len();
            let mut tx = store.begin().await?;
            for (id, old) in batch {
                let old = Sealed(old);
                let new = store.vault.seal(&plaintext(&old)?);
                sql!(AssertSqlSafe(update.clone()), id, old, new).execute(&mut *tx).await?;
                after = id;
            }
            tx.commit().await?;
        }
    }
}

/// Encrypts a database from before encryption. It continues where a crash has stopped it.
#[base::boxed]
pub async fn encrypt_existing(store: &Store, manifest: &Manifest) -> Result<()> {
    if keys::stored(&store.reader, ENCRYPTED).await?.is_some() {
        return Ok(());
    }
    manifest.ensure_covers(store).await?;
    let mut count = 0;
    for column in columns(manifest) {
        let plaintext = |old: &Sealed| store.vault.open(old).or_else(|_| Ok(old.0.clone()));
        count += column.reseal(store, plaintext).await?;
    }
    users::index_existing(store).await?;
    if count > 0 && store.is_sqlite {
        // Free pages and the WAL still have the plaintext.
        sql!("VACUUM").slow().execute(&store.writer).await?;
        store.truncate_log().await?;
    }
    keys::shared(&store.writer, ENCRYPTED, "").await.map(drop)
}

/// Moves everything to the current key, if there are others. The generated key is then dropped, so
/// a build that cannot rewrite every column leaves the rotation to the shop.
pub(super) async fn rotate(app: App) -> Result<()> {
    let store = &app.store;
    let vault = &app.store.vault;
    let task = format!("key rotation {}", vault.current_id());
    if !vault.has_former_keys()
        || !app.manifest.covers(store).await?
        || !timers::claim(store, &task, ROTATION_INTERVAL_S).await?
    {
        return Ok(());
    }
    for column in columns(&app.manifest) {
        column.reseal(store, |old| vault.open(old)).await?;
    }
    crash::point("values_encrypted_again");
    // The index key comes last: until then, a process without the former key refuses to start.
    let old = keys::stored(&store.reader, INDEX_KEY).await?.ok_or_else(keys::missing)?;
    let was_outdated = !old.starts_with(vault.current_prefix());
    let new = vault.seal(&vault.open(&Sealed(old))?);
    keys::replace(store, &new).await?;
    if was_outdated {
        // The WAL still has values that the former key opens.
        store.truncate_log().await?;
    }
    Ok(())
}

#[derive(Serialize, ToSchema)]
pub(super) struct EncryptionStatus {
    /// Identifies the key that this process encrypts with.
    key_id: String,
    /// Values encrypted with other keys. At 0, those keys can be removed.
    outdated_values: i64,
    /// True until the key that an earlier release stored in the database has been replaced.
    key_in_database: bool,
}

pub(super) async fn status(app: &App) -> Result<EncryptionStatus> {
    app.manifest.ensure_covers(&app.store).await?;
    let store = &app.store;
    let prefix = store.vault.current_prefix();
    let index_key = keys::stored(&store.reader, INDEX_KEY).await?.unwrap_or_default();
    let mut outdated_values = i64::from(!index_key.starts_with(prefix));
    // The count reads every row, so it is limited to a rotation.
    if store.vault.has_former_keys() {
        for column in columns(&app.manifest) {
            let count = format!("SELECT COUNT(*) FROM {}", column.outdated());
            outdated_values +=
                sql!(AssertSqlSafe(count), prefix).slow().count(&store.reader).await?;
        }
    }
    let key_in_database = keys::stored(&store.reader, GENERATED_KEY).await?.is_some();
    Ok(EncryptionStatus {
        key_id: store.vault.current_id().into(),
        outdated_values,
        key_in_database,
    })
}
