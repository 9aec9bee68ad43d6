//! Routes that move a trip's passengers to other trips. Their tickets follow the change feed.

use std::collections::{BTreeMap, HashMap};

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, Json, Path};
use base::ids;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb;
use identity::audit;
use identity::orgs::{Member, Staff, can};
use sales::catalog::edit;
use sales::catalog::shows::{self, Show};
use sales::catalog::zone_moves::ZoneRefund;
use sales::orders::reads;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::named_in;
use super::trip_routes::own;
use crate::app::{App, Routes};

/// The cluster's limit.
const MAX_TARGETS: usize = 16;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(rebook_passengers)).routes(routes!(preview_rebooking))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct RebookingRequest {
    /// The ids of your trips that take the passengers. A preview without any suggests some.
    #[serde(default)]
    #[schema(max_items = 16)]
    to: Vec<String>,
    /// Moves every booking whose ride is not over, and not only those without a place.
    #[serde(default)]
    all: bool,
    /// The `plan_id` of a preview. The rebooking is refused if it would have other effects.
    plan_id: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct RebookingPlan {
    /// Pass that of a preview with the rebooking to apply exactly this plan.
    plan_id: String,
    /// The bookings that move or are left, oldest first, whichever interface sold them.
    bookings: Vec<RebookedParty>,
    /// Without `to`: your next trips that serve these rides, earliest first.
    suggestions: Vec<RebookingSuggestion>,
    /// This many bookings were not looked at. Repeat the request for them.
    remaining: u32,
}

#[derive(Serialize, ToSchema)]
struct RebookedParty {
    /// Null if it was sold outside the shop.
    order_reference: Option<String>,
    quantity: u32,
    /// The stops between which it has still to travel.
    origin: String,
    destination: String,
    /// Why it stays on its trip. Null if it moves.
    left: Option<NotRebookedReason>,
    /// The id of the trip that it moves to.
    to: Option<String>,
    /// The zones of its new places that were not sold to it.
    other_zones: Vec<String>,
    /// In a preview: present if a booking of the shop travels in another zone afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    refund: Option<ZoneRefund>,
    departs_at: Option<Time>,
    /// Its new arrival minus the one that was planned. Null if either is unknown.
    later_by_minutes: Option<i64>,
    /// The new ride no longer connects with another trip of its journey.
    misses_connection: bool,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum NotRebookedReason {
    NotServed,
    NoRoom,
    /// Its payment is in progress.
    NotConfirmed,
    TryAgain,
}

#[derive(Serialize, ToSchema)]
struct RebookingSuggestion {
    id: String,
    title: String,
    origin: String,
    destination: String,
    departs_at: Option<Time>,
}

impl RebookedParty {
    /// `references` has those of the shop's orders, by hold.
    fn new(moved: pb::Rebooking, references: &HashMap<String, String>) -> Result<Self> {
        let left = match moved.left() {
            pb::LeftReason::Unspecified => None,
            pb::LeftReason::NotServed => Some(NotRebookedReason::NotServed),
            pb::LeftReason::NoRoom => Some(NotRebookedReason::NoRoom),
            pb::LeftReason::NotConfirmed => Some(NotRebookedReason::NotConfirmed),
            pb::LeftReason::TryAgain => Some(NotRebookedReason::TryAgain),
        };
        let hold = HoldId::from_slice(&moved.hold_id)?.to_string();
        Ok(Self {
            order_reference: references.get(&hold).cloned(),
            quantity: moved.quantity,
            origin: moved.from_stop,
            destination: moved.to_stop,
            to: left.is_none().then(|| shows::id_of(&moved.to_trip_id)),
            left,
            other_zones: moved.other_zones,
            refund: None,
            departs_at: Time::from_wire(moved.departure_ms),
            later_by_minutes: moved.later_by_ms.map(|ms| ms / 60_000),
            misses_connection: !moved.missed_trip_ids.is_empty(),
        })
    }
}

/// Tickets can be issued only for such a trip.
fn has_same_seller(from: &Show, to: &Show) -> bool {
    to.tenant_id == from.tenant_id && to.terms.currency == from.terms.currency
}

impl RebookingRequest {
    async fn to_wire(&self, app: &App, staff: &Member, from: &Show) -> Result<pb::RebookRequest> {
        if self.to.len() > MAX_TARGETS {
            return Err(Error::invalid("to", format!("must list at most {MAX_TARGETS} trips")));
        }
        let mut to_trip_ids = Vec::new();
        for id in &self.to {
            let target = named_in("to", own(app, staff, id).await)?;
            if target.id == from.id || !has_same_seller(from, &target) {
                return Err(Error::invalid("to", "must list other trips in the same currency"));
            }
            // This fails if the id stands for another trip by now.
            edit::live_trip(app, &target).await?;
            to_trip_ids.push(target.trip_id.to_string());
        }
        let trip_id = from.trip_id.to_string();
        Ok(pb::RebookRequest { trip_id, to_trip_ids, all: self.all, ..Default::default() })
    }
}

/// Covers all that the plan tells staff. It names no seats, so a sale of other seats keeps it.
fn plan_id(bookings: &[pb::Rebooking]) -> String {
    let outcomes = bookings.iter().map(|it| {
        let party = (hex::encode(&it.hold_id), it.quantity, &it.from_stop, &it.to_stop);
        let ride = (&it.to_trip_id, it.departure_ms, it.later_by_ms, &it.missed_trip_ids);
        json!([party, it.left, ride, it.other_zones]).to_string()
    });
    format!("{:.16}", ids::hash(outcomes.collect::<String>()))
}

#[base::boxed]
async fn send(app: &App, from: &Show, request: pb::RebookRequest) -> Result<pb::RebookResponse> {
    let mut trips = vec![from.trip_id.clone()];
    for trip in &request.to_trip_ids {
        trips.push(trip.parse()?);
    }
    app.cluster.call_on_all(&trips, |client| client.rebook(request)).await
}

/// The cluster takes no plan id, so bookings can still change after `plan` was made. Each target is
/// therefore sent its bookings by id: no other booking moves, and none moves to another trip.
#[base::boxed]
async fn send_as_previewed(
    app: &App,
    from: &Show,
    mut plan: pb::RebookResponse,
) -> Result<pb::RebookResponse> {
    let mut by_target = BTreeMap::<String, Vec<_>>::new();
    for moved in plan.bookings.iter().filter(|it| it.left() == pb::LeftReason::Unspecified) {
        by_target.entry(moved.to_trip_id.clone()).or_default().push(moved.hold_id.clone());
    }
    let mut results = HashMap::new();
    for (target, hold_ids) in by_target {
        let trip_id = from.trip_id.to_string();
        let to_trip_ids = vec![target];
        let request = pb::RebookRequest { trip_id, to_trip_ids, hold_ids, ..Default::default() };
        let reply = send(app, from, request).await?;
        results.extend(reply.bookings.into_iter().map(|it| (it.hold_id.clone(), it)));
    }
    // The cluster skips a booking that has ended meanwhile.
    let outcome = |planned: pb::Rebooking| match planned.left() {
        pb::LeftReason::Unspecified => results.remove(&planned.hold_id),
        _ => Some(planned),
    };
    plan.bookings = plan.bookings.into_iter().filter_map(outcome).collect();
    Ok(plan)
}

/// Fails unless the present plan is the one that was previewed.
async fn confirmed_plan(
    app: &App,
    from: &Show,
    request: &pb::RebookRequest,
    previewed: &str,
) -> Result<pb::RebookResponse> {
    let plan = send(app, from, pb::RebookRequest { dry_run: true, ..request.clone() }).await?;
    if plan_id(&plan.bookings) != previewed {
        let message = "the bookings or the free places have changed; preview the rebooking again";
        return Err(Code::from(pb::Code::VersionMismatch).error(message));
    }
    Ok(plan)
}

async fn describe(app: &App, from: &Show, reply: pb::RebookResponse) -> Result<RebookingPlan> {
    let plan_id = plan_id(&reply.bookings);
    let references = reads::references_by_hold(&app.store, &from.id).await?;
    let bookings = reply.bookings.into_iter().map(|moved| RebookedParty::new(moved, &references));
    let bookings = bookings.collect::<Result<_>>()?;
    let mut suggestions = Vec::new();
    for departure in reply.suggestions {
        let show = shows::find(&app.store, &shows::id_of(&departure.trip_id)).await?;
        if let Some(show) = show.filter(|show| has_same_seller(from, show)) {
            suggestions.push(RebookingSuggestion {
                id: show.id,
                title: show.title,
                origin: departure.from_stop,
                destination: departure.to_stop,
                departs_at: Time::from_wire(departure.departure_ms),
            });
        }
    }
    Ok(RebookingPlan { plan_id, bookings, suggestions, remaining: reply.remaining })
}

/// Move a trip's passengers to other trips at no charge, and notify them
///
/// After any failure, each booking has moved completely or not at all. Repeat the request, with the
/// `plan_id` of a new preview if it had one.
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/rebook",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<RebookingPlan>)))]
async fn rebook_passengers(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<RebookingRequest>,
) -> Result<Data<RebookingPlan>> {
    let show = own(&app, &staff, &id).await?;
    if body.to.is_empty() {
        return Err(Error::invalid("to", "must list at least one trip; the preview suggests some"));
    }
    let request = body.to_wire(&app, &staff, &show).await?;
    let mut plan = None;
    if let Some(previewed) = &body.plan_id {
        plan = Some(confirmed_plan(&app, &show, &request, previewed).await?);
    }
    // Recorded first, because a call that fails can still have moved passengers.
    let details = json!({"to": body.to, "all": body.all});
    audit::submit(&app.store, staff.actor(), "show.rebook", &id, details).await?;
    let reply = match plan {
        Some(plan) => send_as_previewed(&app, &show, plan).await?,
        None => send(&app, &show, request).await?,
    };
    Ok(describe(&app, &show, reply).await?.into())
}

/// Preview who would move to which trip, or suggest trips (dry run)
#[utoipa::path(post, path = "/api/v1/catalog/trips/{id}/rebook/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<RebookingPlan>)))]
async fn preview_rebooking(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<RebookingRequest>,
) -> Result<Data<RebookingPlan>> {
    let show = own(&app, &staff, &id).await?;
    let request = pb::RebookRequest { dry_run: true, ..body.to_wire(&app, &staff, &show).await? };
    let reply = send(&app, &show, request).await?;
    let mut refunds = Vec::new();
    for moved in &reply.bookings {
        refunds.push(ZoneRefund::of_rebooking(&app, &show, moved).await?);
    }
    let mut plan = describe(&app, &show, reply).await?;
    for (party, refund) in plan.bookings.iter_mut().zip(refunds) {
        party.refund = refund;
    }
    Ok(plan.into())
}
