//! The role for calls that run although the cluster is closed.

use proto::metadata::WHILE_CLOSED_KEY;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::{Code, Problem};
use testkit::eventually;
use tls::Role;

use super::rig::{Port, Rig, client_identity, in_days, open_trip, secure_settings};
use crate::support::hold_request;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_metadata_needs_the_role_inventory_admin() {
    let rig = Rig::start(1, &secure_settings()).await;
    open_trip(rig.channel(1, Port::Client, Some("admin")), "trip").await;
    let hold_as = async |name: &str| {
        let mut request = tonic::Request::new(hold_request("trip", 1, "1A"));
        request.metadata_mut().insert(WHILE_CLOSED_KEY, "1".parse().unwrap());
        InventoryClient::new(rig.channel(1, Port::Client, Some(name))).hold(request).await
    };

    // The metadata grants nothing by itself, so a hold needs both roles.
    for role in [Role::Booking, Role::InventoryAdmin] {
        rig.ca.issue(role.name(), &client_identity(&[role], None), &[], in_days(1)).unwrap();
        let problem = Problem::from_status(&hold_as(role.name()).await.unwrap_err());
        assert_eq!(problem.code(), Code::PermissionDenied, "{role}");
    }
    let both = client_identity(&[Role::Booking, Role::InventoryAdmin], None);
    rig.ca.issue("repair", &both, &[], in_days(1)).unwrap();
    eventually("the hold", async || hold_as("repair").await.ok()).await;
    rig.stop().await;
}
