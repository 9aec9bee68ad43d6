//! A buyer's limits at an organisation, an event or a show. Guests with one address are one buyer.

use std::mem::discriminant;
use std::time::Duration;

use base::cache::Cache;
use base::error::{Code, Error, Result};
use base::store::{Executor, row, sql};
use base::time::Time;
use base::validate;
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use identity::accounts::guests;
use serde::{Deserialize, Serialize};
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;

use super::items::{Item, in_trip};
use crate::app::App;
use crate::catalog::shows::Show;
use crate::orders::ride::Ride;

const BUYER_LIMIT_EXCEEDED: Code = Code::new("BUYER_LIMIT_EXCEEDED", 409);

/// The bookings whose tickets are paid, or still held at `$3`. An open exchange is left out,
/// because the tickets that it replaces still count.
pub(super) const COUNTED: &str = "(status = 'confirmed' OR exchange IS NULL AND (
    status IN ('confirming', 'review') OR status IN ('reserved', 'paying') AND expires_at > $3))";

/// Includes the places that a pending change adds.
pub(super) const QUANTITY: &str = "quantity + added_quantity";

const LIVE: &str = "(status IN ('confirming', 'review', 'confirmed')
    OR status IN ('reserved', 'paying') AND expires_at > $3)";

const UNPAID: &str = "(status IN ('reserved', 'paying') AND expires_at > $3)";

/// A limit that is absent or null does not apply.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BuyerLimits {
    /// Reservations in the last hour, whatever became of them.
    orders_per_hour: Option<u32>,
    /// Tickets reserved in the last 24 hours that are paid or still held.
    pub(super) tickets_per_day: Option<u32>,
    /// Tickets that are held and unpaid at the same time. Without it, the edge's limit for each
    /// trip applies, which is 20 by default.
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
        let buyer = guests::same_buyer(user);
        let select = AssertSqlSafe(format!(
            "SELECT
            COUNT(DISTINCT CASE WHEN created_at > $4 THEN COALESCE(journey_id, id) END)
                AS orders_last_hour,
            CAST(COALESCE(SUM(CASE WHEN {COUNTED} THEN {QUANTITY} END), 0)
                AS BIGINT) AS tickets_last_day,
            CAST(COALESCE(SUM(CASE WHEN {UNPAID} THEN {QUANTITY} END), 0)
                AS BIGINT) AS unpaid_tickets,
            CAST(COALESCE(SUM(CASE WHEN status IN ('reserved', 'paying', 'cancelled')
                AND refund_status IS NULL
                THEN quantity * (CASE WHEN expires_at < $3 THEN expires_at ELSE $3 END - created_at)
                    + amended_seat_ms
                END), 0) AS BIGINT) / 60000 AS unpaid_seat_minutes
            FROM bookings WHERE user_id IN ({buyer}) AND tenant_id = $2 AND created_at > $5"
        ));
        let now = Time::now();
        sql!(select, user, tenant, now, now.minus_s(3600), now.minus_s(86_400)).one(db).await
    }
}

/// The tickets of a new order that count towards one limit.
pub struct Demand {
    /// The id of the organisation, event or show.
    scope: String,
    tickets: i64,
    limit: Limit,
}

enum Limit {
    Organisation(BuyerLimits),
    Event(u32),
    /// Only for guests. The cluster enforces it too, but for each guest separately.
    Show {
        allowed: u32,
        incarnation: Option<u64>,
    },
    /// The default for an organisation without `unpaid_tickets`. It counts one show, so that it
    /// also suits journeys and season tickets.
    UnpaidOfShow {
        allowed: u32,
        is_guest: bool,
    },
}

/// The most tickets of a show that the shop's own limits allow a buyer who has none yet.
pub async fn most_tickets(app: &App, show: &Show) -> Result<Option<u32>> {
    let limits = app.hooks()?.buyer_limits(&show.tenant_id).await?;
    let unpaid = limits.unpaid_tickets.unwrap_or(app.config.fraud.unpaid_places_per_trip.get());
    let all = [limits.tickets_per_day, Some(unpaid), show.max_total_per_user];
    Ok(all.into_iter().flatten().min())
}

/// Runs SQL only to fill caches.
pub(super) async fn demands(
    app: &App,
    user: &str,
    items: &[Item],
    by_staff: bool,
) -> Result<Vec<Demand>> {
    let mut demands = Vec::new();
    for (position, item) in items.iter().enumerate() {
        let tickets = item.added();
        let is_change = item.reserved > 0;
        if is_change && tickets == 0 {
            continue;
        }
        let mut limits = app.hooks()?.buyer_limits(&item.show.tenant_id).await?;
        if is_change {
            limits.orders_per_hour = None;
        }
        if item.replaces {
            limits.tickets_per_day = None;
        }
        if limits != BuyerLimits::default() {
            add(&mut demands, &item.show.tenant_id, tickets, Limit::Organisation(limits));
        }
        // An exchange holds no more places than its buyer has paid for.
        if limits.unpaid_tickets.is_none() && !item.replaces && !by_staff {
            let allowed = app.config.fraud.unpaid_places_per_trip.get();
            // This needs no SQL, and keeps the request from holding the places even briefly.
            if tickets > allowed {
                return Err(in_trip(too_many_unpaid(allowed), position, items.len()));
            }
            let limit = Limit::UnpaidOfShow { allowed, is_guest: guests::seller(user).is_some() };
            add(&mut demands, &item.show.id, tickets, limit);
        }
        if !item.replaces_in_show && !by_staff {
            let added = add_for_show(app, &mut demands, user, &item.show, tickets).await;
            added.map_err(|error| in_trip(error, position, items.len()))?;
        }
        // An exchange stays within its event.
        demands.retain(|demand| !(item.replaces && matches!(demand.limit, Limit::Event(_))));
    }
    Ok(demands)
}

