//! Format features that the samples do not cover: scopes, lists, drawings and pretix plans.

use seatgrid_layout::wire_layout;
use seatgrid_layout::{Layout, LayoutDocument, ZoneKind};

fn parse(text: &str) -> Layout {
    Layout::parse("x", text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// The seats of each row, `_` for a gap.
fn drawn(layout: &Layout) -> Vec<String> {
    let row = |places: &Vec<Option<seatgrid_layout::Seat>>| {
        let names: Vec<&str> =
            places.iter().map(|place| place.as_ref().map_or("_", |seat| &seat.name)).collect();
        names.join(" ")
    };
    layout.rows.iter().map(|layout_row| row(&layout_row.places)).collect()
}

fn attributes(layout: &Layout, name: &str) -> String {
    let seat = layout.seats().find(|seat| seat.name == name);
    seat.unwrap_or_else(|| panic!("no seat {name}")).attributes.to_string()
}

#[test]
fn patterns_and_lists_are_the_same_rows() {
    let patterns = parse(
        r#"{"name": "X", "zones": [{"name": "Z"}], "rows": [
            {"from": 1, "to": 2, "pattern": "AB_C"},
            {"row": 3, "pattern": "A B __ C"},
            {"from": 5, "to": 9, "step": 2, "except": ["7"], "pattern": "2..1"}
        ]}"#,
    );
    let lists = parse(
        r#"{"name": "X", "zones": [{"name": "Z"}], "rows": [
            ["1A", "1B", null, "1C"],
            ["2A", "2B", null, {"name": "2C"}],
            {"places": ["3A", "3B", null, null, "3C"]},
            {"row": 5, "places": [52, "51"]},
            {"row": 9, "places": ["92", "91"]}
        ]}"#,
    );
    assert_eq!(patterns, lists);
    assert_eq!(drawn(&lists)[..3], ["1A 1B _ 1C", "2A 2B _ 2C", "3A 3B _ _ 3C"]);
}

#[test]
fn attributes_add_up_and_everything_else_is_replaced() {
    let layout = parse(
        r#"{
            "name": "X", "zones": [{"name": "Y"}, {"name": "Z", "seats": ["b2C"]}], "zone": "Y",
            "attributes": ["power"], "columns": {"A": ["window"], "C": ["aisle"]},
            "seat_name": "{deck}{row}{place}", "first_number": 5,
            "decks": [
                {"name": "a", "attributes": ["quiet"], "rows": {"from": 1, "to": 2, "pattern": "AC"}},
                {"name": "b", "columns": {"A": ["table"]}, "rows": [
                    {"row": 1, "pattern": "AC", "attributes": ["family"], "columns": {"C": []}},
                    {"row": 2, "pattern": "AC", "zone": "Z", "seat_name": "{deck}{number:03}"},
                    {"row": 2, "pattern": "C"},
                    ["odd", {"name": "odder", "attributes": ["companion"], "zone": "Z"}]
                ]}
            ],
            "marks": {"accessible": ["odd", "a1A"]}
        }"#,
    );
    assert_eq!(attributes(&layout, "a1A"), "window, accessible, quiet, power");
    assert_eq!(attributes(&layout, "b1A"), "table, power, family");
    assert_eq!(attributes(&layout, "b1C"), "power, family");
    assert_eq!(attributes(&layout, "b008"), "aisle, power");
    assert_eq!(attributes(&layout, "odd"), "accessible, power");
    assert_eq!(attributes(&layout, "odder"), "companion, power");
    let of_zone = |zone: u16| layout.seats().filter(move |seat| seat.zone == zone);
    let names: Vec<&str> = of_zone(1).map(|seat| seat.name.as_str()).collect();
    assert_eq!(names, ["b007", "b008", "b2C", "odder"]);
}

#[test]
fn a_hall_may_have_standing_places_only() {
    let hall = parse(r#"{"name": "Club", "zones": [{"name": "Floor", "capacity": 900}]}"#);
    assert_eq!((hall.seat_count(), hall.general_admission_capacity()), (0, 900));
    assert_eq!(hall.render_text(), "Club: 0 seats, 1 zone(s)\n  Floor  900 unnumbered places\n");
}

#[test]
fn a_text_layout_equals_its_json_form() {
    let drawing = parse(
        "# A ship\r\n\
         name: Ship\r\n\
         derive: window aisle\r\n\
         standing: Deck chairs 40\r\n\
         zone: Saloon\r\n\
         deck: upper\r\n\
         1A 1B _ 1C\r\n\
         bow | 2A __ 2C   # by the stairs\r\n\
         zone: Cabin\r\n\
         deck: lower\r\n\
         C1 C2\r\n\
         zone: Saloon\r\n\
         L1\r\n\
         quiet: C1 C2\r\n",
    );
    let json = parse(
        r#"{
            "name": "Ship", "derive": ["window", "aisle"],
            "zones": [{"name": "Deck chairs", "capacity": 40}, {"name": "Saloon"}, {"name": "Cabin"}],
            "zone": "Saloon",
            "decks": [
                {"name": "upper", "rows": [["1A", "1B", null, "1C"],
                                           {"row": "bow", "places": ["2A", null, null, "2C"]}]},
                {"name": "lower", "rows": [{"places": ["C1", "C2"], "zone": "Cabin",
                                            "attributes": ["quiet"]}, ["L1"]]}
            ]
        }"#,
    );
    assert_eq!(drawing, json);
    assert_eq!(drawing.zones[0].kind, ZoneKind::GeneralAdmission { capacity: 40 });
}

