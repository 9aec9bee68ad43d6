//! Feeds that are incomplete cancel nothing, even with `--force`.

use serde_json::json;

use super::import::{Cluster, SECOND, feed, statuses};
use super::network::network;
use super::sync::timetable;

#[test]
fn days_that_the_feed_does_not_cover_stay_on_sale() {
    let cluster = Cluster::start();
    cluster.import(&feed(), "", 0);
    cluster.book(SECOND, "1A");
    let shorter = feed().edit("calendar.txt", "99991231", "20900601");
    let with_season = |days: &str| {
        let files = shorter.clone().plus("calendar.txt", &format!("season,0,0,0,0,0,0,1,{days}\n"));
        files
            .plus("trips.txt", "u,r,season,\n")
            .plus("stop_times.txt", "u,,1:00,c,1\nu,,2:00,a,2\n")
    };
    let declared =
        with_season("20900101,20901231").with("feed_info.txt", "feed_end_date\n20900601");
    for files in [&shorter, &with_season("20901201,20901231"), &declared] {
        let result = cluster.import(files, "--sync --force", 0);
        assert_eq!(statuses(&result), json!([[SECOND, "uncovered"]]));
    }
    cluster.import(&feed().with("calendar.txt", ""), "--sync --force", 3);
    cluster.import(&shorter, "--sync --force --from 2090-06-02", 3);
    assert!(cluster.takes_holds(SECOND));
}

#[test]
fn a_day_without_a_calendar_has_no_service_between_the_dates_of_the_feed() {
    let cluster = Cluster::start();
    cluster.import(&feed(), "", 0);
    let withdrawn = feed()
        .edit("calendar.txt", "99991231", "20900601")
        .with("feed_info.txt", "feed_start_date,feed_end_date\n20900101,20901231\n");
    let lost_rows = withdrawn.clone().plus("stop_times.txt", "gone,1:00,1:00,a,1\n");
    assert_eq!(statuses(&cluster.import(&lost_rows, "--sync", 4)), json!([[SECOND, "unreadable"]]));
    cluster.import(&withdrawn.clone().with("calendar.txt", ""), "--sync", 3);
    assert!(!cluster.trip(SECOND).cancelled);
    assert_eq!(statuses(&cluster.import(&withdrawn, "--sync", 0)), json!([[SECOND, "vanished"]]));
    assert!(cluster.trip(SECOND).cancelled);
}

#[test]
fn cut_off_tables_change_no_trip_that_they_may_describe() {
    let cluster = Cluster::start();
    let trip = "u@2090-06-01";
    cluster.sync(&timetable("t=8:00 u=16:00"), "", 0);
    cluster.book(trip, "1A");
    let version = cluster.trip(trip).version;
    for id in ["u", "renumbered"] {
        let whole = || timetable(&format!("t=8:00 {id}=16:00"));
        let cut = |file, end: &str| whole().edit(file, &end.replace('#', id), "");
        let damaged = [
            cut("trips.txt", "#,r,daily,Celle\n"),
            whole().edit("trips.txt", &format!("{id},r,daily,Celle\n"), &format!("{id},r,da")),
            cut("stop_times.txt", "#,18:00,c,3\n"),
            cut("stop_times.txt", "8:00,c,3\n"),
            cut("stop_times.txt", "#,17:00,b,2\n#,18:00,c,3\n"),
            cut("stop_times.txt", "#,16:00,a,1\n#,17:00,b,2\n#,18:00,c,3\n"),
            whole().with("stop_times.txt", "trip_id,stop_id,stop_sequence\n"),
            cut("stop_times.txt", "#,16:00,a,1\n#,17:00,b,2\n#,18:00,c,3\n")
                .plus("stop_times.txt", &format!("{id},10:00,b,1\n{id},11:00,a,2\nx")),
            cut("stops.txt", "c,Celle\n"),
            whole().with("stops.txt", "stop_id\na\nb\nc\n"),
            whole().with("agency.txt", ""),
        ];
        for (index, files) in damaged.iter().enumerate() {
            let result = cluster.sync(files, "--force", 4);
            assert!(result["unreadable"] != 0 && result["new"] == 0, "{id} {index}: {result}");
            assert_eq!(cluster.trip(trip).version, version, "{id} {index}: {result}");
        }
    }
}

#[test]
fn a_trip_without_stop_times_blocks_removals_only_on_its_route() {
    let cluster = Cluster::start();
    cluster.sync(&network("t R A@8:00 B@9:00; u R A@16:00 B@17:00"), "", 0);
    let same_route = network("t R A@8:00 B@9:00; stub R");
    let text = cluster.text(&same_route, "--sync --days 1 --feed-id rail", 4);
    assert!(text.contains("1 in the feed, left as they are"), "{text}");
    cluster.sync_twice("t R A@8:00 B@9:00; stub Q", "", 0);
    assert_eq!(cluster.routes(), "t=A,B");
}
