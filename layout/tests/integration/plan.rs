//! Plans: automatic arrangement, outlines and SVG.

use std::collections::HashSet;
use std::path::Path;

use proto::pb;
use seatgrid_layout::LayoutDocument;
use seatgrid_layout::layout_seats;
use seatgrid_layout::plan::{Plan, Point};
use serde_json::Value;

fn samples() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/layouts")
}

fn sample(name: &str) -> LayoutDocument {
    LayoutDocument::read(samples().join(name)).unwrap_or_else(|error| panic!("{error}"))
}

fn plan(text: &str) -> Plan {
    LayoutDocument::parse("x", text).unwrap_or_else(|error| panic!("{error}")).plan()
}

fn contains(polygon: &[Point], [x, y]: Point) -> bool {
    let crosses = |(a, b): &(&Point, &Point)| {
        let along = f64::from(y - a[1]) / f64::from(b[1] - a[1]);
        (a[1] <= y) != (b[1] <= y) && f64::from(x - a[0]) < along * f64::from(b[0] - a[0])
    };
    polygon.iter().zip(polygon.iter().cycle().skip(1)).filter(crosses).count() % 2 == 1
}

/// No two seats share a position or text, and each lies within the bounds and its section.
fn assert_drawable(plan: &Plan) {
    let texts: HashSet<String> = (0..plan.seats.len()).map(|seat| plan.seat_text(seat)).collect();
    assert_eq!(texts.len(), plan.seats.len());
    let [left, top, right, bottom] = plan.bounds;
    let mut cells = HashSet::new();
    for seat in &plan.seats {
        let x = seat.x;
        let y = seat.y;
        let name = &seat.name;
        assert!((left..right).contains(&x) && (top..bottom).contains(&y), "{name}");
        assert!(contains(&plan.sections[plan.rows[seat.row].section].outline, [x, y]), "{name}");
        assert!(cells.insert([x, y].map(|it| it.div_euclid(plan.seat_size as i32 / 2))), "{name}");
    }
}

fn aspect(plan: &Plan) -> f64 {
    f64::from(plan.bounds[2] - plan.bounds[0]) / f64::from(plan.bounds[3] - plan.bounds[1])
}

#[test]
fn every_sample_can_be_drawn() {
    for file in std::fs::read_dir(samples()).expect("the samples exist") {
        let document = sample(&file.expect("a readable entry").file_name().to_string_lossy());
        let plan = document.plan();
        assert_eq!(plan.seats.len(), document.layout.seat_count());
        assert_drawable(&plan);
    }
}

#[test]
fn a_trip_has_the_plan_of_its_layout() {
    for name in ["curved-theatre.json", "coach-50.json"] {
        let layout = sample(name).to_wire();
        let zones = layout.zones.iter().map(|zone| pb::ZoneTotals {
            zone: zone.name.clone(),
            general_admission: zone.general_admission_capacity.is_some(),
            totals: Some(pb::Totals {
                capacity: zone.general_admission_capacity(),
                ..Default::default()
            }),
        });
        let zones = zones.collect();
        let seats = layout_seats(&layout);
        let geometry = layout.geometry.clone();
        let trip = pb::GetTripResponse { zones, seats, geometry, ..Default::default() };
        assert_eq!(Plan::from_trip(&trip), Plan::from_layout(&layout));
    }
}

#[test]
fn the_decks_of_a_coach_stand_side_by_side_with_seats_in_columns() {
    let plan = sample("double-deck-coach.json").plan();
    let lower = &plan.seats[0];
    let upper = &plan.seats[20];
    assert!(lower.y == upper.y && lower.x < upper.x);
    assert_eq!(plan.seat_text(20), "Upper deck, row 1, seat A");

    let plan = sample("coach-50.json").plan();
    assert_eq!((plan.seats[48].x, plan.seat_text(48)), (plan.seats[0].x, "13A".to_owned()));
}

#[test]
fn a_large_hall_without_positions_is_compact() {
    let sections = format!(
        r#""sections": [{{"names": {:?}, "rows": {{"from": 1, "to": 4, "pattern": "1..9"}}}}]"#,
        Vec::from_iter(1..=100)
    );
    for rows in [&sections, r#""rows": {"from": 1, "to": 1000, "pattern": "1..9"}"#] {
        let plan = plan(&format!(
            r#"{{"name": "A", "zones": [{{"name": "Z"}}], "seat_name": "{{deck}}.{{number}}", {rows}}}"#
        ));
        assert!((0.7..2.5).contains(&aspect(&plan)), "{:?}", plan.bounds);
        assert_drawable(&plan);
    }
}

#[test]
fn an_outline_follows_curved_rows() {
    for rows in [1, 3] {
        for places in [12, 25, 40] {
            let plan = plan(&format!(
                r#"{{"name": "A", "zones": [{{"name": "Z"}}], "seat_name": "{{number}}",
                "curve": 200, "rows": {{"from": 1, "to": {rows}, "pattern": "1..{places}"}}}}"#
            ));
            assert_drawable(&plan);
            let outline = &plan.sections[0].outline;
            assert!(contains(outline, [0, -1_500]) && !contains(outline, [0, -2_500]), "{places}");
        }
    }
}

