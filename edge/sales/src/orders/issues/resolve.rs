//! Staff decisions on payment issues, from the API and the command line.

use base::error::{Code, Error, Result};
use base::jobs::{self, JobState, Payload as _};
use base::store::Transaction;
use base::time::Time;
use base::{money, validate};
use gateway::history::counter;
use identity::audit::{self, Actor};
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;

use super::{IssueKind, PaymentIssue, Resolution, unconfirmed_trip};
use crate::app::App;
use crate::ids::PaymentId;
use crate::orders::change::{Change, Effect};
use crate::orders::jobs::RefundPayment;
use crate::orders::ledger::Kind;
use crate::orders::locked::Locked;
use crate::orders::notices::Notice;
use crate::orders::payment_sync::{self, sync_payment};
use crate::orders::refunds::{Refund, RefundKind, RefundState};
use crate::orders::{self, driver, restore, unknown};
use crate::payments::failure::ProviderFailure;
use crate::payments::{Provider, records as payments};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = IssueDecision)]
pub(super) struct Decision {
    resolution: Resolution,
    /// Such as the reference of a bank transfer. It is kept, so leave personal data out.
    note: Option<String>,
    /// Refuses the decision if the issue's amount is another by now.
    if_amount: Option<i64>,
}

/// `id` names an issue or a dead refund job.
#[base::boxed]
pub async fn as_operator(
    app: &App,
    id: &str,
    resolution: Resolution,
    note: Option<&str>,
) -> Result<PaymentIssue> {
    let issue = match super::find(&app.store, id).await? {
        Some(issue) => issue,
        None => issue_of_job(app, id).await?,
    };
    let decision = Decision { resolution, note: note.map(Into::into), if_amount: None };
    run(app, Actor::system(&issue.tenant_id), &issue, decision).await
}

/// A job that died under an earlier release has no issue yet.
async fn issue_of_job(app: &App, id: &str) -> Result<PaymentIssue> {
    let job = jobs::find(&app.store, id).await?;
    let job = job.filter(|job| job.kind == RefundPayment::KIND && job.state == JobState::Dead);
    let job = job.ok_or_else(|| Error::not_found("payment issue or dead refund job"))?;
    let payment = payments::get(&app.store.reader, job.subject.parse()?).await?;
    refresh(app, payment.id).await?;
    let order = payment.booking_id;
    let error = job.last_error.unwrap_or_default();
    driver::update(app, order, |it| it.step_failed(payment.id, IssueKind::RefundNotSent, &error))
        .await?;
    let order = orders::get(&app.store, order).await?;
    let issue = order.open_issues(payment.id).find(|issue| issue.kind.is_debt()).cloned();
    issue.ok_or_else(|| Code::CONFLICT.error("nothing is owed any more; retry the job to end it"))
}

/// Repeating a decision succeeds; contradicting one does not.
pub(super) async fn run(
    app: &App,
    actor: Actor<'_>,
    issue: &PaymentIssue,
    mut decision: Decision,
) -> Result<PaymentIssue> {
    counter::raise(app).await?;
    let allowed = issue.kind.resolutions();
    if !allowed.contains(&decision.resolution) {
        let names = Vec::from_iter(allowed.iter().map(ToString::to_string)).join(", ");
        return Err(Error::invalid("resolution", format!("{} allows only: {names}", issue.kind)));
    }
    decision.note = decision.note.map(|note| validate::line("note", &note, 0..=500)).transpose()?;
    decision.if_amount.get_or_insert(issue.amount);
    if issue.is_open() {
        Box::pin(apply(app, actor, issue, &decision)).await?;
    }
    let issue = super::get(&app.store, &issue.id).await?;
    if let (Some(Resolution::Paid), Some(payment)) = (issue.resolution, issue.payment_id)
        && let Err(error) = Box::pin(note_at_provider(app, payment)).await
    {
        let text = "the manual payment is not noted at the provider; resolve the issue again";
        tracing::warn!(issue = issue.id, %error, "{text}");
    }
    match issue.resolution {
        Some(same) if same == decision.resolution => Ok(issue),
        Some(other) => Err(Code::CONFLICT.error(format!("the issue was resolved as {other}"))),
        None => Err(Code::CONFLICT.error("the issue is closed, because its cause is gone")),
    }
}

