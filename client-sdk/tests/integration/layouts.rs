//! The exports of the layout crate, and requests that are built from its documents.

use seatgrid_client_sdk::OpenTrip;
use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::layout::LayoutDocument;
use seatgrid_client_sdk::plan::Plan;

#[test]
fn a_request_to_open_a_trip_carries_the_geometry() {
    let text =
        r#"{"name": "H", "zones": [{"name": "Z"}], "rows": {"pattern": "AB", "at": [5, 5]}}"#;
    let document = LayoutDocument::parse("hall.json", text).unwrap();
    let open = OpenTrip::from_document(&TripId::new("t").unwrap(), &document);
    assert_eq!(Plan::from_layout(&open.layout), document.plan());
    let geometry = open.layout.geometry.unwrap();
    assert_eq!((geometry.x, geometry.y), (vec![-750, 1750], vec![500, 500]));
}
