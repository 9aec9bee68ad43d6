//! E-mail and SMS, sent from the outbox.

mod email;
mod log;
mod message;
mod sms;
mod templates;
mod variables;

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use self::email::Mailer;
pub(crate) use self::message::Message;
use self::sms::SmsSender;
use self::templates::Templates;
use crate::app::App;
use crate::auth::users;
use crate::config::Config;
use crate::crash;
use crate::error::{Error, Result};
use crate::personal_data::Table;
use crate::service::Service;
use crate::store::jobs::{Job, JobKind, Progress};
use crate::store::text_enum;
use crate::time::Time;
use crate::workers::Tasks;

pub(crate) const SERVICE: Service =
    Service { direct_routes: log::routes, tasks, personal: &[log::TABLE, UNSENT], ..Service::NONE };

const UNSENT: Table = Table {
    name: "jobs",
    key: "id",
    sealed: &["message"],
    export: None,
    erase: &["DELETE FROM jobs WHERE message IS NOT NULL
        AND (subject = $1 OR subject IN (SELECT id FROM bookings WHERE user_id = $1))"],
};

/// Dropped if the booking ends before it is sent.
const BOOKING_CONFIRMED: &str = "booking_confirmed";
/// Links to a new reset token.
const PASSWORD_RESET: &str = "password_reset";

fn tasks(tasks: &mut Tasks) {
    let retries = tasks.app.config.notifications.max_retries;
    for (channel, per_second) in channels(&tasks.app.config) {
        let run = move |app: App, job: Job| async move {
            if let Some(message) = Message::of_job(&app.store, &job).await? {
                send(&app, channel, &job, &message).await?;
            }
            Ok(Progress::Done)
        };
        tasks.paced_jobs(channel.job_kind(), retries, Some(per_second), run);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = DeliveryChannel)]
pub(crate) enum Channel {
    Email,
    Sms,
}
text_enum!(Channel);

impl Channel {
    pub(crate) fn job_kind(self) -> JobKind {
        match self {
            Self::Email => JobKind::SendEmail,
            Self::Sms => JobKind::SendSms,
        }
    }
}

pub(crate) struct Notifier {
    templates: Templates,
    mailer: Option<Mailer>,
    sms: Option<SmsSender>,
}

impl Notifier {
    pub(crate) fn new(config: &Config) -> Result<Self> {
        Ok(Self {
            templates: Templates::new(config)?,
            mailer: config.email.as_ref().map(Mailer::new).transpose()?,
            sms: config.sms.as_ref().map(SmsSender::new).transpose()?,
        })
    }

    fn suits(&self, channel: Channel, template: &str) -> bool {
        channel == Channel::Email || self.templates.exists(&format!("{template}.sms"))
    }

    async fn deliver(
        &self,
        channel: Channel,
        id: &str,
        to: &str,
        template: &str,
        variables: &Value,
    ) -> Result<()> {
        let render =
            |extension: &str| self.templates.render(&format!("{template}.{extension}"), variables);
        match (channel, &self.mailer, &self.sms) {
            (Channel::Email, Some(mailer), _) => {
                mailer.send(id, to, &render("txt")?, render("html")?).await
            }
            (Channel::Sms, _, Some(sms)) => sms.send(to, render("sms")?.trim()).await,
            _ => Err(Error::internal(format!("[edge.{channel}] is not configured"))),
        }
    }
}

/// The configured channels with their messages per second.
pub(crate) fn channels(config: &Config) -> Vec<(Channel, NonZeroU32)> {
    let email = config.email.as_ref().map(|email| (Channel::Email, email.per_second));
    let sms = config.sms.as_ref().map(|sms| (Channel::Sms, sms.per_second));
    email.into_iter().chain(sms).collect()
}

/// Makes one attempt as part of `job`, and logs it.
async fn send(app: &App, channel: Channel, job: &Job, message: &Message) -> Result<()> {
    if message.expires_at.is_some_and(Time::has_passed) {
        return Ok(());
    }
    let user = match &message.user {
        Some(id) => Some(users::get(&app.store, id).await?),
        None => None,
    };
    let Some(to) = message.recipient(channel, user.as_ref()) else { return Ok(()) };
    let Some(variables) = variables::of(app, message, user.as_ref()).await? else { return Ok(()) };
    let result = app.notifier.deliver(channel, &job.id, to, &message.template, &variables).await;
    crash::point("message_sent");
    log::record(&app.store, channel, job, message, to, &result).await?;
    result
}
