//! Vehicles and halls, each of which has one trip at a time.
//!
//! A trip's times are changed in the cluster, and no transaction stays open across that call. So a
//! request first checks the time and stores a claim for it, both under the organisation's lock.
//! Other requests treat the claim like a trip. It is deleted once the show has the time.

use std::ops::Range;

use base::error::{Code, Error, Result};
use base::ids;
use base::store::{Transaction, row, sql};
use base::time::Time;
use client_sdk::pb;
use futures::future::BoxFuture;
use identity::orgs;

use super::shows::{Show, TripState};
use crate::app::App;

const VEHICLE_BUSY: Code = Code::new("VEHICLE_BUSY", 409);
const HALL_BUSY: Code = Code::new("HALL_BUSY", 409);

/// How long a show without an end keeps its hall.
const OPEN_END_S: u32 = 3 * 3600;

/// How long a claim outlasts the time limit of its request. If the request has failed with an
/// unknown outcome, the feed follower needs this time to bring the show up to date.
const CLAIM_MARGIN_S: u32 = 60;

/// With its id.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Facility<'a> {
    Vehicle(&'a str),
    Hall(&'a str),
}

impl<'a> Facility<'a> {
    /// What the show occupies. The vehicle of an upload does not count: it supplies the layout of
    /// many trips, and a feed does not say which vehicle runs them.
    pub fn of(show: &'a Show) -> Option<Self> {
        if !matches!(show.trip_state, TripState::Open | TripState::Unpriced) {
            return None;
        }
        if let Some(hall) = &show.hall_id {
            return Some(Self::Hall(hall));
        }
        let name = show.trip_id.as_str().split_once(':').map_or("", |(_, name)| name);
        let is_of_route = show.schedule_id.is_some() || name.starts_with("trip/");
        let vehicle = Self::Vehicle(show.bus_id.as_ref()?);
        (is_of_route || show.has_own_vehicle).then_some(vehicle)
    }

    pub fn id(self) -> &'a str {
        let (Self::Vehicle(id) | Self::Hall(id)) = self;
        id
    }

    /// When the show needs it, with any delay. `None` if it has no times or is over.
    pub fn span_of(self, show: &Show) -> Option<Range<Time>> {
        self.span(show.terms.stops.iter().flat_map(|stop| [stop.arrival, stop.departure]))
    }

    fn planned_span(self, stops: &[pb::Stop]) -> Option<Range<Time>> {
        let times = stops.iter().flat_map(|stop| [stop.arrival_ms, stop.departure_ms]);
        self.span(times.map(Time::from_wire))
    }

    fn span(self, times: impl Iterator<Item = Option<Time>>) -> Option<Range<Time>> {
        let mut times = times.flatten();
        let start = times.next()?;
        let end = times.last().unwrap_or(match self {
            Self::Vehicle(_) => start.plus_s(1),
            Self::Hall(_) => start.plus_s(OPEN_END_S),
        });
        (!end.has_passed()).then_some(start..end)
    }

    /// `conflict` describes the other trip.
    pub fn refusal(self, conflict: &str) -> Error {
        match self {
            Self::Vehicle(_) => VEHICLE_BUSY
                .error(format!("{conflict}; to allow both, set if_vehicle_free to false"))
                .detail("field", "bus_id"),
            Self::Hall(_) => HALL_BUSY
                .error(format!(
                    "{conflict} (a show without an end counts as {} hours); to allow both, set \
                    if_hall_free to false",
                    OPEN_END_S / 3600
                ))
                .detail("field", "hall_id"),
        }
    }

    /// The claims that have not expired.
    pub async fn claims(self, tx: &mut Transaction) -> Result<Vec<Claim>> {
        let select = "SELECT * FROM facility_claims WHERE facility_id = $1 AND expires_at > $2";
        sql!(select, self.id(), Time::now()).all(&mut **tx).await
    }
}

/// The time that a request in progress gives a trip.
pub struct Claim {
    pub show_id: String,
    pub schedule_id: Option<String>,
    pub title: String,
    pub starts_at: Time,
    pub ends_at: Time,
}
row!(Claim: show_id, schedule_id, title, starts_at, ends_at);

