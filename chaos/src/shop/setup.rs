//! The shop's accounts, organisation and catalog.

use anyhow::{Result, ensure};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Value, json};
use shop_invariants::places::Limits;
use tokio::sync::RwLock;

use super::api::{Caller, refusal, text};
use super::edges::CONFIG;
use super::system::{Session, System};
use super::timetable::{Timetable, date};
use super::wait::until;

pub(super) const LIMITS: Limits = Limits { tickets_per_day: 10_000, unpaid_tickets: 8 };
/// Belongs to no organisation, and never sells out.
pub(super) const PROBE_TRIP: &str = "probe";
const ORGANISATION: &str = "coast";
const PASSWORD: &str = "correct horse";
/// Has the lowest cost that Argon2 allows.
const PASSWORD_HASH: &str = "$argon2id$v=19$m=8,t=1,p=1$QsiXkYYK8jE$qVRiKneMv9e9fExlCl1OaQ";

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Show {
    pub(super) id: String,
    pub(super) trip_id: String,
}

pub(super) struct Shop<'a> {
    pub(super) system: &'a System,
    pub(super) admin: Caller,
    staff: Caller,
    pub(super) gateway: Caller,
    pub(super) buyers: Vec<Caller>,
    /// The buyer of the harness's own purchases, which no random action cancels.
    pub(super) prober: Caller,
    pub(super) timetable: tokio::sync::Mutex<Timetable>,
    /// The schedule's trips, by departure.
    pub(super) shows: Mutex<Vec<Show>>,
    /// Each action of the load holds a read lock, so a write lock pauses the load.
    pub(super) load: RwLock<()>,
}

impl<'a> Shop<'a> {
    pub(super) async fn open(system: &'a System, buyer_count: u64) -> Result<Self> {
        let admin = account(system, "admin", "admin").await?;
        let mut buyers = Vec::new();
        for number in 1..=buyer_count {
            buyers.push(account(system, &format!("buyer-{number}"), "user").await?);
        }
        let session = system.session(&admin);
        let key =
            session.post("admin/api-keys", json!({"name": "Desk", "scope": "manage"})).await?;
        let gateway = Caller { token: Some(text(&key, "key")?), ..Caller::default() };
        let org =
            json!({"id": ORGANISATION, "name": "Coast", "time_zone": "UTC", "currency": "EUR"});
        create(session, "orgs", org).await?;
        let staff = Caller { organisation: Some(ORGANISATION), ..admin.clone() };
        system.session(&staff).put("operator/fraud", json!({"limits": LIMITS})).await?;
        system.session(&gateway).post("trips", probe_trip()).await?;
        let offer = json!({"trip_id": PROBE_TRIP, "currency": "EUR", "prices": [{"amount": 500}]});
        create(session, "shows", offer).await?;
        let shop = Self {
            timetable: Timetable::create(system.session(&staff)).await?.into(),
            prober: account(system, "prober", "user").await?,
            shows: Mutex::default(),
            load: RwLock::default(),
            system,
            admin,
            staff,
            gateway,
            buyers,
        };
        apply_schedule(&shop).await?;
        Ok(shop)
    }

    pub(super) fn staff(&self) -> Session<'_> {
        self.system.session(&self.staff)
    }

    pub(super) fn prober(&self) -> Session<'_> {
        self.system.session(&self.prober)
    }
}

/// Saves the schedule, and waits until its trips are up to date.
pub(super) async fn apply_schedule(shop: &Shop<'_>) -> Result<()> {
    let timetable = shop.timetable.lock().await;
    let staff = shop.staff();
    let path = &timetable.path;
    until(async || staff.put(path, timetable.schedule.clone()).await).await?;
    until(async || {
        let saved = staff.get(path).await?;
        ensure!(saved["up_to_date"] == true && saved["problem"].is_null(), "not applied: {saved}");
        read_trips(shop).await
    })
    .await
}

/// Shows the trips to the buyers.
pub(super) async fn read_trips(shop: &Shop<'_>) -> Result<()> {
    let shows = shop.staff().list("catalog/trips").await?;
    *shop.shows.lock() = shows;
    Ok(())
}

pub(super) fn probe_request() -> Value {
    json!({"trip_id": PROBE_TRIP, "quantity": 1})
}

/// A conflict means that an attempt which timed out has succeeded.
async fn create(session: Session<'_>, path: &str, body: Value) -> Result<()> {
    let created = session.post(path, body).await;
    if refusal(&created) == Some("CONFLICT") { Ok(()) } else { created.map(drop) }
}

fn probe_trip() -> Value {
    json!({
        "trip_id": PROBE_TRIP,
        "title": "Ferry",
        "layout": {"name": "Ferry", "zones": [{"name": "Deck", "capacity": 10_000}]},
        "stops": [
            {"name": "Harbour", "departure": format!("{}T08:00:00Z", date(2))},
            {"name": "Island", "arrival": format!("{}T09:00:00Z", date(2))},
        ],
    })
}

async fn account(system: &System, name: &str, role: &str) -> Result<Caller> {
    let email = format!("{name}@example.com");
    let options = format!("--role {role} --password-hash {PASSWORD_HASH} {CONFIG}");
    system.cluster.seatgrid.run(&format!("user create {email} {options}")).await?;
    let login = json!({"email": email, "password": PASSWORD});
    let session = system.session(&Caller::default()).post("auth/login", login).await?;
    let id = text(&session["user"], "id")?;
    let token = text(&session, "access_token")?;
    Ok(Caller { id, token: Some(token), organisation: None })
}
