//! Positions, labels and shapes in JSON layouts and pretix plans.

use proto::pb::{Geometry, ShapeKind};
use seatgrid_layout::{Layout, LayoutDocument};

/// A layout with a numbered and a general-admission zone, and the given members.
fn file(members: &str) -> String {
    let zones = r#"[{"name": "Seats"}, {"name": "Floor", "capacity": 9}]"#;
    format!(r#"{{"name": "Hall", "zones": {zones}, {members}}}"#)
}

fn parse(text: &str) -> LayoutDocument {
    LayoutDocument::parse("x", text).unwrap_or_else(|error| panic!("{error}"))
}

fn geometry(members: &str) -> Geometry {
    *parse(&file(members)).geometry.expect("the layout has a geometry")
}

fn positions(geometry: &Geometry) -> Vec<[i32; 2]> {
    geometry.x.iter().zip(&geometry.y).map(|(x, y)| [*x, *y]).collect()
}

#[test]
fn only_files_with_geometry_keys_or_decks_have_a_geometry() {
    assert_eq!(parse(&file(r#""rows": {"pattern": "AB"}"#)).geometry, None);
    assert_eq!(parse("name: Bus\nzone: Z\n1A 1B").geometry, None);

    let train = geometry(
        r#""seat_name": "{coach}-{number}", "first_number": 11,
        "coaches": [{"names": [5, "Bistro"], "rows": {"pattern": "A_B"}}]"#,
    );
    assert_eq!(Vec::from_iter(train.sections.iter().map(|it| &it.label)), ["Coach 5", "Bistro"]);
    assert_eq!(train.seat_labels, ["11", "12", "11", "12"]);
    assert_eq!((train.row_labels, train.x), (vec!["1".to_owned(); 2], vec![]));
}

#[test]
fn the_message_of_a_document_carries_the_geometry() {
    let text = file(r#""rows": {"pattern": "AB", "at": [5, 5]}"#);
    let document = parse(&text);
    let geometry = document.to_wire().geometry.expect("positions");
    assert_eq!(positions(&geometry), [[-750, 500], [1750, 500]]);
    assert_eq!(Layout::parse("x", &text).expect("a valid layout"), document.layout);
}

#[test]
fn rows_are_placed_in_the_frame_of_their_block_and_deck() {
    let hall = geometry(
        r#""seat_spacing": 10, "decks": [{"name": "D", "at": [100, 0], "rotate": 90, "rows": [
            {"from": 1, "to": 2, "pattern": "A_B", "at": [0, 50], "row_spacing": 20},
            {"places": ["x", {"name": "y", "label": "Box", "at": [1, 2]}]}]}]"#,
    );
    let expected = [[50, -10], [50, 10], [30, -10], [30, 10], [0, -5], [98, 1]];
    assert_eq!(positions(&hall), expected.map(|point| point.map(|it| it * 100)));
    assert_eq!(hall.seat_labels, ["A", "B", "A", "B", "", "Box"]);
}

#[test]
fn curved_rows_are_concentric_across_row_objects() {
    let hall = geometry(
        r#""curve": 200, "rows": [{"from": 1, "to": 2, "pattern": "ABC"}, {"pattern": "ABC"},
            {"pattern": "ABC", "curve": 0}]"#,
    );
    let seats = positions(&hall);
    for (index, [x, y]) in seats[..9].iter().enumerate() {
        let radius = f64::from(*x).hypot(f64::from(y + 20_000));
        assert!((radius - (20_000 + index / 3 * 3_000) as f64).abs() < 1.0, "seat {index}");
    }
    assert_eq!(seats[0], [-2493, -156]);
    assert_eq!(seats[9..], [[-2500, 9000], [0, 9000], [2500, 9000]]);
}

#[test]
fn seats_stand_clockwise_around_tables() {
    let text = file(
        r#""rows": [{"row": 3, "table": "round", "pattern": "ABCD", "at": [0, 0]},
            {"label": "Top table", "table": "rectangle", "pattern": "ABCD", "at": [200, 0]}]"#,
    );
    let hall = parse(&text).geometry.expect("tables are geometry");
    assert_eq!(positions(&hall)[..4], [[0, -3000], [3000, 0], [0, 3000], [-3000, 0]]);
    let rectangle = [[18750, -3000], [21250, -3000], [21250, 3000], [18750, 3000]];
    assert_eq!(positions(&hall)[4..], rectangle);
    assert_eq!(hall.shapes[1].points, [17500, -1700, 22500, -1700, 22500, 1700, 17500, 1700]);
    assert_eq!((hall.shapes[0].kind(), &*hall.shapes[0].label), (ShapeKind::Table, "3"));
    assert_eq!(parse(&text).plan().seat_text(1), "Table 3, seat B");
}

