//! Layout files: Seatgrid JSON, text drawings, pretix seating plans and seat lists.
//!
//! Errors have a message. An accepted layout can be rendered and also passes the node's validation.
//! It is the same once it has been stored. A refusal's mapping names columns that the list has.

use client_sdk::layout::{LayoutDocument, OpenMapping, Problem};
use client_sdk::pb::{OpenTripRequest, pipeline_command::Command};

use crate::Seed;

/// Ends the column mapping with which an input may begin. No text in UTF-8 has this byte.
const END_OF_MAPPING: &[u8] = b"\xfd";

/// Reads a layout, draws it and puts a trip with it on sale.
pub fn run(input: &[u8]) {
    let (columns, bytes) = match input.iter().position(|byte| *byte == END_OF_MAPPING[0]) {
        Some(end) => (String::from_utf8_lossy(&input[..end]), &input[end + 1..]),
        None => ("".into(), input),
    };
    match LayoutDocument::from_bytes_mapped("layout", bytes, &columns) {
        Ok(document) => {
            check_stored(&document, bytes, &columns);
            assert!(!document.layout.render_text().is_empty());
            let plan = document.plan();
            assert_eq!(plan.seats.len(), document.layout.seat_count());
            assert!(plan.sections.iter().all(|section| section.outline.len() >= 3));
            assert!(!plan.to_svg().contains("<script"));
            let request = OpenTripRequest {
                trip_id: "coach-101".into(),
                layout: Some(document.to_wire()),
                ..OpenTripRequest::default()
            };
            let routed = node::fuzzing::route(Command::OpenTrip(request.into()));
            let (_, command) = routed.expect("the node accepts a parsed layout");
            command.check_readable().expect("replicas can decode the command");
        }
        Err(error) => {
            assert!(!error.to_string().is_empty());
            if let Problem::OpenMapping(open) = &*error.problem {
                check_open_mapping(open, bytes, &columns);
            }
        }
    }
}

fn check_stored(document: &LayoutDocument, bytes: &[u8], columns: &str) {
    // The shop receives and stores texts.
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let layout = &document.layout;
    let places = layout.seat_count() as u64 + layout.general_admission_capacity();
    let zones = Vec::from_iter(layout.zones.iter().map(|zone| zone.name.clone()));
    let stored = document.text_to_store(text, columns);
    let again = LayoutDocument::parse_stored(&stored, places, &zones).expect("it was valid");
    assert_eq!(again, *document);
}

/// Ignoring the unknown columns may give another error, but not one about those entries.
fn check_open_mapping(open: &OpenMapping, bytes: &[u8], columns: &str) {
    let unknown = open.columns.iter().filter(|column| column.meaning.is_none());
    let entries = String::from_iter(unknown.map(|column| format!("{}=ignore,", column.name)));
    if columns.is_empty()
        && let Err(error) = LayoutDocument::from_bytes_mapped("layout", bytes, &entries)
        && let Problem::BadName { what: "the mapping entry", found, .. } = &*error.problem
    {
        assert!(!entries.split(',').any(|entry| entry == found), "{error}");
    }
}

