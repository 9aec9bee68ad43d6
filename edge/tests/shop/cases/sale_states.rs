//! The console shows the state of a trip's sale, whichever interface has set it.

use anyhow::Result;
use serde_json::{Value, json};

use super::morning_trip;
use crate::app::clock::at;
use crate::app::org::Show;
use crate::app::run;

#[test]
fn a_trip_and_its_list_entry_have_the_state_that_decides_a_hold() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let expect = async |show: &Show, state: &str| {
            let trip = org.staff.get(&show.console("")).await?.ok()?;
            let list: Vec<Value> =
                org.staff.get(&format!("catalog/trips?q={}", show.title)).await?.parse()?;
            for trip in [&trip, &list[0]] {
                assert_eq!([&trip["state"], &trip["sale_state"]], ["on_sale", state]);
            }
            let place = json!({"zone": "Floor", "quantity": 1, "from_stop": 1, "to_stop": 2});
            let hold = app.gateway.post(&show.inventory("/holds"), place).await?;
            assert_eq!(hold.is_ok(), state == "open", "{state}: {hold:?}");
            anyhow::Ok(trip)
        };
        let set_rules = async |show: &Show, rules: Value| {
            app.gateway.post(&show.inventory("/update"), json!({"rules": rules})).await?.ok()
        };
        for (action, state) in [("freeze", "paused"), ("thaw", "open"), ("close", "closed")] {
            app.gateway.post(&show.inventory("/sale"), json!({"action": action})).await?.ok()?;
            expect(&show, state).await?;
        }

        let timed = org.show(app, at(1, "08:00")).await?;
        let [opens, closes] = ["06:00", "07:00"].map(|time| at(0, time).to_string());
        set_rules(&timed, json!({"sale_opens_at": opens, "sale_closes_at": closes})).await?;
        assert_eq!(expect(&timed, "not_yet_open").await?["sale_opens_at"], opens);
        for (time, state) in [("06:30", "open"), ("07:30", "closed")] {
            app.advance_to(at(0, time)).await?;
            expect(&timed, state).await?;
        }

        // The last stop with boarding is left at 09:00.
        let early = org.show(app, at(1, "08:00")).await?;
        let rules = json!({"close_at_departure": true, "close_offset_ms": -1_800_000});
        set_rules(&early, rules).await?;
        for (time, state) in [("08:15", "open"), ("08:45", "closed")] {
            app.advance_to(at(1, time)).await?;
            expect(&early, state).await?;
        }

        org.staff.post(&early.console("/cancel"), json!({})).await?.ok()?;
        let trip = org.staff.get(&early.console("")).await?.ok()?;
        assert_eq!(json!([trip["state"], trip["sale_state"]]), json!(["cancelled", null]));
        Ok(())
    })
}
