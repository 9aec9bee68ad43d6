//! E-mail, SMS and push messages, sent from the outbox.

mod compose;
mod email;
mod log;
mod push;
mod sms;
mod smtp;
mod templates;
mod variables;

use base::config::Config;
use base::crash;
use base::error::{Error, Result};
use base::jobs::{self, Job, Policy, UnderLoad};
use base::outside::Class;
use base::store::{Table, sql};
use base::time::Time;
use identity::accounts::users;
use identity::message::{Channel, Message, SendEmail, SendPush, SendSms, channels};
use sales::orders::reminders;
use sales::tickets::{BookingDetails, replace};
use serde_json::Value;

use self::email::Mailer;
use self::push::PushSender;
use self::sms::SmsSender;
use self::templates::Templates;
use crate::app::{App, Service, Tasks};

pub use self::templates::has_template;

pub const SERVICE: Service = Service {
    direct_routes: log::routes,
    tasks,
    personal: &[log::TABLE, Table { name: "jobs", sealed: &["message"], ..Table::NONE }],
    erase_at_once: &[log::ERASE],
    erase: Some(|app, user| Box::pin(discard_unsent(app, user))),
    ..Service::NONE
};

pub(crate) const TICKETS_RESENT: &str = "tickets_resent";
/// These are dropped if the booking ends before they are sent.
const ONLY_IF_CONFIRMED: [&str; 4] =
    ["booking_confirmed", TICKETS_RESENT, replace::TEMPLATE, reminders::TEMPLATE];

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every(log::PURGE_TASK, log::PURGE_POLL_MS, log::purge);
    let retries = tasks.app.config.notifications.max_retries;
    for (channel, per_second) in channels(&tasks.app.config) {
        let policy = Policy { per_second: Some(per_second), ..Policy::retries(retries) };
        match channel {
            Channel::Email => {
                let policy = Policy { under_load: UnderLoad::Yield, ..policy };
                tasks.jobs_with_row(policy, move |app, _: SendEmail, job| run(app, channel, job))
            }
            Channel::Sms => {
                tasks.jobs_with_row(policy, move |app, _: SendSms, job| run(app, channel, job))
            }
            Channel::Push => {
                tasks.jobs_with_row(policy, move |app, _: SendPush, job| run(app, channel, job))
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
    let select = concat!(
        "SELECT id FROM jobs WHERE kind IN ('send_email', 'send_sms', 'send_push')
        AND (subject = $1 OR subject IN ",
        sales::bookings_of_user!(),
        ")"
    );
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
    push: Option<PushSender>,
}

impl Notifier {
    pub fn new(config: &Config) -> Result<Self> {
        Ok(Self {
            templates: Templates::new(config)?,
            mailer: config.email.as_ref().map(|email| Mailer::new(email, config)).transpose()?,
            sms: config.sms.as_ref().map(SmsSender::new).transpose()?,
            push: config.push.as_ref().map(|push| PushSender::new(push, config)).transpose()?,
        })
    }
}

async fn deliver(
    app: &App,
    channel: Channel,
    job: &Job,
    to: &str,
    message: &Message,
    booking: Option<&BookingDetails>,
    variables: &Value,
) -> Result<Outcome> {
    let Notifier { templates, mailer, sms, push } = &app.notifier;
    let not_configured = || Error::internal(format!("[edge.{channel}] is not configured"));
    let sent = match channel {
        Channel::Email => {
            let mailer = mailer.as_ref().ok_or_else(not_configured)?;
            let email = compose::email(app, job, &message.template, booking, variables).await?;
            mailer.send(&job.id, message.user.as_deref(), to, email).await
        }
        Channel::Sms => {
            let sms = sms.as_ref().ok_or_else(not_configured)?;
            let text = templates.render(&message.text_file(channel), variables)?;
            sms.send(to, text.trim()).await
        }
        Channel::Push => {
            let push = push.as_ref().ok_or_else(not_configured)?;
            let text = templates.render(&message.text_file(channel), variables)?;
            push.send(job, message, &text, variables["link"].as_str()).await
        }
    };
    match sent {
        Ok(()) => Ok(Outcome::Sent),
        Err(failure) if failure.class == Class::Rejected => Ok(Outcome::Rejected(failure.into())),
        Err(failure) => Err(failure.into()),
    }
}

/// Makes one attempt as part of `job`, and logs it.
async fn send(app: &App, channel: Channel, job: &Job, message: &Message) -> Result<()> {
    if message.expires_at.is_some_and(Time::has_passed) {
        return Ok(());
    }
    let booking = match &message.booking {
        Some(id) => Some(BookingDetails::load(app, id.parse()?).await?),
        None => None,
    };
    let booking = booking.as_ref();
    let account;
    let user = match (&message.user, booking) {
        (Some(id), Some(booking)) if *id == booking.buyer.id => Some(&booking.buyer),
        (Some(id), _) => {
            account = users::get(&app.store, id).await?;
            Some(&account)
        }
        (None, _) => None,
    };
    let corrected =
        booking.and_then(|it| it.contact.as_deref()).filter(|_| channel == Channel::Email);
    let Some(to) = corrected.or(message.recipient(channel, user)) else { return Ok(()) };
    // Erasure removes an account's address and number, but its id stays.
    if channel == Channel::Push && users::is_erased(&app.store.reader, to).await? {
        return Ok(());
    }
    let Some(variables) = variables::of(app, message, user, booking, to).await? else {
        return Ok(());
    };
    let result = deliver(app, channel, job, to, message, booking, &variables).await;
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
