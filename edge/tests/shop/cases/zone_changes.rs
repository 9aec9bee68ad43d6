//! Sold seats that pass to another price zone.

use anyhow::Result;
use serde_json::{Value, json};

use super::Purchase;
use crate::app::clock::at;
use crate::app::org::{Org, Show};
use crate::app::run;

fn layout(premium_rows: u8, rows: u8) -> Value {
    json!({"name": "Studio", "zones": [{"name": "Premium"}, {"name": "Stalls"}], "rows": [
        {"from": 1, "to": premium_rows, "pattern": "AB", "zone": "Premium"},
        {"from": premium_rows + 1, "to": rows, "pattern": "AB", "zone": "Stalls"},
    ]})
}

#[test]
fn tickets_and_reservations_keep_their_seats_and_prices() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let slug = app.unique("gala");
        let hall = json!({"name": "Studio", "layout": layout(1, 5)});
        let hall = org.staff.post("catalog/halls", hall).await?.text("id")?;
        org.staff.post("catalog/events", json!({"slug": slug, "name": "Gala"})).await?.ok()?;
        let prices =
            json!([{"zone": "Premium", "amount": 5000}, {"zone": "Stalls", "amount": 2000}]);
        let [start, end] = ["09:30", "11:30"].map(|time| at(1, time).to_string());
        let show = json!({"hall_id": hall, "starts_at": start, "ends_at": end,
            "currency": "EUR", "prices": prices});
        let show: Show =
            org.staff.post(&format!("catalog/events/{slug}/shows"), show).await?.parse()?;
        let sold = Purchase::new(app, show.seats(&["2A", "2B"])).await?;
        let late = app.buyer().await?;
        let reserved = late.http.post("bookings/reserve", show.seats(&["3A"])).await?.text("id")?;

        let edit = json!({"if_version": 1, "layout": layout(3, 6)});
        org.staff.put(&format!("catalog/halls/{hall}"), edit).await?.ok()?;
        org.staff.post(&show.console("/hall"), json!({"hall_id": hall})).await?.ok()?;
        app.settle().await?;
        late.pay(&reserved).await?;
        app.settle().await?;
        let list = org.staff.get(&format!("operator/boarding/{}", show.id)).await?.ok()?;
        let places = list["passengers"].as_array().into_iter().flatten();
        let mut places = Vec::from_iter(places.map(|it| json!([it["seat"], it["zone"]])));
        places.sort_by_key(Value::to_string);
        assert_eq!(places, ["2A", "2B", "3A"].map(|seat| json!([seat, "Premium"])));
        assert_eq!(
            [sold.current().await?.amount, late.booking(&reserved).await?.amount],
            [4000, 2000]
        );
        assert_eq!((sold.refunded().await?, &*sold.new_mail()?), (0, ""));

        let returned = json!({"tickets": [sold.tickets[1].id]});
        sold.buyer
            .http
            .post(&format!("bookings/{}/returns", sold.booking.id), returned)
            .await?
            .ok()?;
        app.settle().await?;
        assert_eq!(sold.refunded().await?, 2000);
        assert_eq!(sold.scan(&org, &show).await?, ["OK", "TICKET_CANCELLED"]);
        assert_eq!(Purchase::new(app, show.seats(&["2B"])).await?.booking.amount, 5000);
        Ok(())
    })
}
