//! Responses that are stored under a user's `Idempotency-Key`.

use std::collections::BTreeSet;
use std::time::Duration;

use base::error::{Code, Error, Result};
use base::store::{Sealed, Step, Store, Write, Writes, fields, row, sql};
use base::time::Time;
use serde_json::Value;

const RETENTION_S: u32 = 86_400;
const RESPONSE_ERASED: Code = Code::new("RESPONSE_ERASED", 410);

/// Another user's key stays without its response, so that a retry does not run again.
pub(super) const ERASE: &[&str] = &[
    "DELETE FROM idempotency_keys WHERE user_id = $1",
    "UPDATE idempotency_keys SET body = NULL WHERE id IN (
        SELECT key_id FROM idempotency_subjects WHERE subject IN ($1, 'unknown',
            (SELECT email_index FROM users WHERE id = $1 AND email_verified_at IS NOT NULL)))",
];

static CLAIM: Write =
    Write::new(Step::Condition, "idempotency_keys", "{insert} ON CONFLICT DO NOTHING");
static SAVE: Write = Write::new(Step::Condition, "idempotency_keys", "{update}");
static ADD_SUBJECT: Write = Write::new(
    Step::Plain,
    "idempotency_subjects",
    "{insert}
    AND 0 < (SELECT COUNT(*) FROM idempotency_keys WHERE id = key_id) ON CONFLICT DO NOTHING",
);

/// One user's key, with the request that it was sent with.
pub struct Key<'a> {
    pub store: &'a Store,
    pub id: String,
    pub user: &'a str,
    pub fingerprint: String,
    /// How long a claim lasts without renewal, so that a crash does not block the key for good.
    pub lease: Duration,
}

struct Stored {
    fingerprint: String,
    status: Option<u16>,
    body: Option<Sealed>,
    rights: Vec<String>,
}
row!(Stored: fingerprint, status, body, rights);

impl Key<'_> {
    /// Returns false if a request with this key is running or has succeeded.
    pub async fn claim(&self) -> Result<bool> {
        let first = Writes::of(
            &CLAIM,
            fields!(self: id, fingerprint; expires_at = self.lease_end(), user_id = self.user),
        );
        if self.store.commits.write(first).await? {
            return Ok(true);
        }
        // Takes over a key that has expired.
        let upsert = "INSERT INTO idempotency_keys (id, fingerprint, expires_at, user_id)
            VALUES ($1, $2, $3, $4) ON CONFLICT (id) DO UPDATE
            SET fingerprint = $2, expires_at = $3, user_id = $4, status = NULL, body = NULL
            WHERE idempotency_keys.expires_at < $5";
        let upsert =
            sql!(upsert, self.id, self.fingerprint, self.lease_end(), self.user, Time::now());
        Ok(upsert.execute(&self.store.batched).await? == 1)
    }

    pub async fn renew(&self) -> Result<()> {
        let update = "UPDATE idempotency_keys SET expires_at = $2 WHERE id = $1 AND status IS NULL";
        sql!(update, self.id, self.lease_end()).execute(&self.store.writer).await.map(drop)
    }

    pub async fn release(&self) -> Result<()> {
        let delete = sql!("DELETE FROM idempotency_keys WHERE id = $1 AND status IS NULL", self.id);
        delete.execute(&self.store.writer).await.map(drop)
    }

    /// A replay needs all of `rights`. `subjects` are the accounts that the handler has read.
    pub async fn save(
        &self,
        status: u16,
        body: &str,
        rights: Vec<String>,
        mut subjects: BTreeSet<String>,
    ) -> Result<()> {
        self.add_subjects(&serde_json::from_str(body).unwrap_or_default(), &mut subjects);
        subjects.remove(self.user);
        let body = self.store.vault.seal(body);
        let until = Time::now().plus_s(RETENTION_S);
        let mut writes = Writes::of(
            &SAVE,
            fields!(self: id; status = status, body = body, rights = rights, expires_at = until),
        );
        for subject in subjects {
            writes.add(&ADD_SUBJECT, fields!(key_id = self.id, subject = subject));
        }
        self.store.commits.write(writes).await.map(drop)
    }

    /// The stored status and body, for a user that now has `rights`.
    pub async fn load(&self, rights: &[String]) -> Result<(u16, String)> {
        let running =
            || Code::IDEMPOTENCY_IN_FLIGHT.error("a request with this key is still running");
        let select = sql!("SELECT * FROM idempotency_keys WHERE id = $1", self.id);
        let stored: Stored = select.optional(&self.store.reader).await?.ok_or_else(running)?;
        if stored.fingerprint != self.fingerprint {
            return Err(Error::key_reused());
        }
        let status = stored.status.ok_or_else(running)?;
        if !stored.rights.iter().all(|right| rights.contains(right)) {
            let message = "you have lost a role or permission since this request succeeded";
            return Err(Code::FORBIDDEN.error(message));
        }
        let erased = "the request succeeded, but its response named an account that was erased";
        let body = stored.body.ok_or_else(|| RESPONSE_ERASED.error(erased))?;
        Ok((status, self.store.vault.open(&body)?))
    }

    fn lease_end(&self) -> Time {
        Time::now().plus_ms(self.lease.as_millis() as u64)
    }

    /// Finds people that a response names without reading their account, as an invitation does.
    fn add_subjects(&self, json: &Value, subjects: &mut BTreeSet<String>) {
        subjects.extend(json["user_id"].as_str().map(str::to_owned));
        subjects.extend(json["email"].as_str().map(|email| self.store.vault.index(email)));
        match json {
            Value::Array(items) => items.iter().for_each(|it| self.add_subjects(it, subjects)),
            Value::Object(map) => map.values().for_each(|it| self.add_subjects(it, subjects)),
            _ => {}
        }
    }
}
