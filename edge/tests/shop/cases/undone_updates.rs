//! Buyers, prices and price rules after a restore has undone an update of the zones.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::json;

use super::Purchase;
use super::renamed_zones::{Coach, layout};
use crate::app::trip_backup::TripBackup;
use crate::app::{TestApp, run};

#[test]
fn prices_and_buyers_return_with_their_seats_after_zones_have_traded_names() -> Result<()> {
    run(async |app| {
        let prices = json!([{"zone": "Cat1", "amount": 9000}, {"zone": "Cat3", "amount": 2000}]);
        let coach = Coach::open(app, &["Cat1", "Cat3"], prices).await?;
        let backup = TripBackup::take(app, &coach.show.trip_id).await?;
        let traded = json!({"Cat1": "Cat3", "Cat3": "Cat1"});
        coach.update(&["Cat3", "Cat1"], traded.clone()).await?;
        let back = Purchase::new(app, coach.show.seats(&["2A"])).await?;
        backup.undo().await?;
        assert_eq!((back.booking.amount, back.current().await?.seats), (2000, vec!["2A".into()]));
        assert_eq!([coach.price("1A").await?, coach.price("2B").await?], [9000, 2000]);

        // The trip that returns after a deletion has no mapping for the prices to follow.
        coach.update(&["Cat3", "Cat1"], traded).await?;
        backup.delete_trip().await?;
        app.settle().await?;
        backup.undo().await?;
        coach.assert_unpriced(&["Cat1", "Cat3"]).await
    })
}

#[test]
fn zones_that_traded_names_and_were_then_renamed_return_on_sale() -> Result<()> {
    run(async |app| {
        let prices = json!([{"zone": "Cat1", "amount": 9000}, {"zone": "Cat3", "amount": 2000}]);
        let coach = Coach::open(app, &["Cat1", "Cat3"], prices).await?;
        let backup = TripBackup::take(app, &coach.show.trip_id).await?;
        coach.update(&["Cat3", "Cat1"], json!({"Cat1": "Cat3", "Cat3": "Cat1"})).await?;
        coach.update(&["Front", "Back"], json!({"Cat3": "Front", "Cat1": "Back"})).await?;
        backup.undo().await?;
        assert_eq!([coach.price("1A").await?, coach.price("2A").await?], [9000, 2000]);
        Ok(())
    })
}

#[test]
fn sales_in_the_wrong_coach_keep_their_class_and_are_not_refunded() -> Result<()> {
    run(async |app| {
        let prices = json!([{"amount": 2000}, {"zone": "First", "amount": 5000}]);
        let coach = Coach::open(app, &["First", "Standard", "Standard"], prices).await?;
        let backup = TripBackup::take(app, &coach.show.trip_id).await?;
        let bus = json!({"plate": "B 2", "layout": layout(&["Economy", "Business", "Business"])});
        let bus = coach.org.staff.post("operator/buses", bus).await?.text("id")?;
        let mapping = json!({"First": "Business", "Standard": "Economy"});
        let swap = json!({"bus_id": bus, "zone_mapping": mapping});
        coach.org.staff.post(&coach.show.console("/vehicle"), swap).await?.ok()?;
        app.settle().await?;
        let business = Purchase::new(app, coach.show.seats(&["3A", "3B"])).await?;
        let economy = Purchase::new(app, coach.show.seats(&["1A"])).await?;
        backup.undo().await?;
        assert_eq!(business.current().await?.seats, ["1A", "1B"]);
        assert!(economy.current().await?.seats[0].starts_with(['2', '3']));
        assert_eq!([business.refunded().await?, economy.refunded().await?], [0, 0]);
        Ok(())
    })
}

#[test]
fn a_zone_needs_a_price_if_its_rule_knows_only_the_name_that_is_undone() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["VIP", "Stalls"], json!([{"amount": 2000}])).await?;
        let set_rule = async |zone: &str| {
            let when = format!("zone == '{zone}'");
            let rule = json!({"name": "Surcharge", "when": when, "price": "price + 5000"});
            coach.org.staff.put("operator/pricing", json!({"rules": [rule]})).await?.ok()
        };
        set_rule("VIP").await?;
        let backup = TripBackup::take(app, &coach.show.trip_id).await?;
        coach.update(&["Premium", "Stalls"], json!({})).await?;
        backup.undo().await?;
        assert_eq!(coach.price("1A").await?, 7000);

        coach.update(&["Premium", "Stalls"], json!({})).await?;
        set_rule("Premium").await?;
        backup.undo().await?;
        coach.assert_unpriced(&["VIP"]).await
    })
}

/// The zones before the update, with their prices. The last one costs the default.
const ZONES: [(&str, i64); 3] = [("A", 9000), ("B", 5000), ("C", 2000)];
/// Enough for all buyers, and one seat whose price can be asked.
const ROWS_PER_ZONE: usize = 2;
const STORIES: usize = 24;

/// An update of the zones, and the sales around it.
#[derive(Debug)]
struct Story {
    /// The zone of each new row.
    rows: Vec<&'static str>,
    /// For each old zone, the new row whose zone it is mapped to.
    mapping: [Option<usize>; 3],
    earlier_zone: usize,
}

