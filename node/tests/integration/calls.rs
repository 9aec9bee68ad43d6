//! Short forms of unary calls.

use std::time::SystemTime;

use bytes::Bytes;
use proto::code::{Retry, meaning};
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code};
pub(crate) use proto::pb::{
    bundles_client::BundlesClient as Bundles, feed_client::FeedClient as Feed,
    inventory_client::InventoryClient as Inventory,
    management_client::ManagementClient as Management,
    membership_client::MembershipClient as Membership, parts_client::PartsClient as Parts,
    seasons_client::SeasonsClient as Seasons, waitlist_client::WaitlistClient as Waitlist,
};
use testkit::{DEADLINE, Poller};

use crate::support::{Cluster, hold_request, trip_of};

pub(crate) const TRIP: &str = "trip";

/// Calls the running nodes, or one node, until the answer is final.
macro_rules! rpc {
    ($cluster:ident, $service:ident.$method:ident, $request:expr) => {
        rpc!($cluster, $service.$method, $request, $cluster.running())
    };
    ($cluster:ident, $service:ident.$method:ident, $request:expr, $nodes:expr) => {{
        let request = &$request;
        let call =
            |to| async { crate::calls::$service::new(to).$method(Clone::clone(request)).await };
        $cluster.call_service(&$nodes, call).await
    }};
}

/// A request for [`TRIP`] whose other fields are empty.
macro_rules! request {
    ($name:ident { $($field:ident $(: $value:expr)?),* $(,)? }) => {{
        #[allow(clippy::needless_update)]
        let request = pb::$name { trip_id: TRIP.into(), $($field $(: $value)?,)* ..Default::default() };
        request
    }};
}

pub(crate) fn id(number: u128) -> Bytes {
    number.to_be_bytes().to_vec().into()
}

pub(crate) fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|&name| name.into()).collect()
}

pub(crate) fn now_ms() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64
}

/// 40 seats and 10 standing places.
pub(crate) fn coach(trip: &str) -> pb::OpenTripRequest {
    let mut request = pb::OpenTripRequest { source: 7, ..trip_of(trip, 40) };
    request
        .layout
        .as_mut()
        .unwrap()
        .zones
        .push(pb::Zone { name: "standing".into(), general_admission_capacity: Some(10) });
    request
}

impl Cluster {
    pub(crate) async fn with_coach(self) -> Self {
        rpc!(self, Inventory.open_trip, coach(TRIP)).unwrap();
        self
    }

    pub(crate) async fn book(&self, hold: u128, seats: &[&str]) {
        rpc!(
            self,
            Inventory.hold,
            pb::HoldRequest { seats: names(seats), ..hold_request(TRIP, hold, "") }
        )
        .unwrap();
        self.confirm(TRIP, hold).await.unwrap();
    }

    pub(crate) async fn book_standing(&self, hold: u128, quantity: u32) {
        rpc!(
            self,
            Inventory.hold_quantity,
            request!(HoldQuantityRequest { hold_id: id(hold), zone: "standing".into(), quantity })
        )
        .unwrap();
        self.confirm(TRIP, hold).await.unwrap();
    }

    pub(crate) async fn lookup(&self, hold: u128) -> pb::GetHoldResponse {
        rpc!(self, Inventory.get_hold, request!(GetHoldRequest { hold_id: id(hold) })).unwrap()
    }

    /// Sends a command through a pipeline to the leader of [`TRIP`].
    pub(crate) async fn pipelined(&self, command: Command) -> Reply {
        let commands = vec![pb::PipelineCommand { command: Some(command), ..Default::default() }];
        let poller = Poller::new(DEADLINE);
        loop {
            self.wait_until_led().await;
            let mut leader = self.inventory(self.leader_of(TRIP).await).await;
            let message = tokio_stream::once(pb::PipelineRequest { commands: commands.clone() });
            let mut replies = leader.pipeline(message).await.unwrap().into_inner();
            match replies.message().await.unwrap().unwrap().replies.remove(0).reply.unwrap() {
                Reply::Problem(why) if meaning(why.code()).retry == Retry::SameId => {
                    poller.pause(format!("still {why:?}")).await;
                }
                reply => return reply,
            }
        }
    }

    /// Holds and releases seat 10D 32 times. Returns false if that was shed.
    pub(crate) async fn churn(&self) -> bool {
        let pair = |_| {
            let hold = rand::random();
            [
                Command::Hold(hold_request(TRIP, hold, "10D")),
                Command::Release(request!(ReleaseRequest { hold_id: id(hold) })),
            ]
        };
        let commands = (0..32)
            .flat_map(pair)
            .map(|one| pb::PipelineCommand { command: Some(one), ..Default::default() })
            .collect();
        let done = rpc!(
            self,
            Inventory.batch,
            request!(BatchRequest { command_id: id(rand::random()), commands })
        );
        done.inspect_err(|problem| assert_eq!(problem.code(), Code::Overloaded)).is_ok()
    }
}
