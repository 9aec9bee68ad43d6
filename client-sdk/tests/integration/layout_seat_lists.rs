//! Seat lists saved from a spreadsheet.

use seatgrid_client_sdk::layout::{LayoutDocument, Problem};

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
        "ZONE,Note,\"Seat no.\",row,block\nCafé €,\"a,\nb\",1,A,Bühne\nCafé €,,2,A,Bühne\n,,1,1,7"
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