fn story() -> impl Strategy<Value = Story> {
    let rows = prop::sample::subsequence(vec!["A", "B", "C", "X", "Y"], 2..=4).prop_shuffle();
    let mapping = prop::array::uniform3(prop::option::weighted(0.8, 0..12_usize));
    (rows, mapping, 0..ZONES.len()).prop_map(|(rows, mapping, earlier_zone)| {
        let mapping = mapping.map(|row| row.map(|row| row % rows.len()));
        Story { rows, mapping, earlier_zone }
    })
}

#[test]
fn after_any_undone_update_buyers_keep_their_class_and_zones_their_price() -> Result<()> {
    run(async |app| {
        let mut runner = TestRunner::deterministic();
        for _ in 0..STORIES {
            let story = story().new_tree(&mut runner).ok().context("no story")?.current();
            Box::pin(check(app, &story)).await.with_context(|| format!("{story:?}"))?;
        }
        Ok(())
    })
}

async fn check(app: &TestApp, story: &Story) -> Result<()> {
    let prices = json!([{"amount": 2000}, {"zone": "A", "amount": 9000},
        {"zone": "B", "amount": 5000}]);
    let rows = ZONES.map(|(zone, _)| [zone; ROWS_PER_ZONE]).concat();
    let coach = Coach::open(app, &rows, prices).await?;
    let Coach { org, show, .. } = &coach;
    let is_on_sale =
        async || anyhow::Ok(org.staff.get(&show.console("")).await?.ok()?["state"] != "unpriced");
    let buy = async |row: usize, letter: char| {
        Purchase::new(app, show.seats(&[&format!("{}{letter}", row + 1)])).await
    };
    let trip = show.trip_id.parse()?;
    let names_id = app.cluster.trip(&trip, Default::default()).await?.names_id;
    let earlier = buy(story.earlier_zone * ROWS_PER_ZONE, 'A').await?;
    let backup = TripBackup::take(app, &show.trip_id).await?;

    let mapped = ZONES.iter().zip(story.mapping);
    let mapped = mapped.filter_map(|((zone, _), row)| Some((*zone, story.rows[row?])));
    let mapping = BTreeMap::from_iter(mapped);
    let update = json!({"layout": layout(&story.rows), "zone_mapping": mapping, "force": true});
    app.gateway.post(&show.inventory("/update"), update).await?.ok()?;
    app.settle().await?;
    let forward = app.cluster.map_names(&trip, names_id).await?;
    let is_repriced = !is_on_sale().await?;
    if is_repriced {
        org.staff.put(&show.console(""), json!({"prices": [{"amount": 1000}]})).await?.ok()?;
    }

    // Each buyer, with the zone of the purchase and the old zones that this stands for.
    let mut buyers = Vec::new();
    if earlier.refunded().await? == 0 {
        buyers.push((earlier, None, vec![ZONES[story.earlier_zone].0]));
    }
    let taken = Vec::from_iter(app.holds(show).await?.into_iter().flat_map(|it| it.seats));
    for (row, &zone) in story.rows.iter().enumerate() {
        let letter = if taken.contains(&format!("{}A", row + 1)) { 'B' } else { 'A' };
        let origins = ZONES.iter().map(|it| it.0).filter(|old| forward.zone(old) == Some(zone));
        buyers.push((buy(row, letter).await?, Some(zone), origins.collect()));
    }

    let (plan, chosen) = backup.undo().await?;
    for (sale, later_zone, origins) in buyers {
        let id = sale.booking.hold_id();
        if plan.items.iter().any(|item| item.is_loss && item.id.to_string() == id) {
            ensure!(origins.len() != 1, "{id} is lost, although its zone has room");
            continue;
        }
        let now = sale.current().await?;
        ensure!(sale.refunded().await? == 0, "{id} was refunded, and the plan did not say so");
        let (zone, price) = ZONES[(now.seats[0][..1].parse::<usize>()? - 1) / ROWS_PER_ZONE];
        ensure!(origins.contains(&zone), "a buyer of {origins:?} is in {zone}");
        // Staff or the operator have then decided what the zone is worth.
        let is_decided = later_zone.is_some_and(|it| is_repriced || chosen.iter().any(|c| c == it));
        ensure!(is_decided || now.amount == price, "{} was paid for {zone}", now.amount);
    }
    if is_on_sale().await? {
        let taken = Vec::from_iter(app.holds(show).await?.into_iter().flat_map(|it| it.seats));
        for (index, (zone, price)) in ZONES.into_iter().enumerate() {
            let rows = (1..=ROWS_PER_ZONE).map(|row| index * ROWS_PER_ZONE + row);
            let mut seats = rows.flat_map(|row| [format!("{row}A"), format!("{row}B")]);
            let free = seats.find(|seat| !taken.contains(seat)).context("no free seat")?;
            let now = coach.price(&free).await?;
            ensure!(now == price, "{zone} costs {now}");
        }
    }
    Ok(())
}
