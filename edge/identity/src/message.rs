//! A notification with its own template and values.

use std::num::NonZeroU32;

use base::config::Config;
use base::error::{Error, Result};
use base::jobs::{Job, NewJob, Payload as _};
use base::store::columns::to_json;
use base::store::{Sealed, Store, Transaction, Write, Writes, fields, row, sql, text_enum};
use base::tenant::PLATFORM;
use base::time::Time;
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use crate::accounts::users::User;
use crate::accounts::{guests, reads};
use crate::app::App;

/// Account messages and waitlist offers are dated back, so that they overtake a sale's tickets.
const URGENT_LEAD_S: u32 = 86_400;

// Their subject is the id of the booking, or else of the user.
base::job!(pub SendEmail(String) = "send_email");
base::job!(pub SendSms(String) = "send_sms");
base::job!(pub SendPush(String) = "send_push");

/// Leaves out the e-mails and SMS for which [`Message::recipient`] would find none.
static INSERT: Write = NewJob::conditional_insert(
    "{insert} AND (if_has IS NULL OR 0 < (SELECT COUNT(*) FROM users u WHERE u.id = if_user
        AND CASE if_has WHEN 'phone' THEN u.phone WHEN 'email' THEN u.email
            ELSE COALESCE(u.email, u.pending_email) END IS NOT NULL))",
);

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = DeliveryChannel)]
pub enum Channel {
    Email,
    Sms,
    Push,
}
text_enum!(Channel);

/// The configured channels with their messages per second. Only a shop sends messages.
pub fn channels(config: &Config) -> Vec<(Channel, NonZeroU32)> {
    let email = config.email.as_ref().map(|email| (Channel::Email, email.per_second));
    let sms = config.sms.as_ref().map(|sms| (Channel::Sms, sms.per_second));
    let push = config.push.as_ref().map(|push| (Channel::Push, push.per_second));
    email.into_iter().chain(sms).chain(push).filter(|_| !config.gateway_only).collect()
}

pub(crate) fn sends(config: &Config, channel: Channel) -> bool {
    channels(config).iter().any(|&(configured, _)| configured == channel)
}

pub fn sends_email(config: &Config) -> bool {
    sends(config, Channel::Email)
}

/// Stored in the row of each job that delivers it, and deleted with that row.
#[derive(Default, Serialize, Deserialize)]
#[must_use]
pub struct Message {
    pub template: String,
    pub user: Option<String>,
    pub address: Option<String>,
    pub booking: Option<String>,
    pub page: Option<String>,
    pub values: Map<String, Value>,
    pub expires_at: Option<Time>,
    #[serde(skip)]
    tenant: Option<String>,
    #[serde(skip)]
    only: Option<Channel>,
}

impl Message {
    /// An e-mail, and an SMS too if the user has a phone number and `TEMPLATE.sms` exists. An
    /// account also gets a push message if `TEMPLATE.push` exists.
    pub fn to_user(template: &str, user: &str) -> Self {
        Self { template: template.into(), user: Some(user.into()), ..Self::default() }
    }

    /// An e-mail to an address that need not have an account.
    pub fn to_address(template: &str, address: &str) -> Self {
        Self { template: template.into(), address: Some(address.into()), ..Self::default() }
    }

    /// Sends the e-mail to `address`, if there is one, instead of the user's own.
    pub(crate) fn address(self, address: Option<&str>) -> Self {
        Self { address: address.map(str::to_owned), ..self }
    }

    pub(crate) fn only(self, channel: Channel) -> Self {
        Self { only: Some(channel), ..self }
    }

    /// Gives the template the booking as it is when the message is sent, and links to its page.
    pub fn booking(self, id: HoldId) -> Self {
        Self { booking: Some(id.to_string()), ..self }
    }

    /// The web shop's route that `link` leads to.
    pub fn page(self, page: impl Into<String>) -> Self {
        Self { page: Some(page.into()), ..self }
    }

    /// Queues the message behind those of this organisation, instead of the platform's.
    pub fn tenant(self, tenant: &str) -> Self {
        Self { tenant: Some(tenant.to_owned()), ..self }
    }

