//! E-mail and SMS, sent from the outbox.

mod email;
mod log;
mod sms;
mod smtp;
mod templates;
mod variables;

use base::config::Config;
use base::crash;
use base::error::{Error, Result};
use base::jobs::{self, Job, Policy};
use base::outside::Class;
use base::store::{Table, sql};
use base::time::Time;
use identity::accounts::users;
use identity::message::{Channel, Message, SendEmail, SendSms, channels};
use serde_json::Value;

use self::email::Mailer;
use self::sms::SmsSender;
use self::templates::Templates;
use crate::app::{App, Service, Tasks};

pub use self::templates::has_sms;

pub const SERVICE: Service = Service {
    direct_routes: log::routes,
    tasks,
    personal: &[log::TABLE, Table { name: "jobs", sealed: &["message"], ..Table::NONE }],
    erase_at_once: log::TABLE.erase,
    erase: Some(|app, user| Box::pin(discard_unsent(app, user))),
    ..Service::NONE
};

/// Dropped if the booking ends before it is sent.
const BOOKING_CONFIRMED: &str = "booking_confirmed";

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every(log::PURGE_TASK, log::PURGE_POLL_MS, log::purge);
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

async fn discard_unsent(app: App, user: String) -> Result<()> {
    let select = "SELECT id FROM jobs WHERE kind IN ('send_email', 'send_sms')
        AND (subject = $1 OR subject IN (SELECT id FROM bookings WHERE user_id = $1))";
    for (id,) in sql!(select, user).all::<(String,)>(&app.store.reader).await? {
        jobs::discard(&app.store, &id).await?;
    }
    Ok(())
}

/// How an attempt ended that needs no retry.
enum Outcome {
    Sent,
    /// The recipient cannot get this message.
    Rejected(Error),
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
    ) -> Result<Outcome> {
        let render =
            |extension: &str| self.templates.render(&format!("{template}.{extension}"), variables);
        let sent = match (channel, &self.mailer, &self.sms) {
            (Channel::Email, Some(mailer), _) => {
                mailer.send(id, to, &render("txt")?, render("html")?).await
            }
            (Channel::Sms, _, Some(sms)) => sms.send(to, render("sms")?.trim()).await,
            _ => return Err(Error::internal(format!("[edge.{channel}] is not configured"))),
        };
        match sent {
            Ok(()) => Ok(Outcome::Sent),
            Err(failure) if failure.class == Class::Rejected => {
                Ok(Outcome::Rejected(failure.into()))
            }
            Err(failure) => Err(failure.into()),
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
    let Some(variables) = variables::of(app, message, user.as_ref(), to).await? else {
        return Ok(());
    };
    let result = app.notifier.deliver(channel, &job.id, to, &message.template, &variables).await;
    crash::point("message_sent");
    let error = match &result {
        Ok(Outcome::Sent) => None,
        Ok(Outcome::Rejected(error)) => {
            // The error can quote the recipient, so only the encrypted delivery log has it.
            tracing::info!(job = job.id, %channel, "message rejected; it is not retried");
            Some(error)
        }
        Err(error) => Some(error),
    };
    log::record(&app.store, channel, job, message, to, error).await?;
    result.map(drop)
}
