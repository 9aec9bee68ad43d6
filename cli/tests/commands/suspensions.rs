//! Trips that are off sale for a stated reason.

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn a_trip_is_on_sale_again_once_each_owner_is_resumed() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout minibus.txt
        hold t 1A --id #1
        sale resume t | 2 | is not suspended
        sale suspend t --reason ill | 0 | suspended
        sale suspend t --reason doubtful --owner import
        sale thaw t
        trip show t | 0 | suspended by import: doubtful; suspended by staff: ill
        hold t 2A | 4 | off sale: doubtful
        confirm t #1
        sale resume t | 2 | suspended by import, staff | --owner
        sale resume t --owner import | 0 | other suspensions remain
        hold t 2A | 4 | off sale: ill
        sale resume t | 0 | resumed | !remain
        trip show t | 0 | sale open
        hold t 2A",
    );
}
