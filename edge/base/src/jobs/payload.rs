//! Typed jobs, and how they are enqueued.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::error::Result;
use crate::ids;
use crate::store::writes::Field;
use crate::store::{Sealed, Step, Store, Transaction, Write, Writes, fields, row};
use crate::time::Time;

/// What the handler of one kind of job receives.
pub trait Payload: Serialize + DeserializeOwned + Send + 'static {
    /// The stored name, which must never change. Every kind must be safe to run more than once.
    const KIND: &'static str;

    /// The id of what the job concerns.
    fn subject(&self) -> String;

    /// A job that is due now. Workers serve the `tenant`s in turn.
    fn job(&self, tenant: &str) -> NewJob {
        let subject = self.subject();
        let payload = json!(self);
        NewJob {
            id: ids::new(),
            tenant: tenant.to_owned(),
            kind: Self::KIND,
            payload: (payload != subject).then(|| payload.to_string()),
            subject,
            message: None,
            run_at: Time::now(),
            write: &UPSERT,
        }
    }
}

/// Declares a payload that consists of one id, and the name of its kind.
#[macro_export]
macro_rules! job {
    ($(#[$doc:meta])* $visibility:vis $name:ident($id:ty) = $kind:literal) => {
        $(#[$doc])*
        #[derive(serde::Serialize, serde::Deserialize)]
        $visibility struct $name(#[serde(with = "base::ids::as_text")] $visibility $id);

        impl $crate::jobs::Payload for $name {
            const KIND: &'static str = $kind;

            fn subject(&self) -> String {
                self.0.to_string()
            }
        }
    };
}

static UPSERT: Write = Write::new(
    Step::Plain,
    "jobs",
    "{insert} ON CONFLICT (id) DO UPDATE
    SET payload = excluded.payload, state = 'pending', attempts = 0,
        run_at = CASE WHEN jobs.lease IS NULL AND excluded.run_at < jobs.run_at
            THEN excluded.run_at ELSE jobs.run_at END,
        rerun_at = CASE WHEN jobs.rerun_at < excluded.run_at
            THEN jobs.rerun_at ELSE excluded.run_at END",
);
static RESTART: Write = Write::new(
    Step::Plain,
    "jobs",
    "{insert} ON CONFLICT (id) DO UPDATE
    SET state = 'pending', attempts = 0, lease = NULL, rerun_at = excluded.run_at,
        run_at = CASE WHEN excluded.run_at < jobs.run_at THEN excluded.run_at ELSE jobs.run_at END",
);
static WITHDRAW: Write = Write::new(
    Step::Plain,
    "jobs",
    "DELETE FROM jobs WHERE (id, run_at) IN (SELECT id, run_at FROM {rows})
        AND attempts = 0 AND rerun_at IS NULL",
);

/// A job as it was written or read.
#[derive(Clone)]
pub struct Scheduled {
    pub id: String,
    pub run_at: Time,
}
row!(Scheduled: id, run_at);

impl Scheduled {
    /// Deletes the job, unless it has been started or enqueued again.
    pub fn withdraw(&self, writes: &mut Writes) {
        writes.add(&WITHDRAW, fields!(self: id, run_at));
    }
}

#[must_use]
pub struct NewJob {
    id: String,
    tenant: String,
    kind: &'static str,
    subject: String,
    payload: Option<String>,
    message: Option<(String, Sealed)>,
    run_at: Time,
    write: &'static Write,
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

    /// Like [`Self::unique`], but does not wait for a running attempt, which may hang or have died.
    pub fn restarting(self) -> Self {
        Self { write: &RESTART, ..self.unique() }
    }

    /// Attaches a notification, which is encrypted because it has personal data.
    pub fn message(self, template: &str, message: Sealed) -> Self {
        Self { message: Some((template.to_owned(), message)), ..self }
    }

    /// Like [`Self::unique`], among the jobs with this purpose.
    pub fn unique_for(self, purpose: &str) -> Self {
        Self { id: format!("{}.{}.{purpose}", self.kind, self.subject), ..self }
    }

    pub fn scheduled(&self) -> Scheduled {
        Scheduled { id: self.id.clone(), run_at: self.run_at }
    }

    pub fn add_to(self, writes: &mut Writes) {
        let write = self.write;
        self.add_with(writes, write, &[]);
    }

    /// The template is `{insert}` with a condition.
    pub const fn conditional_insert(template: &'static str) -> Write {
        Write::new(Step::Plain, "jobs", template)
    }

    /// For a [`Self::conditional_insert`] that tests further fields.
    pub fn add_with(self, writes: &mut Writes, insert: &'static Write, tests: &[Field<'_>]) {
        let (template, message) = self.message.unzip();
        let own: &[Field<'_>] = fields!(self: id, kind, subject, payload, run_at;
            tenant_id = self.tenant, template = template, message = message);
        writes.add(insert, &[own, tests].concat());
    }

    /// Of several jobs with one id, keeps the earliest.
    pub fn add_all(mut jobs: Vec<Self>, writes: &mut Writes) {
        jobs.sort_by(|a, b| (&a.id, a.run_at).cmp(&(&b.id, b.run_at)));
        jobs.dedup_by(|a, b| a.id == b.id);
        jobs.into_iter().for_each(|job| job.add_to(writes));
    }

    pub async fn enqueue(self, tx: &mut Transaction) -> Result<()> {
        self.into_writes().run(tx).await
    }

    /// Enqueues a job that accompanies no other change.
    pub async fn submit(self, store: &Store) -> Result<()> {
        store.commits.write(self.into_writes()).await.map(drop)
    }

    fn into_writes(self) -> Writes {
        let mut writes = Writes::default();
        self.add_to(&mut writes);
        writes
    }
}
