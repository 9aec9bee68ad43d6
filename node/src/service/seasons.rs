//! `Seasons`: their definitions, their availability and their tickets.

use std::sync::Arc;

use actors::ids::HoldId;
use actors::seat_map::BundleLinks;
use futures::future::join_all;
use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::metadata::is_resent;
use proto::pb::seasons_server::{Seasons, SeasonsServer};
use proto::pb::{self, Code, Problem};
use tonic::{Request, Response, Status};

use super::coordinators::{Coordinators, command_priority};
use super::local::respond;
use super::parts::Leaders;
use super::season_availability::{check_layouts, count};
use super::season_hold;
use crate::bundle::coordinator::{self, Call, Trips as _};
use crate::bundle::season_store::SeasonStore;
use crate::security::{Priority, scope};
use crate::wire::bundle::bundle_id;
use crate::wire::{malformed, season, trip_id};

type Reply<T> = Result<Response<T>, Status>;

/// Serves `seatgrid.v1.Seasons`.
pub(crate) struct SeasonsService {
    store: SeasonStore,
    coordinators: Arc<Coordinators>,
}

pub(crate) fn server(
    store: SeasonStore,
    coordinators: Arc<Coordinators>,
) -> SeasonsServer<SeasonsService> {
    SeasonsServer::new(SeasonsService { store, coordinators })
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}

fn check_name(name: &str) -> Result<(), Problem> {
    season::check_name(name)?;
    scope::check_trip(name)
}

impl SeasonsService {
    async fn set(&self, new: pb::Season) -> Result<(), Problem> {
        check_name(&new.name)?;
        season::check_trips(&new.trip_ids)?;
        scope::admit_trips(&new.trip_ids, Priority::Command)?;
        let trips = new.trip_ids.clone();
        let present = match self.store.get(&new.name).await {
            Err(why) if why.code() == Code::UnknownSeason => Vec::new(),
            found => found?.trip_ids,
        };
        let compare =
            |leaders: Arc<Leaders>| async move { check_layouts(&leaders, &trips, &present).await };
        self.coordinators.run(Priority::Command, compare).await?;
        self.store.set(&new).await
    }

    async fn get(&self, request: pb::GetSeasonRequest) -> Result<pb::GetSeasonResponse, Problem> {
        check_name(&request.name)?;
        let found = self.store.get(&request.name).await?;
        let trips = season::select(&found, &request.trip_ids)?;
        scope::admit_trips(&trips, Priority::Read)?;
        let count = |leaders: Arc<Leaders>| async move { count(&leaders, trips, request).await };
        let counted = self.coordinators.run(Priority::Read, count).await?;
        Ok(pb::GetSeasonResponse { season: Some(found), ..counted })
    }

    async fn hold(
        &self,
        request: pb::HoldSeasonRequest,
        resent: bool,
    ) -> Result<pb::HoldBundleResponse, Problem> {
        check_name(&request.name)?;
        // A tenant's rate also covers calls that fail before their trips are known.
        let priority = command_priority(resent);
        scope::admit_trips(&[&request.name], priority)?;
        let (trips, is_retry) = self.trips_of_ticket(&request, priority).await?;
        let names_trips = !request.trip_ids.is_empty();
        let mut ticket = season::new_ticket(request, &trips, resent).map_err(malformed)?;
        let hold = |leaders: Arc<Leaders>| async move {
            season_hold::prepare(&leaders, &mut ticket, is_retry).await?;
            coordinator::hold(&*leaders, ticket).await
        };
        let held = self.coordinators.run(priority, hold).await;
        if names_trips {
            return held;
        }
        // A trip stores the refusal. A delayed attempt can succeed once the season has lost that
        // trip, so the refusal is not final. Clients also take a replayed one as final.
        held.map_err(|refusal| Problem { is_final: false, replayed: false, ..refusal })
    }

    /// A retry keeps the trips of its first attempt, even if the season has changed since. Also
    /// returns whether it is one.
    async fn trips_of_ticket(
        &self,
        request: &pb::HoldSeasonRequest,
        priority: Priority,
    ) -> Result<(Vec<String>, bool), Problem> {
        let found = self.store.get(&request.name).await;
        let defined = found.and_then(|found| season::select(&found, &request.trip_ids));
        let candidates = match &defined {
            Ok(trips) => trips.clone(),
            Err(_) if season::check_trips(&request.trip_ids).is_ok() => request.trip_ids.clone(),
            Err(why) => return Err(why.clone()),
        };
        scope::admit_trips(&candidates, priority)?;
        let id = bundle_id(&request.bundle_id)?;
        let find = move |leaders: Arc<Leaders>| async move {
            earlier_links(&leaders, &candidates, id).await
        };
        let Some(links) = self.coordinators.run(priority, find).await? else {
            return Ok((defined?, false));
        };
        links.trips().try_for_each(scope::check_trip)?;
        Ok((links.held().map(str::to_owned).collect(), true))
    }
}

/// The trips of the bundle `id`, if it has a part on one of the `candidates`.
async fn earlier_links(
    leaders: &Leaders,
    candidates: &[String],
    id: HoldId,
) -> Result<Option<BundleLinks>, Problem> {
    let trips = candidates.iter().map(|trip| trip_id(trip)).collect::<Result<Vec<_>, _>>()?;
    let mut reads = Vec::new();
    for trip in &trips {
        reads.push(leaders.call(trip, id, Call::Read));
    }
    let parts = join_all(reads).await;
    let Some(index) =
        parts.iter().position(|part| part.as_ref().is_ok_and(|it| !it.mark.is_empty()))
    else {
        return Ok(None);
    };
    coordinator::locate(leaders, &trips[index], id).await.map(Some)
}

#[tonic::async_trait]
impl Seasons for SeasonsService {
    async fn set_season(
        &self,
        request: Request<pb::SetSeasonRequest>,
    ) -> Reply<pb::SetSeasonResponse> {
        let new = request.into_inner().season.unwrap_or_default();
        respond(self.set(new).await.map(|()| pb::SetSeasonResponse {}))
    }

    async fn add_season_trip(
        &self,
        request: Request<pb::AddSeasonTripRequest>,
    ) -> Reply<pb::AddSeasonTripResponse> {
        respond(
            super::season_dates::add(&self.store, &self.coordinators, request.into_inner()).await,
        )
    }

    async fn delete_season(
        &self,
        request: Request<pb::DeleteSeasonRequest>,
    ) -> Reply<pb::DeleteSeasonResponse> {
        let name = request.into_inner().name;
        check_name(&name).map_err(Problem::into_status)?;
        respond(self.store.delete(&name).await.map(|()| pb::DeleteSeasonResponse {}))
    }

    async fn list_seasons(
        &self,
        request: Request<pb::ListSeasonsRequest>,
    ) -> Reply<pb::ListSeasonsResponse> {
        let mut r = request.into_inner();
        scope::narrow(&mut r.prefix).map_err(Problem::into_status)?;
        respond(self.store.list(&r).await)
    }

    async fn get_season(
        &self,
        request: Request<pb::GetSeasonRequest>,
    ) -> Reply<pb::GetSeasonResponse> {
        respond(self.get(request.into_inner()).await)
    }

    async fn hold_season(
        &self,
        request: Request<pb::HoldSeasonRequest>,
    ) -> Reply<pb::HoldSeasonResponse> {
        let resent = is_resent(request.metadata());
        let held = self.hold(request.into_inner(), resent).await;
        respond(held.map(|held| pb::HoldSeasonResponse { held: Some(held) }))
    }
}
