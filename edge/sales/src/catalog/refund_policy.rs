//! The refund policy of an event or a schedule, and an organisation's default for all other shows.
//! Each show has a copy, so that a reservation can take its own without a query.

use base::error::Result;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Executor, Store, Transaction, row, sql};
use base::time::Time;
use base::validate;
use base::version::Version;
use identity::audit;
use identity::orgs::{Member, suspension};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::app::App;

const MAX_DEADLINE_MINUTES: u32 = 365 * 24 * 60;

/// The default is a full refund and a free exchange until the start. Fees are per ticket, in minor
/// units of the show's currency, and never exceed the ticket's price.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RefundPolicy {
    pub(crate) refundable: bool,
    pub(crate) exchangeable: bool,
    /// Returns and exchanges end this long before the ride or show starts.
    #[schema(maximum = 525_600)]
    pub(crate) deadline_minutes: u32,
    /// Kept on a return.
    pub(crate) fee: u32,
    /// Kept on a return in addition to `fee`, and of the difference to a cheaper ticket.
    #[schema(maximum = 100)]
    pub(crate) fee_percent: u32,
    pub(crate) exchange_fee: u32,
}
stored_as!(RefundPolicy, String, to_json, from_json);

impl Default for RefundPolicy {
    fn default() -> Self {
        Self {
            refundable: true,
            exchangeable: true,
            deadline_minutes: Default::default(),
            fee: Default::default(),
            fee_percent: Default::default(),
            exchange_fee: Default::default(),
        }
    }
}

impl RefundPolicy {
    pub(crate) fn deadline(self, start: Time) -> Time {
        start.minus_s(self.deadline_minutes * 60)
    }

    /// The part of an amount that the seller keeps apart from fixed fees, rounded down.
    pub(crate) fn share_of(self, amount: i64) -> i64 {
        if self.refundable { amount * i64::from(self.fee_percent) / 100 } else { amount }
    }

    pub(crate) fn refunds_in_full(self) -> bool {
        self.refundable && (self.deadline_minutes, self.fee, self.fee_percent) == (0, 0, 0)
    }
}

struct Stored {
    policy: RefundPolicy,
}
row!(Stored: policy);

/// Sets the copy of the shows that a condition selects. `$1` is the [`default_key`] of their
/// organisation, and `$2` the full refund, which a show stores as NULL.
macro_rules! update_copies {
    ($condition:literal) => {
        concat!(
            "UPDATE shows SET refund_policy = NULLIF(COALESCE(
                (SELECT policy FROM refund_policies
                    WHERE owner_id = COALESCE(shows.event_id, shows.schedule_id)),
                (SELECT policy FROM refund_policies WHERE owner_id = $1)), $2) WHERE ",
            $condition
        )
    };
}

/// The `owner_id` of an organisation's default. Without the prefix, its id could be an event's.
fn default_key(org: &str) -> String {
    format!("organisation:{org}")
}

/// The policy that was set for an event or a schedule, whose id is `owner`. Without one, the
/// organisation's default.
pub async fn own(
    db: impl Executor,
    org: &str,
    owner: Option<&str>,
) -> Result<Option<RefundPolicy>> {
    let key = owner.map_or_else(|| default_key(org), str::to_owned);
    let select = sql!("SELECT policy FROM refund_policies WHERE owner_id = $1", key);
    Ok(select.optional::<Stored>(db).await?.map(|it| it.policy))
}

/// Counts the organisation's default and the policies of its events. A fixed fee has no currency of
/// its own, so it would apply to new shows in another one.
pub(super) async fn count_with_fixed_fees(store: &Store, org: &str) -> Result<i64> {
    let select = "SELECT policy FROM refund_policies WHERE owner_id = $2 OR owner_id IN (
        SELECT id FROM events WHERE tenant_id = $1 AND status <> 'cancelled')";
    let all: Vec<Stored> = sql!(select, org, default_key(org)).all(&store.reader).await?;
    Ok(all.iter().filter(|it| it.policy.fee > 0 || it.policy.exchange_fee > 0).count() as i64)
}

/// Sets or removes the policy of an event or a schedule, or without an `owner` the organisation's
/// default. Applies to the reservations from now on.
pub async fn set(
    app: &App,
    staff: &Member,
    owner: Option<&str>,
    policy: Option<RefundPolicy>,
    if_version: Option<Version>,
) -> Result<()> {
    let org = staff.org.id.as_str();
    let default = default_key(&staff.org.id);
    let key = owner.unwrap_or(default.as_str());
    let subject = owner.unwrap_or(org);
    let mut tx = app.store.begin().await?;
    // Publishing takes this lock too, so no new show misses the change.
    suspension::lock_active(&mut tx, org).await?;
    Version::of(&own(&mut *tx, org, owner).await?).require(if_version)?;
    delete(&mut tx, key).await?;
    if let Some(policy) = policy {
        validate::number("deadline_minutes", policy.deadline_minutes, 0..=MAX_DEADLINE_MINUTES)?;
        validate::number("fee_percent", policy.fee_percent, 0..=100)?;
        let insert =
            "INSERT INTO refund_policies (owner_id, tenant_id, policy) VALUES ($1, $2, $3)";
        sql!(insert, key, org, policy).execute(&mut *tx).await?;
    }
    let update = match owner {
        Some(_) => update_copies!("event_id = $3 OR schedule_id = $3"),
        None => update_copies!("tenant_id = $3"),
    };
    sql!(update, default, RefundPolicy::default(), subject).execute(&mut *tx).await?;
    let (action, details) = match policy {
        Some(policy) => ("refund_policy.update", json!(policy)),
        None => ("refund_policy.remove", json!({})),
    };
    audit::record(&mut tx, staff.actor(), action, subject, details).await?;
    tx.commit().await?;
    app.shows.invalidate();
    Ok(())
}

/// The owner's shows keep their copies until the default changes.
pub async fn delete(tx: &mut Transaction, owner: &str) -> Result<()> {
    let delete = sql!("DELETE FROM refund_policies WHERE owner_id = $1", owner);
    delete.execute(&mut **tx).await.map(drop)
}

/// Gives the organisation's newly published shows their copy.
pub(super) async fn copy_to_shows(tx: &mut Transaction, org: &str, shows: &[&str]) -> Result<()> {
    let update = update_copies!("id = $3");
    let default = default_key(org);
    for &show in shows {
        sql!(update, default, RefundPolicy::default(), show).execute(&mut **tx).await?;
    }
    Ok(())
}
