//! Routes for vehicles and their layouts.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Json, Page, Paging, Path, Query};
use base::store::{Transaction, sql};
use base::version::Version;
use base::{ids, validate};
use gateway::inventory::open::{LayoutFile, LayoutText};
use identity::audit;
use identity::orgs::plans::{self, Resource};
use identity::orgs::{self, Org, Staff, can};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::buses::{self, Bus};
use super::layouts::{self, SeatingPlan};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_buses, create_bus))
        .routes(routes!(get_bus, update_bus, delete_bus))
        .routes(routes!(preview_layout))
}

/// A new vehicle needs `plate`, and `layout` or `capacity`. In an update, absent fields keep their
/// value.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"plate": "B-SG 101", "capacity": 48}))]
struct BusRequest {
    plate: Option<String>,
    name: Option<String>,
    layout: Option<LayoutFile>,
    /// Seats of a standard coach, instead of a layout.
    #[schema(minimum = 1, maximum = 200)]
    capacity: Option<u32>,
    if_version: Option<Version>,
}

fn layout_text(layout: Option<&LayoutFile>, capacity: Option<u32>) -> Result<Option<LayoutText>> {
    match (layout, capacity) {
        (Some(_), Some(_)) => Err(Error::invalid("capacity", "give a layout or a capacity")),
        (Some(file), None) => Ok(Some(file.text())),
        (None, Some(seats)) => Ok(Some(layouts::standard_coach(seats)?.into())),
        (None, None) => Ok(None),
    }
}

#[derive(Serialize, ToSchema)]
struct SavedBus {
    #[serde(flatten)]
    bus: Bus,
    version: Version,
    /// The columns and cells of a seat list that are not used or may be misread.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

impl BusRequest {
    async fn apply_to(self, app: &App, org: &Org, mut bus: Bus) -> Result<SavedBus> {
        let mut warnings = Vec::new();
        bus.plate = validate::line("plate", &self.plate.unwrap_or(bus.plate), 1..=32)?;
        bus.name = validate::line("name", &self.name.unwrap_or(bus.name), 0..=100)?;
        if let Some(text) = layout_text(self.layout.as_ref(), self.capacity)? {
            let file = layouts::parse_new(app, org, text.clone()).await?;
            let (file, text) = text.into_stored(file).await?;
            bus.layout = text;
            bus.capacity = layouts::capacity(&file.layout);
            bus.zones = file.layout.zones.into_iter().map(|zone| zone.name).collect();
            warnings = file.warnings;
        }
        if bus.layout.is_empty() {
            return Err(Error::invalid("layout", "give a layout or a capacity"));
        }
        Ok(SavedBus { version: bus.version(), bus, warnings })
    }
}

/// The organisation must be locked.
async fn save(tx: &mut Transaction, org: &str, bus: &Bus) -> Result<()> {
    let Bus { id, plate, name, capacity, zones, layout } = bus;
    let key = plate.to_uppercase().replace(|c: char| !c.is_alphanumeric(), "");
    let same = "SELECT COUNT(*) FROM buses WHERE tenant_id = $1 AND plate_key = $2 AND id <> $3";
    if sql!(same, org, key, id).count(&mut **tx).await? > 0 {
        return Err(Code::CONFLICT
            .error("another vehicle has this plate")
            .detail("field", "plate"));
    }
    let upsert =
        "INSERT INTO buses (id, tenant_id, plate, plate_key, name, capacity, zones, layout)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT (id) DO UPDATE
        SET plate = $3, plate_key = $4, name = $5, capacity = $6, zones = $7, layout = $8";
    let upsert = sql!(upsert, id, org, plate, key, name, capacity, zones, layout);
    upsert.execute(&mut **tx).await.map(drop)
}

/// List vehicles by plate
#[utoipa::path(get, path = "/api/v1/operator/buses", security(("token" = ["staff:view"])),
    params(Paging), responses((status = 200, body = Page<Bus>)))]
async fn list_buses(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(paging): Query<Paging>,
) -> Result<Page<Bus>> {
    let source = "buses WHERE tenant_id = $1";
    paging.select(&app.store, source, "plate_key", |statement| statement.bind(&staff.org.id)).await
}

/// Add a vehicle
#[utoipa::path(post, path = "/api/v1/operator/buses", security(("token" = ["staff:fleet"])),
    responses((status = 201, body = Data<SavedBus>)))]
