//! Which trips rest on a guess, and which do not.

use jiff::civil::date;

use crate::gtfs::{self, Guess, Options, Shift, TripInstance};
use crate::gtfs_support::{DAY, Files};

const TIMES: &str = "trip_id,arrival_time,departure_time,stop_id,stop_sequence";
const DATES: &str = "service_id,date,exception_type\n";
const FREQUENCIES: &str = "trip_id,start_time,end_time,headway_secs\n";

type Doubts = Vec<(Guess, Option<usize>)>;

fn of_trip(trip: &TripInstance) -> Doubts {
    trip.doubts.iter().map(|doubt| (doubt.guess, doubt.stop)).collect()
}

/// Those of the first trip.
fn doubts(files: &Files) -> Doubts {
    of_trip(&files.day()[0])
}

fn times([a, b, c]: [&str; 3]) -> Files {
    let rows = format!("{TIMES}\nt,{a},{a},a,1\nt,{b},{b},b,2\nt,{c},{c},c,3\n");
    Files::whole().with("stop_times.txt", rows)
}

/// The trip `t`, whose second stop has `value` under `heading`, and a trip `u` with zeros there.
fn with_column(heading: &str, value: &str) -> Files {
    let rows = format!(
        "{TIMES},{heading}\nt,8:00,8:00,a,1,0\nt,9:00,9:00,b,2,{value}\nt,10:00,10:00,c,3,\n\
        u,8:30,8:30,a,1,0\nu,9:30,9:30,b,2,0\n"
    );
    Files::whole().plus("trips.txt", "u,r,daily,Bern\n").with("stop_times.txt", rows)
}

#[test]
fn a_trip_without_a_time_zone_is_in_doubt_until_one_is_given() {
    let empty = Files::whole().edit("agency.txt", "Europe/Berlin", "");
    for files in [&empty, &Files::whole().without("agency.txt")] {
        assert_eq!(doubts(files), [(Guess::NoTimeZone, None)]);
    }
    let folder = tempfile::tempdir().unwrap();
    empty.write(folder.path());
    let options = Options::new(time_zones::get("Europe/Berlin").ok(), String::new());
    let feed = gtfs::read(folder.path(), &options).unwrap();
    let trips = Vec::from_iter(feed.instances(DAY, 1, Shift::default()));
    assert_eq!(trips, Files::whole().day());
    assert_eq!(of_trip(&trips[0]), []);
}

#[test]
fn an_agency_does_not_lend_its_time_zone_to_another() {
    let files = Files::whole()
        .with("agency.txt", "agency_id,agency_timezone\nwest,Europe/Berlin\neast,\n")
        .with("routes.txt", "route_id,agency_id\nr,west\n");
    assert_eq!(doubts(&files), []);
    assert_eq!(doubts(&files.edit("routes.txt", "west", "east")), [(Guess::NoTimeZone, None)]);
}

#[test]
fn times_that_run_backwards_are_in_doubt_unless_they_have_one_reading() {
    let whole_trip = vec![(Guess::TimeRunsBack, None)];
    for (written, expected) in [
        (["18:00", "09:00", "20:00"], whole_trip.clone()),
        (["11:30", "01:00", "02:00"], whole_trip.clone()),
        (["23:50", "00:10", "12:00"], whole_trip.clone()),
        (["08:00", "07:10", "10:00"], whole_trip),
        (["08:00", "07:58", "10:00"], vec![(Guess::TimeRunsBack, Some(1))]),
        (["08:00:30", "08:00:00", "10:00"], vec![]),
        (["23:50", "00:10", "01:00"], vec![]),
    ] {
        assert_eq!(doubts(&times(written)), expected, "{written:?}");
    }
    let doubt = &times(["18:00", "09:00", "20:00"]).day()[0].doubts[0];
    assert_eq!(
        doubt.to_string(),
        "stop_times.txt, line 3: a time is earlier than the one before it (trip t, stop_sequence 2)"
    );
}

#[test]
fn a_missing_time_concerns_only_the_rides_from_and_to_its_stop() {
    assert_eq!(doubts(&times(["8:00", "", "10:00"])), [(Guess::BlankTime, Some(1))]);
    assert_eq!(doubts(&times(["8:00", "9h", "10:00"])), [(Guess::UnreadableTime, Some(1))]);
    let passed = format!(
        "{TIMES},pickup_type,drop_off_type\nt,-,8:00,a,1,0,0\nt,,,b,2,1,1\nt,10:00,-,c,3,0,0\n"
    );
    assert_eq!(doubts(&Files::whole().with("stop_times.txt", passed)), [], "no ride needs them");
}

