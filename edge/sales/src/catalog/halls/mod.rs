//! Halls: layout files that an organisation saves for its shows. A show gets a copy of the layout,
//! so a later change of the hall does not affect it.

mod routes;
mod zones;

use std::collections::{BTreeMap, HashMap};

use base::error::{Error, Result};
use base::service::Upload;
use base::store::{Executor, row, sql};
use base::time::Time;
use client_sdk::layout::{Layout, LayoutDocument};
use client_sdk::pb;
use identity::orgs::Org;
use identity::orgs::plans::{self, Resource};
use serde::Serialize;
use utoipa::ToSchema;

use self::zones::Zone;
use crate::app::{App, Service};

pub(crate) const SERVICE: Service = Service {
    routes: routes::routes,
    uploads: &[layout_upload("/api/v1/catalog/halls"), layout_upload("/api/v1/catalog/halls/{id}")],
    counts: &[("halls", |store, org| Box::pin(count(&store.reader, org)))],
    audit_labels: &["SELECT name, 0 FROM halls WHERE id = $1 AND tenant_id = $2"],
    ..Service::NONE
};

/// The seat list of an arena exceeds the usual limit on a request's body.
pub(super) const fn layout_upload(route: &'static str) -> Upload {
    Upload { route, max_bytes: 8 << 20, permission: "catalog" }
}

#[derive(Serialize, ToSchema)]
struct Hall {
    id: String,
    name: String,
    /// Increases with every update.
    version: i64,
    /// Seats and standing places.
    capacity: i64,
    zones: Vec<String>,
    #[serde(skip)]
    zone_names: Vec<Zone>,
    updated_at: Time,
}
row!(Hall: id, name, version, capacity, zones, zone_names, updated_at);

impl Hall {
    /// The stored `zones` are those of the file.
    fn apply_zone_names(&mut self) {
        self.zone_names = zones::of_file(&self.zones, &self.zone_names);
        self.zones = self.zone_names.iter().map(|zone| zone.name.clone()).collect();
    }
}

/// The halls of the organisation `$1`, without their layouts.
const HALLS: &str = "(SELECT id, name, name_key, version, capacity, zones, zone_names, updated_at
    FROM halls WHERE tenant_id = $1) AS halls";

async fn get(db: impl Executor, org: &str, id: &str) -> Result<Hall> {
    let select = sqlx::AssertSqlSafe(format!("SELECT * FROM {HALLS} WHERE id = $2"));
    let found: Option<Hall> = sql!(select, org, id).optional(db).await?;
    let mut hall = found.ok_or_else(|| Error::not_found("hall"))?;
    hall.apply_zone_names();
    Ok(hall)
}

async fn count(db: impl Executor, org: &str) -> Result<i64> {
    sql!("SELECT COUNT(*) FROM halls WHERE tenant_id = $1", org).count(db).await
}

/// Describes a hall's layout as it was when it was read.
pub struct Source {
    hall: String,
    layout_hash: String,
    zones: Vec<Zone>,
    /// The seats of its largest table or other unit; 0 without units.
    pub largest_unit: u32,
}

impl Source {
    /// Adds the rule that sells units whole, if the hall has any.
    pub fn sale_rules(&self, base: pb::SaleRules) -> Result<pb::SaleRules> {
        let seats = self.largest_unit;
        let limit = base.max_seats_per_buyer;
        if limit != 0 && seats > limit {
            let reason = format!(
                "a table of {seats} seats is sold whole, but the event allows {limit} tickets per \
                buyer; raise that limit first"
            );
            return Err(Error::invalid("hall_id", reason));
        }
        Ok(pb::SaleRules { whole_units: base.whole_units || seats > 0, ..base })
    }

    /// Whether the show has any version of this hall's layout; `None` if it has no hall.
    pub async fn is_hall_of(&self, app: &App, show: &str) -> Result<Option<bool>> {
        let select = sql!("SELECT hall_id FROM shows WHERE id = $1 AND hall_id IS NOT NULL", show);
        Ok(select.optional::<(String,)>(&app.store.reader).await?.map(|(hall,)| hall == self.hall))
    }

