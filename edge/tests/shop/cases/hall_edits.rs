//! Renamed zones and rows and deleted seats, applied to a show with sales.

use anyhow::Result;
use serde_json::{Value, json};

use super::Purchase;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run};

const FRONT: &str = "c0a8f2de-5b1c-4f6e-9d37-8e2b41a7c905";
const REAR: &str = "7d19e6b4-02aa-4c58-b3f1-66d0c9e2a481";

/// A pretix plan with the row A in `FRONT` and the row B in `REAR`.
fn uploaded_plan(seats_per_row: u8) -> Value {
    let row = |name: &str, y: u8, category: &str| {
        let seats = (1..=seats_per_row).map(|number| {
            json!({"seat_guid": format!("{name}{number}"), "seat_number": number.to_string(),
                "position": {"x": 30 * number, "y": y}, "category": category})
        });
        json!({"row_number": name, "seats": Vec::from_iter(seats)})
    };
    json!({"name": "Studio", "categories": [{"name": FRONT}, {"name": REAR}],
        "zones": [{"name": "Hall", "rows": [row("A", 0, FRONT), row("B", 40, REAR)]}]})
}

/// Two rows in a zone each, and a standing area.
fn drawn_plan([front, rear, floor]: [&str; 3], first_row: Value) -> Value {
    json!({"name": "Studio", "seat_name": "{row}{place}",
        "zones": [{"name": front}, {"name": rear}, {"name": floor, "capacity": 5}],
        "sections": [{"name": "Stalls", "zone": front, "rows": [
            first_row, {"row": "B", "pattern": "1..3", "zone": rear}]}]})
}

struct Theatre {
    org: Org,
    hall: String,
    show: Show,
}

impl Theatre {
    /// The zones cost 50, 20 and 10 euros. The second has a fare class and a channel.
    async fn open(app: &TestApp, layout: Value, zones: &[&str]) -> Result<Self> {
        let org = Org::create(app).await?;
        let slug = app.unique("gala");
        let hall = json!({"name": "Studio", "layout": layout});
        let hall = org.staff.post("catalog/halls", hall).await?.text("id")?;
        org.staff.post("catalog/events", json!({"slug": slug, "name": "Gala"})).await?.ok()?;
        let prices = zones.iter().zip([5000, 2000, 1000]);
        let prices = prices.map(|(zone, amount)| json!({"zone": zone, "amount": amount}));
        let [start, end] = ["09:30", "11:30"].map(|time| at(1, time).to_string());
        let show = json!({"hall_id": hall, "starts_at": start, "ends_at": end,
            "currency": "EUR", "prices": Vec::from_iter(prices)});
        let show: Show =
            org.staff.post(&format!("catalog/events/{slug}/shows"), show).await?.parse()?;
        for (path, body) in [
            ("classes/early", json!({"zone": zones[1], "amount": 1500, "limit": 1})),
            ("channels/press", json!({"zone": zones[1], "quota": 1})),
        ] {
            org.staff.put(&format!("operator/seat-maps/{}/{path}", show.id), body).await?.ok()?;
        }
        Ok(Self { org, hall, show })
    }

    async fn hall(&self) -> Result<Value> {
        self.org.staff.get(&format!("catalog/halls/{}", self.hall)).await?.ok()
    }

    async fn edit(&self, mut edit: Value) -> Result<Reply> {
        edit["if_version"] = self.hall().await?["version"].take();
        self.org.staff.put(&format!("catalog/halls/{}", self.hall), edit).await
    }

    async fn preview(&self) -> Result<Value> {
        let request = json!({"hall_id": self.hall});
        self.org.staff.post(&self.show.console("/hall/preview"), request).await?.ok()
    }

    async fn apply(&self, force: bool) -> Result<Reply> {
        let request = json!({"hall_id": self.hall, "force": force});
        self.org.staff.post(&self.show.console("/hall"), request).await
    }

