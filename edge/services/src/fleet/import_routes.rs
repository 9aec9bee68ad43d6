//! Routes that upload a GTFS feed, preview its difference to what is on sale, and apply it.

use axum::extract::State;
use axum::http::StatusCode;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Json, Page, Paging, Path, Query};
use base::jobs::Payload as _;
use base::store::{created, sql};
use base::time::Time;
use base::{ids, validate};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use identity::audit;
use identity::orgs::plans;
use identity::orgs::{self, Member, Org, Permission, Staff, can};
use sales::catalog::time_zones;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::import_rules::Rules;
use super::importer::RunImport;
use super::imports::{self, Difference, FeedSummary, Import, ImportSettings, ImportState};
use super::timetables;
use crate::app::{App, Routes};

pub(super) const MAX_UPLOAD_BYTES: usize = 32 << 20;
/// An organisation's older uploads are deleted.
const MAX_KEPT: u32 = 10;
/// As the `time_zone` of an upload, ends the replacement of the agencies' zones.
const AGENCY_ZONES: &str = "agency";

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_imports, upload_timetable))
        .routes(routes!(get_import))
        .routes(routes!(preview_import))
        .routes(routes!(apply_import))
}

/// List uploaded timetables, newest first
#[utoipa::path(get, path = "/api/v1/operator/imports", security(("token" = ["staff:catalog"])),
    params(Paging), responses((status = 200, body = Page<Import>)))]
async fn list_imports(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Query(paging): Query<Paging>,
) -> Result<Page<Import>> {
    let source = "imports WHERE tenant_id = $1";
    paging.select(&app.store, source, "id DESC", |statement| statement.bind(&staff.org.id)).await
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct UploadQuery {
    /// Uploads with the same name are versions of one timetable.
    #[param(pattern = "^[a-z0-9-]{1,20}$", default = "main")]
    name: Option<String>,
    /// Replaces the time zones of the feed's agencies. The timetable keeps it for later uploads,
    /// until one passes another zone or `agency`.
    time_zone: Option<String>,
}

/// A GTFS feed as a zip archive.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
struct GtfsArchive(#[allow(dead_code, reason = "it only describes the body")] Vec<u8>);

/// Upload a GTFS feed. This reads it and changes no trip
#[utoipa::path(post, path = "/api/v1/operator/imports", security(("token" = ["staff:catalog"])),
    params(UploadQuery),
    request_body(content = inline(GtfsArchive), content_type = "application/octet-stream"),
    responses((status = 201, body = Data<Import>)))]
async fn upload_timetable(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Query(query): Query<UploadQuery>,
    body: Bytes,
) -> Result<Created<Import>> {
    let org = &staff.org.id;
    let name = query.name.unwrap_or_else(|| "main".into());
    let allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    if !(1..=20).contains(&name.len()) || !name.bytes().all(allowed) {
        return Err(Error::invalid("name", "must be 1 to 20 lowercase letters, digits or hyphens"));
    }
    let time_zone = match query.time_zone {
        Some(zone) if zone == AGENCY_ZONES => None,
        Some(zone) => Some(zone),
        None => timetables::find(&app.store, org, &name).await?.and_then(|it| it.time_zone),
    };
    let feed = imports::read(body.to_vec(), String::new(), time_zone.as_deref()).await?;
    let id = ids::new();
    let summary = FeedSummary::new(&feed)?;
    let archive = STANDARD.encode(&body);
    drop(feed);
    let prune = "DELETE FROM imports WHERE tenant_id = $1 AND state <> 'applying'
        AND id NOT IN (SELECT id FROM imports WHERE tenant_id = $1 ORDER BY id DESC LIMIT $2)";
    let insert = "INSERT INTO imports (id, tenant_id, name, time_zone, state, feed, created_at)
        VALUES ($1, $2, $3, $4, 'uploaded', $5, $6) RETURNING *";
    let store_file =
        "INSERT INTO import_files (import_id, tenant_id, archive_base64) VALUES ($1, $2, $3)";
    let mut tx = app.store.begin().await?;
    created::once(&mut tx, org, &id).await?;
    let insert = sql!(insert, id, org, name, time_zone, summary, Time::now());
    let import = insert.one(&mut *tx).await?;
    sql!(store_file, id, org, archive).execute(&mut *tx).await?;
    sql!(prune, org, MAX_KEPT).execute(&mut *tx).await?;
    let details = json!({"name": name, "sha256": ids::hash(&body)});
    audit::record(&mut tx, staff.actor(), "timetable.upload", &id, details).await?;
    tx.commit().await?;
    Ok(Created(import))
}

#[derive(Serialize, ToSchema)]
#[schema(as = TimetableImportDetails)]
struct ImportDetails {
    #[serde(flatten)]
    import: Import,
    /// The settings that the timetable has kept, unless this upload is previewed with its own. A
    /// preview without `fleet` gets their rules.
    timetable_settings: Option<ImportSettings>,
}

/// Read an upload, with the result of its preview or import
#[utoipa::path(get, path = "/api/v1/operator/imports/{id}", security(("token" = ["staff:catalog"])),
    responses((status = 200, body = Data<ImportDetails>)))]
async fn get_import(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
) -> Result<Data<ImportDetails>> {
    let import = imports::get(&app.store.reader, &staff.org.id, &id).await?;
    let timetable_settings = timetables::inherited(&app.store, &import).await?;
    Ok(ImportDetails { import, timetable_settings }.into())
}

