//! API keys for the inventory API.

use base::error::{Code, Error, Result};
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use base::{ids, validate};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::audit::{self, Actor};

/// Distinguishes keys from JWTs, and lets secret scanners recognise them.
pub(super) const PREFIX: &str = "sg_";

/// What an API key may do. Each scope includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Scope {
    /// Read trips, holds and changes.
    Read,
    /// Hold, confirm and cancel seats.
    Book,
    /// Open and change trips, block seats and control sales.
    Manage,
}
text_enum!(Scope);

#[derive(Serialize, ToSchema)]
pub struct ApiKey {
    pub id: String,
    name: String,
    scope: Scope,
    created_at: Time,
    #[serde(skip)]
    pub(super) hash: String,
}
row!(ApiKey: id, name, scope, created_at, hash);

impl ApiKey {
    pub fn require(&self, scope: Scope) -> Result<()> {
        if self.scope < scope {
            return Err(
                Code::FORBIDDEN.error(format!("this needs an API key with the scope {scope}"))
            );
        }
        Ok(())
    }
}

/// A key that was just created.
#[derive(Serialize, ToSchema)]
#[non_exhaustive]
pub struct NewApiKey {
    /// The id by which it is listed and revoked.
    pub id: String,
    /// Its label.
    pub name: String,
    /// What it may do.
    pub scope: Scope,
    /// The secret. Only its hash is stored.
    pub key: String,
}

pub async fn create(
    store: &Store,
    actor: Actor<'_>,
    name: &str,
    scope: Scope,
) -> Result<NewApiKey> {
    let name = validate::line("name", name, 1..=100)?;
    let (id, key) = (ids::new(), format!("{PREFIX}{}", ids::secret()));
    let insert =
        "INSERT INTO api_keys (id, hash, name, scope, created_at) VALUES ($1, $2, $3, $4, $5)";
    let mut tx = store.begin().await?;
    sql!(insert, id, ids::hash(&key), name, scope, Time::now()).execute(&mut *tx).await?;
    let details = json!({"name": name, "scope": scope});
    audit::record(&mut tx, actor, "api_key.create", &id, details).await?;
    tx.commit().await?;
    Ok(NewApiKey { id, name, scope, key })
}

pub(super) async fn list(store: &Store) -> Result<Vec<ApiKey>> {
    sql!("SELECT * FROM api_keys ORDER BY id").all(&store.reader).await
}

pub(super) async fn delete(store: &Store, actor: Actor<'_>, id: &str) -> Result<ApiKey> {
    let delete = sql!("DELETE FROM api_keys WHERE id = $1 RETURNING *", id);
    let mut tx = store.begin().await?;
    let key: ApiKey =
        delete.optional(&mut *tx).await?.ok_or_else(|| Error::not_found("API key"))?;
    audit::record(&mut tx, actor, "api_key.revoke", id, json!({"name": key.name})).await?;
    tx.commit().await?;
    Ok(key)
}
