//! Rebooking and departures for a tenant.

use proto::pb::{self, Code};
use testkit::until;

use super::rig::{Port, Rig, call, secure_settings};
use crate::bundles::{bundle_of, on_bundle};
use crate::calls::{id, names, now_ms};
use crate::support::trip_of;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_rebooks_only_within_its_own_trips_and_learns_of_no_other() {
    let rig = Rig::start(3, &secure_settings()).await;
    rig.admin_with_tenants().await;
    let admin = rig.channel(1, Port::Client, Some("admin"));
    let tenants = rig.tenant_channels("a");
    let start_ms = now_ms();
    for (trip, hour) in [("a:old", 10), ("b:onward", 13), ("a:new", 14)] {
        let mut request = trip_of(trip, 8);
        for (hour, stop) in (hour..).zip(&mut request.stops) {
            stop.departure_ms = start_ms + hour * 3_600_000;
        }
        call!(admin, Inventory.open_trip, request.clone()).unwrap();
        let get = pb::GetTripRequest { trip_id: trip.into(), ..Default::default() };
        let version =
            async || call!(admin, Inventory.get_trip, get.clone()).unwrap().cluster_version;
        until("version 8 is active", async || version().await >= 8).await;
    }
    call!(admin, Bundles.hold_bundle, bundle_of(1, &names(&["a:old", "b:onward"]), "1A")).unwrap();
    call!(admin, Bundles.confirm_bundle, on_bundle!(ConfirmBundleRequest, "a:old", 1)).unwrap();

    let onto = |targets: &[&str], dry_run| pb::RebookRequest {
        trip_id: "a:old".into(),
        to_trip_ids: names(targets),
        all: true,
        dry_run,
        hold_ids: Vec::new(),
    };
    let trips = |found: Vec<pb::Departure>| Vec::from_iter(found.into_iter().map(|it| it.trip_id));
    let from_a = pb::ListDeparturesRequest { from_stop: "A".into(), ..Default::default() };
    for tenant in &tenants {
        let listed = call!(tenant, Inventory.list_departures, from_a.clone()).unwrap();
        assert_eq!(trips(listed.departures), ["a:old", "a:new"]);
        let suggested = call!(tenant, Bundles.rebook, onto(&[], false)).unwrap().suggestions;
        assert_eq!(trips(suggested), ["a:new"]);
        let foreign = call!(tenant, Bundles.rebook, onto(&["a:new", "b:onward"], true));
        assert_eq!(foreign.err(), Some(Code::PermissionDenied));
    }
    let suggested = call!(admin, Bundles.rebook, onto(&[], false)).unwrap().suggestions;
    assert_eq!(trips(suggested), ["b:onward", "a:new"]);
    let plan = call!(admin, Bundles.rebook, onto(&["a:new"], true)).unwrap();
    assert_eq!(plan.bookings[0].missed_trip_ids, ["b:onward"]);
    let moved = call!(tenants[1], Bundles.rebook, onto(&["a:new"], false)).unwrap().bookings;
    assert_eq!((moved[0].to_trip_id.as_str(), moved[0].missed_trip_ids.len()), ("a:new", 0));
    rig.stop().await;
}
