//! Giving a show fare classes. Only what a request names is sent to the cluster, so the limits of a
//! revenue management system stay.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Empty, Json, Path};
use base::validate;
use client_sdk::{SetClass, pb};
use gateway::inventory::classes::ClassAvailability;
use identity::audit;
use identity::orgs::{Staff, can};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};
use crate::catalog::classes::{self, REGULAR};
use crate::catalog::shows::{self, Show};
use crate::catalog::{edit, sync};
use crate::payments::amounts;

/// The cluster's limit.
const MAX_NAME_BYTES: usize = 32;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_own_classes)).routes(routes!(set_own_class, remove_own_class))
}

#[derive(Serialize, ToSchema)]
struct PricedClass {
    #[serde(flatten)]
    class: ClassAvailability,
    /// In minor units. Null sells the class at the ordinary fare.
    amount: Option<u32>,
}

/// List the fare classes of one of the organisation's trips, cheapest first
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}/classes",
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<Vec<PricedClass>>)))]
async fn list_own_classes(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<Vec<PricedClass>>> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    let mut entries = edit::live_trip(&app, &show).await?.classes;
    entries.sort_by_key(|class| class.rank);
    let priced = |class: &pb::FareClass| PricedClass {
        class: class.into(),
        amount: show.class_prices.of(&class.name),
    };
    Ok(Vec::from_iter(entries.iter().map(priced)).into())
}

/// Absent fields keep their value. A new class needs `amount` and `limit`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"amount": 999, "limit": 10}))]
struct ClassOffer {
    /// The base fare of one ticket in all zones of the class, in minor units.
    amount: Option<u32>,
    /// Places per leg. Replaces the limits of single legs.
    limit: Option<u32>,
    /// The zone that `limit` is for. Without one, the places of all zones count together.
    zone: Option<String>,
}

/// Create or change a fare class of one of the organisation's trips
#[utoipa::path(put, path = "/api/v1/operator/seat-maps/{id}/classes/{class}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn set_own_class(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path((id, name)): Path<(String, String)>,
    Json(body): Json<ClassOffer>,
) -> Result<Data<Empty>> {
    let class = ClassEdit::new(&app, &staff, &id, &name).await?;
    let details = json!({"class": class.name, "amount": body.amount, "limit": body.limit,
        "zone": body.zone});
    class.set(body).await?;
    class.record(&staff, "class.set", details).await
}

/// Remove a fare class in all zones. Its reservations and bookings keep their price
#[utoipa::path(delete, path = "/api/v1/operator/seat-maps/{id}/classes/{class}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn remove_own_class(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path((id, name)): Path<(String, String)>,
) -> Result<Data<Empty>> {
    let class = ClassEdit::new(&app, &staff, &id, &name).await?;
    class.remove().await?;
    class.record(&staff, "class.remove", json!({"class": class.name})).await
}

/// A change of one class. Repeating the request completes one that was interrupted.
struct ClassEdit<'a> {
    app: &'a App,
    show: Show,
    name: String,
    /// The entries of all classes before the change.
    before: Vec<pb::FareClass>,
}

impl<'a> ClassEdit<'a> {
    #[base::boxed]
    async fn new(
        app: &'a App,
        staff: &'a Staff<can::Catalog>,
        id: &'a str,
        name: &'a str,
    ) -> Result<Self> {
        let show = shows::of_org(&app.store, &staff.org.id, id).await?;
        let name = validate::line("class", name, 1..=MAX_NAME_BYTES)?;
        if name.len() > MAX_NAME_BYTES {
            return Err(Error::invalid("class", format!("must fit in {MAX_NAME_BYTES} bytes")));
        } else if name == REGULAR {
            return Err(Error::invalid("class", "regular is the name of the ordinary fare"));
        }
        let before = edit::live_trip(app, &show).await?.classes;
        Ok(Self { app, show, name, before })
    }

    /// The zones in which a class has an entry.
    fn zones(&self, name: &str) -> Vec<String> {
        self.before.iter().filter(|it| it.name == name).map(|it| it.zone.clone()).collect()
    }

    #[base::boxed]
    async fn set(&self, ClassOffer { amount, limit, zone }: ClassOffer) -> Result<()> {
        let (Self { app, show, name, .. }, zone) = (self, zone.unwrap_or_default());
        let entry = |zone: &str| SetClass::new(&show.trip_id, name).zone(zone);
        let (mut zones, price) = (self.zones(name), show.class_prices.of(name));
        if let Some(amount) = amount.filter(|&amount| amount > 0) {
            amounts::check_price(&app.config, &show.terms.currency, amount, 0)?;
        }
        let is_new = zones.is_empty();
        if is_new && (amount.is_none() || limit.is_none()) {
            let field = if amount.is_none() { "amount" } else { "limit" };
            return Err(Error::invalid(field, "is required for a new class"));
        }
        if limit.is_some() && !zones.contains(&zone) {
            // The entry stays closed until it has its price.
            self.send(entry(&zone).limit(0)).await?;
            zones.push(zone.clone());
        }
        if let Some(amount) = amount.filter(|&amount| is_new || price != Some(amount)) {
            for zone in &zones {
                self.send(entry(zone).rank(amount.min(u32::MAX - 1))).await?;
            }
            self.set_price(Some(amount)).await?;
        }
        if self.zones(REGULAR).is_empty() {
            self.send(SetClass::new(&show.trip_id, REGULAR).rank(u32::MAX)).await?;
        }
        match limit {
            Some(limit) => self.send(entry(&zone).limit(limit)).await,
            None => Ok(()),
        }
    }

    /// Without its last class, the show sells as if it never had one.
    #[base::boxed]
    async fn remove(&self) -> Result<()> {
        let is_last = self.before.iter().all(|it| it.name == self.name || it.name == REGULAR);
        for class in self.before.iter().filter(|it| is_last || it.name == self.name) {
            self.send(SetClass::remove(&self.show.trip_id, &class.name).zone(&class.zone)).await?;
        }
        self.set_price(None).await
    }

    async fn send(&self, request: SetClass) -> Result<()> {
        let trip = &self.show.trip_id;
        self.app.cluster.call(trip, |client| client.set_class(request)).await.map(drop)
    }

    async fn set_price(&self, amount: Option<u32>) -> Result<()> {
        let mut tx = self.app.store.begin().await?;
        classes::set_price(&mut tx, &self.show.id, &self.name, amount).await?;
        tx.commit().await
    }

    async fn record(
        &self,
        staff: &Staff<can::Catalog>,
        action: &str,
        details: Value,
    ) -> Result<Data<Empty>> {
        let Self { app, show, .. } = self;
        app.trips.record_update(&show.trip_id).await;
        sync::run(app, &show.trip_id, None).await?;
        audit::submit(&app.store, staff.actor(), action, &show.id, details).await?;
        Ok(Empty {}.into())
    }
}
