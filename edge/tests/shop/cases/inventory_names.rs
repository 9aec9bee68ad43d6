//! The precondition `if_names` in the inventory API.

use anyhow::Result;
use serde_json::json;

use crate::app::gateway_trip::{GatewayTrip, LEFT, MIDDLE, RIGHT, seat_list, stops};
use crate::app::run;

const SECTIONS: [(&str, &str); 2] = [(LEFT, "Stalls"), (RIGHT, "VIP")];

#[test]
fn every_command_that_names_places_checks_the_names() -> Result<()> {
    run(async |app| {
        let trip = GatewayTrip::open(app, &SECTIONS).await?;
        let http = &app.gateway;
        let old = trip.names_id().await?;
        let path = &trip.path;
        let hold = json!({"seats": ["S1-A-1", "S1-A-2"]});
        let hold = http.post(&format!("{path}/holds"), hold).await?.text("hold_id")?;
        http.post(&format!("{path}/holds/{hold}/confirm"), json!({})).await?.ok()?;
        let block = json!({"seats": ["S1-A-4"]});
        let block = http.post(&format!("{path}/blocks"), block).await?.text("block_id")?;
        http.put("seasons/all", json!({"trip_ids": [trip.id]})).await?.ok()?;
        trip.update(json!({"stops": stops(&["Essen", "Bonn", "Mainz", "Ulm", "Linz"])})).await?;

        for (id, expected) in [(old, "NAMES_CHANGED"), (trip.names_id().await?, "OK")] {
            let seat = |name: &str| json!({"seats": [name], "if_names": id});
            let one = json!({"quantity": 1, "zone": "VIP", "if_names": id});
            let swap = json!({"give": ["S1-A-1"], "take": ["S1-A-3"], "if_names": id});
            let title = json!({"title": "Express", "if_names": id});
            let batch = json!({"commands": [{"command": "hold", "body": one}]});
            let posts = [
                (format!("{path}/holds/{hold}/swap"), swap),
                (format!("{path}/holds/{hold}/cancel"), seat("S1-A-2")),
                (format!("{path}/blocks/{block}/unblock"), seat("S1-A-4")),
                (format!("{path}/blocks"), seat("S1-A-1")),
                (format!("{path}/holds"), seat("S2-A-1")),
                (format!("{path}/holds"), one.clone()),
                (format!("{path}/batch"), batch),
                ("bundles".into(), json!({"parts": [{"trip_id": trip.id, "hold": one}]})),
                ("seasons/all/holds".into(), json!({"hold": seat("S1-A-2")})),
                (format!("{path}/waitlist"), one.clone()),
                (format!("{path}/classes"), json!({"changes": [{"name": "flex"}], "if_names": id})),
                (format!("{path}/update/preview"), title.clone()),
                (format!("{path}/update"), title),
            ];
            let mut replies = Vec::new();
            for (route, body) in posts {
                replies.push(http.post(&route, body).await?);
            }
            let class = format!("{path}/classes/saver");
            let limit = json!({"if_names": id});
            replies.push(http.put(&format!("{path}/channels/box"), seat("S1-A-4")).await?);
            replies.push(http.put(&class, limit).await?);
            replies.push(http.delete(&format!("{class}?if_names={id}")).await?);
            for reply in replies {
                assert_eq!(reply.code(), expected, "{reply:?}");
                assert!(reply.is_ok() || reply.status == 409, "{reply:?}");
            }
        }
        Ok(())
    })
}

#[test]
fn a_granted_hold_is_replayed_and_a_refused_key_is_free() -> Result<()> {
    run(async |app| {
        let trip = GatewayTrip::open(app, &SECTIONS).await?;
        let hold = async |key: &str, seat: &str, id: &str| {
            let http = app.gateway.header("idempotency-key", key);
            let body = json!({"seats": [seat], "if_names": id});
            http.post(&format!("{}/holds", trip.path), body).await
        };
        let old = trip.names_id().await?;
        trip.update(json!({"title": "Express"})).await?;
        hold("first", "S2-A-1", &old).await?.ok()?;
        let sections = [(MIDDLE, "Stalls"), SECTIONS[0], SECTIONS[1]];
        trip.update(json!({"layout": seat_list(&sections)})).await?;

        // The replay reports that the seat has another name now.
        let replayed = hold("first", "S2-A-1", &old).await?;
        assert_eq!(replayed.code(), "SUPERSEDED");
        assert_eq!(replayed.error["details"]["places"]["seats"], json!(["S3-A-1"]));
        assert_eq!(hold("second", "S2-A-2", &old).await?.code(), "NAMES_CHANGED");
        hold("second", "S3-A-2", &trip.names_id().await?).await?.ok()?;
        for malformed in ["", "abc", "0000000000000000", "+123456789abcdef"] {
            let reply = hold("third", "S3-A-3", malformed).await?;
            assert_eq!(reply.status, 400);
            assert!(reply.error.to_string().contains("16 hex digits"), "{reply:?}");
        }
        Ok(())
    })
}

#[test]
fn earlier_stops_and_zones_are_translated() -> Result<()> {
    run(async |app| {
        let trip = GatewayTrip::open(app, &SECTIONS).await?;
        let old = trip.names_id().await?;
        let path = &trip.path;
        trip.update(json!({"stops": stops(&["Essen", "Bonn", "Mainz", "Ulm"])})).await?;
        trip.update(json!({"layout": seat_list(&[(LEFT, "Stalls"), (RIGHT, "Premium")])})).await?;

        let new = trip.names_id().await?;
        for read in ["seats", "snapshot", "availability"] {
            assert_eq!(app.gateway.get(&format!("{path}/{read}")).await?.text("names_id")?, new);
        }
        let zones = json!({"Stalls": "Stalls", "VIP": "Premium"});
        assert_eq!(
            app.gateway.get(&format!("{path}/names/{old}")).await?.ok()?,
            json!({"names_id": new, "stops": [1, 2, 3, null], "zones": zones})
        );
        let unknown = app.gateway.get(&format!("{path}/names/0123456789abcdef")).await?;
        assert_eq!(unknown.code(), "NAMES_CHANGED");
        Ok(())
    })
}
