//! E-mail and SMS, sent from the outbox.

mod email;
pub(crate) mod log;
mod sms;
mod templates;

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use self::email::Mailer;
use self::sms::SmsSender;
use self::templates::{Context, Templates};
use crate::app::App;
use crate::auth::{reset, users};
use crate::checkout::bookings::{self, BookingStatus};
use crate::config::Config;
use crate::error::{Error, Result};
use crate::payments::records as payments;
use crate::service::Service;
use crate::store::jobs::{Job, JobKind, Progress};
use crate::store::{Transaction, sql, text_enum};
use crate::workers::Tasks;
use crate::{crash, money};

pub(crate) const SERVICE: Service = Service { direct_routes: log::routes, tasks, ..Service::NONE };

fn tasks(tasks: &mut Tasks) {
    let retries = tasks.app.config.notifications.max_retries;
    for (channel, per_second) in channels(&tasks.app.config) {
        let run = move |app: App, job: Job| async move {
            send(&app, channel, &job).await.map(|()| Progress::Done)
        };
        tasks.paced_jobs(channel.job_kind(), retries, Some(per_second), run);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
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

    fn recipient(self, user: &users::User) -> Option<&str> {
        match self {
            Self::Email => user.email.as_deref(),
            Self::Sms => user.phone.as_deref(),
        }
    }
}

/// The subject of a password reset is a user; that of the others is a payment.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Template {
    BookingConfirmed,
    PaymentRefunded,
    PasswordReset,
}
text_enum!(Template);

pub(crate) struct Notifier {
    templates: Templates,
    mailer: Option<Mailer>,
    sms: Option<SmsSender>,
}

impl Notifier {
    pub(crate) fn new(config: &Config) -> Result<Self> {
        Ok(Self {
            templates: Templates::new(config.notifications.templates.clone())?,
            mailer: config.email.as_ref().map(Mailer::new).transpose()?,
            sms: config.sms.as_ref().map(SmsSender::new).transpose()?,
        })
    }

    async fn deliver(&self, channel: Channel, id: &str, to: &str, context: &Context) -> Result<()> {
        let render = |extension| self.templates.render(extension, context);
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

/// Enqueues a message on each channel that reaches the user.
pub(crate) async fn enqueue(
    app: &App,
    tx: &mut Transaction,
    template: Template,
    user: &str,
    subject: &str,
) -> Result<()> {
    let user = sql!("SELECT * FROM users WHERE id = $1", user).one(&mut **tx).await?;
    for (channel, _) in channels(&app.config) {
        let suitable = channel == Channel::Email || template != Template::PasswordReset;
        if suitable && channel.recipient(&user).is_some() {
            let job = Job::new(channel.job_kind(), subject);
            Job { template: Some(template.to_string()), ..job }.enqueue(tx).await?;
        }
    }
    Ok(())
}

pub(crate) async fn send(app: &App, channel: Channel, job: &Job) -> Result<()> {
    let template = job.template.as_deref().unwrap_or_default().parse().map_err(Error::internal)?;
    let Some(context) = context(app, template, &job.subject).await? else { return Ok(()) };
    let Some(recipient) = channel.recipient(&context.user) else { return Ok(()) };
    let result = app.notifier.deliver(channel, &job.id, recipient, &context).await;
    crash::point("message_sent");
    let booking = context.booking.as_ref().map(|booking| booking.id.as_str());
    log::record(&app.store, channel, job, recipient, booking, &result).await?;
    result
}

/// Returns `None` if the message is obsolete.
async fn context(app: &App, template: Template, subject: &str) -> Result<Option<Context>> {
    let (store, config) = (&app.store, &app.config);
    if template == Template::PasswordReset {
        let page = format!("reset?token={}", reset::issue(store, subject).await?);
        return Ok(Some(Context::new(config, template, users::get(store, subject).await?, &page)));
    }
    let payment = payments::get(&store.reader, subject).await?;
    let booking = bookings::get(store, payment.booking_id).await?;
    if template == Template::BookingConfirmed && booking.status != BookingStatus::Confirmed {
        return Ok(None);
    }
    let (user, booking) = (users::get(store, &booking.user_id).await?, booking.view(app).await?);
    let base = Context::new(config, template, user, &format!("bookings/{}", booking.id));
    let zone = config.time_zone()?;
    let departs = booking.departs_at.map(|at| at.timestamp().to_zoned(zone));
    Ok(Some(Context {
        total: Some(money::format(booking.amount, &booking.currency)?),
        departs: departs.map(|at| at.strftime("%a %-d %b %Y, %H:%M %Z").to_string()),
        reason: payment.failed_reason,
        booking: Some(booking),
        ..base
    }))
}
