//! Changes that take places from bookings and give them back, and what buyers are owed for that.

use anyhow::{Context as _, Result, ensure};
use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::observation::{Observation, Sale};
use super::staff::{StaffAction, add_bus};
use super::steps::{Action, ROUNDS, Step, pick, trip};
use super::world::{Skipped, World};
use crate::app::org::layout;

pub(super) const INVARIANT: &str = "a disrupted ride is refunded once it is over";
const LEFT_BEHIND: [&str; 2] =
    ["we had no place for you", "the trip did not take you to your destination"];

#[derive(Clone, Copy, Debug)]
pub(super) enum DisruptionAction {
    /// Staff block a seat of a booking, on its whole ride or only on its last leg.
    BreakSeat { nth: usize, last_leg: bool },
    /// The vehicle has two seats, and those without one may stand.
    SwapAndStand { trip: usize },
    /// A gateway swaps to two seats, and ends the bookings that get none.
    ForceSwap { trip: usize },
    /// A gateway cancels the trip, and keeps its bookings.
    DisplaceTrip { trip: usize },
    /// Closes the last stop, or opens it again.
    SetLastStop { trip: usize, is_open: bool },
}

pub(super) fn scenario() -> impl Strategy<Value = Vec<Step>> {
    use DisruptionAction::*;
    let own = prop_oneof![
        5 => (pick(), any::<bool>()).prop_map(|(nth, last_leg)| BreakSeat { nth, last_leg }),
        2 => trip().prop_map(|trip| SwapAndStand { trip }),
        2 => trip().prop_map(|trip| ForceSwap { trip }),
        1 => trip().prop_map(|trip| DisplaceTrip { trip }),
        3 => (trip(), any::<bool>()).prop_map(|(trip, is_open)| SetLastStop { trip, is_open }),
    ];
    let swap = (trip(), 1..4_u8).prop_map(|(trip, rows)| StaffAction::SwapVehicle {
        trip,
        first_row: 1,
        rows,
    });
    let action =
        prop_oneof![3 => own.prop_map(Action::Disruption), 1 => swap.prop_map(Action::Staff)];
    vec((1..ROUNDS.len(), action), 2..5)
}

impl DisruptionAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let staff = &world.org.staff;
        let gateway = &world.app.gateway;
        let trip = match self {
            Self::BreakSeat { nth, last_leg } => {
                let sale = world.pick(nth, |it| it.is_confirmed() && !it.seats.is_empty())?;
                let mut block = json!({"seats": [sale.booking.seats[0]], "reason": "Broken"});
                if last_leg {
                    let [from, to] = last_leg_of(world, sale.trip).await?.0;
                    block["from_stop"] = json!(from);
                    block["to_stop"] = json!(to);
                }
                let body = json!({"block": block, "force": true});
                staff.post(&world.shows[sale.trip].console("/reseat"), body).await?.ok()?;
                sale.trip
            }
            Self::SwapAndStand { trip } => {
                let bus = add_bus(world.app, &world.org, layout(1..=1, 2)).await?;
                let swap = json!({"bus_id": bus, "other_zones": [{"to": "Floor"}], "force": true});
                staff.post(&world.shows[trip].console("/vehicle"), swap).await?.ok()?;
                trip
            }
            Self::ForceSwap { trip } => {
                let path = world.shows[trip].inventory("/update");
                let mut swap = json!({"layout": layout(1..=1, 1)});
                let plan = gateway.post(&format!("{path}/preview"), swap.clone()).await?.ok()?;
                swap["force"] = json!(true);
                swap["if_plan"] = plan["plan_id"].clone();
                gateway.post(&path, swap).await?.ok()?;
                world.announced.end(trip, plan["ends_if_forced"].as_u64().context("no count")?);
                trip
            }
            Self::DisplaceTrip { trip } => {
                let cancel = json!({"displace": true, "ran": true});
                gateway.post(&world.shows[trip].inventory("/cancel"), cancel).await?.ok()?;
                trip
            }
            Self::SetLastStop { trip, is_open } => {
                let (_, name) = last_leg_of(world, trip).await?;
                let patch = json!({"stop": name, "no_alighting": !is_open});
                let edit = json!({"stop_patches": [patch], "force": true});
                staff.put(&world.shows[trip].console(""), edit).await?.ok()?;
                trip
            }
        };
        world.announced.disrupted.insert(trip);
        Ok(())
    }
}

