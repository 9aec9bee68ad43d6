use super::*;

const ID: &str = "018f2b6e-0000-7000-8000-000000000001";
const HEADING: &str =
    "seats,zone,quantity,origin,destination,buyer_id,reference,channel,hold_id,class";

fn coach() -> TripId {
    TripId::new("coach").unwrap()
}

fn only(text: &str) -> Entry {
    let mut entries = read(text.as_bytes(), Some(&coach())).unwrap();
    assert_eq!(entries.len(), 1);
    entries.remove(0)
}

fn error(text: &str) -> String {
    read(text.as_bytes(), Some(&coach())).unwrap_err()
}

#[test]
fn a_key_gives_the_id_of_the_other_sdks() {
    let entry = only(r#"{"key": "order-17", "seats": ["1A"], "buyer": null, "legs": "1..3"}"#);
    assert_eq!(entry.id.to_string(), "72a90ea3-da8b-8dd0-9bde-2f27314e02e2");
    assert_eq!(entry.booking.legs, Some(pb::Legs { from: 1, to: 3 }));
}

#[test]
fn a_line_that_could_book_other_places_refuses_the_file() {
    let good = r#"{"key": "a", "seats": ["1A"]}"#;
    for (line, cause) in [
        (r#"{"key": "b", "seats": ["1B"], "leg": "0..1"}"#, "unknown field `leg`"),
        (r#"{"key": "b", "seats": ["1B"], "legs": "1"}"#, "expected a range of stops"),
        (r#"{"key": "b", "seats": ["1B"], "trip": "bus"}"#, "not for coach"),
        (r#"{"id": "17", "seats": ["1B"]}"#, "give other ids as `key`"),
        (r#"{"seats": ["1B"]}"#, "give either `id` or `key`"),
        (r#"{"key": "b", "seats": ["1B"#, "EOF"),
    ] {
        let error = error(&format!("{good}\r\n\r\n{line}\r\n"));
        assert!(error.starts_with("line 3: ") && error.contains(cause), "{error}");
    }
}

#[test]
fn a_sheet_reads_the_same_however_it_was_saved() {
    let row = format!("1A 1B,,2,Köln,Bonn,ann,'007,,{ID},");
    let clean = only(&format!("\u{feff}{HEADING}\n{row}\n"));
    assert_eq!(clean.booking.seats, ["1A", "1B"]);
    assert_eq!([&clean.booking.from_stop, &clean.booking.reference], ["Köln", "007"]);

    let saved = format!("Passengers\r\n{}\r\n{row}\r\n,,,\r\n", HEADING.to_uppercase());
    let saved = saved.replace(',', ";");
    let windows_1252 = Vec::from_iter(saved.chars().map(|c| c as u8));
    assert_eq!(read(&windows_1252, Some(&coach())).unwrap()[0].booking, clean.booking);
}

#[test]
fn a_sheet_that_leaves_the_places_in_doubt_is_refused() {
    assert!(error(&format!("seats,hold_id\n1A,{ID}\n")).contains("one column `zone`"));
    assert!(error(&format!("{HEADING},cancelled\n")).contains("\"cancelled\" is not one of"));
    for seats in ["Row A 1 Row A 2", "1A 1B; change to 2A 2B at Bonn"] {
        let error = error(&format!("{HEADING}\n{seats},,2,A,B,,,,{ID},\n"));
        assert!(error.starts_with("line 2: ") && error.contains("-o json"), "{error}");
    }
}

fn assert_has_no_places(entry: &Entry, obstacle: &str) {
    assert_eq!(entry.obstacle, Some(obstacle));
    let pb::BookingToLoad { seats, segments, quantity, .. } = &entry.booking;
    assert_eq!((seats.len(), segments.len(), *quantity), (0, 0, 0));
}

#[test]
fn a_sheet_lists_what_cannot_be_loaded() {
    let row = |seats, note| only(&format!("{HEADING},note\n{seats},,2,A,C,,,,{ID},,\"{note}\"\n"));
    let gap = "no place for 1 from B to C";
    assert_has_no_places(&row("", "displaced; no place for 2 from A to C"), IRREGULAR_PLACES);
    assert_has_no_places(&row("1A 1B from A to B; 1A from B to C", gap), IRREGULAR_PLACES);
    assert_has_no_places(&row("1A 1B", "places of an earlier vehicle"), FORMER_PLACES);

    let shortened = row("1A 1B", "shortened, booked to D");
    assert_eq!((shortened.obstacle, shortened.booking.seats.len()), (None, 2));
}

#[test]
fn a_manifest_in_json_lists_what_cannot_be_loaded() {
    let listed = |rest: &str| {
        only(&format!(
            r#"{{"trip": "coach", "bookings": [{{"hold": "{ID}", "buyer": "", "reference": "",
            "seats": ["1A"], "zone": "", "quantity": 1, "origin": "A", "destination": "C",
            "fare_class": "", "channel": "", "entitlements": [], {rest}}}]}}"#
        ))
    };
    for rest in [
        r#""ride": {"legs": "0..2", "missing": [{"legs": "1..2", "quantity": 1}]}"#,
        r#""ride": {"legs": null, "missing": []}"#,
        r#""ride": {"legs": "0..2", "missing": []},
           "segments": [{"seats": ["1A"], "legs": "0..1"}, {"seats": [], "legs": "1..2"}]"#,
    ] {
        assert_has_no_places(&listed(rest), IRREGULAR_PLACES);
    }
    assert_has_no_places(&listed(r#""former_places": true"#), FORMER_PLACES);

    let shortened = listed(r#""ride": {"legs": "0..2", "missing": []}"#);
    assert_eq!((shortened.obstacle, shortened.booking.seats), (None, vec!["1A".to_owned()]));
}
