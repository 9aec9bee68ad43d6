//! A trip's passenger list, and finding a passenger that has no code to show.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, LongPaging, Page, Paging, Path, Query};
use base::store::{Statement, row, sql};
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
use crate::catalog::seat_labels::SeatLabels;
use crate::catalog::show_view::ShowView;
use crate::catalog::shows::{self, Show};
use crate::ids::TicketId;
use crate::orders;
use crate::orders::disruption::{self, Stretch};
use crate::orders::holders::{self, Holders};
use crate::orders::ride::Ride;
use crate::orders::split::{self, SeatChange, TicketSeatChange};
use crate::pricing::Passenger;

/// A driver gets the shop's own passengers rather than wait longer for a shard that is down.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(5);

/// The statements for the tickets and for their bookings' rides. A ride has the labels of all its
/// seats, so it is read only once.
macro_rules! live_tickets {
    ($filter:literal) => {
        [concat!(
            "SELECT t.id, o.reference, t.seat, t.zone, t.passenger, t.checked_in_at, b.from_stop,
                b.to_stop, b.seat_changes,
                CASE WHEN b.seat_changes = '[]' THEN '[]' ELSE b.seats END AS first_seats
            FROM tickets t JOIN bookings b ON b.id = t.booking_id JOIN orders o ON o.id = t.order_id
            WHERE t.state <> 'void' AND ",
            $filter
        ), concat!(
            "SELECT id, ride FROM bookings WHERE id IN (SELECT booking_id FROM tickets t WHERE ",
            $filter,
            ")"
        )]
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
    /// What to show for `seat`, such as "Stalls, row C, seat 12". Absent if it has no label.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_label: Option<String>,
    zone: String,
    passenger: Option<Passenger>,
    from_stop: u32,
    to_stop: u32,
    /// The seat is an accessible one, and the buyer has stated the need. Not set by a search.
    wheelchair: bool,
    checked_in_at: Option<Time>,
    /// For a split booking, in travel order. `seat` is the first seat.
    seat_changes: Vec<TicketSeatChange>,
    /// The passenger's places in travel order, if they have gaps or differ. Absent otherwise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    places: Vec<Stretch>,
    /// The passenger still waits for a place. Absent if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    displaced: bool,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ListQuery {
    /// Lists only those who lack a place on a remaining leg, or whose ride is not served.
    #[serde(default)]
    displaced: bool,
}

/// List a trip's passengers by boarding stop
#[utoipa::path(get, path = "/api/v1/operator/boarding/{id}", params(ListQuery),
    security(("token" = ["staff:check_in"])),
    responses((status = 200, body = Data<PassengerList>)))]
async fn list_passengers(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Path(id): Path<String>,
    Query(query): Query<ListQuery>,
) -> Result<Data<PassengerList>> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    let manifest = tokio::time::timeout(CLUSTER_TIMEOUT, Manifest::read(&app, &show)).await;
    let manifest = manifest.ok().and_then(Result::ok);
    let (rows, names) = of_show(&app, &show).await?;
    let complete = manifest.is_some();
    let mut passengers = manifest.unwrap_or_default().passengers(&show, &rows, &names);
    passengers.retain(|passenger| passenger.displaced || !query.displaced);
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

/// Find tickets by their order's reference, or by a passenger's name on a trip, the next ride first
#[utoipa::path(get, path = "/api/v1/operator/passengers", params(PassengerQuery, LongPaging),
    security(("token" = ["staff:check_in"])),
    responses((status = 200, body = Page<FoundPassenger>)))]
async fn find_passengers(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Query(query): Query<PassengerQuery>,
    Query(paging): Query<LongPaging>,
) -> Result<Page<FoundPassenger>> {
    let typed = validate::line("q", &query.q, 2..=200)?;
    let mut found = by_reference(&app, &staff.org.id, &typed).await?;
    if let Some(id) = query.show_id.filter(|_| found.is_empty()) {
        let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
        let (mut rows, names) = of_show(&app, &show).await?;
        let matching = BTreeSet::from_iter(names.matching(&typed));
        rows.retain(|(row, _)| matching.contains(&row.id));
        found = results(rows, &names);
    }
    Paging::from(paging).slice(found)
}

