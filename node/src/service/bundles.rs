//! `Bundles`: checks the caller, and then runs a coordinator.

use std::sync::Arc;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{Command, LatePolicy};
use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::metadata::is_resent;
use proto::pb::bundles_server::{Bundles, BundlesServer};
use proto::pb::{self, Problem};
use tonic::{Request, Response, Status};

use super::coordinators::{Coordinators, command_priority};
use super::local::respond;
use super::parts::Leaders;
use crate::bundle::coordinator;
use crate::security::{Priority, scope};
use crate::wire::{self, bundle, exchange};

type Reply<T> = Result<Response<T>, Status>;

/// Serves `seatgrid.v1.Bundles`.
pub(crate) struct BundlesService {
    coordinators: Arc<Coordinators>,
}

pub(crate) fn server(coordinators: Arc<Coordinators>) -> BundlesServer<BundlesService> {
    BundlesServer::new(BundlesService { coordinators })
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}

/// What a call does with an existing bundle.
enum Action {
    Change { command: Command, resent: bool },
    Confirm(Option<LatePolicy>),
    Release,
    Cancel,
    Get,
}

impl Action {
    fn priority(&self) -> Priority {
        match self {
            Self::Change { command, resent } if !command.body.is_checkout() => {
                command_priority(*resent)
            }
            Self::Get => Priority::Read,
            _ => Priority::Checkout,
        }
    }

    async fn run(self, trips: &Leaders, trip: &TripId, id: HoldId) -> Result<pb::Bundle, Problem> {
        match self {
            Self::Change { command, resent } => {
                coordinator::change(trips, trip, id, command, resent).await
            }
            Self::Confirm(late) => coordinator::confirm(trips, trip, id, late).await,
            Self::Release => coordinator::release(trips, trip, id).await,
            Self::Cancel => coordinator::cancel(trips, trip, id).await,
            Self::Get => coordinator::get(trips, trip, id).await,
        }
    }
}

impl BundlesService {
    async fn hold(
        &self,
        request: pb::HoldBundleRequest,
        resent: bool,
    ) -> Result<pb::HoldBundleResponse, Problem> {
        let priority = command_priority(resent);
        scope::admit_trips(&bundle::trips(&request.parts).map_err(wire::malformed)?, priority)?;
        let new = bundle::new_bundle(request, resent).map_err(wire::malformed)?;
        let hold = |trips: Arc<Leaders>| async move { coordinator::hold(&*trips, new).await };
        self.coordinators.run(priority, hold).await
    }

    async fn exchange(
        &self,
        request: pb::HoldExchangeRequest,
        resent: bool,
    ) -> Result<pb::HoldExchangeResponse, Problem> {
        let priority = command_priority(resent);
        if request.take_blocked {
            scope::check_unblock()?;
        }
        scope::admit_trips(&exchange::trips(&request).map_err(wire::malformed)?, priority)?;
        let confirms = request.confirm;
        let new = exchange::new_exchange(request, resent, false).map_err(wire::malformed)?;
        let run = |trips: Arc<Leaders>| async move {
            coordinator::exchange(&*trips, new, confirms).await
        };
        self.coordinators.run(priority, run).await
    }

    async fn act(
        &self,
        trip: &str,
        id: &[u8],
        action: impl FnOnce(HoldId) -> Result<Action, Problem>,
    ) -> Result<Option<pb::Bundle>, Problem> {
        let trip = wire::trip_id(trip).map_err(wire::malformed)?;
        scope::check_trip(trip.as_str())?;
        let id = bundle::bundle_id(id).map_err(wire::malformed)?;
        let action = action(id).map_err(wire::malformed)?;
        let priority = action.priority();
        if scope::is_tenant()? {
            scope::admit_trips(&[trip.as_str()], priority)?;
            let trip = trip.clone();
            let read = |trips: Arc<Leaders>| async move { other_trips(&trips, &trip, id).await };
            scope::admit_trips(&self.coordinators.run(priority, read).await?, priority)?;
        }
        let run = |trips: Arc<Leaders>| async move { action.run(&trips, &trip, id).await };
        self.coordinators.run(priority, run).await.map(Some)
    }
}

