//! Feeds that list a service, a trip or a departure twice.

use serde_json::{Value, json};

use super::import::{Cluster, FIRST, SECOND, feed, statuses};
use super::network::network;
use super::sync::timetable;
use crate::gtfs_support::Files;

const PREVIEW: &str = "--dry-run --sell-anyway duplicate";
const DATES: &str = "service_id,date,exception_type\n";

/// The service `s` of trip `t` has only the first day. Another service covers all days.
fn first_day_only() -> Files {
    feed()
        .plus("calendar.txt", "s,1,1,1,1,1,1,1,20900601,20900601\n")
        .plus("routes.txt", "q,8,Eight\n")
        .with("trips.txt", "trip_id,route_id,service_id,trip_headsign\nt,r,s,Celle\nu,q,daily,\n")
        .plus("stop_times.txt", "u,1:00,1:00,c,1\nu,2:00,2:00,a,2\n")
}

#[test]
fn a_trip_stays_on_the_days_of_a_skipped_row() {
    let cluster = Cluster::start();
    cluster.import(&first_day_only().edit("trips.txt", "t,r,s", "t,r,daily"), "--feed-id rail", 0);
    let hold = cluster.book(SECOND, "1A");
    let dates = |text: &str| first_day_only().with("calendar_dates.txt", text);
    let twice = first_day_only().plus("calendar.txt", "s,1,1,1,1,1,1,1,20900602,20900610\n");
    let renumbered = twice.clone().edit("trips.txt", "\nt,", "\nx,");
    for files in [
        twice.clone(),
        dates(&format!("{DATES}s,20900602,2\ns,20900602,1\n")),
        dates(&format!("{DATES}S,20900602,1\n")),
        dates(&format!("s,20900602,1\n{DATES}")),
        first_day_only().plus("trips.txt", "t,r,daily,Celle\n"),
        renumbered.edit("stop_times.txt", "\nt,", "\nx,"),
    ] {
        let result = cluster.import(&files, "--feed-id rail --sync --force", 4);
        let last = statuses(&result).as_array().unwrap().last().cloned();
        assert_eq!(last, Some(json!([SECOND, "unreadable"])), "{result}");
        assert_eq!(cluster.lookup(SECOND, &hold)["state"], "confirmed");
    }
    // No skipped row of these feeds has the day.
    for files in [
        first_day_only().plus("calendar.txt", "s,1,1,1,1,1,1,1,20900603,20900610\n"),
        twice.with("calendar_dates.txt", format!("{DATES}s,20900602,2\ns,20900602,2\n")),
        dates(&format!("{DATES}old,20900601,1\nold,20900602,1\n")),
        first_day_only().plus("trips.txt", "t,r,s,Celle\n"),
    ] {
        let result =
            cluster.import(&files, "--feed-id rail --sync --dry-run --sell-anyway guess", 0);
        assert_eq!(result["vanished"], 1, "{result}");
    }
}

#[test]
fn a_trip_stays_if_its_rows_get_the_id_of_another() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 u=16:00"), "", 0);
    let result = cluster.sync(&timetable("t=8:00 t=16:00"), "--force", 4);
    assert_eq!(statuses(&result), json!([["u@2090-06-01", "unreadable"]]));
}

#[test]
fn a_departure_under_two_ids_is_reported_until_one_is_cancelled() {
    let cluster = Cluster::start();
    let copy = "u@2090-06-01";
    cluster.sync(&timetable("t=8:00"), "", 0);
    cluster.book(FIRST, "1A");
    let files = timetable("t=8:00 u=8:00")
        .plus("calendar.txt", "other,1,1,1,1,1,1,1,20900601,20900601\n")
        .edit("trips.txt", "u,r,daily", "u,r,other");
    for options in ["--dry-run", "", ""] {
        let result = cluster.sync(&files, options, 4);
        assert_eq!(result["repeated"], json!([{"trip": copy, "repeats": FIRST}]));
    }
    let text = cluster.text(&files, "--sync --feed-id rail", 4);
    let line = format!("{copy}: off sale: it repeats {FIRST}");
    assert!(text.contains(&line) && text.matches(": off sale").count() == 1, "{text}");
    cluster.with_client(async |client| {
        client.cancel_trip(client_sdk::CancelTrip::new(&copy.parse().unwrap())).await.unwrap()
    });
    assert_eq!(cluster.sync(&files, "", 0)["repeated"], json!([]));
}

