//! The keys that sign tickets. Unlike those of access tokens, they verify until they are revoked.

use base::error::{Error, Result};
use base::ids;
use base::store::lists::{List, Lists};
use base::store::{Sealed, Statement, Store, Table, row, sql};
use identity::audit::{self, Actor};
use identity::auth::signing;
use jsonwebtoken::jwk::{Jwk, JwkSet};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde_json::json;

use super::code::Claims;
use crate::app::App;
use crate::orders::ticket_changes;

pub(crate) const TABLE: Table =
    Table { name: "ticket_keys", key: "kid", sealed: &["pkcs8_hex"], export: None, erase: &[] };

/// Every code carries the id.
const KID_CHARS: usize = 8;

struct KeyRow {
    kid: String,
    pkcs8_hex: Sealed,
}
row!(KeyRow: kid, pkcs8_hex);

pub(crate) struct Key {
    kid: String,
    private: EncodingKey,
}

impl Key {
    /// Ed25519 is deterministic, so equal claims give an equal code.
    pub(crate) fn sign(&self, claims: &Claims) -> Result<String> {
        let mut header = Header::new(Algorithm::EdDSA);
        header.typ = None;
        header.kid = Some(self.kid.clone());
        jsonwebtoken::encode(&header, claims, &self.private).map_err(Error::internal)
    }

    fn public(&self) -> Result<Jwk> {
        signing::public_jwk(&self.kid, &self.private)
    }
}

impl KeyRow {
    fn open(self, store: &Store) -> Result<Key> {
        let pkcs8 = hex::decode(store.vault.open(&self.pkcs8_hex)?).map_err(Error::internal)?;
        Ok(Key { kid: self.kid, private: EncodingKey::from_ed_der(&pkcs8) })
    }
}

/// The list for [`take_newest`].
pub(super) fn list() -> List {
    List::of::<KeyRow>("ticket_keys WHERE generation = (SELECT MAX(generation) FROM ticket_keys)")
}

pub(super) fn take_newest(store: &Store, lists: &mut Lists) -> Result<Key> {
    lists.take::<KeyRow>()?.pop().ok_or_else(|| Error::internal("no ticket key"))?.open(store)
}

pub(crate) async fn public(store: &Store) -> Result<JwkSet> {
    let select = sql!("SELECT * FROM ticket_keys ORDER BY generation");
    let rows: Vec<KeyRow> = select.all(&store.reader).await?;
    let keys = rows.into_iter().map(|row| row.open(store)?.public());
    Ok(JwkSet { keys: keys.collect::<Result<_>>()? })
}

pub(crate) async fn ensure(store: &Store) -> Result<()> {
    if last_generation(store).await? == 0 {
        insert(store, 1)?.execute(&store.writer).await?;
    }
    Ok(())
}

/// After an upgrade, tells offline gates which of the existing keys' codes are void.
pub(crate) async fn list_voids_once(store: &Store) -> Result<()> {
    let select = sql!("SELECT COUNT(*) FROM ticket_keys WHERE has_unlisted_voids = 1");
    if select.count(&store.reader).await? == 0 {
        return Ok(());
    }
    let mut tx = store.begin().await?;
    sql!("UPDATE ticket_keys SET has_unlisted_voids = 0").execute(&mut *tx).await?;
    ticket_changes::list_existing(&mut tx).await?;
    tx.commit().await
}

/// Adds a key. Revoking the others voids every code issued so far, so buyers are sent new ones.
pub(crate) async fn rotate(app: &App, actor: Actor<'_>, revoke_previous: bool) -> Result<()> {
    let generation = last_generation(&app.store).await? + 1;
    let mut tx = app.store.begin().await?;
    insert(&app.store, generation)?.execute(&mut *tx).await?;
    if revoke_previous {
        sql!("DELETE FROM ticket_keys WHERE generation < $1", generation).execute(&mut *tx).await?;
        super::reissue::start(&mut tx).await?;
    }
    let details = json!({ "revoke_previous": revoke_previous });
    audit::record(&mut tx, actor, "ticket_key.rotate", &generation.to_string(), details).await?;
    app.store.commit_jobs(tx).await
}

async fn last_generation(store: &Store) -> Result<i64> {
    sql!("SELECT COALESCE(MAX(generation), 0) FROM ticket_keys").count(&store.reader).await
}

fn insert(store: &Store, generation: i64) -> Result<Statement> {
    let sealed = store.vault.seal(&signing::generate_key()?);
    let insert = "INSERT INTO ticket_keys (generation, kid, pkcs8_hex) VALUES ($1, $2, $3)
        ON CONFLICT (generation) DO NOTHING";
    let kid = ids::secret()[..KID_CHARS].to_owned();
    Ok(sql!(insert, generation, kid, sealed))
}