/// With the name of the last stop.
async fn last_leg_of(world: &World<'_>, trip: usize) -> Result<([usize; 2], Value)> {
    let map = world.app.gateway.get(&world.shows[trip].inventory("/seats")).await?.ok()?;
    let stops = map["stops"].as_array().context(Skipped)?;
    let last = stops.len() - 1;
    Ok(([last - 1, last], stops[last]["name"].clone()))
}

/// Whether the booking has ended because its ride is over, and it never had a place.
pub(super) fn was_left_behind(world: &World<'_>, now: &Observation, sale: &Sale) -> bool {
    let old = world.before.sale(&sale.booking.id).map(|old| &old.booking);
    let had_no_place = old.is_some_and(|it| it.seats.is_empty() && it.refund_due() == it.amount);
    sale.booking.end_reason.as_deref().is_some_and(|reason| LEFT_BEHIND.contains(&reason))
        && (had_no_place || world.announced.disrupted.contains(&sale.trip))
        && sale.booking.arrives_at <= now.time_ms
}

/// Nothing goes back while the ride lasts. Afterwards the buyer gets what was promised, and only
/// that. A shortened ride that gets nothing is listed for staff.
pub(super) async fn are_compensated(world: &World<'_>, now: &Observation) -> Result<()> {
    for sale in now.confirmed() {
        let booking = &sale.booking;
        let old = world.before.sale(&booking.id);
        let earlier = old.map_or(0, |old| old.compensation);
        let paid = sale.compensation - earlier;
        ensure!(paid == 0 || earlier == 0, "{booking:?} was compensated twice");
        ensure!(paid == 0 || booking.arrives_at <= now.time_ms, "{booking:?} got {paid} too early");
        let is_quiet = !world.announced.disrupted.contains(&sale.trip)
            && !world.announced.retimed.contains(&sale.trip);
        if let Some(old) =
            old.filter(|it| is_quiet && it.ride() == sale.ride() && it.booking.is_confirmed())
        {
            let is_repriced = old.booking.amount != booking.amount + paid;
            let promised = old.booking.refund_due();
            // Staff decide on the legs without a place if the passenger has boarded since.
            let is_partly_undecided = (1..promised).contains(&paid)
                && has_issue(world, &booking.id, "undecided_refund").await?;
            ensure!(
                paid == 0 || is_repriced || paid == promised || is_partly_undecided,
                "{booking:?} got {paid}, not {promised}"
            );
        }
        // A shortened ride also waits for the arrival that it had before.
        let is_over = booking.arrives_at.max(sale.latest_arrival) <= now.time_ms;
        let is_settled = is_over && !world.overdue.contains(&sale.trip);
        ensure!(!is_settled || booking.refund_due() == 0, "{booking:?} is still owed money");
        if booking.booked_to_stop.is_some() && booking.amount > 0 {
            let is_refunded = booking.refund_due() > 0 || sale.compensation > 0;
            ensure!(
                is_refunded || has_issue(world, &booking.id, "shortened_ride").await?,
                "{booking:?} gets nothing"
            );
        }
    }
    Ok(())
}

async fn has_issue(world: &World<'_>, booking: &str, kind: &str) -> Result<bool> {
    let mut issues = Vec::<Value>::new();
    for closed in [false, true] {
        let path = format!("operator/payment-issues?per_page=100&closed={closed}");
        issues.extend(world.org.staff.get(&path).await?.parse::<Vec<Value>>()?);
    }
    // Only staff may close the issue of a ride that is still short.
    issues.retain(|it| it["closed_at"].is_null() || it["resolution"] == "dismiss");
    Ok(issues.iter().any(|it| it["kind"] == kind && it["detail"].to_string().contains(booking)))
}
