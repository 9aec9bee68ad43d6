//! The organisation's route, bus and schedule.

use anyhow::Result;
use serde_json::{Value, json};

use super::api::text;
use super::system::Session;

pub(super) const STOPS: [&str; 3] = ["Hills", "Market", "Coast"];
/// Rows of seats A and B. Trips are small, so that buyers compete and waitlists form.
pub(super) const ROWS: u64 = 6;
/// No trip departs during a run.
const FIRST_DAY: i64 = 2;
const HORIZON_DAYS: i64 = 366;

/// The schedule as staff want it.
pub(super) struct Timetable {
    pub(super) path: String,
    pub(super) schedule: Value,
    last_day: i64,
}

impl Timetable {
    pub(super) async fn create(staff: Session<'_>) -> Result<Self> {
        let stops = (0..).zip(STOPS).map(|(nth, name)| json!({"name": name, "minutes": 60 * nth}));
        let route = json!({"name": "Coast line", "stops": Value::from_iter(stops)});
        let route = staff.post("operator/routes", route).await?;
        let layout = json!({
            "name": "Minibus",
            "zones": [{"name": "Standard"}, {"name": "Floor", "capacity": 2}],
            "rows": [{"from": 1, "to": ROWS, "pattern": "AB", "zone": "Standard"}],
        });
        let bus = staff.post("operator/buses", json!({"plate": "B-1", "layout": layout})).await?;
        let last_day = FIRST_DAY + 1;
        let schedule = json!({
            "route_id": route["id"], "bus_id": bus["id"], "departure": "08:00",
            "prices": [{"amount": 1000, "per_leg": 250}], "horizon_days": HORIZON_DAYS,
            "first_day": date(FIRST_DAY), "last_day": date(last_day),
        });
        let id = text(&staff.post("operator/schedules", schedule.clone()).await?, "id")?;
        Ok(Self { path: format!("operator/schedules/{id}"), schedule, last_day })
    }

    pub(super) fn add_day(&mut self) {
        self.last_day += 1;
        self.schedule["last_day"] = json!(date(self.last_day));
    }

    pub(super) fn raise_price(&mut self) {
        let amount = &mut self.schedule["prices"][0]["amount"];
        *amount = json!(amount.as_i64().map(|amount| amount + 10));
    }
}

/// The UTC date in some days.
pub(super) fn date(days: i64) -> String {
    (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24 * days))
        .strftime("%F")
        .to_string()
}