/// Adds the demands on the limits of the show and its event.
pub(super) async fn add_for_show(
    app: &App,
    demands: &mut Vec<Demand>,
    user: &str,
    show: &Show,
    tickets: u32,
) -> Result<()> {
    if guests::seller(user).is_some() {
        let query = ReadQuery::default();
        let read = app.trips.get(&show.trip_id, query, Detail::Totals, Audience::Public).await;
        let allowed = match read {
            Ok(read) => read.trip.rules.unwrap_or_default().max_seats_per_buyer,
            // The cluster refuses the hold too, with the usual error.
            Err(error) if matches!(error.status(), 404 | 410) => 0,
            Err(error) => return Err(error),
        };
        if allowed > 0 {
            let limit = Limit::Show { allowed, incarnation: show.terms.incarnation };
            add(demands, &show.id, tickets, limit);
        }
    }
    if let (Some(event), Some(allowed)) = (&show.event_id, show.max_total_per_user) {
        add(demands, event, tickets, Limit::Event(allowed));
    }
    Ok(())
}

fn add(demands: &mut Vec<Demand>, scope: &str, tickets: u32, limit: Limit) {
    let is_same =
        |it: &&mut Demand| it.scope == scope && discriminant(&it.limit) == discriminant(&limit);
    match demands.iter_mut().find(is_same) {
        Some(known) => known.tickets += i64::from(tickets),
        None => demands.push(Demand { scope: scope.to_owned(), tickets: tickets.into(), limit }),
    }
}

fn exceeded(limit: &str, allowed: u32, advice: &str) -> Error {
    BUYER_LIMIT_EXCEEDED.error(advice).detail("limit", limit).detail("allowed", allowed)
}

fn too_many_unpaid(allowed: u32) -> Error {
    let advice = format!(
        "one buyer can have {allowed} unpaid places at a time; choose fewer, or pay for or cancel \
        a reservation first"
    );
    exceeded("unpaid_places_per_trip", allowed, &advice)
}

impl Demand {
    /// The insert counts the bookings of one user, but several guests can be one buyer.
    pub(super) fn is_condition_of_insert(&self) -> bool {
        matches!(self.limit, Limit::UnpaidOfShow { is_guest: false, .. })
    }

    /// How many unpaid places of this show the buyer may have besides the order's.
    pub(super) fn most_other_unpaid(&self, show: &str) -> Option<i64> {
        match self.limit {
            Limit::UnpaidOfShow { allowed, .. } if self.scope == show => {
                Some(i64::from(allowed) - self.tickets)
            }
            _ => None,
        }
    }

    /// The error for the first limit that the order would exceed.
    pub(super) async fn refusal(&self, db: impl Executor, user: &str) -> Result<Option<Error>> {
        Ok(match self.limit {
            Limit::Organisation(limits) => {
                let activity = Activity::read(db, &self.scope, user).await?;
                let limits = limits.against(&activity, self.tickets);
                limits.into_iter().find_map(|(name, limit, total, advice)| {
                    let limit = limit.filter(|&limit| total > i64::from(limit))?;
                    Some(exceeded(name, limit, advice))
                })
            }
            Limit::Event(allowed) => {
                let event = "(SELECT event_id FROM shows WHERE shows.id = bookings.show_id)";
                let advice = "this exceeds the number of tickets that one buyer can have for all \
                    shows of this event";
                let total = self.total(db, user, event, None).await?;
                (total > i64::from(allowed))
                    .then(|| exceeded("max_total_per_user", allowed, advice))
            }
            Limit::UnpaidOfShow { allowed, .. } => {
                let total = self.total(db, user, "show_id || ''", None).await?;
                (total > i64::from(allowed)).then(|| too_many_unpaid(allowed))
            }
            Limit::Show { allowed, incarnation } => {
                // `|| ''` keeps a planner from scanning all of the show's bookings.
                let total = self.total(db, user, "show_id || ''", incarnation).await?;
                (total > i64::from(allowed)).then(|| {
                    let message = format!("guests with one address can have {allowed} tickets");
                    Code::MAX_PER_USER_EXCEEDED.error(message)
                })
            }
        })
    }

    /// The demanded tickets plus the buyer's others for which the SQL `scope` equals this one's.
    async fn total(
        &self,
        db: impl Executor,
        user: &str,
        scope: &str,
        incarnation: Option<u64>,
    ) -> Result<i64> {
        let counted = match self.limit {
            // An open exchange may replace tickets of another show, which do not count for this one.
            Limit::Show { .. } => LIVE,
            Limit::UnpaidOfShow { .. } => UNPAID,
            Limit::Organisation(_) | Limit::Event(_) => COUNTED,
        };
        let select = format!(
            "SELECT {QUANTITY} AS quantity, ride FROM bookings
            WHERE user_id IN ({}) AND {scope} = $2 AND {counted}",
            guests::same_buyer(user)
        );
        let select = sql!(AssertSqlSafe(select), user, self.scope, Time::now());
        let mut bookings: Vec<Counted> = select.all(db).await?;
        // A show outlasts its trip, whose id can be opened again.
        bookings.retain(|it| it.ride.as_ref().is_none_or(|ride| ride.is_on(incarnation)));
        Ok(self.tickets + bookings.iter().map(|it| it.quantity).sum::<i64>())
    }
}

struct Counted {
    quantity: i64,
    ride: Option<Ride>,
}
row!(Counted: quantity, ride);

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