/// The other trips of a bundle. A caller without a tenant may have included those of any tenant.
async fn other_trips(trips: &Leaders, trip: &TripId, id: HoldId) -> Result<Vec<String>, Problem> {
    let links = coordinator::locate(trips, trip, id).await?;
    Ok(links.trips().filter(|other| *other != trip.as_str()).map(str::to_owned).collect())
}

#[tonic::async_trait]
impl Bundles for BundlesService {
    async fn hold_bundle(
        &self,
        request: Request<pb::HoldBundleRequest>,
    ) -> Reply<pb::HoldBundleResponse> {
        let resent = is_resent(request.metadata());
        respond(self.hold(request.into_inner(), resent).await)
    }

    async fn extend_bundle(
        &self,
        request: Request<pb::ExtendBundleRequest>,
    ) -> Reply<pb::ExtendBundleResponse> {
        let resent = is_resent(request.metadata());
        let r = request.into_inner();
        let action = |id| Ok(Action::Change { command: bundle::extend(id, &r)?, resent });
        let done = self.act(&r.trip_id, &r.bundle_id, action).await;
        respond(done.map(|bundle| pb::ExtendBundleResponse { bundle }))
    }

    async fn begin_bundle_payment(
        &self,
        request: Request<pb::BeginBundlePaymentRequest>,
    ) -> Reply<pb::BeginBundlePaymentResponse> {
        let resent = is_resent(request.metadata());
        let r = request.into_inner();
        let action = |id| Ok(Action::Change { command: bundle::begin_payment(id, &r)?, resent });
        let done = self.act(&r.trip_id, &r.bundle_id, action).await;
        respond(done.map(|bundle| pb::BeginBundlePaymentResponse { bundle }))
    }

    async fn confirm_bundle(
        &self,
        request: Request<pb::ConfirmBundleRequest>,
    ) -> Reply<pb::ConfirmBundleResponse> {
        let r = request.into_inner();
        let action = |_| bundle::late(&r).map(Action::Confirm);
        let done = self.act(&r.trip_id, &r.bundle_id, action).await;
        respond(done.map(|bundle| pb::ConfirmBundleResponse { bundle }))
    }

    async fn release_bundle(
        &self,
        request: Request<pb::ReleaseBundleRequest>,
    ) -> Reply<pb::ReleaseBundleResponse> {
        let r = request.into_inner();
        let done = self.act(&r.trip_id, &r.bundle_id, |_| Ok(Action::Release)).await;
        respond(done.map(|bundle| pb::ReleaseBundleResponse { bundle }))
    }

    async fn cancel_bundle(
        &self,
        request: Request<pb::CancelBundleRequest>,
    ) -> Reply<pb::CancelBundleResponse> {
        let r = request.into_inner();
        let done = self.act(&r.trip_id, &r.bundle_id, |_| Ok(Action::Cancel)).await;
        respond(done.map(|bundle| pb::CancelBundleResponse { bundle }))
    }

    async fn hold_exchange(
        &self,
        request: Request<pb::HoldExchangeRequest>,
    ) -> Reply<pb::HoldExchangeResponse> {
        let resent = is_resent(request.metadata());
        respond(self.exchange(request.into_inner(), resent).await)
    }

    async fn rebook(&self, request: Request<pb::RebookRequest>) -> Reply<pb::RebookResponse> {
        respond(super::rebook::run(&self.coordinators, request.into_inner()).await)
    }

    async fn get_bundle(
        &self,
        request: Request<pb::GetBundleRequest>,
    ) -> Reply<pb::GetBundleResponse> {
        let r = request.into_inner();
        let done = self.act(&r.trip_id, &r.bundle_id, |_| Ok(Action::Get)).await;
        respond(done.map(|bundle| pb::GetBundleResponse { bundle }))
    }
}