    /// Checks that the zones have the prices, class and channel that [`Self::open`] gave them.
    async fn assert_terms(&self, app: &TestApp, zones: &[&str]) -> Result<()> {
        let trip = self.org.staff.get(&self.show.console("")).await?.ok()?;
        assert_eq!(trip["zones"], json!(zones));
        for (zone, amount) in zones.iter().zip([5000, 2000, 1000]) {
            let mut prices = trip["prices"].as_array().into_iter().flatten();
            assert!(prices.any(|it| it["zone"] == *zone && it["amount"] == amount), "{trip}");
        }
        let classes = format!("operator/seat-maps/{}/classes", self.show.id);
        let classes: Vec<Value> = self.org.staff.get(&classes).await?.parse()?;
        let early = classes.iter().filter(|it| it["name"] == "early");
        let early = early.map(|it| json!([it["zone"], it["limit"], it["amount"]]));
        assert_eq!(Vec::from_iter(early), [json!([zones[1], 1, 1500])]);
        let channel = &app.gateway.get(&self.show.inventory("")).await?.ok()?["channels"][0];
        assert_eq!(json!([channel["zone"], channel["quota"]]), json!([zones[1], 1]));
        Ok(())
    }

    async fn shown_place(&self, sold: &Purchase<'_>) -> Result<Value> {
        let ticket = &self.org.scan(&self.show, &sold.tickets[0].code).await?.ok()?["ticket"];
        Ok(json!([ticket["seat_label"], ticket["zone"]]))
    }
}

#[test]
fn the_zones_of_an_uploaded_plan_are_renamed_and_keep_their_terms() -> Result<()> {
    run(async |app| {
        let theatre = Theatre::open(app, uploaded_plan(3), &[FRONT, REAR]).await?;
        let sold = Purchase::new(app, theatre.show.seats(&["A1"])).await?;
        for (names, cause) in [
            (json!({"Balcony": "Circle"}), "no zone"),
            (json!({FRONT: REAR}), "two zones"),
            (json!({FRONT: "Café", REAR: "Cafe\u{301}"}), "two zones"),
            (json!({FRONT: " "}), "1 to 64"),
            (json!({FRONT: "é".repeat(33)}), "64 bytes"),
            (json!({FRONT: "a\nb"}), "one line"),
        ] {
            let refused = theatre.edit(json!({"rename_zones": names})).await?;
            assert!(refused.error["message"].to_string().contains(cause), "{refused:?}");
        }
        let names = json!({FRONT: "Premium", REAR: "Stalls"});
        theatre.edit(json!({"rename_zones": names})).await?.ok()?;
        let hall = theatre.hall().await?;
        assert_eq!([&hall["renamed_zones"], &hall["shows"][0]["outdated"]], [&names, &json!(true)]);

        // The names outlast a new export of the plan, in which no zone has the same seats.
        theatre.edit(json!({"layout": uploaded_plan(4)})).await?.ok()?;
        let halls = theatre.org.staff.get("catalog/halls").await?.ok()?;
        assert_eq!(halls[0]["zones"], json!(["Premium", "Stalls"]));
        assert_eq!(theatre.preview().await?["zone_mapping"], names);
        theatre.apply(false).await?.ok()?;
        theatre.assert_terms(app, &["Premium", "Stalls"]).await?;
        assert_eq!(theatre.hall().await?["shows"][0]["outdated"], false);

        let traded = json!({"Premium": "Stalls", "Stalls": "Premium"});
        theatre.edit(json!({"rename_zones": traded})).await?.ok()?;
        for _ in 0..2 {
            theatre.apply(false).await?.ok()?;
            theatre.assert_terms(app, &["Stalls", "Premium"]).await?;
        }
        app.settle().await?;
        assert_eq!(theatre.shown_place(&sold).await?, json!(["Row A, seat 1", "Stalls"]));
        assert_eq!((sold.refunded().await?, &*sold.new_mail()?), (0, ""));
        Ok(())
    })
}

