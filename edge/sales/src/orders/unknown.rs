//! Payments that the provider has captured and the database lacks, as after a restore.

use std::collections::{BTreeSet, HashSet};

use base::error::{Code, Result};
use base::store::sql;
use base::time::Time;
use base::{ids, tenant};

use super::bookings;
use super::issues::{self, IssueKind, PaymentIssue, Resolution};
use super::reconcile::Reconciliation;
use crate::app::App;
use crate::payments::statement::{Activity, Creator, IntentState, Statement};
use crate::payments::{Provider, records as payments};

pub(super) const MISSING: &str = "captured but missing from the database";
const UNMARKED: &str = "it has no deployment id, so it may belong to another shop on this account";

pub(super) struct Unknown {
    pub(super) statement: Statement,
    /// Why it cannot be refunded without a decision by staff.
    pub(super) doubt: Option<String>,
    pub(super) is_dismissed: bool,
}

/// Opens an issue for each unknown payment, and closes those that are refunded or known by now.
pub(super) async fn update_issues(app: &App, unknown: &[Unknown]) -> Result<()> {
    let refunded = unknown.iter().filter(|it| it.statement.kept() == 0);
    let refunded: HashSet<&String> = refunded.map(|it| &it.statement.intent.id).collect();
    for issue in open_issues(app).await? {
        let intent = &issue.transaction_id;
        if refunded.contains(intent) || payments::by_intent(&app.store, intent).await?.is_some() {
            let closed = PaymentIssue { closed_at: Some(Time::now()), ..issue };
            issues::submit(&app.store, &closed).await?;
        }
    }
    for Unknown { statement, doubt, .. } in unknown.iter().filter(|it| it.statement.kept() > 0) {
        let id = issue_id(statement);
        let intent = &statement.intent;
        let detail = match doubt {
            Some(doubt) => format!("{MISSING}; {doubt}"),
            // Only a run after a restore looks at the cluster, so its finding is kept.
            None => issues::find(&app.store, &id).await?.map_or(MISSING.into(), |it| it.detail),
        };
        let issue = PaymentIssue::new(id, IssueKind::UnknownPayment, intent.id.clone(), &detail);
        let amount = statement.kept();
        let currency = intent.currency.clone();
        issues::submit(&app.store, &PaymentIssue { amount, currency, ..issue }).await?;
    }
    Ok(())
}

/// Refunds all that is left of a payment, and returns its statement with that refund.
pub(super) async fn send_back(app: &App, intent: &str) -> Result<Statement> {
    if payments::by_intent(&app.store, intent).await?.is_some() {
        return Err(Code::CONFLICT.error("the payment belongs to an order by now"));
    }
    let provider = Provider::current(app)?;
    let mut statement = provider.statement(intent).await?;
    if statement.kept() > 0 {
        // A new key is safe, because the provider cannot refund all that is left twice.
        let refund = provider.refund(&statement, statement.kept(), "", rand::random()).await?;
        if refund.has_failed() {
            return Err(Code::PAYMENT_FAILED.error("the refund has failed at the provider"));
        }
        statement.refunds.push(refund);
    }
    Ok(statement)
}

pub(super) async fn recent(app: &App, since: Time) -> Result<Activity> {
    let Some(provider) = &app.provider else { return Ok(Activity::default()) };
    provider.activity(since).await
}

/// Includes older payments that have an open or dismissed issue or a failed refund. Reports those
/// that cannot be read, and those that can still be captured.
pub(super) async fn find(
    app: &App,
    activity: &Activity,
    report: &mut Reconciliation,
) -> Result<Vec<Unknown>> {
    let open = open_issues(app).await?;
    let mut intents = BTreeSet::from_iter(open.iter().map(|issue| &issue.transaction_id));
    intents.extend(activity.intents.iter().filter(|it| it.is_captured()).map(|it| &it.id));
    intents.extend(activity.refunds.iter().filter(|it| it.1.has_failed()).map(|it| &it.0));
    intents.extend(activity.invalid.keys());
    // They still account for their orders' places.
    let select = "SELECT * FROM payment_issues
        WHERE tenant_id = $1 AND closed_at IS NOT NULL AND kind = $2 AND resolution = 'dismiss'";
    let dismissed: Vec<PaymentIssue> =
        sql!(select, tenant::PLATFORM, IssueKind::UnknownPayment).all(&app.store.reader).await?;
    let dismissed: HashSet<&String> = dismissed.iter().map(|it| &it.transaction_id).collect();
    intents.extend(dismissed.iter().copied());
    report_uncaptured(app, activity, report).await?;
    let mut found = Vec::new();
    for id in intents {
        if payments::by_intent(&app.store, id).await?.is_some() {
            continue;
        }
        let read = match activity.invalid.get(id) {
            Some(cause) => Err(cause.clone()),
            None => Provider::current(app)?.statement(id).await.map_err(|it| it.to_string()),
        };
        let statement = match read {
            Ok(statement) => statement,
            Err(_) if dismissed.contains(id) => continue,
            Err(cause) => {
                let advice = "correct it at the provider, and reconcile again";
                report.unresolved.push(format!("{id}: cannot be read: {cause}; {advice}"));
                continue;
            }
        };
        let is_own = match (statement.intent.creator, statement.intent.order) {
            (Creator::ThisDeployment, _) => true,
            (Creator::EarlierRelease, Some(order)) => {
                bookings::exists(&app.store.reader, order.booking(0)).await?
            }
            (Creator::EarlierRelease, None) => false,
            (Creator::Other, _) => continue,
        };
        let issue = issues::find(&app.store, &issue_id(&statement)).await?;
        let is_dismissed = issue.is_some_and(|it| it.resolution == Some(Resolution::Dismiss));
        found.push(Unknown { statement, doubt: (!is_own).then(|| UNMARKED.into()), is_dismissed });
    }
    Ok(found)
}

async fn report_uncaptured(
    app: &App,
    activity: &Activity,
    report: &mut Reconciliation,
) -> Result<()> {
    for intent in activity.intents.iter().filter(|it| it.creator == Creator::ThisDeployment) {
        let id = &intent.id;
        let is_processing = intent.state == IntentState::Processing;
        if !(is_processing || intent.is_payable())
            || payments::by_intent(&app.store, id).await?.is_some()
        {
            continue;
        }
        if is_processing {
            let advice = "reconcile again once the bank has decided";
            report.unresolved.push(format!("{id}: processing but not in the database; {advice}"));
        } else {
            report.notes.push(format!("{id}: not in the database, and can still be paid"));
        }
    }
    Ok(())
}

async fn open_issues(app: &App) -> Result<Vec<PaymentIssue>> {
    let select =
        "SELECT * FROM payment_issues WHERE tenant_id = $1 AND closed_at IS NULL AND kind = $2";
    sql!(select, tenant::PLATFORM, IssueKind::UnknownPayment).all(&app.store.reader).await
}

/// Each failed refund leads to a new issue.
fn issue_id(statement: &Statement) -> String {
    let failures = statement.refunds.iter().filter(|refund| refund.has_failed()).count();
    ids::derive(&["issue", &statement.intent.id, &failures.to_string()]).to_string()
}
