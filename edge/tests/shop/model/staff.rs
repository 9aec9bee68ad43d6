//! What an organisation's staff do.

use anyhow::{Context as _, Result};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::check_in;
use super::prices::{Rule, set_rule};
use super::steps::{pick, trip};
use super::world::{SCHEDULED, Skipped, World};
use crate::app::buyer::Booking;
use crate::app::clock::date;
use crate::app::org::{Org, layout, prices};
use crate::app::{TestApp, until};

#[derive(Clone, Copy, Debug)]
pub(super) enum StaffAction {
    Delay {
        trip: usize,
        hours: i8,
        from_stop: u8,
    },
    /// The new vehicle has as many standing places as rows.
    SwapVehicle {
        trip: usize,
        first_row: u8,
        rows: u8,
    },
    CancelTrip {
        trip: usize,
    },
    MoveSchedule {
        hour: u8,
    },
    /// Replaces the schedule's exception, so that a day excluded earlier runs again.
    ExcludeDay {
        day: u8,
    },
    RenameStop {
        stop: usize,
    },
    OpenWaitingRoom,
    HalveChildFares,
    CheckIn {
        nth: usize,
    },
    UndoCheckIn {
        nth: usize,
        admit_again: bool,
    },
}

pub(super) fn actions() -> impl Strategy<Value = StaffAction> {
    use StaffAction::*;
    prop_oneof![
        4 => (trip(), select(vec![-1, 1, 2, 8]), 0..2_u8)
            .prop_map(|(trip, hours, from_stop)| Delay { trip, hours, from_stop }),
        4 => (trip(), 1..5_u8, 1..4_u8)
            .prop_map(|(trip, first_row, rows)| SwapVehicle { trip, first_row, rows }),
        2 => trip().prop_map(|trip| CancelTrip { trip }),
        2 => select(vec![7, 9, 16]).prop_map(|hour| MoveSchedule { hour }),
        2 => (1..3_u8).prop_map(|day| ExcludeDay { day }),
        1 => (0..3_usize).prop_map(|stop| RenameStop { stop }),
        1 => Just(OpenWaitingRoom),
        2 => Just(HalveChildFares),
        3 => pick().prop_map(|nth| CheckIn { nth }),
        3 => (pick(), any::<bool>())
            .prop_map(|(nth, admit_again)| UndoCheckIn { nth, admit_again }),
    ]
}

impl StaffAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let staff = &world.org.staff;
        match self {
            Self::Delay { trip, hours, from_stop } => {
                let delay = json!({"minutes": i32::from(hours) * 60, "from_stop": from_stop});
                staff.post(&world.shows[trip].console("/delay"), delay).await?.ok()?;
                world.announced.retimed.insert(trip);
            }
            Self::SwapVehicle { trip, first_row, rows } => {
                let layout = layout(first_row..=first_row + rows - 1, rows);
                let bus = add_bus(world.app, &world.org, layout).await?;
                let path = world.shows[trip].console("/vehicle");
                let plan =
                    staff.post(&format!("{path}/preview"), json!({"bus_id": bus})).await?.ok()?;
                let swap = json!({"bus_id": bus, "force": true, "plan_id": plan["plan_id"]});
                staff.post(&path, swap).await?.ok()?;
                world.announced.disrupted.insert(trip);
            }
            Self::CancelTrip { trip } => {
                let path = world.shows[trip].console("/cancel");
                staff.post(&path, json!({"reason": "Storm", "ran": true})).await?.ok()?;
                world.announced.end(trip, u64::MAX);
            }
            Self::MoveSchedule { hour } => {
                edit_schedule(world, "departure", json!(format!("{hour:02}:00"))).await?;
                world.announced.retimed.extend(SCHEDULED);
            }
            Self::ExcludeDay { day } => edit_schedule(world, "except", json!([date(day)])).await?,
            Self::RenameStop { stop } => {
                let path = &world.timetable.route_path;
                let mut stops = staff.get(path).await?.ok()?["stops"].take();
                stops[stop]["name"] = json!(world.app.unique("Stop"));
                staff.put(path, json!({"name": "Coast line", "stops": stops})).await?.ok()?;
            }
            Self::OpenWaitingRoom => edit_schedule(world, "waiting_room", json!(true)).await?,
            Self::HalveChildFares => set_rule(world, Rule::HalfForChildren).await?,
            Self::UndoCheckIn { nth, admit_again } => {
                let sale = world.pick(nth, Booking::is_confirmed)?;
                check_in::undo(world, &sale, admit_again).await?;
            }
            Self::CheckIn { nth } => {
                let sale = world.pick(nth, Booking::is_confirmed)?;
                check_in::admit(world, &sale, sale.tickets.last().context(Skipped)?).await?;
            }
        }
        Ok(())
    }
}

/// A route and its schedule.
pub(super) struct Timetable {
    pub(super) route_path: String,
    schedule_path: String,
    schedule: Value,
}

impl Timetable {
    pub(super) async fn create(app: &TestApp, org: &Org) -> Result<Self> {
        let route = json!({"name": "Coast line", "stops": [
            {"name": "Hills"}, {"name": "Market", "minutes": 60}, {"name": "Central", "minutes": 120},
        ]});
        let route = org.staff.post("operator/routes", route).await?.text("id")?;
        let mut seats = layout(1..=3, 3);
        seats["marks"] = json!({"accessible": ["3B"]});
        let bus = add_bus(app, org, seats).await?;
        let schedule = json!({
            "route_id": route, "bus_id": bus, "prices": prices(),
            // Delays can add up to a day, and so reach the times to which the schedule is moved.
            "if_vehicle_free": false,
            "departure": "08:00", "first_day": date(1), "last_day": date(2),
        });
        let id = org.staff.post("operator/schedules", schedule.clone()).await?.text("id")?;
        let schedule_path = format!("operator/schedules/{id}");
        let read = async || org.staff.get(&schedule_path).await?.ok();
        until("the schedule's trips", read, |it| it["up_to_date"] == true).await?;
        Ok(Self { route_path: format!("operator/routes/{route}"), schedule_path, schedule })
    }

    pub(super) fn has_waiting_room(&self) -> bool {
        self.schedule["waiting_room"] == true
    }
}

pub(super) async fn add_bus(app: &TestApp, org: &Org, layout: Value) -> Result<String> {
    let bus = json!({"plate": app.unique("B"), "layout": layout});
    org.staff.post("operator/buses", bus).await?.text("id")
}

/// Like the console, repeats the edit with `force` after it was told how many bookings would end.
async fn edit_schedule(world: &mut World<'_>, field: &str, value: Value) -> Result<()> {
    let staff = &world.org.staff;
    let path = &world.timetable.schedule_path;
    let mut schedule = world.timetable.schedule.clone();
    schedule[field] = value;
    let mut reply = staff.put(path, schedule.clone()).await?;
    if let Some(bookings) = reply.error["details"]["bookings"].as_u64() {
        let mut forced = schedule.clone();
        forced["force"] = json!(true);
        reply = staff.put(path, forced).await?;
        world.announced.endings.push((SCHEDULED, bookings));
        world.announced.disrupted.extend(SCHEDULED);
    }
    reply.ok()?;
    world.timetable.schedule = schedule;
    Ok(())
}
