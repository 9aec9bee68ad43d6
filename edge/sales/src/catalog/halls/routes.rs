//! Routes for an organisation's halls.

use std::collections::BTreeMap;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Json, Page, Paging, Path, Query};
use base::store::columns::to_json;
use base::store::{Statement, Transaction, row, sql};
use base::time::Time;
use base::{ids, validate};
use gateway::inventory::open::LayoutFile;
use identity::audit;
use identity::orgs::plans::{self, Resource};
use identity::orgs::{self, Org, Staff, can};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::zones::{self, Zone};
use super::{HALLS, Hall};
use crate::app::{App, Routes};

const MAX_LISTED_SHOWS: u32 = 500;
const UPCOMING_SHOWS: &str =
    "shows WHERE hall_id = $1 AND listed_until > $2 AND trip_state IN ('open', 'unpriced')";
const NEXT_FIRST: &str = "listed_until, id";

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_halls, create_hall))
        .routes(routes!(get_hall, update_hall, delete_hall))
        .routes(routes!(list_hall_shows))
}

/// A valid layout file.
struct CheckedFile {
    text: String,
    capacity: i64,
    zones: Vec<String>,
    warnings: Vec<String>,
}

impl CheckedFile {
    async fn new(app: &App, org: &Org, file: &LayoutFile) -> Result<Self> {
        let document = file.parse(app, Some(org)).await?;
        let (document, text) = file.text().into_stored(document).await?;
        let (capacity, zones) = super::summary(&document.layout);
        Ok(Self { text, capacity, zones, warnings: document.warnings })
    }
}

/// Changes with everything that a show gets from its hall.
fn layout_hash(text: &str, zones: &[Zone]) -> String {
    let names = zones::own_names(zones);
    if names.is_empty() { ids::hash(text) } else { ids::hash(to_json(&(text, names))) }
}

#[derive(Serialize, ToSchema)]
struct SavedHall {
    #[serde(flatten)]
    hall: Hall,
    /// The columns and cells of a seat list that are not used or may be misread.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

fn valid_name(name: &str) -> Result<String> {
    validate::line("name", name, 1..=100)
}

/// Returns the `name_key`, unless another hall has it. The organisation must be locked.
async fn unique_key(tx: &mut Transaction, org: &str, id: &str, name: &str) -> Result<String> {
    let key = name.to_lowercase();
    let same = "SELECT COUNT(*) FROM halls WHERE tenant_id = $1 AND name_key = $2 AND id <> $3";
    if sql!(same, org, key, id).count(&mut **tx).await? > 0 {
        return Err(Code::CONFLICT.error("another hall has this name").detail("field", "name"));
    }
    Ok(key)
}

/// List halls by name
#[utoipa::path(get, path = "/api/v1/catalog/halls", security(("token" = ["staff:view"])),
    params(Paging), responses((status = 200, body = Page<Hall>)))]
async fn list_halls(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(paging): Query<Paging>,
) -> Result<Page<Hall>> {
    let mut page: Page<Hall> =
        paging.select(&app.store, HALLS, "name_key", |select| select.bind(&staff.org.id)).await?;
    page.data.iter_mut().for_each(Hall::apply_zone_names);
    Ok(page)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewHall {
    #[schema(min_length = 1, max_length = 100, example = "Main house")]
    name: String,
    layout: LayoutFile,
}

/// Save a hall
#[utoipa::path(post, path = "/api/v1/catalog/halls", security(("token" = ["staff:catalog"])),
    responses((status = 201, body = Data<SavedHall>)))]