async fn by_reference(app: &App, org: &str, typed: &str) -> Result<Vec<FoundPassenger>> {
    let order = match orders::by_reference(&app.store, typed).await {
        Err(error) if error.status() == 404 => return Ok(Vec::new()),
        order => order?,
    };
    let selects = live_tickets!("t.order_id = $1 AND t.tenant_id = $2");
    let rows = read(app, selects.map(|select| sql!(select, order, org))).await?;
    Ok(results(rows, &holders::of_order(&app.store, order).await?))
}

async fn read(app: &App, [tickets, rides]: [Statement; 2]) -> Result<Rows> {
    let rows: Vec<Row> = tickets.all(&app.store.reader).await?;
    let rides: Vec<BookedRide> = rides.all(&app.store.reader).await?;
    let rides = BTreeMap::from_iter(rides.into_iter().map(|it| (it.id, Arc::new(it.ride))));
    let with_ride = |row: Row| rides.get(&row.id.booking).map(|ride| (row, ride.clone()));
    Ok(rows.into_iter().filter_map(with_ride).collect())
}

fn results(mut rows: Rows, names: &Holders) -> Vec<FoundPassenger> {
    let now = Time::now();
    rows.sort_by_key(|(row, ride)| (ride.is_over(now), ride.starts_at, row.id));
    Vec::from_iter(rows.into_iter().map(|(row, ride)| FoundPassenger {
        passenger: row.listed(&ride, names),
        title: ride.title.clone(),
        departs_at: ride.origin.time,
        time_zone: ride.origin.time_zone.clone(),
    }))
}

/// Leaves out the tickets of an earlier trip with the same id.
async fn of_show(app: &App, show: &Show) -> Result<(Rows, Holders)> {
    let selects = live_tickets!("t.show_id = $1");
    let mut rows = read(app, selects.map(|select| sql!(select, show.id))).await?;
    rows.retain(|(_, ride)| ride.is_on(show.terms.incarnation));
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
    seat_changes: Vec<SeatChange>,
    /// Of the whole party. Empty unless it changes seats.
    first_seats: Vec<String>,
}
row!(Row: id, reference, seat, zone, passenger, checked_in_at, from_stop, to_stop, seat_changes,
    first_seats);

type Rows = Vec<(Row, Arc<Ride>)>;

struct BookedRide {
    id: HoldId,
    ride: Ride,
}
row!(BookedRide: id, ride);

impl Row {
    fn listed(&self, ride: &Ride, names: &Holders) -> ListedPassenger {
        ListedPassenger {
            ticket_id: Some(self.id.to_string()),
            name: names.get(self.id).to_owned(),
            reference: Some(self.reference.clone()),
            seat: self.seat.clone(),
            seat_label: ride.seat_labels.get(self.seat.as_ref()),
            zone: self.zone.clone(),
            passenger: Some(self.passenger),
            from_stop: self.from_stop,
            to_stop: self.to_stop,
            wheelchair: false,
            checked_in_at: self.checked_in_at,
            seat_changes: split::of_passenger(
                &self.seat_changes,
                &self.first_seats,
                self.seat.as_ref(),
            ),
            places: ride.places_of(self.id.number).to_vec(),
            displaced: ride.lacks_place(self.id.number),
        }
    }
}

fn has_gap_ahead(show: &Show, places: &[Stretch]) -> bool {
    places.iter().any(|stretch| !stretch.has_place() && !show.has_departed(stretch.to_stop))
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
    /// Read only if there are `outside` bookings.
    labels: Arc<SeatLabels>,
}