/// A pretix plan of one zone whose rows have seats at these positions.
fn plan(rows: &[&[(&str, f64, f64)]]) -> String {
    let seat = |(guid, x, y): &(&str, f64, f64)| {
        format!(
            r#"{{"seat_guid": "{guid}", "seat_number": "1", "uuid": "later", "radius": 5,
                "position": {{"x": {x}, "y": {y}}}, "category": "A"}}"#
        )
    };
    let row = |(number, seats): (usize, &&[(&str, f64, f64)])| {
        let seats: Vec<String> = seats.iter().map(seat).collect();
        format!(
            r#"{{"row_number": "{number}", "row_number_position": "both", "seats": [{}]}}"#,
            seats.join(",")
        )
    };
    let rows: Vec<String> = rows.iter().enumerate().map(row).collect();
    format!(
        r##"{{"name": "Hall", "categories": [{{"name": "A", "color": "#fff"}}],
            "zones": [{{"name": "", "zone_id": "z", "position": {{"x": 0, "y": 0}}, "rows": [{}]}}]}}"##,
        rows.join(",")
    )
}

#[test]
fn pretix_rows_get_gaps_where_seats_stand_apart() {
    let hall = parse(&plan(&[
        // From right to left, with fractions, and an aisle of one and a half seats.
        &[("d", 95.5, 0.0), ("c", 70.5, 0.0), ("b", 25.0, 0.0), ("a", 0.0, 0.0)],
        // Pairs: half of the distances are aisles.
        &[("e", 0.0, 0.0), ("f", 10.0, 0.0), ("g", 40.0, 0.0), ("h", 50.0, 0.0)],
        // A row that runs down the side of the hall, on a curve.
        &[("i", 0.0, 0.0), ("j", 6.0, 8.0), ("k", 6.0, 18.0)],
        &[("alone", 0.0, 0.0)],
        &[("far", 1e300, 0.0), ("m", 0.0, 0.0), ("l", -1.0, 0.0)],
    ]));
    assert_eq!(
        drawn(&hall),
        ["a b _ c d", "e f _ _ g h", "i j k", "alone", "l m _ _ _ _ _ _ _ _ far"]
    );
    assert!(hall.rows.iter().all(|row| row.deck == "Zone 1"));
}

