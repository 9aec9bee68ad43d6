//! Velocity limits and the budget for unpaid holds, per buyer and organisation.

use std::time::Duration;

use base::cache::Cache;
use base::error::{Code, Error, Result};
use base::store::{Executor, row, sql};
use base::time::Time;
use base::validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::items::Item;
use crate::app::App;

const BUYER_LIMIT_EXCEEDED: Code = Code::new("BUYER_LIMIT_EXCEEDED", 409);

/// A limit that is absent or null does not apply.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BuyerLimits {
    /// Reservations in the last hour, whatever became of them.
    orders_per_hour: Option<u32>,
    /// Tickets reserved in the last 24 hours that are paid or still held.
    pub(super) tickets_per_day: Option<u32>,
    /// Tickets that are held and unpaid at the same time.
    unpaid_tickets: Option<u32>,
    /// Tickets times the minutes for which they were held without being paid, in 24 hours.
    unpaid_seat_minutes_per_day: Option<u32>,
}

impl BuyerLimits {
    pub fn validate(&self) -> Result<()> {
        for (name, limit, ..) in self.against(&Activity::default(), 0) {
            validate::number(&format!("limits.{name}"), limit.unwrap_or(1), 1..=u32::MAX)?;
        }
        Ok(())
    }

    /// Each limit with its name, the total that `tickets` more would reach, and advice.
    fn against(
        &self,
        activity: &Activity,
        tickets: i64,
    ) -> [(&'static str, Option<u32>, i64, &'static str); 4] {
        [
            (
                "orders_per_hour",
                self.orders_per_hour,
                activity.orders_last_hour + 1,
                "too many reservations in the last hour; try again later",
            ),
            (
                "tickets_per_day",
                self.tickets_per_day,
                activity.tickets_last_day + tickets,
                "this exceeds the number of tickets that one buyer can reserve in a day",
            ),
            (
                "unpaid_tickets",
                self.unpaid_tickets,
                activity.unpaid_tickets + tickets,
                "too many unpaid tickets; choose fewer, or pay for or cancel a reservation first",
            ),
            (
                "unpaid_seat_minutes_per_day",
                self.unpaid_seat_minutes_per_day,
                // A budget that is used up has no room for another minute.
                activity.unpaid_seat_minutes + 1,
                "too many seats were held without being paid for; try again later",
            ),
        ]
    }
}

/// What a buyer has reserved from one organisation in the last 24 hours.
#[derive(Default)]
pub struct Activity {
    pub orders_last_hour: i64,
    pub tickets_last_day: i64,
    unpaid_tickets: i64,
    pub unpaid_seat_minutes: i64,
}
row!(Activity: orders_last_hour, tickets_last_day, unpaid_tickets, unpaid_seat_minutes);

impl Activity {
    pub async fn read(db: impl Executor, tenant: &str, user: &str) -> Result<Self> {
        let select = "SELECT
            COUNT(DISTINCT CASE WHEN created_at > $4 THEN COALESCE(journey_id, id) END)
                AS orders_last_hour,
            CAST(COALESCE(SUM(CASE WHEN status IN ('confirming', 'review', 'confirmed')
                OR status IN ('reserved', 'paying') AND expires_at > $3 THEN quantity END), 0)
                AS BIGINT) AS tickets_last_day,
            CAST(COALESCE(SUM(CASE WHEN status IN ('reserved', 'paying') AND expires_at > $3
                THEN quantity END), 0) AS BIGINT) AS unpaid_tickets,
            CAST(COALESCE(SUM(CASE WHEN status IN ('reserved', 'paying', 'cancelled')
                AND refund_status IS NULL
                THEN quantity * (CASE WHEN expires_at < $3 THEN expires_at ELSE $3 END - created_at)
                END), 0) AS BIGINT) / 60000 AS unpaid_seat_minutes
            FROM bookings WHERE user_id = $1 AND tenant_id = $2 AND created_at > $5";
        let now = Time::now();
        sql!(select, user, tenant, now, now.minus_s(3600), now.minus_s(86_400)).one(db).await
    }
}

/// The tickets of a new order at one organisation that has limits.
pub struct Demand {
    tenant: String,
    tickets: i64,
    limits: BuyerLimits,
}

/// Reads only cached limits.
pub(super) async fn demands(app: &App, items: &[Item]) -> Result<Vec<Demand>> {
    let mut demands = Vec::<Demand>::new();
    for item in items {
        let (tenant, tickets) = (item.show.tenant_id.as_str(), item.tickets);
        let mut limits = app.hooks()?.buyer_limits(tenant).await?;
        if item.replaces {
            limits.tickets_per_day = None;
        }
        if let Some(known) = demands.iter_mut().find(|demand| demand.tenant == tenant) {
            known.tickets += i64::from(tickets);
        } else if limits != BuyerLimits::default() {
            demands.push(Demand { tenant: tenant.to_owned(), tickets: tickets.into(), limits });
        }
    }
    Ok(demands)
}

impl Demand {
    /// The error for the first limit that the order would exceed.
    pub(super) async fn refusal(&self, db: impl Executor, user: &str) -> Result<Option<Error>> {
        let activity = Activity::read(db, &self.tenant, user).await?;
        let limits = self.limits.against(&activity, self.tickets);
        Ok(limits.into_iter().find_map(|(name, limit, total, advice)| {
            let limit = limit.filter(|&limit| total > limit.into())?;
            Some(BUYER_LIMIT_EXCEEDED.error(advice).detail("limit", name).detail("allowed", limit))
        }))
    }
}

const OVER_LIMIT_TTL: Duration = Duration::from_secs(3600);
const MAX_OVER_LIMIT_USERS: u64 = 100_000;

/// Users that recently exceeded a limit. Only theirs are checked before the hold, which keeps SQL
/// off the path of other buyers' refusals.
pub struct OverLimit(pub(super) Cache<()>);

impl Default for OverLimit {
    fn default() -> Self {
        Self(Cache::new(MAX_OVER_LIMIT_USERS, Some(OVER_LIMIT_TTL)))
    }
}
