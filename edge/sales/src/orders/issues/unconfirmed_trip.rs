//! Asks staff whether a cancelled trip had run, if only its timetable says that rides were over.
//!
//! The cluster asks that itself once the trip has arrived, and the shop's own routes ask whenever a
//! ride is over. This issue covers the rest: another client cancels a trip halfway through its
//! times, or long after the start of a show without an end.

use base::error::{Code, Result};
use base::ids;
use base::time::Time;
use identity::audit::Actor;

use super::{IssueKind, PaymentIssue, Resolution};
use crate::app::App;
use crate::catalog::edit::{self, ShowCancellation};
use crate::catalog::progress::Progress;
use crate::catalog::shows::{self, Show, TripState};
use crate::orders::unrefunded;

const KIND: IssueKind = IssueKind::UnconfirmedTrip;

fn issue_id(show: &Show) -> String {
    let incarnation = show.terms.incarnation.unwrap_or_default().to_string();
    ids::derive(&["issue", &show.id, &KIND.to_string(), &incarnation]).to_string()
}

/// The issue that a cancellation at this time needs, if any.
#[base::boxed]
pub async fn question(app: &App, show: &Show, at: Time) -> Result<Option<PaymentIssue>> {
    let has_arrived = show.terms.left_at(show.terms.leg_count()).is_some_and(|end| end <= at);
    let is_progress_known = show.terms.correction().is_some();
    if has_arrived || is_progress_known {
        return Ok(None);
    }
    let finished = unrefunded::finished_rides(app, show, at).await?;
    let amount: i64 = finished.iter().map(|booking| booking.amount).sum();
    if amount == 0 {
        return Ok(None);
    }
    let detail = format!(
        "{} was cancelled, and by its timetable some bookings were over ({}); refund them if it \
        never took place",
        show.title,
        finished.len()
    );
    Ok(Some(PaymentIssue {
        tenant_id: show.tenant_id.clone(),
        amount,
        currency: show.terms.currency.clone(),
        ..PaymentIssue::new(issue_id(show), KIND, show.trip_id.to_string(), &detail)
    }))
}

/// For a cancellation that the feed reports. An answer that staff gave beforehand stands.
pub(crate) async fn ask(app: &App, trip: &str, at: Time) -> Result<()> {
    let Some(show) = shows::find(&app.store, &shows::id_of(trip)).await? else { return Ok(()) };
    match question(app, &show, at).await? {
        Some(issue) => super::submit(&app.store, &issue).await,
        None => Ok(()),
    }
}

/// Records that the trip has run, before staff cancel it.
#[base::boxed]
pub async fn answer_as_run(app: &App, show: &Show) -> Result<()> {
    let Some(issue) = question(app, show, Time::now()).await? else { return Ok(()) };
    close(app, issue, Resolution::Dismiss).await
}

/// Closes the issue if anybody has since said that the trip never departed, which refunds it.
pub(in crate::orders) async fn follow(app: &App, show: &str) -> Result<()> {
    let Some(show) = shows::find(&app.store, show).await? else { return Ok(()) };
    if show.terms.correction().is_some_and(Progress::never_departs)
        && let Some(issue) = super::find(&app.store, &issue_id(&show)).await?
    {
        close(app, issue, Resolution::Refund).await?;
    }
    Ok(())
}

async fn close(app: &App, issue: PaymentIssue, resolution: Resolution) -> Result<()> {
    let closed =
        PaymentIssue { closed_at: Some(Time::now()), resolution: Some(resolution), ..issue };
    super::submit(&app.store, &closed).await
}

pub(super) async fn refund(app: &App, actor: Actor<'_>, issue: &PaymentIssue) -> Result<()> {
    let show = shows::get(&app.store, &shows::id_of(&issue.transaction_id)).await?;
    if show.trip_state != TripState::Cancelled || issue_id(&show) != issue.id {
        let message =
            "the cancelled trip is gone; refund its orders on their pages, and dismiss this";
        return Err(Code::CONFLICT.error(message));
    }
    Box::pin(edit::cancel(app, actor, &show, ShowCancellation::never_departed())).await
}
