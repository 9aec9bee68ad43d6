//! Seat lists saved from a spreadsheet.

use std::path::Path;

use proto::pb;
use seatgrid_layout::attribute_names;
use seatgrid_layout::{LayoutDocument, Problem};
use serde_json::{Map, Value, json};

const LIST: &str = "Section,Row,Seat,Zone\nBühne,A,1,Café €\nBühne,A,2,Café €\n7,1,1,\n";

fn read(bytes: impl AsRef<[u8]>) -> LayoutDocument {
    LayoutDocument::from_bytes("x", bytes.as_ref()).unwrap_or_else(|error| panic!("{error}"))
}

fn rows(text: &str) -> Vec<String> {
    let layout = read(text).layout;
    let rows = layout.rows.iter().map(|row| {
        let names = row.places.iter().map(|place| place.as_ref().map_or("_", |seat| &seat.name));
        Vec::from_iter(names).join(" ")
    });
    rows.collect()
}

#[test]
fn a_seat_list_has_names_labels_and_zones() {
    assert_eq!(rows(LIST), ["Bühne-A-1 Bühne-A-2", "7-1-1"]);
    let plan = read(LIST).plan();
    assert_eq!(Vec::from_iter(plan.zones.iter().map(|zone| &zone.name)), ["Café €", "Standard"]);
    assert_eq!(plan.seat_text(1), "Bühne, row A, seat 2");
    assert_eq!(plan.seat_text(2), "Section 7, row 1, seat 1");
    assert_eq!(rows(&format!("row,seat,block\nA,1,{}", "x".repeat(40))), ["S1-A-1"]);
}

#[test]
fn the_seats_of_a_train_are_shown_with_their_coach_deck_and_compartment() {
    let list = "Coach,Deck,Compartment,Seat\n1,L,,11\n1,Upper,,61\n2,,3,31";
    assert_eq!(rows(list), ["1-L-11", "1-Upper-61", "2-3-31"]);
    let plan = read(list).plan();
    assert_eq!(plan.seat_text(0), "Coach 1, Deck L, seat 11");
    assert_eq!(plan.seat_text(1), "Coach 1, Upper, seat 61");
    assert_eq!(plan.seat_text(2), "Coach 2, Compartment 3, seat 31");
}

#[test]
fn a_train_that_earlier_releases_read_keeps_its_labels() {
    let plan = read("Coach,Row,Seat\n5,1,A\n6,1,A").plan();
    assert_eq!(plan.seat_text(1), "Section 6, row 1, seat A");
}

