//! Stores each organisation's rules and caches their compiled form.

use std::sync::Arc;
use std::time::Duration;

use base::cache::Cache;
use base::error::{Code, Error, Result};
use base::store::columns::to_json;
use base::store::{Store, Transaction, sql};
use base::tenant::PLATFORM;
use base::validate;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Semaphore, SemaphorePermit, oneshot};

use super::limits::{
    COMPILER_STACK_BYTES, MAX_CACHED_ORGANISATIONS, MAX_CONCURRENT_DRAFTS, MAX_NAME_CHARS,
    MAX_RULES,
};

/// How soon rules saved through another process apply.
const TTL: Duration = Duration::from_secs(2);

static DRAFTS: Semaphore = Semaphore::const_new(MAX_CONCURRENT_DRAFTS);

/// A document of rules. Its default is that of an organisation that has saved none.
pub trait RuleSet: Clone + Default + Serialize + DeserializeOwned + Send + Sync + 'static {
    const KIND: &'static str;
    type Compiled: Default + Send + Sync + 'static;

    fn compile(&self) -> Result<Self::Compiled>;

    /// Checks that apply only to new rules, because stored ones must always load.
    fn check_draft(_: &Self::Compiled) -> Result<()> {
        Ok(())
    }
}

/// A rule set with the number of times that it was saved.
pub struct Saved<S> {
    pub version: i64,
    pub set: S,
}

pub struct RuleSets<S: RuleSet> {
    store: Store,
    current: Cache<Arc<S::Compiled>>,
    /// By organisation, with its version. Unchanged rules are not compiled again.
    compiled: Cache<(i64, Arc<S::Compiled>)>,
}

impl<S: RuleSet> RuleSets<S> {
    pub fn new(store: Store) -> Self {
        let current = Cache::new(MAX_CACHED_ORGANISATIONS, Some(TTL));
        Self { store, current, compiled: Cache::new(MAX_CACHED_ORGANISATIONS, None) }
    }

    /// The rules in force.
    pub async fn get(&self, tenant: &str) -> Result<Arc<S::Compiled>> {
        let load = async { Box::pin(self.load(tenant)).await };
        self.current.get_or_load(tenant, load).await
    }

    async fn load(&self, tenant: &str) -> Result<Arc<S::Compiled>> {
        let Saved { version, set } = self.read(tenant).await?;
        if version == 0 && self.inherits(tenant).await? {
            return Box::pin(self.load(PLATFORM)).await;
        }
        match self.compiled.get(tenant).await {
            Some((known, compiled)) if known == version => Ok(compiled),
            _ if version == 0 => Ok(Arc::default()),
            _ => {
                let compiled = Arc::new(compile(set, None).await.map_err(Error::internal)?);
                self.compiled.insert(tenant.to_owned(), (version, compiled.clone())).await;
                Ok(compiled)
            }
        }
    }

    /// An organizer's own organisation has the platform's rules until it saves its own.
    async fn inherits(&self, tenant: &str) -> Result<bool> {
        let select =
            "SELECT COUNT(*) FROM organisations WHERE id = $1 AND organizer_id IS NOT NULL";
        Ok(tenant != PLATFORM && sql!(select, tenant).count(&self.store.reader).await? > 0)
    }

    pub async fn read(&self, tenant: &str) -> Result<Saved<S>> {
        let select = "SELECT version, document FROM rule_sets WHERE tenant_id = $1 AND kind = $2";
        let row: Option<(i64, String)> =
            sql!(select, tenant, S::KIND).optional(&self.store.reader).await?;
        let Some((version, document)) = row else {
            let inherits = self.inherits(tenant).await?;
            let set =
                if inherits { Box::pin(self.read(PLATFORM)).await?.set } else { S::default() };
            return Ok(Saved { version: 0, set });
        };
        Ok(Saved { version, set: serde_json::from_str(&document).map_err(Error::internal)? })
    }

    /// Checks and writes `set`. The caller adds its audit entry and calls [`Self::commit`].
    pub async fn stage(
        &self,
        tenant: &str,
        set: &S,
        if_version: Option<u32>,
    ) -> Result<(Transaction, i64)> {
        compile_draft(set.clone()).await?;
        let upsert = "INSERT INTO rule_sets (tenant_id, kind, version, document)
            VALUES ($1, $2, 1, $3) ON CONFLICT (tenant_id, kind)
            DO UPDATE SET version = rule_sets.version + 1, document = $3 RETURNING version";
        let mut tx = self.store.begin().await?;
        let version = sql!(upsert, tenant, S::KIND, to_json(set)).count(&mut *tx).await?;
        if if_version.is_some_and(|expected| i64::from(expected) != version - 1) {
            let message = "the rules were changed since they were read; load them again";
            return Err(Code::CONFLICT.error(message).detail("version", version - 1));
        }
        Ok((tx, version))
    }

    pub async fn commit(&self, tenant: &str, tx: Transaction) -> Result<()> {
        tx.commit().await?;
        if tenant == PLATFORM {
            self.current.invalidate_all();
        } else {
            self.current.invalidate(tenant).await;
        }
        Ok(())
    }
}

/// Compiles rules that a request supplies.
pub async fn compile_draft<S: RuleSet>(set: S) -> Result<S::Compiled> {
    let compiled = compile(set, Some(DRAFTS.acquire().await.map_err(Error::internal)?)).await?;
    S::check_draft(&compiled).map(|()| compiled)
}

/// The thread keeps the permit, so that a cancelled request does not free it early.
async fn compile<S: RuleSet>(
    set: S,
    permit: Option<SemaphorePermit<'static>>,
) -> Result<S::Compiled> {
    let (reply, compiled) = oneshot::channel();
    let thread = std::thread::Builder::new().name("rules".into()).stack_size(COMPILER_STACK_BYTES);
    let work = move || {
        drop(reply.send(set.compile()));
        drop(permit);
    };
    thread.spawn(work).map_err(Error::internal)?;
    compiled.await.map_err(|_| Error::invalid("rules", "an expression cannot be parsed"))?
}

pub fn check_count(rules: usize) -> Result<()> {
    if rules > MAX_RULES {
        return Err(Error::invalid("rules", format!("there can be at most {MAX_RULES} rules")));
    }
    Ok(())
}

pub fn rule_name(index: usize, name: &str) -> Result<String> {
    validate::line(&format!("rules[{index}].name"), name, 1..=MAX_NAME_CHARS)
}