impl Manifest {
    #[base::boxed]
    async fn read(app: &App, show: &Show) -> Result<Self> {
        let id = &show.trip_id;
        let (_, mut holds) = app.cluster.trip_with_holds(id).await?;
        // The first segment stands for a split booking.
        holds.retain(|hold| hold.state() == pb::HoldState::Confirmed && hold.split_of.is_empty());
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
        for hold in holds {
            let booking = own.get(&HoldId::from_slice(&hold.hold_id)?.to_string());
            if let Some((id, _)) = booking {
                manifest.stated.insert(id.parse()?, hold.entitlements);
            }
            if booking.is_none_or(|(_, buyer)| **buyer != hold.buyer_id) {
                manifest.outside.push(hold);
            }
        }
        if !manifest.outside.is_empty() {
            manifest.labels = app.shows.seat_labels(&app.cluster, show).await?;
        }
        Ok(manifest)
    }

    fn passengers(&self, show: &Show, rows: &Rows, names: &Holders) -> Vec<ListedPassenger> {
        let own = rows.iter().map(|(row, ride)| {
            let stated = self.stated.get(&row.id.booking).copied().unwrap_or(0);
            let listed = row.listed(ride, names);
            let is_ahead = !ride.is_served() || has_gap_ahead(show, &listed.places);
            ListedPassenger {
                wheelchair: self.is_wheelchair(row.seat.as_ref(), stated),
                displaced: listed.displaced && is_ahead,
                ..listed
            }
        });
        let mut all =
            Vec::from_iter(own.chain(self.outside.iter().flat_map(|it| self.places(show, it))));
        all.sort_by_cached_key(|it| {
            let position = self.seat(it.seat.as_ref()).map_or(usize::MAX, |seat| seat.0);
            (it.from_stop, position, it.name.to_lowercase(), it.ticket_id.clone())
        });
        all
    }

    fn places(&self, show: &Show, hold: &pb::GetHoldResponse) -> Vec<ListedPassenger> {
        let legs = hold.ride_legs().or(hold.legs).unwrap_or_default();
        if !hold.has_plain_places() {
            return self.uneven_places(show, hold, legs);
        }
        let mut changes = split::changes(show, &hold.segments);
        split::label(&mut changes, &self.labels);
        let count = hold.seats.len().max(hold.quantity as usize);
        let seats = (0..count).map(|at| hold.seats.get(at));
        Vec::from_iter(seats.map(|seat| ListedPassenger {
            reference: non_empty(&hold.reference),
            seat: seat.cloned(),
            seat_label: self.labels.get(seat),
            zone: self.seat(seat).map_or(&hold.zone, |seat| &seat.1.zone).clone(),
            from_stop: legs.from,
            to_stop: legs.to,
            seat_changes: split::of_passenger(&changes, &hold.seats, seat),
            wheelchair: self.is_wheelchair(seat, hold.entitlements),
            ..ListedPassenger::default()
        }))
    }

    /// For a booking whose places have gaps or differ.
    fn uneven_places(
        &self,
        show: &Show,
        hold: &pb::GetHoldResponse,
        legs: pb::Legs,
    ) -> Vec<ListedPassenger> {
        let zone_of = |seat: &String| self.seat(Some(seat)).map(|seat| seat.1.zone.clone());
        let passengers = disruption::places::of_passengers(show, hold, &self.labels, zone_of);
        let groups = hold.ride.iter().flat_map(|ride| &ride.groups);
        let sold = groups.flat_map(|group| std::iter::repeat_n(group, group.quantity as usize));
        Vec::from_iter(passengers.into_iter().zip(sold).map(|(places, sold)| {
            let seat = places.first().and_then(|first| first.seat.clone());
            let needs = sold.needs & hold.entitlements;
            ListedPassenger {
                reference: non_empty(&hold.reference),
                seat_label: self.labels.get(seat.as_ref()),
                seat,
                zone: places.iter().find_map(|it| it.zone.as_ref()).unwrap_or(&sold.zone).clone(),
                from_stop: legs.from,
                to_stop: legs.to,
                wheelchair: needs & Entitlement::to_wire(&[Entitlement::Accessible]) != 0,
                displaced: hold.is_displaced()
                    && (places.is_empty() || has_gap_ahead(show, &places)),
                places,
                ..ListedPassenger::default()
            }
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