#[test]
fn every_way_of_saving_it_gives_the_same_layout() {
    let utf16 = |bytes: fn(u16) -> [u8; 2]| {
        Vec::from_iter(
            format!("\u{feff}{}", LIST.replace(',', "\t")).encode_utf16().flat_map(bytes),
        )
    };
    let variants: [Vec<u8>; 10] = [
        format!("\u{feff}{}", LIST.replace('\n', "\r\n")).into(),
        LIST.replace('\n', "\r").into(),
        format!("sep=;\n{}", LIST.replace(',', ";")).into(),
        format!("\n,,,\n{},,,\n{}", LIST.replace('\n', "\n\n"), "Section,Row,Seat,Zone").into(),
        LIST.replace(',', " , ").into(),
        LIST.replace("Bühne,A,2,Café", "BU\u{308}HNE,A,2.0,ｃafé").into(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
        LIST.chars().map(|it| if it == '€' { 0x80 } else { it as u8 }).collect(),
        "columns: Note=ignore\nZONE,Note,\"Seat no.\",row,block\nCafé €,\"a,\nb\",1,A,Bühne\nCafé €,,2,A,Bühne\n,,1,1,7"
            .into(),
    ];
    for variant in variants {
        assert_eq!(read(&variant), read(LIST), "{}", String::from_utf8_lossy(&variant));
    }
}

#[test]
fn a_title_names_the_layout_even_if_it_looks_like_another_format() {
    for title in ["Town hall", "[Draft] Town hall", "name: Town hall"] {
        assert_eq!(read(format!("{title},,,\n\n{LIST}")).layout.name, title);
    }
}

#[test]
fn a_drawing_with_the_words_of_a_header_stays_a_drawing() {
    assert_eq!(rows("name: Bus\nzone: Z\nrow\tseat\n1A\t1B\n"), ["row seat", "1A 1B"]);
}

#[test]
fn numbers_give_the_order_and_the_gaps() {
    let row = |seats: &str| {
        let lines = String::from_iter(seats.split(' ').map(|seat| format!("A,{seat}\n")));
        rows(&format!("row,seat\n{lines}"))[0].replace("A-", "")
    };
    assert_eq!(row("1 10 11 2 3"), "1 2 3 _ 10 11");
    assert_eq!(row("5 3 1 2 4 6"), "5 3 1 2 4 6");
    assert_eq!(row("5 4 2 1"), "5 4 _ 2 1");
    assert_eq!(row("C A B"), "C A B");
    assert_eq!(rows("row,seat\n10,1\n2,1\n10,2\n"), ["2-1", "10-1 10-2"]);
}

#[test]
fn errors_name_the_line() {
    for (text, message) in [
        ("T\r\nrow,seat\r\nA,1\r\n\r\nA,1\r\n", "x:5: seat \"A-1\" is already listed on line 3"),
        ("row,seat\nA,1\n\nA\n", "x:4: seat \"\" is empty; expected 1 to 32 bytes"),
        ("row,seat,note\nA,1,\"x\nA,2,\n", "x:2: found an opening quote, expected a closing quote"),
        (
            "section,row,seat\nLeft,A,1\n,A,2\n",
            "x:3: found seats with and without a section, expected a section on every line or on none",
        ),
        ("row,seat\n", "x: has neither a numbered seat nor a general-admission zone"),
    ] {
        assert_eq!(LayoutDocument::parse("x", text).expect_err(message).to_string(), message);
    }
    let error = LayoutDocument::parse_limited("x", LIST, 2).expect_err("three seats");
    assert!(matches!(*error.problem, Problem::OutOfRange { what: "seats", found: 3, .. }));
}

fn refusal(bytes: impl AsRef<[u8]>) -> String {
    LayoutDocument::from_bytes("x", bytes.as_ref()).expect_err("the file is invalid").to_string()
}

#[test]
fn a_range_of_seats_is_expanded() {
    let row = |seats: &str| rows(&format!("row,seat\nA,{seats}\n"))[0].replace("A-", "");
    for range in ["1-3", "1 - 3", "1–3", "1..3", "1 to 3"] {
        assert_eq!(row(range), "1 2 3");
    }
    assert_eq!(row("10-08"), "10 09 08");
    assert_eq!(row("B-D"), "B C D");
    assert_eq!(row("1-2\nA,5-6"), "1 2 _ 5 6");
    for label in ["B-1", "Box 1", "101-B-12", "1.5", "12a"] {
        assert_eq!(row(label), label);
    }
    assert_eq!(refusal("row,seat\nA,1-3\nA,2"), "x:3: seat \"A-2\" is already listed on line 2");
    let too_long = "x:2: seats in the range: found 999999999, expected 0 to 4096";
    assert_eq!(refusal("row,seat\nA,1-999999999"), too_long);
    let many = String::from_iter((0..10_000).map(|row| format!("{row},1-4000\n")));
    let error = LayoutDocument::parse_limited("x", &format!("row,seat\n{many}"), 5000);
    let message = error.expect_err("40 million seats").to_string();
    assert_eq!(message, "x:3: seats: found 5001, expected 0 to 5000");
}

#[test]
fn other_cells_with_several_seats_or_rows_are_refused() {
    let lists = ["1,2", "1 2", "1-4, 7-9", "A1-A12", "A/B", "A-f", "1 thru 12", "1-12 odd"];
    for cell in lists.into_iter().chain(["12-Jan", "1/12/2030", "01.12.2030", "01. Dez"]) {
        let seat = format!("row;seat\nA;{cell}");
        let row = format!("row;seat\n{cell};1");
        assert!(refusal(seat).starts_with(&format!("x:2: seat {cell:?} looks like a list")));
        assert!(refusal(row).starts_with(&format!("x:2: row {cell:?} looks like several rows")));
    }
    assert!(refusal("row,seat\nA-F,1-12").contains("expected one row per line"));
}

#[test]
fn a_total_is_skipped_only_if_it_cannot_be_a_seat() {
    for total in ["Total,,3,", "Bühne Total,,,2", ",Sub-total:,,", "Total seats,2,,", "SUMME"] {
        assert_eq!(read(format!("{LIST}{total}")), read(LIST), "{total}");
    }
    for total in ["Total,2,3,", "Bühne,Total,2,", "Bühne,A,Total: 2,", "Bühne,A,9,Grand total"] {
        let message = refusal(format!("{LIST}{total}"));
        assert!(
            message.starts_with("x:5: cell ") && message.contains("marks a total"),
            "{message}"
        );
    }
    assert!(refusal("note,row,seat\n,A,1\nTotal,1,1").contains("marks a total"));
    assert_eq!(rows("section,row,seat\nTotal Stand,A,1"), ["Total Stand-A-1"]);
}

#[test]
fn a_spreadsheet_is_named_as_such() {
    let message = "x: found a spreadsheet (.xlsx, .ods, .xls) or another archive, expected text; \
        save the sheet as CSV";
    assert_eq!(refusal(b"PK\x03\x04\x14\0\xff\nrow,seat\nA,1"), message);
    assert_eq!(refusal(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0"), message);
    let as_text = LayoutDocument::parse("x", "PK\u{3}\u{4}\u{fffd}");
    assert_eq!(as_text.expect_err("an archive").to_string(), message);
}

/// In the notation of `conformance/README.md`.
fn describe(document: &LayoutDocument) -> Value {
    let layout = document.to_wire();
    let zones = layout.zones.iter().map(|zone| match zone.general_admission_capacity {
        Some(capacity) => format!("{} {capacity}", zone.name),
        None => zone.name.clone(),
    });
    let place = |place: &pb::Place| {
        let mut text = if place.seat.is_empty() { "_".into() } else { place.seat.clone() };
        text.extend(
            (place.zone > 0).then(|| format!("/{}", layout.zones[place.zone as usize].name)),
        );
        for name in attribute_names(place.attributes) {
            text += &format!("+{}", name.replace("limited_view", "restricted_view"));
        }
        text.extend((place.rank > 0).then(|| format!("#{}", place.rank)));
        text
    };
    let rows = layout.rows.iter().map(|row| Vec::from_iter(row.places.iter().map(place)).join(" "));
    let zones = Vec::from_iter(zones);
    let rows = Vec::from_iter(rows);
    json!({"zones": zones, "rows": rows, "warnings": document.warnings})
}

/// A list that release 0.5.0 stored has the seats in `stored`, or else those that it has today.
fn check_stored(file: &Path, stored: Option<Value>) {
    let text = std::fs::read_to_string(file).unwrap();
    if let Some(stored) = stored {
        let zones: Vec<String> = serde_json::from_value(stored["zones"].clone()).unwrap();
        let document =
            LayoutDocument::parse_stored(&text, stored["places"].as_u64().unwrap(), &zones);
        assert_eq!(describe(&document.unwrap())["rows"], stored["rows"], "{}", file.display());
    } else if let Ok(document) = LayoutDocument::read(file) {
        assert_eq!(document.text_to_store(&text, ""), text, "{}", file.display());
    }
}

#[test]
fn the_corpus_of_all_sdks_is_read_as_expected() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../client-sdk/conformance/seat-lists");
    let cases = std::fs::read(folder.join("expected.json")).unwrap();
    let cases: Map<String, Value> = serde_json::from_slice(&cases).unwrap();
    assert_eq!(folder.read_dir().unwrap().count(), cases.len() + 1);
    for (file, mut expected) in cases {
        let stored = expected.as_object_mut().unwrap().remove("stored");
        check_stored(&folder.join(&file), stored);
        match LayoutDocument::read(folder.join(&file)) {
            Ok(document) => assert_eq!(describe(&document), expected, "{file}"),
            Err(error) => {
                assert_eq!(json!(error.at.line), expected["line"], "{error}");
                assert!(error.to_string().contains(expected["error"].as_str().unwrap()), "{error}");
            }
        }
    }
}

#[test]
fn lines_and_warnings_are_limited() {
    let list = |line: String| format!("row,seat\r\nA,1\r\n{line}\r\nA,2");
    for line in [",".repeat(262_144), "\n".repeat(300_000)] {
        assert_eq!(rows(&list(line)), ["A-1 A-2"]);
    }
    let quoted_breaks = format!("\"\n\"{}", ",".repeat(100_000)).repeat(3);
    for line in [",".repeat(262_145), "€".repeat(100_000), quoted_breaks] {
        assert!(refusal(list(line)).starts_with("x:3: found a line of more than 262144 bytes"));
    }
    let words = String::from_iter(
        ('a'..='j').flat_map(|a| ('a'..='o').map(move |b| format!("B,seat{a}{b}\n"))),
    );
    let warnings = read(list("A,-\n\n".repeat(12) + &words)).warnings;
    assert!(warnings[0].starts_with("lines 3, 5, 7, 9, 11, 13, 15, 17, 19, 21 and more: "));
    assert_eq!(warnings[100..], ["and 51 more"]);
    assert!(refusal(list(",x".repeat(500))).starts_with("x:3: columns: found 501"));
}

#[test]
fn a_stored_list_keeps_the_places_that_its_release_read() {
    let stored = |text: &str, places, zones: &[&str]| {
        let zones = Vec::from_iter(zones.iter().map(|&zone| zone.to_owned()));
        let layout = LayoutDocument::parse_stored(text, places, &zones).unwrap().layout;
        (layout.seat_count(), layout.general_admission_capacity())
    };
    let total = "Section,Row,Seat,Capacity\nStalls,A,1-4,\nPit,,,200\nTotal capacity,,,204";
    assert_eq!(stored(total, 408, &["Standard", "Pit", "Total capacity"]), (4, 404));
    assert_eq!(stored(total, 204, &["Standard", "Pit"]), (4, 200));
    assert_eq!(stored("Rang;Siège\nA;1 à 12", 1, &["Standard"]), (1, 0));
    assert_eq!(stored("Rang;Siège\nA;1 à 12", 12, &["Standard"]), (12, 0));
    assert_eq!(stored("Area;Row;Seat\nL;A à F;1\nR;A à F;1", 2, &["Standard"]), (2, 0));
    assert_eq!(stored("Row;Seat\nA;1 à 12\nA;-", 2, &["Standard"]), (2, 0));
}

#[test]
fn a_byte_that_windows_1252_does_not_define_keeps_its_seat_name() {
    assert_eq!(read(b"Section,Row,Seat\nL\x81ge,A,1\n"), read("Section,Row,Seat\nL?ge,A,1\n"));
}