#[test]
fn a_zone_keeps_its_name_in_a_show_until_its_price_rule_knows_the_new_one() -> Result<()> {
    run(async |app| {
        let theatre = Theatre::open(app, uploaded_plan(3), &[FRONT, REAR]).await?;
        let set_rule = async |when: String| {
            let rule = json!({"name": "Surcharge", "when": when, "price": "price + 100"});
            theatre.org.staff.put("operator/pricing", json!({"rules": [rule]})).await?.ok()
        };
        theatre.edit(json!({"rename_zones": {FRONT: "Premium"}})).await?.ok()?;
        for when in [format!("zone == '{FRONT}'"), format!("zone.startsWith('{}')", &FRONT[..4])] {
            set_rule(when).await?;
            let refused = theatre.apply(true).await?;
            assert_eq!(refused.code(), "CONFLICT");
            assert!(refused.error["message"].to_string().contains("Surcharge"), "{refused:?}");
        }

        set_rule(format!("zone in [\"{FRONT}\", \"Premium\"]")).await?;
        theatre.apply(false).await?.ok()?;
        theatre.assert_terms(app, &["Premium", REAR]).await
    })
}

#[test]
fn zones_that_are_renamed_with_other_edits_keep_their_terms_and_buyers() -> Result<()> {
    run(async |app| {
        let zones = ["Front", "Rear", "Floor"];
        let whole_row = json!({"row": "A", "pattern": "1..3"});
        let theatre = Theatre::open(app, drawn_plan(zones, whole_row.clone()), &zones).await?;
        let kept = Purchase::new(app, theatre.show.seats(&["A1"])).await?;
        let moved = Purchase::new(app, theatre.show.seats(&["A2"])).await?;
        let standing = json!({"show_id": theatre.show.id, "zone": "Floor", "quantity": 1});
        let standing = Purchase::new(app, standing).await?;

        // The show misses the first of two edits.
        let edit = json!({"layout": drawn_plan(["Gold", "Front", "Floor"], whole_row),
            "rename_zones": {"Front": "Gold", "Rear": "Front"}});
        theatre.edit(edit).await?.ok()?;
        let zones = ["Box", "Front", "Pit"];
        let row = json!({"row": "A", "label": "AA", "pattern": "1..1 _ 3..3"});
        let edit = json!({"layout": drawn_plan(zones, row),
            "rename_zones": {"Gold": "Box", "Floor": "Pit"}});
        theatre.edit(edit).await?.ok()?;

        let plan = theatre.preview().await?;
        assert_eq!(plan["zone_mapping"], json!({"Front": "Box", "Rear": "Front", "Floor": "Pit"}));
        assert_eq!(plan["moves"][0]["new_seat_labels"], json!(["Row AA, seat 3"]));
        let relabelled = json!([{"seat": "A1", "label": "Row A, seat 1",
            "new_label": "Row AA, seat 1"}]);
        assert_eq!(plan["relabellings"], relabelled);
        theatre.apply(false).await?.ok()?;
        app.settle().await?;
        theatre.assert_terms(app, &zones).await?;
        assert!(kept.new_mail()?.contains("AA, seat 1"));
        assert!(moved.new_mail()?.contains("AA, seat 3"));
        assert_eq!(theatre.shown_place(&standing).await?, json!([null, "Pit"]));

        // No seat of the zone is left for the buyer of the deleted one.
        let row = json!({"row": "A", "label": "AA", "pattern": "1..1 _ _"});
        theatre.edit(json!({"layout": drawn_plan(zones, row)})).await?.ok()?;
        assert_eq!(theatre.preview().await?["unfit"], 1);
        assert_eq!(theatre.apply(false).await?.code(), "BOOKINGS_AFFECTED");
        theatre.apply(true).await?.ok()?;
        app.settle().await?;
        assert_eq!([kept.refunded().await?, moved.refunded().await?], [0, 0]);
        let displaced = moved.current().await?;
        assert_eq!((displaced.seats.len(), displaced.refund_due()), (0, 5000));
        assert_eq!(theatre.shown_place(&kept).await?, json!(["Row AA, seat 1", "Box"]));
        Ok(())
    })
}