async fn create_bus(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Json(body): Json<BusRequest>,
) -> Result<Created<SavedBus>> {
    let plate = Default::default();
    let SavedBus { bus, version, warnings } = body
        .apply_to(
            &app,
            &staff.org,
            Bus {
                id: ids::new(),
                plate,
                name: Default::default(),
                capacity: 0,
                zones: Default::default(),
                layout: Default::default(),
            },
        )
        .await?;
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    save(&mut tx, &staff.org.id, &bus).await?;
    let count = sql!("SELECT COUNT(*) FROM buses WHERE tenant_id = $1", staff.org.id);
    plans::check(&app, &staff.org, Resource::Vehicles, count.count(&mut *tx).await?)?;
    let details = json!({"plate": bus.plate, "capacity": bus.capacity});
    audit::record(&mut tx, staff.actor(), "bus.create", &bus.id, details).await?;
    tx.commit().await?;
    Ok(Created(SavedBus { bus, version, warnings }))
}

#[derive(Serialize, ToSchema)]
struct BusDetails {
    #[serde(flatten)]
    bus: Bus,
    version: Version,
    plan: SeatingPlan,
}

/// Read a vehicle with its seating plan
#[utoipa::path(get, path = "/api/v1/operator/buses/{id}", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<BusDetails>)))]
async fn get_bus(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<BusDetails>> {
    let bus = buses::get(&app.store.reader, &staff.org.id, &id).await?;
    let plan = layouts::parse(&bus).await?.into();
    Ok(BusDetails { version: bus.version(), bus, plan }.into())
}

/// Update a vehicle. Its layout is fixed while it is in use
#[utoipa::path(put, path = "/api/v1/operator/buses/{id}", security(("token" = ["staff:fleet"])),
    responses((status = 200, body = Data<SavedBus>)))]
async fn update_bus(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
    Json(body): Json<BusRequest>,
) -> Result<Data<SavedBus>> {
    let org = &staff.org.id;
    let if_version = body.if_version;
    let SavedBus { bus, version, warnings } =
        body.apply_to(&app, &staff.org, buses::get(&app.store.reader, org, &id).await?).await?;
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, org).await?;
    let old = buses::get(&mut *tx, org, &id).await?;
    old.version().require(if_version)?;
    let new_layout =
        (&old.layout, old.capacity, &old.zones) != (&bus.layout, bus.capacity, &bus.zones);
    if new_layout && buses::is_in_use(&mut tx, &id).await? {
        return Err(in_use());
    }
    save(&mut tx, org, &bus).await?;
    let details = json!({"plate": bus.plate, "new_layout": new_layout});
    audit::record(&mut tx, staff.actor(), "bus.update", &id, details).await?;
    tx.commit().await?;
    Ok(SavedBus { bus, version, warnings }.into())
}

/// Delete a vehicle that is not in use
#[utoipa::path(delete, path = "/api/v1/operator/buses/{id}", security(("token" = ["staff:fleet"])),
    responses((status = 200, body = Data<Bus>)))]
async fn delete_bus(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Path(id): Path<String>,
) -> Result<Data<Bus>> {
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    let bus = buses::get(&mut *tx, &staff.org.id, &id).await?;
    if buses::is_in_use(&mut tx, &id).await? {
        return Err(in_use());
    }
    sql!("DELETE FROM buses WHERE id = $1", id).execute(&mut *tx).await?;
    audit::record(&mut tx, staff.actor(), "bus.delete", &id, json!({"plate": bus.plate})).await?;
    tx.commit().await?;
    Ok(bus.into())
}

fn in_use() -> Error {
    Code::CONFLICT
        .error("a schedule or an upcoming trip uses this vehicle; give them another first")
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct LayoutPreviewRequest {
    layout: Option<LayoutFile>,
    #[schema(minimum = 1, maximum = 200)]
    capacity: Option<u32>,
}

/// Check a layout file and return its seating plan
#[utoipa::path(post, path = "/api/v1/operator/layouts/preview",
    security(("token" = ["staff:fleet"])), responses((status = 200, body = Data<SeatingPlan>)))]
async fn preview_layout(
    State(app): State<App>,
    staff: Staff<can::Fleet>,
    Json(body): Json<LayoutPreviewRequest>,
) -> Result<Data<SeatingPlan>> {
    let text = layout_text(body.layout.as_ref(), body.capacity)?;
    let text = text.ok_or_else(|| Error::invalid("layout", "give a layout or a capacity"))?;
    Ok(SeatingPlan::from(layouts::parse_new(&app, &staff.org, text).await?).into())
}
