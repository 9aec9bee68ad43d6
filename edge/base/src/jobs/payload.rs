//! Typed jobs, and how they are enqueued.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::JobKind;
use crate::error::Result;
use crate::ids;
use crate::store::{Sealed, Store, Transaction, sql};
use crate::time::Time;

/// What the handler of one kind of job receives.
pub trait Payload: Serialize + DeserializeOwned + Send + 'static {
    const KIND: JobKind;

    /// The id of what the job concerns.
    fn subject(&self) -> String;

    /// A job that is due now. Workers serve the `tenant`s in turn.
    fn job(&self, tenant: &str) -> NewJob {
        let (subject, payload) = (self.subject(), json!(self));
        NewJob {
            id: ids::new(),
            tenant: tenant.to_owned(),
            kind: Self::KIND,
            payload: (payload != subject).then(|| payload.to_string()),
            subject,
            message: None,
            run_at: Time::now(),
        }
    }
}

/// Declares a payload that consists of one id, and is named like its kind.
#[macro_export]
macro_rules! job {
    ($(#[$doc:meta])* $visibility:vis $kind:ident($id:ty)) => {
        $(#[$doc])*
        #[derive(serde::Serialize, serde::Deserialize)]
        $visibility struct $kind(#[serde(with = "base::ids::as_text")] $visibility $id);

        impl $crate::jobs::Payload for $kind {
            const KIND: $crate::jobs::JobKind = $crate::jobs::JobKind::$kind;

            fn subject(&self) -> String {
                self.0.to_string()
            }
        }
    };
}

#[must_use]
pub struct NewJob {
    id: String,
    tenant: String,
    kind: JobKind,
    subject: String,
    payload: Option<String>,
    message: Option<(String, Sealed)>,
    run_at: Time,
}

impl NewJob {
    pub fn at(self, run_at: Time) -> Self {
        Self { run_at, ..self }
    }

    /// Keeps one job per kind and subject, with the newer payload and the earlier time. If that
    /// job is running, it runs again afterwards.
    pub fn unique(self) -> Self {
        Self { id: format!("{}.{}", self.kind, self.subject), ..self }
    }

    /// Attaches a notification, which is encrypted because it has personal data.
    pub fn message(self, template: &str, message: Sealed) -> Self {
        Self { message: Some((template.to_owned(), message)), ..self }
    }

    #[crate::boxed]
    pub async fn enqueue(self, tx: &mut Transaction) -> Result<()> {
        let upsert = "INSERT INTO jobs
                (id, tenant_id, kind, subject, payload, template, message, run_at)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
            ON CONFLICT (id) DO UPDATE SET payload = $5, state = 'pending', attempts = 0,
                run_at = CASE WHEN jobs.lease IS NULL AND $8 < jobs.run_at
                    THEN $8 ELSE jobs.run_at END,
                rerun_at = CASE WHEN jobs.rerun_at < $8 THEN jobs.rerun_at ELSE $8 END";
        let Self { id, tenant, kind, subject, payload, message, run_at } = self;
        let (template, message) = message.unzip();
        let upsert = sql!(upsert, id, tenant, kind, subject, payload, template, message, run_at);
        upsert.execute(&mut **tx).await.map(drop)
    }

    /// Enqueues a job that accompanies no other change.
    #[crate::boxed]
    pub async fn submit(self, store: &Store) -> Result<()> {
        let mut tx = store.begin().await?;
        self.enqueue(&mut tx).await?;
        store.commit_jobs(tx).await
    }
}