async fn create_hall(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Json(body): Json<NewHall>,
) -> Result<Created<SavedHall>> {
    let org = &staff.org;
    let id = ids::new();
    let name = valid_name(&body.name)?;
    let CheckedFile { text, capacity, zones, warnings } =
        CheckedFile::new(&app, org, &body.layout).await?;
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &org.id).await?;
    let key = unique_key(&mut tx, &org.id, &id, &name).await?;
    plans::check(&app, org, Resource::Halls, super::count(&mut *tx, &org.id).await? + 1)?;
    let insert = "INSERT INTO halls
        (id, tenant_id, name, name_key, version, capacity, zones, updated_at, layout_hash, layout)
        VALUES ($1, $2, $3, $4, 1, $5, $6, $7, $8, $9)";
    let updated_at = Time::now();
    let hash = layout_hash(&text, &[]);
    let insert = sql!(insert, id, org.id, name, key, capacity, zones, updated_at, hash, text);
    insert.execute(&mut *tx).await?;
    let details = json!({"name": name, "capacity": capacity});
    audit::record(&mut tx, staff.actor(), "hall.create", &id, details).await?;
    tx.commit().await?;
    let hall = Hall { id, name, version: 1, capacity, zones, zone_names: Vec::new(), updated_at };
    Ok(Created(SavedHall { hall, warnings }))
}

#[derive(Serialize, ToSchema)]
struct HallDetails {
    #[serde(flatten)]
    hall: Hall,
    /// The text of the layout file.
    layout: String,
    /// The zones that were renamed apart from the file, by their name in it.
    renamed_zones: BTreeMap<String, String>,
    /// The next 500 shows that got their layout from this hall. Its list of shows has all.
    shows: Vec<HallShow>,
}

#[derive(Serialize, ToSchema)]
struct HallShow {
    id: String,
    title: String,
    starts_at: Option<Time>,
    /// Whether the hall's layout has changed since the show got it.
    outdated: bool,
}

struct ShowRow {
    id: String,
    title: String,
    starts_at: Option<Time>,
    hall_layout_hash: String,
}
row!(ShowRow: id, title, starts_at, hall_layout_hash);

impl ShowRow {
    fn compared_with(self, layout_hash: &str) -> HallShow {
        let Self { id, title, starts_at, hall_layout_hash } = self;
        HallShow { id, title, starts_at, outdated: hall_layout_hash != layout_hash }
    }
}

/// List the upcoming shows that got their layout from a hall, next first
#[utoipa::path(get, path = "/api/v1/catalog/halls/{id}/shows", params(Paging),
    security(("token" = ["staff:view"])), responses((status = 200, body = Page<HallShow>)))]
async fn list_hall_shows(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
    Query(paging): Query<Paging>,
) -> Result<Page<HallShow>> {
    let select = "SELECT layout_hash FROM halls WHERE tenant_id = $1 AND id = $2";
    let hall = sql!(select, staff.org.id, id).optional(&app.store.reader).await?;
    let (hash,): (String,) = hall.ok_or_else(|| Error::not_found("hall"))?;
    let bind = |statement: Statement| statement.bind(&id).bind(&Time::now());
    let page: Page<ShowRow> = paging.select(&app.store, UPCOMING_SHOWS, NEXT_FIRST, bind).await?;
    Ok(page.map(|show| show.compared_with(&hash)))
}

/// Read a hall with its layout file and its upcoming shows
#[utoipa::path(get, path = "/api/v1/catalog/halls/{id}", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<HallDetails>)))]
async fn get_hall(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<HallDetails>> {
    let db = &app.store.reader;
    // Read before the layout, so that an update in between makes the version stale, not the file.
    let hall = super::get(db, &staff.org.id, &id).await?;
    let file = sql!("SELECT layout, layout_hash FROM halls WHERE id = $1", id);
    let (layout, hash): (String, String) =
        file.optional(db).await?.ok_or_else(|| Error::not_found("hall"))?;
    let select =
        AssertSqlSafe(format!("SELECT * FROM {UPCOMING_SHOWS} ORDER BY {NEXT_FIRST} LIMIT $3"));
    let rows: Vec<ShowRow> = sql!(select, id, Time::now(), MAX_LISTED_SHOWS).all(db).await?;
    let shows = rows.into_iter().map(|show| show.compared_with(&hash));
    let renamed_zones = zones::own_names(&hall.zone_names);
    Ok(HallDetails { hall, layout, renamed_zones, shows: shows.collect() }.into())
}

/// Absent fields keep their value.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"if_version": 1, "name": "Studio"}))]
struct HallEdit {
    /// The version that was edited. Any other fails with `VERSION_MISMATCH`.
    if_version: u32,
    #[schema(min_length = 1, max_length = 100)]
    name: Option<String>,
    layout: Option<LayoutFile>,
    /// New zone names by present name. A `layout` that is sent with it must have the new names.
    rename_zones: Option<BTreeMap<String, String>>,
}

/// Rename a hall or its zones, or replace its layout. Its shows do not change
#[utoipa::path(put, path = "/api/v1/catalog/halls/{id}", security(("token" = ["staff:catalog"])),
    responses((status = 200, body = Data<SavedHall>)))]