fn check_days(org: &Org, feed: &FeedSummary, settings: &ImportSettings) -> Result<()> {
    let days = validate::number("days", settings.days, 1..=366)?;
    let first = feed.first_day.0;
    let last = feed.last_day.0;
    // An expired feed must not cancel everything.
    if settings.from.0 > last || gtfs::add_days(settings.from.0, days.into()) <= first {
        return Err(Error::invalid("from", format!("the feed runs from {first} to {last}")));
    }
    let zone = time_zones::parse("time_zone", &org.time_zone)?;
    if settings.shift_to.unwrap_or(settings.from).0
        < zone.to_datetime(Time::now().timestamp()).date()
    {
        let field = if settings.shift_to.is_some() { "shift_to" } else { "from" };
        return Err(Error::invalid(field, "the first day on sale must not be in the past"));
    }
    Ok(())
}

/// Staff without the permission `pricing` keep the prices of the timetable, or those with which
/// this upload was previewed.
async fn check_prices(
    app: &App,
    staff: &Member,
    import: &Import,
    settings: &ImportSettings,
) -> Result<()> {
    if staff.may(Permission::Pricing) {
        return Ok(());
    }
    let timetable = timetables::find(&app.store, &import.tenant_id, &import.name).await?;
    let mut known = timetable.iter().map(|it| &it.settings).chain(&import.settings);
    if known.any(|known| settings.has_prices_of(known, &staff.org)) {
        return Ok(());
    }
    let action = "a price that this timetable does not have yet";
    Err(staff.refusal(action, Permission::Pricing).detail("field", "prices"))
}

/// Compare some days of an upload with the trips on sale, in the background
#[utoipa::path(post, path = "/api/v1/operator/imports/{id}/preview",
    security(("token" = ["staff:catalog"])), responses((status = 202, body = Data<Import>)))]
async fn preview_import(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(mut settings): Json<ImportSettings>,
) -> Result<(StatusCode, Data<Import>)> {
    let db = &app.store.reader;
    let org = &staff.org;
    let import = imports::get(db, &org.id, &id).await?;
    if settings.fleet.is_none() {
        let inherited = timetables::inherited(&app.store, &import).await?;
        settings.fleet =
            inherited.as_ref().or(import.settings.as_ref()).and_then(|it| it.fleet.clone());
    }
    // Stored, so that the amounts keep their meaning if the organisation's currency changes.
    settings.currency.get_or_insert_with(|| org.currency.clone());
    Rules::load(&app, org, &settings).await?;
    check_prices(&app, &staff, &import, &settings).await?;
    check_days(org, &import.feed, &settings)?;
    // The new run number discards the result of a preview that is under way.
    let update = "UPDATE imports SET state = 'previewing', settings = $2, difference = NULL,
            error = NULL, forced = 0, run = run + 1
        WHERE id = $1 AND state <> 'applying' RETURNING *";
    let mut tx = app.store.begin().await?;
    let import: Import = sql!(update, id, settings).optional(&mut *tx).await?.ok_or_else(busy)?;
    timetables::save(&mut tx, &import).await?;
    RunImport(id).job(&org.id).unique().enqueue(&mut tx).await?;
    app.store.commit_jobs(tx).await?;
    Ok((StatusCode::ACCEPTED, import.into()))
}

fn busy() -> Error {
    Code::CONFLICT.error("this timetable is being applied; wait until that has finished")
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ApplyImportRequest {
    /// Also makes the changes that take places from bookings or allocations. Those bookings are
    /// kept as displaced, also on a trip that has vanished.
    #[serde(default)]
    force: bool,
    /// The `plan_id` of the preview that was reviewed. Refused if another one has replaced it.
    plan_id: Option<String>,
}

/// Apply a previewed upload, in the background
#[utoipa::path(post, path = "/api/v1/operator/imports/{id}/apply",
    security(("token" = ["staff:catalog"])), responses((status = 202, body = Data<Import>)))]
async fn apply_import(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ApplyImportRequest>,
) -> Result<(StatusCode, Data<Import>)> {
    let org = &staff.org;
    let import = imports::get(&app.store.reader, &org.id, &id).await?;
    let not_previewed = || Code::CONFLICT.error("preview the upload first");
    let difference = import.difference.filter(|_| import.state == ImportState::Previewed);
    let Difference { counts, plan_id, .. } = difference.ok_or_else(not_previewed)?;
    if body.plan_id.is_some_and(|reviewed| reviewed != plan_id) {
        return Err(Code::CONFLICT.error("the upload was previewed again; review the new preview"));
    }
    plans::check_trips(&app, org, counts.get("new").map_or(0, |&new| new as usize)).await?;
    let running = "SELECT COUNT(*) FROM imports
        WHERE tenant_id = $1 AND name = $2 AND state = 'applying'";
    let update = "UPDATE imports SET state = 'applying', forced = $3
        WHERE id = $1 AND run = $2 AND state = 'previewed' RETURNING *";
    // Their differences refer to the trips as they were before this import.
    let outdate = "UPDATE imports SET state = 'uploaded', difference = NULL, run = run + 1
        WHERE tenant_id = $1 AND name = $2 AND state IN ('previewing', 'previewed')";
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &org.id).await?;
    if sql!(running, org.id, import.name).count(&mut *tx).await? > 0 {
        return Err(busy());
    }
    let update = sql!(update, id, import.run, u32::from(body.force));
    let applying: Import = update.optional(&mut *tx).await?.ok_or_else(not_previewed)?;
    sql!(outdate, org.id, import.name).execute(&mut *tx).await?;
    timetables::save(&mut tx, &applying).await?;
    let details = json!({"settings": applying.settings, "counts": counts, "force": body.force});
    audit::record(&mut tx, staff.actor(), "timetable.apply", &id, details).await?;
    RunImport(id).job(&org.id).unique().enqueue(&mut tx).await?;
    app.store.commit_jobs(tx).await?;
    Ok((StatusCode::ACCEPTED, applying.into()))
}
