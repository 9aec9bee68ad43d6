//! E-mail and SMS, sent from the outbox.

mod email;
mod log;
mod sms;
mod templates;
mod variables;

use base::config::Config;
use base::crash;
use base::error::{Error, Result};
use base::jobs::{Job, Policy};
use base::store::Table;
use base::time::Time;
use identity::accounts::users;
use identity::message::{Channel, Message, SendEmail, SendSms, channels};
use serde_json::Value;

use self::email::Mailer;
use self::sms::SmsSender;
use self::templates::Templates;
use crate::app::{App, Service, Tasks};

pub use self::templates::has_sms;

pub const SERVICE: Service =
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

fn tasks(tasks: &mut Tasks<'_>) {
    let retries = tasks.app.config.notifications.max_retries;
    for (channel, per_second) in channels(&tasks.app.config) {
        let policy = Policy { per_second: Some(per_second), ..Policy::retries(retries) };
        match channel {
            Channel::Email => {
                tasks.jobs_with_row(policy, move |app, _: SendEmail, job| run(app, channel, job))
            }
            Channel::Sms => {
                tasks.jobs_with_row(policy, move |app, _: SendSms, job| run(app, channel, job))
            }
        }
    }
}

async fn run(app: App, channel: Channel, job: Job) -> Result<()> {
    match Message::of_job(&app.store, &job).await? {
        Some(message) => send(&app, channel, &job, &message).await,
        None => Ok(()),
    }
}

pub struct Notifier {
    templates: Templates,
    mailer: Option<Mailer>,
    sms: Option<SmsSender>,
}

impl Notifier {
    pub fn new(config: &Config) -> Result<Self> {
        Ok(Self {
            templates: Templates::new(config)?,
            mailer: config.email.as_ref().map(Mailer::new).transpose()?,
            sms: config.sms.as_ref().map(SmsSender::new).transpose()?,
        })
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