#[test]
fn decks_without_a_position_go_below_the_shapes() {
    let hall = geometry(
        r##""shapes": [{"kind": "standing", "zone": "Floor", "color": "#A0f", "size": [40, 20],
            "rotate": 90}], "seat_name": "{deck}{place}",
        "decks": [{"names": ["P", "Q"], "rows": {"pattern": "ABC"}}]"##,
    );
    assert_eq!(hall.shapes[0].points, [1000, -2000, 1000, 2000, -1000, 2000, -1000, -2000]);
    assert_eq!((hall.shapes[0].zone, &*hall.shapes[0].color), (Some(1), "#aa00ff"));
    assert_eq!((positions(&hall)[1], positions(&hall)[4]), ([0, 12_000], [0, 22_000]));
}

#[test]
fn malformed_and_oversized_geometry_is_refused_with_its_cause() {
    let row = |keys: &str| format!(r#""rows": {{"pattern": "1..9", {keys}}}"#);
    let shapes = |shapes: &str| format!(r#""rows": [["a"]], "shapes": [{shapes}]"#);
    let decks = |keys: &str| {
        format!(
            r#""seat_name": "{{deck}}{{place}}", "decks": [{{"rows": {{"pattern": "A"}}, {keys}}}]"#
        )
    };
    let long = r#""seat_name": "{number}", "rows": {"from": 1, "to": 50000, "label": "x"}"#;
    let wide = format!(
        r#""seat_name": "{{deck}}-{{place}}", "decks": [{{"names": {:?},
        "rows": {{"pattern": "1..1000", "seat_spacing": 1e6}}}}]"#,
        [1, 2]
    );
    let cases = [
        (row(r#""at": ["NaN", 0]"#), "rows.at[0]: found the string \"NaN\", expected a number"),
        (row(r#""at": [0, 1e300]"#), "rows.at[1]: found the number 1e300, expected a number from"),
        (row(r#""at": [1, 2, 3]"#), "expected a list of two numbers"),
        (row(r#""seat_spacing": 0"#), "expected a length from 0.01"),
        (row(r#""rotate": 720"#), "expected degrees from -360 to 360"),
        (row(r#""curve": 10"#), "found 9 places on a circle of radius 10"),
        (row(r#""curve": 99, "table": "round""#), "`curve` and `table` are mutually exclusive"),
        (row(r#""table": "oval""#), "expected \"round\" or \"rectangle\""),
        (row(r#""label": "a\nb""#), "has a control character"),
        (row(&format!(r#""label": "{}""#, "x".repeat(65))), "has 65 bytes; expected 1 to 64"),
        (long.to_owned(), "`label` and `from` are mutually exclusive"),
        (wide, "expected coordinates from -1000000 to 1000000"),
        (shapes("{}"), "shapes[0]: `size` or `points` is missing"),
        (shapes(r#"{"kind": "text", "at": [0, 0]}"#), "`label` is missing"),
        (shapes(r#"{"size": [1, 1], "color": "url(x)"}"#), "expected a colour"),
        (shapes(r#"{"size": [1, 1], "kind": "standing", "zone": "Seats"}"#), "numbered zone"),
        (shapes(&format!(r#"{{"points": {:?}}}"#, vec![[0, 0]; 1001])), "points: found 1001"),
        (shapes(&[r#"{"size": [1, 1]}"#; 10_001].join(",")), "shapes and tables: found 10001"),
        (decks(r#""names": [1, 2], "at": [0, 0]"#), "`at` and `names` are mutually exclusive"),
        (decks(&format!(r#""names": {:?}, "curve": 0"#, Vec::from_iter(0..257))), "found 257"),
    ];
    for (members, cause) in cases {
        let error = LayoutDocument::parse("x", &file(&members)).expect_err(cause).to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn a_geometry_beyond_the_size_limit_is_an_error_only_if_the_file_asks_for_one() {
    let rows = r#""seat_name": "{number}", "decks": [{"name": "D", "rows": ROWS}]"#;
    let row = format!(r#"{{"row": "{}", "places": []}}"#, "r".repeat(64));
    let rows = rows.replace("ROWS", &format!("[{}, [\"a\"]]", vec![row; 48_000].join(",")));
    assert_eq!(parse(&file(&rows)).geometry, None);
    let error = LayoutDocument::parse("x", &file(&format!(r#""seat_size": 9, {rows}"#)));
    assert!(error.expect_err("too large").to_string().contains("bytes of encoded geometry"));
}

const PRETIX: &str = r##"{"categories": [{"name": "A", "color": "#F44336"}], "zones": [
    {"name": "Stalls", "position": {"x": 100, "y": 200}, "rows": [
        {"row_number": "C", "position": {"x": 10.004, "y": 20}, "seats": [
            {"seat_number": "2", "seat_guid": "b", "category": "A", "position": {"x": 25, "y": 0}},
            {"seat_number": "1", "seat_guid": "a", "category": "A", "position": {"x": 0, "y": 0}}]}],
     "areas": [
        {"shape": "rectangle", "position": {"x": 1, "y": 2}, "rotation": 90, "color": "#eee",
         "rectangle": {"width": 10, "height": 4}, "text": {"text": "Bar\n1"}},
        {"shape": "circle", "color": "red", "circle": {"radius": 5}},
        {"shape": "ellipse", "ellipse": {"radius": {"x": 7, "y": 3}}},
        {"shape": "polygon", "polygon": {"points": [{"x":0,"y":0}, {"x":1,"y":0}, {"x":0,"y":1}]}},
        {"shape": "text", "text": {"text": "Exit", "position": {"x": 3, "y": 4}}},
        {"shape": "rectangle"}, 7]}]}"##;

#[test]
fn a_pretix_plan_keeps_its_positions_labels_and_areas() {
    let document = parse(PRETIX);
    assert_eq!(document.plan().seat_text(1), "Row C, seat 2");
    let plan = document.geometry.expect("a plan has a geometry");
    assert_eq!(positions(&plan), [[11_000, 22_000], [13_500, 22_000]]);
    assert_eq!((&*plan.sections[0].label, &*plan.zone_colors[0]), ("Stalls", "#f44336"));
    let [bar, circle, ellipse, polygon, text] = &plan.shapes[..] else { panic!("{plan:?}") };
    assert_eq!(bar.points, [10100, 20200, 10100, 21200, 9700, 21200, 9700, 20200]);
    assert_eq!((&*bar.label, &*bar.color, bar.section), ("Bar 1", "#eeeeee", Some(0)));
    assert_eq!((circle.points[0], ellipse.points[0], &*circle.color), (10_500, 10_700, ""));
    assert_eq!(polygon.points, [10000, 20000, 10100, 20000, 10000, 20100]);
    assert_eq!((text.kind(), &text.points[..]), (ShapeKind::Text, &[10_300, 20_400][..]));
}

#[test]
fn a_pretix_plan_beyond_the_coordinate_limit_keeps_its_labels() {
    let plan = parse(&PRETIX.replace("10.004", "1e300")).geometry.expect("labels");
    assert!(plan.x.is_empty() && plan.shapes.is_empty());
    assert_eq!(plan.seat_labels, ["1", "2"]);
}
