//! The refund policy of an event or a schedule. Its shows have a copy, so that a reservation can
//! take its own without a query.

use base::error::Result;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Store, Transaction, row, sql};
use base::time::Time;
use base::validate;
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
        let (deadline_minutes, fee, fee_percent, exchange_fee) = Default::default();
        Self {
            refundable: true,
            exchangeable: true,
            deadline_minutes,
            fee,
            fee_percent,
            exchange_fee,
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

/// `owner` is the id of an event or a schedule.
pub async fn get(store: &Store, owner: &str) -> Result<RefundPolicy> {
    let select = sql!("SELECT policy FROM refund_policies WHERE owner_id = $1", owner);
    Ok(select.optional::<Stored>(&store.reader).await?.map(|it| it.policy).unwrap_or_default())
}

/// Applies to the reservations from now on.
pub async fn set(app: &App, staff: &Member, owner: &str, policy: RefundPolicy) -> Result<()> {
    validate::number("deadline_minutes", policy.deadline_minutes, 0..=MAX_DEADLINE_MINUTES)?;
    validate::number("fee_percent", policy.fee_percent, 0..=100)?;
    let mut tx = app.store.begin().await?;
    // Publishing takes this lock too, so no new show misses the change.
    suspension::lock_active(&mut tx, &staff.org.id).await?;
    delete(&mut tx, owner).await?;
    let custom = (policy != RefundPolicy::default()).then_some(policy);
    if custom.is_some() {
        let insert =
            "INSERT INTO refund_policies (owner_id, tenant_id, policy) VALUES ($1, $2, $3)";
        sql!(insert, owner, staff.org.id, policy).execute(&mut *tx).await?;
    }
    let update = "UPDATE shows SET refund_policy = $2 WHERE event_id = $1 OR schedule_id = $1";
    sql!(update, owner, custom).execute(&mut *tx).await?;
    audit::record(&mut tx, staff.actor(), "refund_policy.update", owner, json!(policy)).await?;
    tx.commit().await?;
    app.shows.invalidate();
    Ok(())
}

/// The owner's shows keep their copies.
pub async fn delete(tx: &mut Transaction, owner: &str) -> Result<()> {
    let delete = sql!("DELETE FROM refund_policies WHERE owner_id = $1", owner);
    delete.execute(&mut **tx).await.map(drop)
}

/// Gives the owner's newly published shows their copy.
pub(super) async fn copy_to_shows(tx: &mut Transaction, owner: &str) -> Result<()> {
    let update = "UPDATE shows SET refund_policy = policies.policy FROM refund_policies AS policies
        WHERE owner_id = $1 AND (event_id = $1 OR schedule_id = $1) AND refund_policy IS NULL";
    sql!(update, owner).execute(&mut **tx).await.map(drop)
}
