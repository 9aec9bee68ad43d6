//! A trip's passenger list, and finding a passenger that has no code to show.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Path, Query};
use base::store::{row, sql};
use base::time::Time;
use base::validate;
use client_sdk::ids::HoldId;
use client_sdk::{TripView, pb};
use gateway::inventory::views::{Entitlement, non_empty};
use identity::orgs::{Staff, can};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use crate::app::{App, Routes};
use crate::catalog::shows::{self, Show, ShowView};
use crate::ids::TicketId;
use crate::orders;
use crate::orders::holders::{self, Holders};
use crate::orders::ride::Ride;
use crate::pricing::Passenger;

const MAX_FOUND: usize = 100;
/// A driver gets the shop's own passengers rather than wait longer for a shard that is down.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(5);

macro_rules! live_tickets {
    ($filter:literal) => {
        concat!(
            "SELECT t.id, o.reference, t.seat, t.zone, t.passenger, t.checked_in_at, b.from_stop,
                b.to_stop, b.ride
            FROM tickets t JOIN bookings b ON b.id = t.booking_id JOIN orders o ON o.id = t.order_id
            WHERE t.state <> 'void' AND ",
            $filter
        )
    };
}

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_passengers)).routes(routes!(find_passengers))
}

#[derive(Serialize, ToSchema)]
struct PassengerList {
    show: ShowView,
    /// By boarding stop, then in the order of the seats.
    passengers: Vec<ListedPassenger>,
    /// False if the cluster could not be read. The list then lacks the places that were sold
    /// outside the shop, and the wheelchair marks.
    complete: bool,
}

#[derive(Default, Serialize, ToSchema)]
struct ListedPassenger {
    /// Null for a place that was sold outside the shop.
    ticket_id: Option<String>,
    /// Empty if unknown.
    name: String,
    /// The order's, or that of the outside seller.
    reference: Option<String>,
    seat: Option<String>,
    zone: String,
    passenger: Option<Passenger>,
    from_stop: u32,
    to_stop: u32,
    /// The seat is an accessible one, and the buyer has stated the need. Not set by a search.
    wheelchair: bool,
    checked_in_at: Option<Time>,
    /// For a split booking, in travel order. `seat` is the first seat.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_changes: Option<Vec<SeatChange>>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = PassengerSeatChange)]
struct SeatChange {
    stop: u32,
    seat: String,
}

/// List a trip's passengers by boarding stop
#[utoipa::path(get, path = "/api/v1/operator/boarding/{id}",
    security(("token" = ["staff:check_in"])),
    responses((status = 200, body = Data<PassengerList>)))]
async fn list_passengers(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Path(id): Path<String>,
) -> Result<Data<PassengerList>> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    let manifest = tokio::time::timeout(CLUSTER_TIMEOUT, Manifest::read(&app, &show)).await;
    let manifest = manifest.ok().and_then(Result::ok);
    let (rows, names) = of_show(&app, &show).await?;
    let complete = manifest.is_some();
    let passengers = manifest.unwrap_or_default().passengers(&rows, &names);
    Ok(PassengerList { show: ShowView::load(&app, &show).await?, passengers, complete }.into())
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct PassengerQuery {
    /// An order's reference, or words of a name.
    #[param(min_length = 2, max_length = 200)]
    q: String,
    /// The trip to search names on. A reference is found on any trip.
    show_id: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct FoundPassenger {
    #[serde(flatten)]
    passenger: ListedPassenger,
    title: String,
    departs_at: Option<Time>,
    time_zone: String,
}

/// Find up to 100 tickets by their order's reference, or by a passenger's name on a trip
#[utoipa::path(get, path = "/api/v1/operator/passengers", params(PassengerQuery),
    security(("token" = ["staff:check_in"])),
    responses((status = 200, body = Data<Vec<FoundPassenger>>)))]
async fn find_passengers(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Query(query): Query<PassengerQuery>,
) -> Result<Data<Vec<FoundPassenger>>> {
    let typed = validate::line("q", &query.q, 2..=200)?;
    let mut found = by_reference(&app, &staff.org.id, &typed).await?;
    if let Some(id) = query.show_id.filter(|_| found.is_empty()) {
        let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
        let (mut rows, names) = of_show(&app, &show).await?;
        let matching = BTreeSet::from_iter(names.matching(&typed));
        rows.retain(|row| matching.contains(&row.id));
        found = results(rows, &names);
    }
    Ok(found.into())
}

async fn by_reference(app: &App, org: &str, typed: &str) -> Result<Vec<FoundPassenger>> {
    let order = match orders::by_reference(&app.store, typed).await {
        Err(error) if error.status() == 404 => return Ok(Vec::new()),
        order => order?,
    };
    let select = sql!(live_tickets!("t.order_id = $1 AND t.tenant_id = $2"), order, org);
    Ok(results(select.all(&app.store.reader).await?, &holders::of_order(&app.store, order).await?))
}

fn results(mut rows: Vec<Row>, names: &Holders) -> Vec<FoundPassenger> {
    rows.sort_by_key(|row| (row.ride.starts_at, row.id));
    Vec::from_iter(rows.into_iter().take(MAX_FOUND).map(|row| FoundPassenger {
        passenger: row.listed(names),
        title: row.ride.title,
        departs_at: row.ride.origin.time,
        time_zone: row.ride.origin.time_zone,
    }))
}

/// Leaves out the tickets of an earlier trip with the same id.
async fn of_show(app: &App, show: &Show) -> Result<(Vec<Row>, Holders)> {
    let mut rows: Vec<Row> =
        sql!(live_tickets!("t.show_id = $1"), show.id).all(&app.store.reader).await?;
    rows.retain(|row| row.ride.is_on(show.terms.incarnation));
    Ok((rows, holders::of_show(&app.store, &show.id).await?))
}

