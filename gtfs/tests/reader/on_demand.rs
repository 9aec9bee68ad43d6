//! Rows of on-demand services, which have a window or an area instead of a time and a stop.

use crate::gtfs::report::Reason;
use crate::gtfs_support::{DAY, Files};

const HEADER: &str = "trip_id,arrival_time,departure_time,stop_id,stop_sequence,location_id,\
    location_group_id,start_pickup_drop_off_window,end_pickup_drop_off_window\n";

#[test]
fn an_on_demand_stop_is_left_out_of_a_timed_trip() {
    for row in ["t,,,b,2,,,8:00,10:00", "t,,,,2,area,,8:00,10:00", "t,,,,2,,group,8:00,10:00"] {
        let rows = format!("{HEADER}t,8:00,8:00,a,1,,,,\n{row}\nt,10:00,10:00,c,3,,,,\n");
        let files = Files::whole().with("stop_times.txt", rows);
        let trip = &files.day()[0];
        assert_eq!(Vec::from_iter(trip.stops.iter().map(|stop| &*stop.name)), ["Aach", "Celle"]);
        assert_eq!(trip.doubts, []);
        let feed = files.read().unwrap();
        assert_eq!(Vec::from_iter(&feed.report().skipped.totals), [(&Reason::OnDemand, &1)]);
    }
}

#[test]
fn a_trip_that_runs_only_on_demand_is_no_sign_of_damage() {
    let rows = format!("{HEADER}t,,,,1,area,,8:00,18:00\nt,,,,2,area,,8:00,18:00\n");
    let feed = Files::whole().with("stop_times.txt", rows).read().unwrap();
    assert_eq!(feed.count(DAY, 1), 0);
    assert_eq!(Vec::from_iter(&feed.report().skipped.totals), [(&Reason::OnDemand, &3)]);
    assert_eq!(feed.count_unreadable(DAY, 1), 0);
    assert!(!feed.may_have_skipped("t", DAY));
}