async fn update_hall(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<HallEdit>,
) -> Result<Data<SavedHall>> {
    let org = &staff.org.id;
    let name = body.name.as_deref().map(valid_name).transpose()?;
    let file = match &body.layout {
        Some(file) => Some(CheckedFile::new(&app, &staff.org, file).await?),
        None => None,
    };
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, org).await?;
    let old = super::get(&mut *tx, org, &id).await?;
    if old.version != i64::from(body.if_version) {
        let message = format!("the hall has changed and is now at version {}", old.version);
        let error = Code::from(client_sdk::pb::Code::VersionMismatch).error(message);
        return Err(error.detail("version", old.version));
    }
    let name = name.unwrap_or(old.name);
    let key = unique_key(&mut tx, org, &id, &name).await?;
    let update = "UPDATE halls SET name = $2, name_key = $3, version = version + 1, updated_at = $4
        WHERE id = $1";
    sql!(update, id, name, key, Time::now()).execute(&mut *tx).await?;
    let in_file = file.as_ref().map(|file| &file.zones[..]);
    let zones = zones::edit(old.zone_names, body.rename_zones.as_ref(), in_file)?;
    let new_layout = (file.is_some() || body.rename_zones.is_some())
        && save_plan(&mut tx, &id, file.as_ref(), zones).await?;
    let hall = super::get(&mut *tx, org, &id).await?;
    let mut details = json!({"name": name, "version": hall.version, "new_layout": new_layout});
    let renamed = body.rename_zones.iter().flatten().filter(|(from, to)| from != to);
    let renamed = Vec::from_iter(renamed.map(|(from, to)| json!({"from": from, "to": to})));
    if !renamed.is_empty() {
        details["renamed_zones"] = renamed.into();
    }
    audit::record(&mut tx, staff.actor(), "hall.update", &id, details).await?;
    tx.commit().await?;
    Ok(SavedHall { hall, warnings: file.map(|file| file.warnings).unwrap_or_default() }.into())
}

/// Returns whether the hall now gives shows another plan.
async fn save_plan(
    tx: &mut Transaction,
    id: &str,
    file: Option<&CheckedFile>,
    named: Vec<Zone>,
) -> Result<bool> {
    sql!("UPDATE halls SET zone_names = $2 WHERE id = $1", id, named).execute(&mut **tx).await?;
    let update = if let Some(CheckedFile { text, capacity, zones, .. }) = file {
        let update = "UPDATE halls SET layout = $2, layout_hash = $3, capacity = $4, zones = $5
            WHERE id = $1 AND (layout_hash <> $3 OR capacity <> $4 OR zones <> $5)";
        sql!(update, id, text, layout_hash(text, &named), capacity, zones)
    } else {
        let select = sql!("SELECT layout FROM halls WHERE id = $1", id);
        let (text,): (String,) = select.one(&mut **tx).await?;
        let update = "UPDATE halls SET layout_hash = $2 WHERE id = $1 AND layout_hash <> $2";
        sql!(update, id, layout_hash(&text, &named))
    };
    Ok(update.execute(&mut **tx).await? == 1)
}

/// Delete a hall. Its shows stay on sale
#[utoipa::path(delete, path = "/api/v1/catalog/halls/{id}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Hall>)))]
async fn delete_hall(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
) -> Result<Data<Hall>> {
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    let hall = super::get(&mut *tx, &staff.org.id, &id).await?;
    sql!("DELETE FROM halls WHERE id = $1", id).execute(&mut *tx).await?;
    audit::record(&mut tx, staff.actor(), "hall.delete", &id, json!({"name": hall.name})).await?;
    tx.commit().await?;
    Ok(hall.into())
}