#[test]
fn repeats_are_found_across_frequencies_and_service_days() {
    let cluster = Cluster::start();
    let repeated = |files: &Files| cluster.import(files, PREVIEW, 0)["repeated"].clone();
    let hourly = "trip_id,start_time,end_time,headway_secs\nu,7:00,9:00,3600\n";
    assert_eq!(
        repeated(&timetable("t=8:00 u=5:00").with("frequencies.txt", hourly))[0],
        json!({"trip": "u@2090-06-01T08:00:00", "repeats": FIRST})
    );
    assert_eq!(
        repeated(&timetable("t=24:30 u=0:30")),
        json!([{"trip": "u@2090-06-02", "repeats": FIRST}])
    );
    let different = "t R A@8:00 B@9:00; u Q A@8:00 B@9:00; v R A@8:00 C@9:00; w R A@8:00 B@9:01";
    assert_eq!(repeated(&network(different)), json!([]));
}

#[test]
fn trips_with_one_number_that_share_legs_at_the_same_times_are_reported() {
    let cluster = Cluster::start();
    let train = "t IC7 Ash@8:00 Birch@9:00 Cedar@10:00 Dale@11:00";
    let repeated = |files: &Files| {
        cluster.import(files, &format!("{PREVIEW} --days 1"), 0)["repeated"].clone()
    };
    for (other, section) in [
        ("IC7 Ash@8:00 Birch@9:00 Elm@9:30 Cedar@10:00 Dale@11:00", Some(["Ash", "Dale"])),
        ("IC7 Ash@8:00 Birch@9:00 Cedar@10:00", Some(["Ash", "Cedar"])),
        ("IC7 Fir@7:00 Birch@9:00 Elm@9:30 Cedar@10:00 Oak@12:00", Some(["Birch", "Cedar"])),
        ("IC7 Dale@11:00 Elm@12:00", None),
        ("IC7 Fir@8:00 Birch@9:00 Elm@10:00", None),
        ("IC7 Ash@9:00 Birch@10:00 Cedar@11:00", None),
        ("IC9 Ash@8:00 Birch@9:00 Cedar@10:00", None),
    ] {
        // The trip with more stops is the original.
        let is_longer = other.matches('@').count() > train.matches('@').count();
        let ids = if is_longer { [FIRST, "u@2090-06-01"] } else { ["u@2090-06-01", FIRST] };
        let expected = section.map(|it| json!({"trip": ids[0], "repeats": ids[1], "section": it}));
        let files = network(&format!("{train}; u {other}"));
        assert_eq!(repeated(&files), json!(Vec::from_iter(expected)), "{other}");
    }

    // A `trip_short_name` is the number, whatever the route.
    let numbered = |route: &str, number: &str| {
        let header = "trip_id,route_id,service_id,trip_short_name";
        network(&format!("{train}; u {route} Ash@8:00 Birch@9:00"))
            .with("trips.txt", format!("{header}\nt,IC7,daily,70\nu,{route},daily,{number}\n"))
    };
    assert_eq!(repeated(&numbered("IC7", "71")), json!([]));
    let text = cluster.text(&numbered("EC", "70"), "", 4);
    assert!(text.contains(&format!("it repeats {FIRST} from Ash to Birch")), "{text}");
}

#[test]
fn legs_that_the_operator_has_taken_off_sale_are_no_repeat() {
    let cluster = Cluster::start();
    let other = "u@2090-06-01";
    let files = network(
        "t IC7 Ash@8:00 Birch@9:00 Cedar@10:00 Dale@11:00; u IC7 Ash@8:00 Birch@9:00 Elm@10:00",
    );
    let check = |options: &str, expected: &Value| {
        let code = if *expected == json!([]) { 0 } else { 4 };
        assert_eq!(&cluster.sync(&files, options, code)["repeated"], expected);
        assert_eq!(cluster.trip(other).suspensions.is_empty(), code == 0);
    };
    let shared = json!([{"trip": other, "repeats": FIRST, "section": ["Ash", "Birch"]}]);
    let text = cluster.text(&files, "--days 1 --feed-id rail", 4);
    assert!(text.contains("--stops") && !text.contains("trip cancel"), "{text}");
    for (trip, stops, expected) in [
        (other, "Birch,Elm", &json!([])),
        (FIRST, "Birch,Cedar,Dale", &json!([])),
        (FIRST, "Ash,Birch,Cedar", &shared),
    ] {
        cluster.cli.json(&format!("trip update {trip} --stops {stops}"), 0);
        check("", expected);
        check("--discard-changes", &shared);
    }
    // The closure has ended with its stop, so it must return with it.
    cluster.cli.json(&format!("trip update {other} --stops Birch,Elm"), 0);
    check("--discard-changes", &shared);
    let mut stops = cluster.trip(other).stops;
    stops[0].no_boarding = true;
    let update = client_sdk::pb::TripUpdate { stops, ..Default::default() };
    let update = client_sdk::UpdateTrip::new(&other.parse().unwrap(), update);
    cluster.with_client(async |client| client.update_trip(update).await.unwrap());
    check("", &json!([]));
}
