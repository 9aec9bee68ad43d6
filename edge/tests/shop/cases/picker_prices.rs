//! A picker token sells a place at its zone's price, or not at all.

use anyhow::Result;
use serde_json::{Value, json};

use crate::app::gateway_trip::{GatewayTrip, LEFT, RIGHT};
use crate::app::picker::Picker;
use crate::app::{TestApp, run};

const STALLS: &str = "S1-A-1";
const VIP: &str = "S2-A-1";

async fn token(app: &TestApp, prices: Value) -> Result<(GatewayTrip<'_>, Picker<'_>)> {
    let trip = GatewayTrip::open(app, &[(LEFT, "Stalls"), (RIGHT, "VIP")]).await?;
    let picker = Picker::create(app, json!({"trip_id": trip.id, "prices": prices})).await?;
    Ok((trip, picker))
}

/// The price of the added place, or the code of the refusal.
async fn add(picker: &Picker<'_>, seat: &str, ticket_type: &str) -> Result<Value> {
    let reply = picker.change(json!({"add": [{"seat": seat, "ticket_type": ticket_type}]})).await?;
    let mut places = reply.data["cart"]["places"].as_array().into_iter().flatten();
    let place = places.find(|place| place["seat"] == seat);
    Ok(place.map_or_else(|| json!(reply.code()), |place| place["price"].clone()))
}

#[test]
fn a_ticket_type_without_a_zone_leaves_a_zone_its_own_price() -> Result<()> {
    run(async |app| {
        for (vip, expected) in [
            (json!({"zone": "VIP", "amount": 9000}), json!(9000)),
            (json!({"zone": "VIP", "ticket_type": "child", "amount": 4500}), json!(4500)),
            (
                json!({"zone": "VIP", "ticket_type": "adult", "amount": 9000}),
                json!("VALIDATION_ERROR"),
            ),
        ] {
            let prices = json!([{"amount": 2000}, {"ticket_type": "child", "amount": 1000}, vip]);
            let (_, picker) = token(app, prices).await?;
            assert_eq!(add(&picker, STALLS, "child").await?, 1000);
            assert_eq!(add(&picker, VIP, "child").await?, expected);
        }
        Ok(())
    })
}

#[test]
fn a_zone_without_a_price_is_not_for_sale() -> Result<()> {
    run(async |app| {
        let (_, picker) = token(app, json!([{"zone": "Stalls", "amount": 2000}])).await?;
        assert_eq!(add(&picker, VIP, "adult").await?, "NOT_FOR_SALE");
        assert_eq!(picker.seating("").await?.ok()?["zones"][1]["for_sale"], false);
        let best = picker.change(json!({"best": {"quantity": 1}})).await?;
        assert_eq!(best.error["details"]["field"], "best.zone");
        assert_eq!(add(&picker, STALLS, "adult").await?, 2000);
        assert_eq!(picker.checkout(&picker.cart().await?).await?.ok()?["cart"]["due"], 2000);
        Ok(())
    })
}

#[test]
fn checkout_refuses_a_place_whose_class_has_no_price() -> Result<()> {
    run(async |app| {
        let (trip, picker) = token(app, json!([{"amount": 2000}])).await?;
        app.gateway
            .put(&format!("{}/classes/saver", trip.path), json!({"limit": 1}))
            .await?
            .ok()?;
        let prices = json!([{"amount": 2000}, {"zone": "VIP", "class": "saver", "amount": 5000}]);
        picker.reopen(Some(json!({"trip_id": trip.id, "prices": prices}))).await?.ok()?;
        assert_eq!(add(&picker, VIP, "adult").await?, Value::Null);
        assert_eq!(picker.checkout(&picker.cart().await?).await?.code(), "NOT_FOR_SALE");

        // A token without any prices leaves them to its integrator.
        picker.reopen(Some(json!({"trip_id": trip.id}))).await?.ok()?;
        assert_eq!(picker.checkout(&picker.cart().await?).await?.code(), "OK");
        Ok(())
    })
}
