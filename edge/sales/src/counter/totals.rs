//! What each staff member has taken and paid back, by day.

use std::collections::HashMap;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Query};
use base::store::{row, sql};
use identity::accounts::users;
use identity::orgs::{Permission, Staff, can};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use crate::app::{App, Routes};
use crate::orders::direct;

const MAX_DAYS: i32 = 92;

const SELECT: &str = "SELECT day, staff_id, '' AS staff_name, currency,
        CAST(SUM(CASE kind WHEN 'sale' THEN tickets ELSE 0 END) AS BIGINT) AS tickets,
        CAST(SUM(CASE kind WHEN 'complimentary' THEN tickets ELSE 0 END) AS BIGINT)
            AS complimentary,
        CAST(SUM(CASE kind WHEN 'sale' THEN amount ELSE 0 END) AS BIGINT) AS taken,
        CAST(SUM(CASE kind WHEN 'payout' THEN amount ELSE 0 END) AS BIGINT) AS paid_back,
        CAST(SUM(CASE kind WHEN 'terminal_sale' THEN tickets END) AS BIGINT) AS terminal_tickets,
        CAST(SUM(CASE kind WHEN 'terminal_sale' THEN amount END) AS BIGINT) AS terminal_taken,
        CAST(SUM(CASE kind WHEN 'terminal_payout' THEN amount END) AS BIGINT) AS terminal_paid_back
    FROM counter_entries
    WHERE tenant_id = $1 AND day >= $2 AND day <= $3 AND staff_id = COALESCE($4, staff_id)
    GROUP BY day, staff_id, currency ORDER BY day DESC, staff_id, currency";

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_counter_totals))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Days {
    /// The first day. The default is today.
    #[param(format = Date)]
    from: Option<String>,
    /// The last day. The default is `from`. A range has at most 92 days.
    #[param(format = Date)]
    to: Option<String>,
}

impl Days {
    fn bounds(&self, today: Date) -> Result<[String; 2]> {
        let parse = |field, text: Option<&str>, default| {
            let date = text.map_or(Ok(default), str::parse::<Date>);
            date.map_err(|_| Error::invalid(field, "must be a date such as 2030-01-31"))
        };
        let from = parse("from", self.from.as_deref(), today)?;
        let to = parse("to", self.to.as_deref(), from)?;
        if !(0..MAX_DAYS).contains(&(to - from).get_days()) {
            let reason = format!("must be the first day or one of the {} after it", MAX_DAYS - 1);
            return Err(Error::invalid("to", reason));
        }
        Ok([from, to].map(|day| day.to_string()))
    }
}

#[derive(Serialize, ToSchema)]
struct CounterTotal {
    /// In the organisation's time zone.
    #[schema(format = Date)]
    day: String,
    staff_id: String,
    /// Empty if the account was erased.
    staff_name: String,
    currency: String,
    /// Tickets sold for cash.
    tickets: i64,
    /// Tickets given away.
    complimentary: i64,
    /// Cash, in minor units, as is `paid_back`.
    taken: i64,
    paid_back: i64,
    /// The same figures for the card terminal. Each is absent without such an entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    terminal_tickets: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    terminal_taken: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    terminal_paid_back: Option<i64>,
}
row!(CounterTotal: day, staff_id, staff_name, currency, tickets, complimentary, taken, paid_back,
    terminal_tickets, terminal_taken, terminal_paid_back);

/// Total the counter by day and staff member. Other members' totals need the permission `reports`
#[utoipa::path(get, path = "/api/v1/operator/counter/totals", params(Days),
    security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Vec<CounterTotal>>)))]
async fn list_counter_totals(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(days): Query<Days>,
) -> Result<Data<Vec<CounterTotal>>> {
    let [from, to] = days.bounds(direct::today(&staff.org))?;
    let only = (!staff.may(Permission::Reports)).then_some(&staff.user.id);
    let mut totals: Vec<CounterTotal> =
        sql!(SELECT, staff.org.id, from, to, only).all(&app.store.reader).await?;
    let mut names = HashMap::<String, String>::new();
    for total in &mut totals {
        total.staff_name = match names.get(&total.staff_id) {
            Some(name) => name.clone(),
            None => users::get(&app.store, &total.staff_id).await?.full_name,
        };
        names.insert(total.staff_id.clone(), total.staff_name.clone());
    }
    Ok(totals.into())
}
