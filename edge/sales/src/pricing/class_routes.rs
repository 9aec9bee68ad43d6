//! Routes for a show's fare classes.

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Data, Empty, Json, Path};
use base::version::Version;
use client_sdk::pb;
use gateway::inventory::classes::ClassAvailability;
use identity::audit;
use identity::orgs::{Staff, can};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::classes;
use crate::app::{App, Routes};
use crate::catalog::class_edit::{self, ClassEdit};
use crate::catalog::edit;
use crate::catalog::names::NamesId;
use crate::catalog::shows::{self, Show};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_own_classes)).routes(routes!(set_own_class, remove_own_class))
}

#[derive(Serialize, ToSchema)]
struct PricedClass {
    #[serde(flatten)]
    class: ClassAvailability,
    /// In minor units. Null sells the class at the ordinary fare.
    amount: Option<u32>,
    /// Changes with `amount` and `limit`. Pass it as `if_version`.
    version: Version,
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
        version: class_edit::version(&show, Some(class)),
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
    /// The zone that `limit` is for. A class without one counts the places of all zones together,
    /// and applies to those without a price of their own.
    zone: Option<String>,
    /// The `names_id` of the show that `zone` was read from.
    if_names: Option<NamesId>,
    /// The `version` of the class in `zone` that was edited. Any other fails with
    /// `VERSION_MISMATCH`.
    if_version: Option<Version>,
    /// Fails with `CONFLICT` if the class exists in `zone`.
    #[serde(default)]
    if_new: bool,
}

/// Create or change a fare class of one of the organisation's trips
#[utoipa::path(put, path = "/api/v1/operator/seat-maps/{id}/classes/{class}",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<Empty>)))]
async fn set_own_class(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path((id, name)): Path<(String, String)>,
    Json(body): Json<ClassOffer>,
) -> Result<Data<Empty>> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    let (_turn, show) = edit::take_turn(&app, &show).await?;
    let class = ClassEdit::new(&app, &show, &name).await?;
    NamesId::check(body.if_names, NamesId::from_wire(class.names_id))?;
    class_edit::version(&show, class.entry(body.zone.as_deref())).require(body.if_version)?;
    if body.if_new && class.exists_in(body.zone.as_deref()) {
        let message = "a class with this name exists; change that one, or use another name";
        return Err(Code::CONFLICT.error(message).detail("field", "class"));
    }
    if class.is_new() && body.zone.as_deref().is_none_or(str::is_empty) {
        classes::check_for_all_zones(&app, &show).await?;
    }
    let details = json!({"class": class.name, "amount": body.amount, "limit": body.limit,
        "zone": body.zone});
    class.set(body.amount, body.limit, body.zone).await?;
    record(&app, &staff, &show, "class.set", details).await
}

/// Remove a fare class in all zones. Its reservations and bookings keep their price
#[utoipa::path(delete, path = "/api/v1/operator/seat-maps/{id}/classes/{class}",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<Empty>)))]
async fn remove_own_class(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path((id, name)): Path<(String, String)>,
) -> Result<Data<Empty>> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    let (_turn, show) = edit::take_turn(&app, &show).await?;
    let class = ClassEdit::new(&app, &show, &name).await?;
    class.remove().await?;
    record(&app, &staff, &show, "class.remove", json!({"class": class.name})).await
}

async fn record(
    app: &App,
    staff: &Staff<can::Pricing>,
    show: &Show,
    action: &str,
    details: Value,
) -> Result<Data<Empty>> {
    class_edit::publish(app, show).await?;
    audit::submit(&app.store, staff.actor(), action, &show.id, details).await?;
    Ok(Empty {}.into())
}