#[test]
fn a_value_under_a_misspelt_heading_puts_its_trip_in_doubt() {
    for heading in ["pickup_typ", "pikcup_type", "Pickup", "drop_of_type", "pickup_type_id"] {
        let trips = with_column(heading, "1").day();
        assert_eq!(of_trip(&trips[0]), [(Guess::MisspeltColumn, None)], "{heading}");
        assert_eq!(of_trip(&trips[1]), [], "{heading}");
    }
    let doubt = &with_column("pickup_typ", "1").day()[0].doubts[0];
    assert_eq!((doubt.line, &*doubt.what), (1, "pickup_typ instead of pickup_type"));
    for heading in [
        "Pickup Type",
        "continuous_pickup",
        "continuous_drop_off",
        "pickup_booking_rule_id",
        "stop_headsign",
        "timepoint",
        "shape_dist_traveled",
    ] {
        assert_eq!(doubts(&with_column(heading, "1")), [], "{heading}");
    }
    let stops = "stop_id,stop_name,timezone\na,Aach,\nb,Bern,Europe/London\nc,Celle,\n";
    let files = Files::whole().with("stops.txt", stops);
    assert_eq!(doubts(&files), [(Guess::MisspeltColumn, Some(1))]);
}

#[test]
fn a_repeated_row_causes_a_doubt_only_if_it_differs() {
    for (file, same, other, stop) in [
        ("stops.txt", "b,Bern\n", "b,Bonn\n", Some(1)),
        ("routes.txt", "r,7,Seven\n", "r,8,Eight\n", None),
        ("trips.txt", "t,r,daily,Celle\n", "t,r,daily,Bern\n", None),
        ("stop_times.txt", "t,09:00:00,09:10:00,b,2\n", "t,09:30:00,09:40:00,b,2\n", None),
        (
            "calendar.txt",
            "daily,1,1,1,1,1,1,1,20260101,20301231\n",
            "daily,0,1,1,1,1,1,1,20260101,20301231\n",
            None,
        ),
    ] {
        assert_eq!(doubts(&Files::whole().plus(file, same)), [], "{file}");
        let expected = [(Guess::ConflictingRows, stop)];
        assert_eq!(doubts(&Files::whole().plus(file, other)), expected, "{file}");
    }
}

#[test]
fn a_doubt_about_the_calendar_concerns_only_its_days() {
    let no_mondays = "daily,0,1,1,1,1,1,1,20260101,20301231\n";
    let dates = |rows: &str| Files::whole().with("calendar_dates.txt", format!("{DATES}{rows}"));
    for (files, guess) in [
        (Files::whole().plus("calendar.txt", no_mondays), Guess::ConflictingRows),
        (dates("daily,20260601,1\ndaily,20260601,2\n"), Guess::ConflictingRows),
        (dates("dialy,20260601,2\n"), Guess::MisspeltId),
        (dates("DAILY,20260601,2\n"), Guess::MisspeltId),
        (dates("ｄａｉｌｙ,20260601,2\n"), Guess::MisspeltId),
    ] {
        let feed = files.read().unwrap();
        let days = feed.instances(date(2026, 6, 1), 2, Shift::between(DAY, date(2027, 1, 6)));
        assert_eq!(Vec::from_iter(days.map(|trip| of_trip(&trip))), [vec![(guess, None)], vec![]]);
    }
    assert_eq!(doubts(&dates("holidays,20260601,2\n")), [], "a service without trips");
    assert_eq!(doubts(&dates(",-,-\n")), [], "a row that names no day");
}

#[test]
fn a_trip_that_may_have_lost_rows_is_in_doubt() {
    let whole = Files::whole;
    let cut = format!("{TIMES},pickup_type\nt,8:00,8:00,a,1,0\nt,9:00,9:00,b,2");
    for files in [
        whole().with("stop_times.txt", cut),
        whole().with("calendar_dates.txt", format!("{DATES}daily,20260701,2\nother,2026")),
        whole().with("calendar_dates.txt", format!("{DATES},20260601,2\n")),
        whole().with("calendar_dates.txt", format!("daily,20260601,2\n{DATES}")),
        whole().with("frequencies.txt", format!("{FREQUENCIES},6:00,8:00,1800\n")),
    ] {
        assert_eq!(doubts(&files), [(Guess::LostRows, None)]);
    }
    let mistyped = whole().with("frequencies.txt", format!("{FREQUENCIES}T,6:00,8:00,1800\n"));
    assert_eq!(doubts(&mistyped), [(Guess::MisspeltId, None)]);
}

#[test]
fn an_unknown_or_misread_stop_or_route_is_in_doubt() {
    let whole = Files::whole;
    let zones = "stop_id,stop_name,stop_timezone\na,Aach,NULL\nb,Bern,Europe/Bern\nc,Celle,\n";
    for (files, expected) in [
        (whole().edit("stops.txt", "b,Bern\n", ""), (Guess::UnknownStop, Some(1))),
        (whole().edit("stops.txt", "Bern", "Bern, Airport"), (Guess::ExtraValues, Some(1))),
        (whole().with("stops.txt", zones), (Guess::UnknownStopTimeZone, Some(1))),
        (whole().edit("trips.txt", "t,r,", "t,x,"), (Guess::UnknownRoute, None)),
        (whole().edit("routes.txt", "Seven", "Aach, Celle"), (Guess::ExtraValues, None)),
    ] {
        assert_eq!(doubts(&files), [expected]);
    }
    assert_eq!(
        doubts(&whole().without("stops.txt").without("routes.txt")),
        [],
        "both are optional"
    );
}