/// A ticket that is not void, with its booking.
struct Row {
    id: TicketId,
    reference: String,
    seat: Option<String>,
    zone: String,
    passenger: Passenger,
    checked_in_at: Option<Time>,
    from_stop: u32,
    to_stop: u32,
    ride: Ride,
}
row!(Row: id, reference, seat, zone, passenger, checked_in_at, from_stop, to_stop, ride);

impl Row {
    fn listed(&self, names: &Holders) -> ListedPassenger {
        ListedPassenger {
            ticket_id: Some(self.id.to_string()),
            name: names.get(self.id).to_owned(),
            reference: Some(self.reference.clone()),
            seat: self.seat.clone(),
            zone: self.zone.clone(),
            passenger: Some(self.passenger),
            from_stop: self.from_stop,
            to_stop: self.to_stop,
            wheelchair: false,
            checked_in_at: self.checked_in_at,
            seat_changes: None,
        }
    }
}

/// Where the passenger with this position in the party moves.
fn seat_changes(later: &[pb::GetHoldResponse], position: usize) -> Vec<SeatChange> {
    let change = |segment: &pb::GetHoldResponse| {
        Some(SeatChange { stop: segment.legs?.from, seat: segment.seats.get(position)?.clone() })
    };
    later.iter().filter_map(change).collect()
}

/// The cluster's side of a trip.
#[derive(Default)]
struct Manifest {
    /// By name, with their position in the layout.
    seats: HashMap<String, (usize, pb::SeatInfo)>,
    /// The entitlements that each booking has stated.
    stated: BTreeMap<HoldId, u32>,
    /// The bookings of other sellers, and those that were transferred away from the shop.
    outside: Vec<pb::GetHoldResponse>,
    /// The later segments of split bookings, by booking and in travel order.
    segments: BTreeMap<HoldId, Vec<pb::GetHoldResponse>>,
}

impl Manifest {
    #[base::boxed]
    async fn read(app: &App, show: &Show) -> Result<Self> {
        let id = &show.trip_id;
        let (_, mut holds) = app.cluster.trip_with_holds(id).await?;
        holds.sort_by_key(|hold| hold.legs.unwrap_or_default().from);
        let trip = app.cluster.call(id, |client| client.trip(id, TripView::with_seats())).await?;
        if !show.terms.describe(&trip) {
            return Err(Error::not_found("trip"));
        }
        let select = "SELECT COALESCE(hold_id, id), id, user_id FROM bookings
            WHERE show_id = $1 AND payment_id IS NOT NULL";
        let own: Vec<(String, String, String)> =
            sql!(select, show.id).all(&app.store.reader).await?;
        let own: HashMap<_, _> = own.iter().map(|(hold, id, buyer)| (hold, (id, buyer))).collect();
        let seats = trip.seats.into_iter().enumerate().map(|seat| (seat.1.name.clone(), seat));
        let mut manifest = Self { seats: seats.collect(), ..Self::default() };
        for hold in holds.into_iter().filter(|hold| hold.state() == pb::HoldState::Confirmed) {
            if let Ok(first) = HoldId::from_slice(&hold.split_of) {
                manifest.segments.entry(first).or_default().push(hold);
                continue;
            }
            let booking = own.get(&HoldId::from_slice(&hold.hold_id)?.to_string());
            if let Some((id, _)) = booking {
                manifest.stated.insert(id.parse()?, hold.entitlements);
            }
            if booking.is_none_or(|(_, buyer)| **buyer != hold.buyer_id) {
                manifest.outside.push(hold);
            }
        }
        Ok(manifest)
    }

    fn passengers(&self, rows: &[Row], names: &Holders) -> Vec<ListedPassenger> {
        let own = rows.iter().map(|row| {
            let stated = self.stated.get(&row.id.booking).copied().unwrap_or(0);
            ListedPassenger {
                wheelchair: self.is_wheelchair(row.seat.as_ref(), stated),
                ..row.listed(names)
            }
        });
        let mut all = Vec::from_iter(own.chain(self.outside.iter().flat_map(|it| self.places(it))));
        all.sort_by_cached_key(|it| {
            let position = self.seat(it.seat.as_ref()).map_or(usize::MAX, |seat| seat.0);
            (it.from_stop, position, it.name.to_lowercase(), it.ticket_id.clone())
        });
        all
    }

    fn places(&self, hold: &pb::GetHoldResponse) -> Vec<ListedPassenger> {
        let legs = hold.legs.unwrap_or_default();
        let later = HoldId::from_slice(&hold.hold_id).ok().and_then(|id| self.segments.get(&id));
        let last = later.and_then(|later| later.last()).unwrap_or(hold);
        let count = hold.seats.len().max(hold.quantity as usize);
        let seats = (0..count).map(|at| (at, hold.seats.get(at)));
        Vec::from_iter(seats.map(|(at, seat)| ListedPassenger {
            reference: non_empty(&hold.reference),
            seat: seat.cloned(),
            zone: self.seat(seat).map_or(&hold.zone, |seat| &seat.1.zone).clone(),
            from_stop: legs.from,
            to_stop: last.legs.unwrap_or_default().to,
            seat_changes: later.map(|later| seat_changes(later, at)),
            wheelchair: self.is_wheelchair(seat, hold.entitlements),
            ..ListedPassenger::default()
        }))
    }

    fn seat(&self, name: Option<&String>) -> Option<&(usize, pb::SeatInfo)> {
        self.seats.get(name?)
    }

    fn is_wheelchair(&self, seat: Option<&String>, stated: u32) -> bool {
        let needed = stated & Entitlement::to_wire(&[Entitlement::Accessible]);
        self.seat(seat).is_some_and(|(_, seat)| seat.attributes & needed != 0)
    }
}