/// The time for which one trip is about to need a facility.
pub struct Need<'a> {
    pub facility: Facility<'a>,
    pub tenant: &'a str,
    pub show: &'a str,
    schedule: Option<&'a str>,
    title: &'a str,
    /// `None` if the trip has no times or is over.
    pub span: Option<Range<Time>>,
    /// The times for which it has the facility already. An overlap there is not new, and must not
    /// prevent other changes.
    pub present: Vec<Range<Time>>,
}

impl<'a> Need<'a> {
    pub fn of_new_trip(
        facility: Facility<'a>,
        tenant: &'a str,
        show: &'a str,
        title: &'a str,
        stops: &[pb::Stop],
    ) -> Self {
        let span = facility.planned_span(stops);
        Self { facility, tenant, show, schedule: None, title, span, present: Vec::new() }
    }

    /// For a show that keeps its times.
    pub fn of_move(facility: Facility<'a>, show: &'a Show) -> Self {
        let span = facility.span_of(show);
        let mut present = Vec::new();
        if Facility::of(show) == Some(facility) {
            present.extend(span.clone());
        }
        let schedule = show.schedule_id.as_deref();
        Self {
            facility,
            tenant: &show.tenant_id,
            show: &show.id,
            schedule,
            title: &show.title,
            span,
            present,
        }
    }

    /// For a show whose stops change from `old` to `new`. Only their planned times count, because
    /// a delay is a fact that staff must be able to record.
    pub fn of_change(
        facility: Facility<'a>,
        show: &'a Show,
        old: &[pb::Stop],
        new: &[pb::Stop],
    ) -> Self {
        let mut need = Self::of_move(facility, show);
        need.span = facility.planned_span(new);
        if Facility::of(show) == Some(facility) {
            need.present.extend(facility.planned_span(old));
        }
        need
    }

    /// Fails unless the facility is free now.
    pub async fn check(&self, app: &App) -> Result<()> {
        let mut tx = app.store.begin().await?;
        app.hooks()?.ensure_free(&mut tx, self).await?;
        tx.commit().await
    }

    /// Returns the id of the claim.
    async fn claim(&self, app: &App, span: &Range<Time>) -> Result<String> {
        let insert = "INSERT INTO facility_claims
            (id, tenant_id, facility_id, show_id, schedule_id, title, starts_at, ends_at, expires_at)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)";
        let id = ids::new();
        let timeout_s = app.config.http.timeout().as_secs() as u32;
        let expires_at = Time::now().plus_s(timeout_s.saturating_add(CLAIM_MARGIN_S));

        let mut tx = app.store.begin().await?;
        orgs::lock(&mut tx, self.tenant).await?;
        app.hooks()?.ensure_free(&mut tx, self).await?;
        sql!(insert, id, self.tenant, self.facility.id(), self.show, self.schedule, self.title)
            .bind(&span.start)
            .bind(&span.end)
            .bind(&expires_at)
            .execute(&mut *tx)
            .await?;
        tx.commit().await?;
        Ok(id)
    }
}

/// Makes a `change` that gives a show the facility, unless another trip has it at that time.
/// Without a `need`, nothing is checked.
pub async fn if_free<T>(
    app: &App,
    need: Option<Need<'_>>,
    change: BoxFuture<'_, Result<T>>,
) -> Result<T> {
    let Some(need) = need else { return change.await };
    let Some(span) = need.span.as_ref().filter(|span| !need.present.contains(span)) else {
        return change.await;
    };
    let claim = need.claim(app, span).await?;
    let result = change.await;
    let is_outcome_unknown = result.as_ref().is_err_and(|error| error.status() >= 500);
    if !is_outcome_unknown {
        let delete = sql!("DELETE FROM facility_claims WHERE id = $1", claim);
        if let Err(error) = delete.execute(&app.store.writer).await {
            tracing::debug!(%error, "the claim of a vehicle or hall stays until it expires");
        }
    }
    result
}
