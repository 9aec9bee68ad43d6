//! Recomputes an audit log's hash chain.

use base::error::{Error, Result};
use base::store::{Store, sql};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Entry;

const BATCH_ENTRIES: i64 = 1000;
/// Keeps one request within its timeout.
const MAX_ENTRIES: i64 = 100 * BATCH_ENTRIES;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct VerifyQuery {
    /// Continues after this entry: the `verified_through` of the previous response.
    #[serde(default)]
    after: u32,
    /// A hash saved earlier, which the log must still have.
    contains: Option<String>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = AuditVerification)]
pub(crate) struct Verification {
    intact: bool,
    /// What is wrong with the log.
    problem: Option<String>,
    /// The last good entry. If the log is intact and this is below `entries`, call again.
    verified_through: i64,
    entries: i64,
    /// The hash of the newest entry. Keep it outside the database.
    hash: String,
}

pub(crate) async fn run(store: &Store, tenant: &str, query: VerifyQuery) -> Result<Verification> {
    // One statement, so that a concurrent append cannot look like an entry beyond the head.
    let head = "SELECT COALESCE((SELECT sequence FROM audit_heads WHERE tenant_id = $1), 0),
        COALESCE((SELECT hash FROM audit_heads WHERE tenant_id = $1), ''),
        COALESCE((SELECT MAX(sequence) FROM audit_entries WHERE tenant_id = $1), 0)";
    let (entries, hash, newest): (i64, String, i64) = sql!(head, tenant).one(&store.reader).await?;
    let mut chain = Chain::after(store, tenant, query.after.into()).await?;
    let mut problem =
        chain.follow(store, tenant, entries.min(chain.sequence + MAX_ENTRIES)).await?;
    if newest > entries || chain.sequence == entries && chain.hash != hash {
        problem.get_or_insert("the newest entry is not the one that was recorded last".into());
    }
    if let Some(saved) = query.contains {
        let select = "SELECT COUNT(*) FROM audit_entries WHERE tenant_id = $1 AND hash = $2";
        if sql!(select, tenant, saved.trim()).count(&store.reader).await? == 0 {
            problem.get_or_insert("no entry has the saved hash".into());
        }
    }
    let intact = problem.is_none();
    Ok(Verification { intact, problem, verified_through: chain.sequence, entries, hash })
}

/// The last entry that was found good.
struct Chain {
    sequence: i64,
    hash: String,
}

impl Chain {
    async fn after(store: &Store, tenant: &str, sequence: i64) -> Result<Self> {
        if sequence == 0 {
            return Ok(Self { sequence, hash: String::new() });
        }
        let select = "SELECT hash FROM audit_entries WHERE tenant_id = $1 AND sequence = $2";
        let found = sql!(select, tenant, sequence).optional::<(String,)>(&store.reader).await?;
        let (hash,) = found.ok_or_else(|| Error::invalid("after", "is not an entry of the log"))?;
        Ok(Self { sequence, hash })
    }

    /// Advances to the entry `last`, or returns why it cannot.
    async fn follow(&mut self, store: &Store, tenant: &str, last: i64) -> Result<Option<String>> {
        let select = "SELECT * FROM audit_entries
            WHERE tenant_id = $1 AND sequence > $2 AND sequence <= $3 ORDER BY sequence";
        while self.sequence < last {
            let until = last.min(self.sequence + BATCH_ENTRIES);
            let batch = sql!(select, tenant, self.sequence, until);
            let mut batch = batch.all::<Entry>(&store.reader).await?.into_iter();
            for sequence in self.sequence + 1..=until {
                let Some(entry) = batch.next().filter(|entry| entry.sequence == sequence) else {
                    return Ok(Some(format!("entry {sequence} is missing")));
                };
                if entry.hash != entry.hash_after(&self.hash) {
                    return Ok(Some(format!("entry {sequence} was changed")));
                }
                *self = Self { sequence, hash: entry.hash };
            }
        }
        Ok(None)
    }
}
