//! A notification with its own template and values.

use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{Channel, channels};
use crate::app::App;
use crate::auth::users::{self, User};
use crate::error::{Error, Result};
use crate::personal_data::Sealed;
use crate::store::columns::to_json;
use crate::store::jobs::Job;
use crate::store::{Store, Transaction, row, sql};
use crate::time::Time;

/// Stored in the row of each job that delivers it, and deleted with that row.
#[derive(Default, Serialize, Deserialize)]
#[must_use]
pub(crate) struct Message {
    pub(super) template: String,
    pub(super) user: Option<String>,
    pub(super) address: Option<String>,
    pub(super) booking: Option<String>,
    pub(super) page: Option<String>,
    pub(super) values: Map<String, Value>,
    pub(super) expires_at: Option<Time>,
}

impl Message {
    /// An e-mail, and an SMS too if the user has a phone number and `TEMPLATE.sms` exists.
    pub(crate) fn to_user(template: &str, user: &str) -> Self {
        Self { template: template.into(), user: Some(user.into()), ..Self::default() }
    }

    /// An e-mail to an address that need not have an account.
    pub(crate) fn to_address(template: &str, address: &str) -> Self {
        Self { template: template.into(), address: Some(address.into()), ..Self::default() }
    }

    /// Gives the template the booking as it is when the message is sent, and links to its page.
    pub(crate) fn booking(self, id: HoldId) -> Self {
        Self { booking: Some(id.to_string()), ..self }
    }

    /// The web shop's route that `link` leads to.
    pub(crate) fn page(self, page: impl Into<String>) -> Self {
        Self { page: Some(page.into()), ..self }
    }

    /// Adds a template variable.
    pub(crate) fn value(mut self, name: &str, value: impl Serialize) -> Self {
        self.values.insert(name.into(), json!(value));
        self
    }

    /// The message is dropped if it has not been sent by then.
    pub(crate) fn expires_at(self, time: Time) -> Self {
        Self { expires_at: Some(time), ..self }
    }

    /// Enqueues a job for each configured channel that reaches the recipient.
    pub(crate) async fn enqueue(self, app: &App, tx: &mut Transaction) -> Result<()> {
        let user = match &self.user {
            Some(id) => Some(users::read(&app.store, &mut **tx, id).await?),
            None => None,
        };
        let subject = self.booking.as_deref().or(self.user.as_deref()).unwrap_or_default();
        for (channel, _) in channels(&app.config) {
            if !app.notifier.suits(channel, &self.template)
                || self.recipient(channel, user.as_ref()).is_none()
            {
                continue;
            }
            let job = Job::new(channel.job_kind(), subject);
            let sealed = app.store.vault.seal(&to_json(&self));
            let attach = sql!("UPDATE jobs SET message = $2 WHERE id = $1", job.id, sealed);
            Job { template: Some(self.template.clone()), ..job }.enqueue(tx).await?;
            attach.execute(&mut **tx).await?;
        }
        Ok(())
    }

    /// `None` if the job's row was erased after it was leased.
    pub(super) async fn of_job(store: &Store, job: &Job) -> Result<Option<Self>> {
        let select = sql!("SELECT message FROM jobs WHERE id = $1", job.id);
        let Some(Stored { message }) = select.optional(&store.reader).await? else {
            return Ok(None);
        };
        serde_json::from_str(&store.vault.open(&message)?).map(Some).map_err(Error::internal)
    }

    pub(super) fn recipient<'a>(
        &'a self,
        channel: Channel,
        user: Option<&'a User>,
    ) -> Option<&'a str> {
        match channel {
            Channel::Email => user.map_or(&self.address, |user| &user.email).as_deref(),
            Channel::Sms => user?.phone.as_deref(),
        }
    }
}

struct Stored {
    message: Sealed,
}
row!(Stored: message);