    /// The new names of the zones that this hall has renamed since the show got its plan.
    #[base::boxed]
    pub async fn renamed_zones(
        &self,
        app: &App,
        show: &str,
        trip: &pb::GetTripResponse,
        layout: &Layout,
    ) -> Result<BTreeMap<String, String>> {
        let select = "SELECT hall_zones FROM shows WHERE id = $1 AND hall_id = $2";
        let found: Option<CopiedZones> =
            sql!(select, show, self.hall).optional(&app.store.reader).await?;
        let renamed = |CopiedZones { hall_zones }| {
            zones::renamed_since(&trip.zones, hall_zones, &self.zones, layout)
        };
        Ok(found.map(renamed).unwrap_or_default())
    }

    /// Records that the show has this layout.
    pub async fn assign(&self, app: &App, show: &str) -> Result<()> {
        let update = "UPDATE shows SET hall_id = $2, hall_layout_hash = $3, hall_zones = $4
            WHERE id = $1";
        let update = sql!(update, show, self.hall, self.layout_hash, self.zones);
        update.execute(&app.store.writer).await.map(drop)
    }
}

struct CopiedZones {
    hall_zones: Option<Vec<Zone>>,
}
row!(CopiedZones: hall_zones);

/// The layout of the hall that a request names as `hall_id`, within the limits of the plan.
#[base::boxed]
pub async fn layout(app: &App, org: &Org, id: &str) -> Result<(LayoutDocument, Source)> {
    let select = "SELECT layout, layout_hash, capacity, zones, zone_names FROM halls
        WHERE tenant_id = $1 AND id = $2";
    let found: Option<StoredFile> = sql!(select, org.id, id).optional(&app.store.reader).await?;
    let StoredFile { layout, layout_hash, capacity, zones, zone_names } =
        found.ok_or_else(|| Error::invalid("hall_id", "hall not found"))?;
    plans::check(app, org, Resource::Places, capacity)?;
    let named = zones::of_file(&zones, &zone_names);
    let parse = move || LayoutDocument::parse_stored(&layout, capacity.cast_unsigned(), &zones);
    let parsed = tokio::task::spawn_blocking(parse).await.map_err(Error::internal)?;
    let mut file = parsed.map_err(|error| Error::invalid("layout", &error))?;
    let mut names = zones::own_names(&named);
    for zone in &mut file.layout.zones {
        if let Some(name) = names.remove(&zone.name) {
            zone.name = name;
        }
    }
    // The cluster ranks a plan by its stage. A file without positions cannot have one.
    let has_positions = file.geometry.as_ref().is_some_and(|geometry| !geometry.x.is_empty());
    if !has_positions && file.layout.seats().all(|seat| seat.rank() == 0) {
        file.layout.rank_from_front();
    }
    let largest_unit = largest_unit(&file.to_wire());
    Ok((file, Source { hall: id.to_owned(), layout_hash, zones: named, largest_unit }))
}

struct StoredFile {
    layout: String,
    layout_hash: String,
    capacity: i64,
    zones: Vec<String>,
    zone_names: Vec<Zone>,
}
row!(StoredFile: layout, layout_hash, capacity, zones, zone_names);

/// The capacity and the zones that are stored beside a hall's file.
fn summary(layout: &Layout) -> (i64, Vec<String>) {
    let capacity = layout.seat_count() as i64 + layout.general_admission_capacity().cast_signed();
    (capacity, layout.zones.iter().map(|zone| zone.name.clone()).collect())
}

fn largest_unit(layout: &pb::Layout) -> u32 {
    let mut sizes = HashMap::new();
    for place in layout.rows.iter().flat_map(|row| &row.places).filter(|place| place.unit != 0) {
        *sizes.entry(place.unit).or_insert(0) += 1;
    }
    sizes.into_values().max().unwrap_or(0)
}