#[test]
fn pretix_guids_are_seat_names() {
    let guid = "2f1c9a52-7f4d-4a53-9d0e-3f7c2d6a8b11";
    let hall = parse(&plan(&[&[(guid, 0.0, 0.0), ("Stalls A 2", 25.0, 0.0)]]));
    assert_eq!(drawn(&hall), ["2f1c9a527f4d4a539d0e3f7c2d6a8b11 Stalls A 2"]);

    let twice = plan(&[&[("a", 0.0, 0.0), ("b", 25.0, 0.0)], &[("a", 0.0, 0.0), ("b", 25.0, 0.0)]]);
    assert_eq!(drawn(&parse(&twice)), ["Zone 1-0-1 Zone 1-0-1~2", "Zone 1-1-1 Zone 1-1-1~2"]);

    let stranger = twice.replacen(r#""category": "A""#, r#""category": "B""#, 1);
    let error = Layout::parse("plan.json", &stranger).expect_err("the category is not declared");
    assert!(
        error.to_string().contains(
            "zones[0].rows[0].seats[0].category: zone `B` is not declared; declared zones: `A`"
        ),
        "{error}"
    );
    let no_position = twice.replace("position", "place");
    let error = Layout::parse("plan.json", &no_position).expect_err("a seat stands somewhere");
    assert!(error.to_string().contains("seats[0]: `position` is missing"), "{error}");
}

#[test]
fn generated_pretix_names_fit_and_leave_valid_ids_alone() {
    let long = "upper-circle-".repeat(3);
    let text = plan(&[&[(&long, 0.0, 0.0), ("Z1-0-1", 25.0, 0.0)]]);
    let text = text.replace(r#""name": """#, &format!(r#""name": "{long}""#));
    assert_eq!(drawn(&parse(&text)), ["Z1-0-1~2 Z1-0-1"]);
}

#[test]
fn pretix_seats_need_no_category() {
    let text = plan(&[&[("a", 0.0, 0.0), ("b", 25.0, 0.0)]]);
    for category in [r#""category": """#, r#""category": null"#, r#""other": 1"#] {
        let text = text.replace(r#""category": "A""#, category);
        for hall in [parse(&text), parse(&text.replace("categories", "other"))] {
            assert_eq!((hall.seat_count(), hall.zones[0].name.as_str()), (2, "Uncategorized"));
        }
    }
}

#[test]
fn neighbours_at_a_round_table_stay_neighbours() {
    let table = |order: [u8; 6]| {
        let seats = order.map(|n| {
            let (y, x) = (f64::from(n) * 60.0).to_radians().sin_cos();
            (["a", "b", "c", "d", "e", "f"][usize::from(n)], 50.0 * x, 50.0 * y)
        });
        drawn(&parse(&plan(&[&seats]))).remove(0)
    };
    assert_eq!(table([0, 1, 2, 3, 4, 5]), "a b c d e f");
    assert!("a b c d e f a b c d e".contains(&table([0, 3, 1, 4, 2, 5])));
}

#[test]
fn other_ways_to_write_a_file_give_the_same_layout() {
    let json = r#"{"name": "A // B", "zones": [{"name": "Z"}], "derive": ["window"],
                   "rows": {"from": 1, "to": 2, "pattern": "AB"}}"#;
    for text in [
        format!("// note\n{json}"),
        format!("\u{feff}/* note */ {json} // end"),
        format!("# note\r\n{json}"),
        json.replace("}}", "},}"),
        json.replace('1', "1.0"),
        json.replace('1', "\"1\"").replace('2', "\"2\""),
        json.replace("window", " Window"),
        "# note\rName: A // B\rZONE: Z\rderive: Window\r\r1A\t1B\r2A 2B".into(),
    ] {
        assert_eq!(parse(&text), parse(json));
    }
}

#[test]
fn marks_find_seats_in_any_unicode_form() {
    assert_eq!(
        attributes(&parse("name: X\nzone: Z\n\u{c5}1\nquiet: A\u{30a}1"), "\u{c5}1"),
        "quiet"
    );
}

fn ranks(text: &str) -> Vec<u32> {
    let rows = wire_layout(&parse(text)).rows;
    rows.iter().flat_map(|row| &row.places).map(|place| place.rank).collect()
}

#[test]
fn ranks_are_inherited_and_overridden() {
    let text = r#"{"name": "X", "zones": [{"name": "Z"}], "derive": ["window"], "decks": [
        {"name": "a", "rank": 9, "rows": [{"pattern": "AB", "rank": 5}, ["c", {"name": "d", "rank": 2}]]},
        {"name": "b", "rows": [["e"]]}
    ], "ranks": {"1": ["1B"]}, "marks": {"quiet": ["c"]}}"#;
    assert_eq!(ranks(text), [5, 1, 9, 2, 0]);
}

#[test]
fn a_focal_point_ranks_by_distance_after_explicit_ranks() {
    let text = "name: X\nzone: Z\na b c d\ne f\nfocal_point: b c\n";
    assert_eq!(ranks(text), [3, 1, 1, 3, 2, 2]);
    assert_eq!(ranks(&format!("{text}rank 7: a e")), [2, 3, 3, 5, 1, 4]);
    let hall = parse(include_str!("../../../samples/layouts/hall-1000.json"));
    let best = hall.seats().filter(|seat| seat.rank() == 1).map(|seat| &*seat.name);
    assert_eq!(Vec::from_iter(best), ["S-A20", "S-A21"]);
}

#[test]
fn more_distances_than_ranks_keep_their_order() {
    let ranks = ranks(
        r#"{"name": "X", "zones": [{"name": "Z"}], "focal_point": "1A",
            "rows": {"from": 1, "to": 65536, "pattern": "A"}}"#,
    );
    assert!(ranks.is_sorted() && ranks[0] == 1);
}

#[test]
fn json_and_drawings_are_read_in_the_encodings_of_windows() {
    let json = r#"{"name": "Köln", "zones": [{"name": "Café"}], "rows": [["É1"]]}"#;
    for text in [json, "name: Köln\nzone: Café\nÉ1\n"] {
        let marked = format!("\u{feff}{text}");
        let utf16 = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
        let windows_1252 = Vec::from_iter(text.chars().map(|char| char as u8));
        for bytes in [utf16, windows_1252] {
            let read = LayoutDocument::from_bytes("x", &bytes).unwrap();
            assert_eq!(read, LayoutDocument::parse("x", text).unwrap());
        }
    }
}