    /// Adds a template variable.
    pub fn value(mut self, name: &str, value: impl Serialize) -> Self {
        self.values.insert(name.into(), json!(value));
        self
    }

    /// The message is dropped if it has not been sent by then.
    pub fn expires_at(self, time: Time) -> Self {
        Self { expires_at: Some(time), ..self }
    }

    pub async fn enqueue(self, app: &App, tx: &mut Transaction) -> Result<()> {
        let mut writes = Writes::default();
        self.add_to(app, &mut writes);
        writes.run(tx).await
    }

    /// Adds a job for each configured channel that reaches the recipient.
    pub fn add_to(self, app: &App, writes: &mut Writes) {
        let user = self.user.as_deref().inspect(|id| reads::record(id));
        let subject = self.booking.as_deref().or(user).unwrap_or_default();
        // Staff can add an address to the order of a guest that gave none.
        let is_guest_order = self.booking.is_some() && user.and_then(guests::seller).is_some();
        for (channel, _) in channels(&app.config) {
            if !self.uses(app, channel) {
                continue;
            }
            let needed = match (channel, &self.address) {
                (Channel::Sms, _) => Some("phone"),
                (Channel::Push, _) => None,
                _ if is_guest_order => None,
                (Channel::Email, None) => Some("email"),
                (Channel::Email, Some(_)) => user.and(Some("any address")),
            };
            let tenant = self.tenant.as_deref().unwrap_or(PLATFORM);
            let job = match channel {
                Channel::Email => SendEmail(subject.to_owned()).job(tenant),
                Channel::Sms => SendSms(subject.to_owned()).job(tenant),
                Channel::Push => SendPush(subject.to_owned()).job(tenant),
            };
            let is_urgent = self.booking.is_none();
            let job = if is_urgent { job.at(Time::now().minus_s(URGENT_LEAD_S)) } else { job };
            let job = job.message(&self.template, app.store.vault.seal(&to_json(&self)));
            job.add_with(writes, &INSERT, fields!(if_user = user, if_has = needed));
        }
    }

    fn uses(&self, app: &App, channel: Channel) -> bool {
        if self.only.is_some_and(|only| only != channel) {
            return false;
        }
        let has_text = || (app.has_template)(&app.config, &self.text_file(channel));
        // A guest cannot sign in on a device, so no push service knows a guest's id.
        let is_for_account = self.user.as_deref().is_some_and(|id| guests::seller(id).is_none());
        match channel {
            Channel::Email => true,
            Channel::Sms => has_text(),
            Channel::Push => is_for_account && has_text(),
        }
    }

    /// The template file with the message's plain text for `channel`.
    pub fn text_file(&self, channel: Channel) -> String {
        let extension = match channel {
            Channel::Email => "txt",
            Channel::Sms => "sms",
            Channel::Push => "push",
        };
        format!("{}.{extension}", self.template)
    }

    /// `None` if the job's row was erased after it was leased.
    pub async fn of_job(store: &Store, job: &Job) -> Result<Option<Self>> {
        let select = sql!("SELECT message FROM jobs WHERE id = $1", job.id);
        let Some(Stored { message }) = select.optional(&store.reader).await? else {
            return Ok(None);
        };
        serde_json::from_str(&store.vault.open(&message)?).map(Some).map_err(Error::internal)
    }

    pub fn recipient<'a>(&'a self, channel: Channel, user: Option<&'a User>) -> Option<&'a str> {
        let has_no_address = |user: &User| user.email.is_none() && user.pending_email.is_none();
        match channel {
            // An erased account gets no mail, not even at another address.
            Channel::Email if user.is_some_and(has_no_address) => None,
            Channel::Email => self.address.as_deref().or_else(|| user?.email.as_deref()),
            Channel::Sms => user?.phone.as_deref(),
            Channel::Push => self.user.as_deref(),
        }
    }
}

struct Stored {
    message: Sealed,
}
row!(Stored: message);
