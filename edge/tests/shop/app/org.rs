//! Organisations and their trips.

use anyhow::Result;
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde_json::{Value, json};

use super::TestApp;
use super::http::{Http, Reply};

/// The price of any place from end to end.
pub(crate) const FARE: i64 = 1500;

pub(crate) fn prices() -> Value {
    json!([{"amount": 1000, "per_leg": 250}])
}

/// Rows with the seats A and B in the zone `Standard`, and standing places in the zone `Floor`.
pub(crate) fn layout(rows: std::ops::RangeInclusive<u8>, standing: u8) -> Value {
    json!({
        "name": "Minibus",
        "zones": [{"name": "Standard"}, {"name": "Floor", "capacity": standing}],
        "rows": [{"from": rows.start(), "to": rows.end(), "pattern": "AB", "zone": "Standard"}],
    })
}

pub(crate) struct Org {
    id: String,
    /// Acts as the owner.
    pub(crate) staff: Http,
}

impl Org {
    pub(crate) async fn create(app: &TestApp) -> Result<Self> {
        let id = app.unique("org");
        let body = json!({"id": id, "name": id, "time_zone": "UTC", "currency": "EUR"});
        app.admin.post("orgs", body).await?.ok()?;
        Ok(Self { staff: app.admin.header("x-organisation", &id), id })
    }

    pub(crate) async fn show(&self, app: &TestApp, departure: Timestamp) -> Result<Show> {
        Show::open(app, &self.trip_id(app), departure).await
    }

    /// A new id for a trip of this organisation.
    pub(crate) fn trip_id(&self, app: &TestApp) -> String {
        format!("org.{}:{}", self.id, app.unique("trip"))
    }

    pub(crate) async fn suspend(&self, app: &TestApp) -> Result<()> {
        let path = format!("admin/orgs/{}/suspension", self.id);
        app.admin.put(&path, json!({"reason": "Unpaid invoices"})).await?.ok().map(drop)
    }

    pub(crate) async fn lift_suspension(&self, app: &TestApp) -> Result<()> {
        app.admin.delete(&format!("admin/orgs/{}/suspension", self.id)).await?.ok().map(drop)
    }

    pub(crate) async fn set_limits(&self, limits: Value) -> Result<()> {
        self.staff.put("operator/fraud", json!({"limits": limits})).await?.ok().map(drop)
    }

    /// The open payment issues, oldest first.
    pub(crate) async fn issues(&self) -> Result<Vec<Value>> {
        self.staff.get("operator/payment-issues").await?.parse()
    }

    pub(crate) async fn resolve(&self, issue: &Value, resolution: &str) -> Result<Reply> {
        let id = issue["id"].as_str().unwrap_or_default();
        let path = format!("operator/payment-issues/{id}/resolve");
        self.staff.post(&path, json!({"resolution": resolution})).await
    }

    pub(crate) async fn halve_child_fares(&self) -> Result<()> {
        let rule =
            json!({"name": "Children", "when": "passenger == 'child'", "price": "price / 2"});
        self.staff.put("operator/pricing", json!({"rules": [rule]})).await?.ok().map(drop)
    }

    /// As staff who have chosen the trip, and also admit a ticket whose ride is over.
    pub(crate) async fn scan(&self, show: &Show, code: &str) -> Result<Reply> {
        let scan = json!({"code": code, "trip_id": show.trip_id, "any_time": true});
        self.staff.post("operator/check-ins", scan).await
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct Show {
    pub(crate) id: String,
    pub(crate) trip_id: String,
    /// [`Show::open`] gives each incarnation its own.
    pub(crate) title: String,
}

impl Show {
    /// Opens and publishes a trip with six seats, three standing places and two legs of an hour.
    pub(crate) async fn open(app: &TestApp, trip_id: &str, departure: Timestamp) -> Result<Self> {
        let after = |hours| (departure + SignedDuration::from_hours(hours)).to_string();
        let stops = json!([
            {"name": "Central", "departure": after(0)},
            {"name": "Riverside", "arrival": after(1), "departure": after(1)},
            {"name": "Coast", "arrival": after(2)},
        ]);
        let title = app.unique("Express");
        let layout = layout(1..=3, 3);
        let trip = json!({"trip_id": trip_id, "title": title, "layout": layout, "stops": stops});
        app.gateway.post("trips", trip).await?.ok()?;
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices()});
        app.admin.post("shows", offer).await?.parse()
    }

    /// A path of the inventory API.
    pub(crate) fn inventory(&self, suffix: &str) -> String {
        format!("trips/{}{suffix}", self.trip_id.replace('/', "%2F"))
    }

    /// The path of an inventory command on a hold.
    pub(crate) fn hold(&self, id: &str, command: &str) -> String {
        self.inventory(&format!("/holds/{id}/{command}"))
    }

    /// A path of the staff console's API.
    pub(crate) fn console(&self, suffix: &str) -> String {
        format!("catalog/trips/{}{suffix}", self.id)
    }

    /// A request for named seats from end to end.
    pub(crate) fn seats(&self, seats: &[&str]) -> Value {
        json!({"show_id": self.id, "seats": seats})
    }
}