async fn apply(
    app: &App,
    actor: Actor<'_>,
    issue: &PaymentIssue,
    decision: &Decision,
) -> Result<()> {
    let Some((order, payment)) = issue.order_id.zip(issue.payment_id) else {
        let closed = decision.close(issue)?;
        match decision.resolution {
            Resolution::Refund if issue.kind == IssueKind::UnconfirmedTrip => {
                unconfirmed_trip::refund(app, actor, issue).await?;
            }
            Resolution::Refund => drop(unknown::send_back(app, &issue.transaction_id).await?),
            Resolution::Release => restore::inventory::release(app, &issue.transaction_id).await?,
            _ => {}
        }
        let mut tx = app.store.begin().await?;
        if super::close(&mut tx, &closed).await? {
            record(&mut tx, actor, &closed).await?;
        }
        return tx.commit().await;
    };
    if issue.kind.is_debt() {
        if payments::get(&app.store.reader, payment).await?.method.is_at_counter()
            && decision.resolution == Resolution::Refund
            && issue.kind != IssueKind::LostAction
        {
            return Err(Error::invalid("resolution", "this is paid out at the counter"));
        }
        refresh(app, payment).await?;
    }
    let grants_refund =
        issue.kind == IssueKind::UndecidedRefund && decision.resolution == Resolution::Refund;
    if grants_refund {
        // A restore may have lost the same decision.
        payment_sync::recover(app, order).await?;
    }
    let mut locked = Locked::begin(app, order).await?;
    let issues = &mut locked.change.order.issues;
    let Some(stored) = issues.iter_mut().find(|it| it.id == issue.id && it.is_open()) else {
        return Ok(());
    };
    *stored = decision.close(stored)?;
    record(&mut locked.tx, actor, stored).await?;
    if issue.kind.is_debt() {
        locked.change.resolve_debt(payment, decision.resolution)?;
        jobs::discard_dead(&mut locked.tx, RefundPayment::KIND, &payment.to_string()).await?;
    }
    if grants_refund {
        locked.change.refund_as_decided(issue)?;
    }
    locked.commit().await
}

/// A refund may have gone through meanwhile. Only a provider that is gone for good is skipped.
async fn refresh(app: &App, id: PaymentId) -> Result<()> {
    if Provider::of(app, &payments::get(&app.store.reader, id).await?).is_err() {
        return Ok(());
    }
    match sync_payment(app, id).await {
        Err(error) if ProviderFailure::of(&error) == Some(ProviderFailure::Refused) => Ok(()),
        result => result,
    }
}

/// Keeps a restored database from paying the buyer again.
async fn note_at_provider(app: &App, id: PaymentId) -> Result<()> {
    let payment = payments::get(&app.store.reader, id).await?;
    Provider::of(app, &payment)?.note_paid_manually(&payment).await
}

async fn record(tx: &mut Transaction, actor: Actor<'_>, issue: &PaymentIssue) -> Result<()> {
    let PaymentIssue { id, kind, resolution, amount, currency, transaction_id, .. } = issue;
    let details = json!({"kind": kind, "resolution": resolution, "amount": amount,
        "currency": currency, "transaction_id": transaction_id});
    audit::record(tx, actor, "payment_issue.resolve", id, details).await
}

impl Decision {
    fn close(&self, issue: &PaymentIssue) -> Result<PaymentIssue> {
        if self.if_amount != Some(issue.amount) {
            let amount = money::format(issue.amount, &issue.currency)?;
            return Err(Code::CONFLICT.error(format!("the issue's amount is {amount} by now")));
        }
        let closed_at = Some(Time::now());
        let resolution = Some(self.resolution);
        Ok(PaymentIssue { closed_at, resolution, note: self.note.clone(), ..issue.clone() })
    }
}

impl Change {
    pub(in crate::orders) fn resolve_debt(
        &mut self,
        id: PaymentId,
        resolution: Resolution,
    ) -> Result<()> {
        let due = self.refunds_in(id, RefundState::Due);
        let before = self.order.payment(id).cloned().ok_or_else(|| Error::not_found("payment"))?;
        let mut payment = before.clone();
        match resolution {
            Resolution::Refund => self.effects.push(Effect::Refund(id)),
            Resolution::Paid => payment.paid_manually += before.expected().owed(),
            Resolution::Withhold if before.expected().owed() != before.settled().owed() => {
                return Err(Code::CONFLICT.error("another refund of this payment is pending"));
            }
            Resolution::Withhold => {
                for index in due {
                    self.order.refunds[index].state = RefundState::Withheld;
                    let Refund { booking_id, kind, amount, .. } = self.order.refunds[index];
                    let is_goodwill = kind == RefundKind::Goodwill;
                    payment.add_due(-amount, is_goodwill);
                    let kept = if is_goodwill { Kind::Goodwill } else { Kind::Withheld };
                    self.post(id, Kind::Owed.of(booking_id), kept.of(booking_id), amount);
                    // The message about its delay has told the buyer that it is due.
                    if self.order.refunds[index].delayed_since.is_some() {
                        let notice = Notice::RefundWithheld { amount };
                        self.effects.push(Effect::Announce(booking_id, notice));
                    }
                }
                // An outside refund that replaced a part of them must not count towards later ones.
                let surplus = payment.expected().sent - payment.refund_due;
                payment.outside_credit -=
                    surplus.min(payment.outside_total()).clamp(0, before.outside_credit);
            }
            Resolution::Dismiss | Resolution::Release => {}
        }
        if let Some(stored) = self.order.payment_mut(id) {
            *stored = payment;
        }
        self.settle(&before);
        Ok(())
    }
}