#[test]
fn a_standing_zone_without_a_shape_gets_one_below_the_seats() {
    let plan = plan("name: Club\nstanding: Floor 400\nzone: Seats\n1A");
    assert_drawable(&plan);
    let [floor] = &plan.shapes[..] else { panic!("{:?}", plan.shapes) };
    assert_eq!((floor.kind_name(), &*floor.label, floor.zone), ("standing", "Floor", Some(0)));
    assert!(floor.points.iter().all(|[_, y]| *y > plan.seats[0].y && *y < plan.bounds[3]));
}

#[test]
fn a_floor_that_covers_another_moves_aside_with_its_areas() {
    let floor = r#"{"rows": [{"seats": [{"position": {"x": 5, "y": 5}}]}],
        "areas": [{"shape": "text", "text": {"text": "Bar"}}]}"#;
    let plan = plan(&format!(r#"{{"zones": [{floor}, {floor}]}}"#));
    assert_drawable(&plan);
    assert_eq!((plan.seats[0].x, plan.shapes[0].points[0]), (500, [0, 0]));
    assert_eq!(plan.shapes[1].points[0], [plan.seats[1].x - 500, 0]);
}

#[test]
fn seats_with_the_same_labels_are_told_apart() {
    let plan = plan(
        r#"{"name": "A", "zones": [{"name": "Z"}], "seat_size": 20, "seat_name": "{place}.{number}",
        "rows": [{"row": "A", "pattern": "1"}, {"row": "A", "pattern": "2"},
                 {"row": "A", "pattern": "1 1"}]}"#,
    );
    let texts = [0, 1, 2, 3].map(|seat| plan.seat_text(seat));
    assert_eq!(texts, ["Row A, seat 1", "Row A, seat 2", "Row A (2), seat 1", "1.4"]);
}

#[test]
fn labels_stay_text_in_svg() {
    let markup = r#"</text><script>\"&\uffff"#;
    let svg = plan(&format!(
        r#"{{"name": "A", "zones": [{{"name": "{markup}"}}],
        "shapes": [{{"size": [9, 9], "label": "{markup}"}}],
        "decks": [{{"name": "{markup}", "rows": {{"label": "{markup}", "pattern": "AB"}}}},
                  {{"name": "B", "rows": [["{markup}"]]}}]}}"#
    ))
    .to_svg();
    assert!(svg.contains(">&lt;/text&gt;&lt;script&gt;&quot;&amp;\u{fffd}</text>"), "{svg}");
    assert!(!svg.contains("<script") && !svg.contains('\u{ffff}'), "{svg}");
}

#[test]
#[ignore = "needs a third-party seating plan; see CONTRIBUTING.md"]
fn real_feed_of_a_stadium_plan_keeps_its_positions() {
    let path = samples().join("../../../shared/data/stadium-plan/plan.json");
    let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path:?}: {error}"));
    let file: Value = serde_json::from_str(&text).expect("the plan is JSON");
    let items = |object: &Value, key: &str| object[key].as_array().cloned().unwrap_or_default();
    // Its ids repeat, so seats are compared by their position in hundredths and their number.
    let mut expected = Vec::new();
    for zone in items(&file, "zones") {
        for row in items(&zone, "rows") {
            for seat in items(&row, "seats") {
                let [x, y] = ["x", "y"].map(|axis| {
                    let offsets = [&zone, &row, &seat].map(|it| it["position"][axis].as_f64());
                    (offsets.into_iter().flatten().sum::<f64>() * 100.0).round() as i32
                });
                expected.push((x, y, seat["seat_number"].as_str().unwrap_or_default().to_owned()));
            }
        }
    }
    let document = LayoutDocument::parse("plan.json", &text).expect("the plan is valid");
    assert_drawable(&document.plan());
    let pb::Geometry { x, y, seat_labels, .. } = *document.geometry.expect("a geometry");
    let seats = x.into_iter().zip(y).zip(seat_labels);
    let mut found = Vec::from_iter(seats.map(|((x, y), label)| (x, y, label)));
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
}

#[test]
fn the_legend_keeps_a_line_of_space_below_the_plan() {
    for name in ["arena-50000.json", "coach-50.json"] {
        let plan = sample(name).plan();
        let svg = plan.to_svg();
        let title = format!("<title>{}</title>", plan.zones[0].name);
        let dot = svg.lines().find(|line| line.contains(&title)).expect("the zone has a dot");
        let numbers = Vec::from_iter(dot.split('"').filter_map(|it| it.parse::<f64>().ok()));
        let y = numbers[1];
        let radius = numbers[2];
        let space = y - radius - f64::from(plan.bounds[3]) / 100.0;
        assert!(space >= 2.0 * radius, "{name}: {dot}");
    }
}