/// A seat list with these lines of section, row and seats, and a box in a second zone.
fn seat_list(lines: &[&str]) -> Value {
    let lines = String::from_iter(lines.iter().map(|line| format!("{line},Front\n")));
    json!(format!("Section,Row,Seat,Zone\n{lines}Box,A,1-4,Rear\n"))
}

impl Theatre {
    /// Applies a new file, and returns the plan's preview.
    async fn replace(&self, app: &TestApp, layout: Value) -> Result<Value> {
        self.edit(json!({"layout": layout})).await?.ok()?;
        let plan = self.preview().await?;
        self.apply(false).await?.ok()?;
        app.settle().await?;
        Ok(plan)
    }
}

/// The seat on each of a purchase's present tickets, in their order.
async fn ticket_labels(sold: &Purchase<'_>) -> Result<Vec<Value>> {
    let path = format!("bookings/{}/tickets", sold.booking.id);
    let reply = sold.buyer.http.get(&path).await?.ok()?;
    let tickets = reply["tickets"].as_array().into_iter().flatten();
    Ok(tickets.map(|ticket| ticket["seat_label"].clone()).collect())
}

#[test]
fn buyers_keep_their_seats_when_a_list_loses_its_zeros_gains_an_aisle_or_loses_a_seat() -> Result<()>
{
    run(async |app| {
        let padded = seat_list(&["Stalls,01,1-8", "Stalls,02,1-8"]);
        let theatre = Theatre::open(app, padded, &["Front", "Rear"]).await?;
        let sold = Purchase::new(app, theatre.show.seats(&["Stalls-02-4", "Stalls-02-5"])).await?;
        let seats = |numbers: [u8; 2]| numbers.map(|it| format!("Stalls, row 2, seat {it}"));

        let plan = theatre.replace(app, seat_list(&["Stalls,1,1-8", "Stalls,2,1-8"])).await?;
        assert_eq!(
            [&plan["same_seats"], &plan["moves"][0]["same_seats"]],
            [&json!(1), &json!(true)]
        );
        assert_eq!(ticket_labels(&sold).await?, seats([4, 5]));

        let aisle = |rest| seat_list(&["Stalls,1,1-8", "Stalls,2,1-4", "Stalls,2,aisle", rest]);
        assert_eq!(theatre.replace(app, aisle("Stalls,2,5-8")).await?["moved"], 0);
        assert_eq!(ticket_labels(&sold).await?, seats([4, 5]));

        assert_eq!(theatre.replace(app, aisle("Stalls,2,6-8")).await?["same_seats"], 0);
        assert_eq!(ticket_labels(&sold).await?, seats([4, 3]));
        Ok(())
    })
}

#[test]
fn each_ticket_keeps_its_seat_when_a_plan_is_exported_with_other_ids() -> Result<()> {
    run(async |app| {
        let theatre = Theatre::open(app, uploaded_plan(3), &[FRONT, REAR]).await?;
        let sold = Purchase::new(app, theatre.show.seats(&["A1", "A2"])).await?;
        let labels = ticket_labels(&sold).await?;
        assert_eq!(labels, ["Row A, seat 1", "Row A, seat 2"]);

        // The ids now run backwards, and the first seat is in the other category.
        let mut exported = uploaded_plan(3);
        let seats = &mut exported["zones"][0]["rows"][0]["seats"];
        (0..3).for_each(|at| seats[at]["seat_guid"] = json!(format!("A{}", 3 - at)));
        seats[0]["category"] = json!(REAR);
        let request = json!({"layout": exported});
        let plan = app.gateway.post(&theatre.show.inventory("/update/preview"), request).await?;
        let moved = &plan.ok()?["moves"][0];
        assert_eq!([&moved["seat_labels"], &moved["new_seat_labels"]], [&json!(labels); 2]);
        assert_eq!(
            [&moved["new_seats"], &moved["same_seats"]],
            [&json!(["A3", "A2"]), &json!(true)]
        );

        theatre.replace(app, exported).await?;
        assert_eq!(ticket_labels(&sold).await?, labels);
        assert_eq!(sold.refunded().await?, 0);
        Ok(())
    })
}
