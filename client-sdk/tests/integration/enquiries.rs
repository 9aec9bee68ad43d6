//! Enquiries against a node that does not know them.

use std::sync::Arc;

use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::pb::Problem;
use seatgrid_client_sdk::{Client, Enquiry, Options};

use crate::fake;

#[tokio::test]
async fn a_node_before_enquiries_is_reported_as_too_old() {
    let unknown = || Problem::invalid("command", "a command is required");
    let node = fake::single(Arc::new(move |command| fake::problem(command, unknown()))).await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let trip = TripId::new("trip").unwrap();
    let error = client.enquire([Enquiry::new(&trip)]).await.unwrap_err();
    assert!(error.to_string().contains("0.5.0"), "{error}");
    assert_eq!(node.commands(), 1);
}
