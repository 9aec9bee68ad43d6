//! Bundles and seasons with TLS, access control and tenants.

use proto::code::{Retry, meaning};
use proto::pb::{self, Code, HoldState, Problem};
use testkit::eventually;
use tls::Role;

use super::rig::{Port, Rig, client_identity, in_days, open_trip, secure_settings};
use crate::bundle_recovery::confirm_steps;
use crate::bundles::{bundle_of, on_bundle, spread_trips, states};
use crate::calls::id;
use crate::seasons::{best_ticket, set};

/// Calls until the answer is final, and reduces an error to its code.
macro_rules! call {
    ($channel:expr, $service:ident.$method:ident, $request:expr) => {
        eventually("a final answer", async || {
            let mut client = crate::calls::$service::new($channel.clone());
            let result = client.$method($request).await.map(tonic::Response::into_inner);
            let result = result.map_err(|status| Problem::from_status(&status).code());
            (!matches!(result, Err(code) if meaning(code).retry == Retry::SameId)).then_some(result)
        })
        .await
    };
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_bundles_only_its_own_trips_and_nodes_recover_them() {
    let rig = Rig::start(3, &secure_settings()).await;
    rig.admin_with_tenants().await;
    let identity = client_identity(&[Role::Booking, Role::InventoryAdmin], Some("a"));
    rig.ca.issue("tenant", &identity, &[], in_days(1)).unwrap();
    let [admin, node] = ["admin", "node-2"].map(|name| rig.channel(1, Port::Client, Some(name)));
    let tenants = [1, 2, 3].map(|id| rig.channel(id, Port::Client, Some("tenant")));
    let own = spread_trips("a:", 2, 2);
    let tenant = &tenants[0];
    let mixed = [own[0].clone(), "b:trip".to_owned()];
    for trip in own.iter().chain(&mixed[1..]) {
        open_trip(admin.clone(), trip).await;
    }

    call!(tenant, Bundles.hold_bundle, bundle_of(1, &own, "1A")).unwrap();
    let pin = confirm_steps(&own, 1).remove(0);
    assert_eq!(call!(admin, Parts.run_part, pin.clone()), Err(Code::PermissionDenied));
    call!(node, Parts.run_part, pin.clone()).unwrap();

    let denied = Some(Code::PermissionDenied);
    assert_eq!(call!(tenant, Bundles.hold_bundle, bundle_of(2, &mixed, "1B")).err(), denied);
    call!(admin, Bundles.hold_bundle, bundle_of(3, &mixed, "1B")).unwrap();
    let get = on_bundle!(GetBundleRequest, own[0], 3);
    let release = on_bundle!(ReleaseBundleRequest, own[0], 3);
    assert_eq!(call!(tenant, Bundles.get_bundle, get.clone()).err(), denied);
    assert_eq!(call!(tenant, Bundles.release_bundle, release.clone()).err(), denied);
    let untouched = call!(admin, Bundles.get_bundle, get.clone()).unwrap().bundle.unwrap();
    assert_eq!(states(&untouched), [HoldState::Held; 2]);

    assert_eq!(call!(tenant, Seasons.set_season, set("a:mixed", &mixed)).err(), denied);
    call!(admin, Seasons.set_season, set("a:mixed", &mixed)).unwrap();
    call!(admin, Seasons.set_season, set("b:season", &mixed[1..])).unwrap();
    assert_eq!(call!(tenant, Seasons.hold_season, best_ticket("a:mixed", 4, 1)).err(), denied);
    call!(tenant, Seasons.set_season, set("a:own", &own)).unwrap();
    let listed = call!(tenant, Seasons.list_seasons, pb::ListSeasonsRequest::default()).unwrap();
    assert_eq!(Vec::from_iter(listed.seasons.iter().map(|it| &it.name)), ["a:mixed", "a:own"]);
    for (bundle, tenant) in (5..).zip(&tenants) {
        call!(tenant, Seasons.hold_season, best_ticket("a:own", bundle, 1)).unwrap();
        call!(tenant, Bundles.confirm_bundle, on_bundle!(ConfirmBundleRequest, own[0], bundle))
            .unwrap();
    }

    eventually("the recovery", async || {
        let found = call!(tenant, Bundles.get_bundle, on_bundle!(GetBundleRequest, own[0], 1));
        (states(&found.unwrap().bundle.unwrap()) == [HoldState::Confirmed; 2]).then_some(())
    })
    .await;
    rig.stop().await;
}
