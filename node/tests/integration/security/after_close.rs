//! The role for holds after a sale was closed.

use proto::ids::TripId;
use proto::pb::Code;
use seatgrid_client_sdk::{Hold, HoldWith};
use tls::Role;

use super::rig::{Port, Rig, client_identity, in_days, open_trip, secure_settings};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_booking_role_may_use_the_option() {
    let rig = Rig::start(1, &secure_settings()).await;
    open_trip(rig.channel(1, Port::Client, Some("admin")), "trip").await;
    for &role in Role::ALL {
        rig.ca.issue(role.name(), &client_identity(&[role], None), &[], in_days(1)).unwrap();
        let client = rig.client(&rig.credentials(role.name())).await;
        let hold =
            HoldWith::from(Hold::seats(&TripId::new("trip").unwrap(), ["1A"])).after_close(true);
        let refusal = client.send(hold).await.err().map(|error| error.code());
        assert_eq!(refusal, (role != Role::Booking).then_some(Code::PermissionDenied), "{role}");
    }
    rig.stop().await;
}