/// The repository's short samples, plus one small file per format.
pub fn seeds() -> Vec<Seed> {
    let standing = "name: Club\nstanding: Floor 400\nzone: Seats\n1A 1B _ 1C\nwindow: 1A\n";
    let decks = r#"{"name":"T","zones":[{"name":"A"},{"name":"F","capacity":9,"comment":"x"}],
        "zone":"A","derive":["window","aisle"],"coaches":[{"names":["1","2"],"seat_name":"{coach}-{row:02}{place}",
        "rows":[{"from":1,"to":3,"pattern":"AB_CD","attributes":["quiet"]},{"name":"9","pattern":"1..4 _ 9..7"}]}],
        "marks":{"table":["1-01A"]}}"#;
    let pretix = r##"{"name":"H","categories":[{"name":"A","color":"#fff"}],"zones":[{"name":"Z","uuid":"z",
        "position":{"x":0,"y":0},"rows":[{"row_number":"1","position":{"x":0,"y":0},"seats":[
        {"seat_number":"1","seat_guid":"a","category":"A","position":{"x":0,"y":0}},
        {"seat_number":"2","seat_guid":"b","category":"A","position":{"x":9,"y":0}},
        {"seat_number":"3","seat_guid":"c","category":"A","position":{"x":30,"y":0}}]}]}]}"##;
    let areas = r##"{"categories":[],"zones":[{"rows":[{"seats":[{"position":{"x":1,"y":2}}]}],"areas":[
        {"shape":"rectangle","rotation":30,"color":"#eee","rectangle":{"width":9,"height":4}},
        {"shape":"circle","circle":{"radius":5}},{"shape":"ellipse","ellipse":{"radius":{"x":7,"y":3}}},
        {"shape":"polygon","polygon":{"points":[{"x":0,"y":0},{"x":1,"y":0},{"x":0,"y":1}]}},
        {"shape":"text","position":{"x":3,"y":4},"text":{"text":"<script>"}}]}]}"##;
    let geometry = r##"{"name":"H","seat_size":18,"zones":[{"name":"A","color":"#c24"},{"name":"F","capacity":9}],
        "shapes":[{"kind":"standing","zone":"F","at":[0,-90],"size":[80,30],"round":true,"rotate":10},
        {"points":[[0,0],[9,0],[0,9]]},{"kind":"text","label":"Exit","at":[5,5]}],
        "decks":[{"name":"S","label":"Stalls","at":[0,0],"rotate":5,"curve":90,"seat_spacing":22,"row_spacing":28,
        "rows":[{"from":1,"to":2,"pattern":"ABC_DEF"},{"table":"round","pattern":"ABC","at":[99,0]}]},
        {"name":"B","outline":[[-50,-50],[50,-50],[0,50]],"rows":[{"table":"rectangle","label":"T",
        "places":["x",{"name":"y","label":"1","at":[1,2]}]}]}]}"##;
    let list =
        "Hall;;;\r\n\r\nSection;Row;Seat;Zone\r\nLeft;A;1;\"Café\"\r\nLeft;A;4;\r\n7;1;B;Box\r\n";
    let columns = "Area,Row,Seat,To,Class,Capacity,Wheelchair,Type,Rank,Price\n\
        Left,A,1,4,I,4,yes,window,2,x\nLeft,A,aisle\nRight,A,1\nPit,GA,,,,90\n";
    let totals = "Section;Row;Seat;Capacity\nS;R1;1 à 12\nS;R10;A1\nS;R10;A10\nS;R10;A2\nS;R2;1\n\
        Pit;;;200\nTotal capacity;;;216\n";
    let ends = "zone,row,start,end\nStalls,A,1,4\nCircle,A,1,4\n";
    let train = "Wagen;Deck;Abteil;Platz;Lage\n1;oben;;11;Fenster\n1;oben;;12;Gang\n\
        1;unten;;21-26\n2;;3;31-36\n";
    let aisles = "Coach,Deck,Row,Seat,Aisle\n1,L,1,A\n1,L,1,B-C,x\n1,L,1,D\n2,L,1,E\n";
    let berths = "Car,Bay,Berth,Type\nS1,1,1,LB\nS1,1,2,upper\nS1,1,7,side lower\n";
    let mapping = "R=row, #2=seat, Hall:1=only, N:x=blocked, N:y=quiet+power, W=women_only";
    let mapped = "R,S,Hall,N,W\nA,1,1,x\nA,2,1,y,yes\nA,1,2\n";
    let own_mapping = "columns: Seats=seat_count;Note=ignore\nRow;Seats;Note;Status\nA;3;x;free\n";
    let rowless = "seat_no,Cabin,Position,Remark\n1A,Business,WS\n1C,Business,AS,crew\n";
    let utf16 = "\u{feff}row\tseat\nA\t1\n".encode_utf16().flat_map(u16::to_le_bytes);
    let sample = |name| {
        let bytes: &[u8] = name;
        bytes.to_vec()
    };
    vec![
        ("minibus", sample(include_bytes!("../linked/layouts/minibus.txt"))),
        ("coach-50", sample(include_bytes!("../linked/layouts/coach-50.json"))),
        ("sleeper", sample(include_bytes!("../linked/layouts/night-train-sleeper.json"))),
        ("standing", standing.into()),
        ("decks", decks.into()),
        ("pretix", pretix.into()),
        ("pretix-areas", areas.into()),
        ("geometry", geometry.into()),
        ("seat-list", list.into()),
        ("seat-list-columns", columns.into()),
        ("seat-list-totals", totals.into()),
        ("seat-list-ends", ends.into()),
        ("seat-list-train", train.into()),
        ("seat-list-aisles", aisles.into()),
        ("seat-list-berths", berths.into()),
        ("seat-list-mapped", [mapping.as_bytes(), END_OF_MAPPING, mapped.as_bytes()].concat()),
        ("seat-list-own-mapping", own_mapping.into()),
        ("seat-list-unknown", rowless.into()),
        ("seat-list-utf16", utf16.collect()),
    ]
}
