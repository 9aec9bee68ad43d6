//! An expired reservation no longer counts towards the buyer's limits, but a late payment can still
//! take its seats. Such an order is therefore checked again.

use base::error::Result;
use base::store::sql;
use base::time::Time;
use identity::accounts::users;

use crate::app::App;
use crate::orders::Order;
use crate::orders::bookings::BookingStatus;
use crate::orders::locked::Locked;

const DAY_S: u32 = 86_400;

/// Refunds a paid order that exceeds `tickets_per_day`. Returns whether to go on confirming it.
#[base::boxed]
pub async fn admit(app: &App, order: &Order) -> Result<bool> {
    if !order.first().expires_at.has_passed() {
        return Ok(true);
    }
    let select = "SELECT created_at, quantity FROM bookings
        WHERE user_id = $1 AND tenant_id = $2 AND created_at > $3 AND created_at < $4
            AND (status IN ('confirming', 'review', 'confirmed')
                OR status IN ('reserved', 'paying') AND expires_at > $5)
        ORDER BY created_at";
    for booking in &order.bookings {
        let (user, tenant, at) = (&booking.user_id, &booking.tenant_id, booking.created_at);
        let Some(limit) = app.hooks()?.buyer_limits(tenant).await?.tickets_per_day else {
            continue;
        };
        let mut locked = Locked::begin(app, order.id()).await?;
        if locked.change.order.status() != BookingStatus::Confirming {
            return Ok(false);
        }
        // Concurrent late payments are refused one by one, until the others fit.
        users::lock(&mut locked.tx, user).await?;
        let select = sql!(select, user, tenant, at.minus_s(DAY_S), at.plus_s(DAY_S), Time::now());
        if most_in_a_day(&select.all(&mut *locked.tx).await?, at) > limit.into() {
            locked.change.deny();
            return locked.commit().await.map(|()| false);
        }
    }
    Ok(true)
}

/// The most tickets in any 24 hours that include `at`, from times and quantities sorted by time.
fn most_in_a_day(reserved: &[(i64, i64)], at: Time) -> i64 {
    let (mut oldest, mut total, mut most) = (0, 0, 0);
    for &(time, quantity) in reserved {
        total += quantity;
        while reserved[oldest].0 <= Time(time).minus_s(DAY_S).0 {
            total -= reserved[oldest].1;
            oldest += 1;
        }
        if time >= at.0 {
            most = most.max(total);
        }
    }
    most
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tickets_that_are_a_day_apart_are_not_added() {
        let at_hours = |hours: [i64; 3]| hours.map(|hour| (hour * 3_600_000, 2));
        assert_eq!(most_in_a_day(&at_hours([-12, 0, 12]), Time(0)), 4);
        assert_eq!(most_in_a_day(&at_hours([-12, 0, 11]), Time(0)), 6);
    }
}
