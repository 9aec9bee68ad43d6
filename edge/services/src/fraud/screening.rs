//! Runs the risk rules and the hook on a paid order or exchange.

use base::config::fraud::Decision;
use base::error::Result;
use base::ids;
use base::time::Time;
use futures::future::try_join_all;
use identity::accounts::users;
use sales::admission::late_payment;
use sales::hooks::Screening;
use sales::orders::bookings::BookingStatus;
use sales::orders::locked::Locked;
use sales::orders::{Order, Purchase};

use super::checks::{self, Check};
use super::facts::Facts;
use crate::app::App;

/// Records the checks, unless a concurrent step has.
pub(crate) async fn screen(app: &App, order: &Order, purchase: Purchase) -> Result<Screening> {
    if let Some(known) = checks::result(&app.store, order.id_of(purchase)).await? {
        return Ok(known);
    }
    if purchase == Purchase::Original && !late_payment::admit(app, order).await? {
        return Ok(Screening::Changed);
    }
    let results = run_checks(app, order, purchase).await?;
    if results.is_empty() {
        return Ok(Screening::Passed);
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    if locked.change.order.lead(purchase).status != BookingStatus::Confirming {
        return Ok(Screening::Changed);
    }
    if checks::insert(&mut locked.tx, &results).await? {
        locked.change.deny(purchase);
    }
    locked.commit().await.map(|()| Screening::Changed)
}

/// One check per organisation of the purchase that has rules, or for each if there is a hook.
async fn run_checks(app: &App, order: &Order, purchase: Purchase) -> Result<Vec<Check>> {
    let mut tenants = Vec::new();
    for booking in order.bookings_of(purchase) {
        let tenant = booking.tenant_id.as_str();
        if !tenants.contains(&tenant)
            && (app.fraud.hook.is_some() || app.fraud.policies.get(tenant).await?.has_rules())
        {
            tenants.push(tenant);
        }
    }
    try_join_all(Vec::from_iter(
        tenants.into_iter().map(|tenant| check(app, order, purchase, tenant)),
    ))
    .await
}

async fn check(app: &App, order: &Order, purchase: Purchase, tenant: &str) -> Result<Check> {
    let id = order.id_of(purchase);
    let lead = order.lead(purchase);
    let departure = lead.ride.starts_at;
    let buyer = users::get(&app.store, order.user_id()).await?;
    let mut bookings = order.bookings_of(purchase);
    bookings.retain(|booking| booking.tenant_id == tenant);
    let facts = Facts::gather(app, &buyer, &bookings, departure).await?;
    let now = Time::now();
    let timeout_s = app.config.fraud.review_timeout_s.get();
    let mut check = Check {
        id: ids::derive(&["risk check", &id.to_string(), tenant]).to_string(),
        tenant_id: tenant.to_owned(),
        order_id: id,
        status: Decision::Allow.into(),
        reasons: Vec::new(),
        facts,
        created_at: now,
        // A ticket that arrives after the departure is of no use, and an exchange must not outlast
        // the deadline of its old tickets.
        due_at: departure
            .into_iter()
            .chain(order.exchange_deadline(lead))
            .fold(now.plus_s(timeout_s), Time::min),
        decided_at: None,
    };
    let mut verdicts = Vec::from_iter(app.fraud.policies.get(tenant).await?.decide(&check.facts));
    if let Some(hook) = &app.fraud.hook
        && !matches!(verdicts.first(), Some((Decision::Deny, _)))
    {
        verdicts.push(hook.ask(&check, order.id(), &buyer).await);
    }
    let decision = verdicts.iter().map(|(decision, _)| *decision).max().unwrap_or(Decision::Allow);
    verdicts.retain(|(verdict, _)| *verdict == decision);
    check.reasons = verdicts.into_iter().map(|(_, reason)| reason).collect();
    check.status = decision.into();
    Ok(check)
}
