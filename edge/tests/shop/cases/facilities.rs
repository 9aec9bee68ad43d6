//! A vehicle or a hall has one trip at a time.

use anyhow::Result;
use futures::future::try_join_all;
use serde_json::{Value, json};

use crate::app::clock::{at, date};
use crate::app::http::{Http, Reply};
use crate::app::org::{Org, Show, layout, prices};
use crate::app::{TestApp, run};

const BUSY: &str = "VEHICLE_BUSY";

/// An organisation with one vehicle, and a route of two hours.
struct Fleet<'a> {
    app: &'a TestApp,
    org: Org,
    route: String,
    bus: String,
}

fn route(minutes: u32) -> Value {
    json!({"name": "Coast line", "stops": [{"name": "Central"}, {"name": "Coast", "minutes": minutes}]})
}

fn with(mut body: Value, field: &str, value: impl Into<Value>) -> Value {
    body[field] = value.into();
    body
}

fn allowing_overlap(body: Value) -> Value {
    with(body, "if_vehicle_free", false)
}

/// The codes of the replies that are no success.
fn refusals(replies: &[Reply]) -> Vec<&str> {
    replies.iter().filter(|reply| !reply.is_ok()).map(Reply::code).collect()
}

impl<'a> Fleet<'a> {
    async fn new(app: &'a TestApp) -> Result<Self> {
        let org = Org::create(app).await?;
        let route = org.staff.post("operator/routes", route(120)).await?.text("id")?;
        let mut fleet = Self { app, org, route, bus: String::new() };
        fleet.bus = fleet.add_bus().await?;
        Ok(fleet)
    }

    fn staff(&self) -> &Http {
        &self.org.staff
    }

    async fn add_bus(&self) -> Result<String> {
        let bus = json!({"plate": self.app.unique("B"), "layout": layout(1..=2, 1)});
        self.staff().post("operator/buses", bus).await?.text("id")
    }

    fn run(&self, time: &str) -> Value {
        json!({"route_id": self.route, "bus_id": self.bus, "departure": time, "prices": prices()})
    }

    fn trip(&self, day: u8, time: &str) -> Value {
        with(self.run(time), "date", date(day))
    }

    /// Daily from day 1, of which only that day is on sale.
    fn daily(&self, time: &str) -> Value {
        with(with(self.run(time), "first_day", date(1)), "horizon_days", 2)
    }

    async fn add_trip(&self, trip: Value) -> Result<Reply> {
        self.staff().post("catalog/trips", trip).await
    }

    async fn add_schedule(&self, schedule: Value) -> Result<Reply> {
        self.staff().post("operator/schedules", schedule).await
    }

    /// Adds a schedule, and returns its path and its trip of day 1.
    async fn scheduled(&self, schedule: Value) -> Result<(String, Show)> {
        let id = self.add_schedule(schedule).await?.text("id")?;
        self.app.settle().await?;
        let trips = self.staff().get(&format!("catalog/trips?schedule_id={id}")).await?;
        Ok((format!("operator/schedules/{id}"), trips.parse::<Vec<Show>>()?.remove(0)))
    }
}

fn retime(departure: &str, arrival: &str) -> Value {
    json!({"stops": [
        {"name": "Central", "departure": at(1, departure).to_string()},
        {"name": "Coast", "arrival": at(1, arrival).to_string()},
    ]})
}

#[test]
fn a_vehicle_gets_no_second_trip_unless_the_request_allows_it() -> Result<()> {
    run(async |app| {
        let fleet = Fleet::new(app).await?;
        let staff = fleet.staff();
        let first: Show = fleet.add_trip(fleet.trip(1, "08:00")).await?.parse()?;
        let refused = fleet.add_trip(fleet.trip(1, "09:59")).await?;
        assert_eq!(refused.code(), BUSY);
        assert_eq!(
            refused.error["message"],
            "the vehicle is also needed for Coast line, which departs on 2 Mar 2020 at 08:00 UTC; \
            to allow both, set if_vehicle_free to false"
        );
        let next: Show = fleet.add_trip(fleet.trip(1, "10:00")).await?.parse()?;
        let spare = with(fleet.trip(1, "08:00"), "bus_id", fleet.add_bus().await?);
        let other: Show = fleet.add_trip(spare).await?.parse()?;
        let swap = json!({"bus_id": fleet.bus});
        let refused = [
            staff.put(&next.console(""), retime("09:30", "11:30")).await?,
            staff.put(&format!("shows/{}", next.id), retime("09:30", "11:30")).await?,
            staff.post(&next.console("/preview"), retime("09:30", "11:30")).await?,
            staff.post(&other.console("/vehicle"), swap.clone()).await?,
            staff.post(&other.console("/vehicle/preview"), swap.clone()).await?,
            fleet.add_schedule(fleet.daily("07:00")).await?,
        ];
        assert_eq!(refusals(&refused), [BUSY; 6]);

        let swapped = staff.post(&other.console("/vehicle"), allowing_overlap(swap)).await?.ok()?;
        assert!(swapped["vehicle_conflict"].is_string(), "{swapped}");
        for trip in [first, other] {
            staff.post(&trip.console("/cancel"), json!({})).await?.ok()?;
        }
        staff.put(&next.console(""), retime("09:30", "11:30")).await?.ok().map(drop)
    })
}

#[test]
fn of_concurrent_requests_for_one_vehicle_exactly_one_succeeds() -> Result<()> {
    run(async |app| {
        let fleet = Fleet::new(app).await?;
        let staff = fleet.staff();
        let late: Show = fleet.add_trip(fleet.trip(1, "20:00")).await?.parse()?;
        let spare = with(fleet.trip(1, "08:00"), "bus_id", fleet.add_bus().await?);
        let other: Show = fleet.add_trip(spare).await?.parse()?;
        let vehicle = other.console("/vehicle");
        let posts = [
            ("catalog/trips", fleet.trip(1, "08:00")),
            ("catalog/trips", fleet.trip(1, "08:30")),
            (&vehicle, json!({"bus_id": fleet.bus})),
            ("operator/schedules", fleet.daily("09:00")),
            ("operator/schedules", fleet.daily("08:15")),
        ];
        let posts = try_join_all(posts.map(|(path, body)| staff.post(path, body)));
        let path = late.console("");
        let (mut replies, retimed) =
            tokio::try_join!(posts, staff.put(&path, retime("08:45", "10:45")))?;
        replies.push(retimed);
        assert_eq!(refusals(&replies), [BUSY; 5]);
        app.settle().await?;
        for trip in staff.get("catalog/trips").await?.parse::<Vec<Value>>()? {
            assert_eq!(trip["vehicle_conflict"], Value::Null);
        }
        Ok(())
    })
}

#[test]
fn a_schedule_has_its_vehicle_on_the_days_that_are_not_on_sale_yet() -> Result<()> {
    run(async |app| {
        let fleet = Fleet::new(app).await?;
        let staff = fleet.staff();
        let (path, _) = fleet.scheduled(fleet.daily("08:00")).await?;
        fleet.add_schedule(with(fleet.daily("10:30"), "first_day", "2023-01-01")).await?.ok()?;
        fleet.add_trip(with(fleet.run("14:00"), "date", "2024-01-01")).await?.ok()?;
        let route_path = format!("operator/routes/{}", fleet.route);
        let refused = [
            fleet.add_trip(fleet.trip(20, "07:00")).await?,
            fleet.add_schedule(fleet.daily("13:00")).await?,
            staff.put(&path, fleet.daily("09:00")).await?,
            staff.post(&format!("{path}/preview"), fleet.daily("09:00")).await?,
            staff.put(&route_path, route(151)).await?,
        ];
        assert_eq!(refusals(&refused), [BUSY; 5]);
        staff.put(&route_path, route(150)).await?.ok()?;

        let long = staff.post("operator/routes", route(25 * 60)).await?.text("id")?;
        let daily =
            with(with(fleet.daily("08:00"), "route_id", long), "bus_id", fleet.add_bus().await?);
        assert_eq!(fleet.add_schedule(daily).await?.code(), BUSY, "it is back too late");
        Ok(())
    })
}

#[test]
fn schedules_that_share_a_vehicle_as_a_type_keep_working() -> Result<()> {
    run(async |app| {
        let fleet = Fleet::new(app).await?;
        let staff = fleet.staff();
        fleet.scheduled(fleet.daily("08:00")).await?;
        let (path, trip) = fleet.scheduled(allowing_overlap(fleet.daily("09:00"))).await?;
        let dearer = with(fleet.daily("09:00"), "prices", json!([{"amount": 2000}]));
        let saved = staff.put(&path, dearer).await?.ok()?;
        assert!(saved["vehicle_conflict"].is_string(), "{saved}");
        staff.put(&format!("operator/routes/{}", fleet.route), route(110)).await?.ok()?;
        app.settle().await?;
        staff.put(&trip.console(""), retime("09:30", "11:30")).await?.ok()?;
        assert_eq!(staff.put(&path, fleet.daily("08:30")).await?.code(), BUSY, "it overlaps more");

        app.advance_to(at(1, "02:00")).await?;
        let opened = async || staff.get(&format!("catalog/trips?date={}", date(2))).await?.parse();
        let both = |trips: &Vec<Show>| trips.len() == 2;
        crate::app::until("the trips of the next day", opened, both).await.map(drop)
    })
}

#[test]
fn a_delay_is_recorded_although_it_reaches_the_next_trip() -> Result<()> {
    run(async |app| {
        let fleet = Fleet::new(app).await?;
        let staff = fleet.staff();
        let first: Show = fleet.add_trip(fleet.trip(1, "08:00")).await?.parse()?;
        let next: Show = fleet.add_trip(fleet.trip(1, "10:00")).await?.parse()?;
        let delayed = staff.post(&first.console("/delay"), json!({"minutes": 30})).await?.ok()?;
        assert!(delayed["vehicle_conflict"].is_string(), "{delayed}");
        staff
            .put(&first.console(""), json!({"stops": delayed["stops"], "title": "Late"}))
            .await?
            .ok()?;
        let swap = json!({"bus_id": fleet.add_bus().await?});
        let swapped = staff.post(&next.console("/vehicle"), swap).await?.ok()?;
        assert_eq!(swapped["vehicle_conflict"], Value::Null);
        assert_eq!(fleet.add_trip(fleet.trip(1, "10:15")).await?.code(), BUSY);
        Ok(())
    })
}

#[test]
fn a_trip_with_its_own_vehicle_follows_its_schedule_only_where_that_is_free() -> Result<()> {
    run(async |app| {
        let fleet = Fleet::new(app).await?;
        let staff = fleet.staff();
        let (path, trip) = fleet.scheduled(fleet.daily("08:00")).await?;
        let spare = fleet.add_bus().await?;
        staff.post(&trip.console("/vehicle"), json!({"bus_id": spare})).await?.ok()?;
        fleet.add_trip(fleet.trip(1, "08:00")).await?.ok()?;
        let follow = json!({"aspects": ["vehicle"]});
        assert_eq!(staff.post(&trip.console("/follow"), follow).await?.code(), BUSY);

        fleet.add_trip(with(fleet.trip(1, "10:00"), "bus_id", spare)).await?.ok()?;
        staff.put(&path, fleet.daily("09:00")).await?.ok()?;
        app.settle().await?;
        let problem = staff.get(&path).await?.text("problem")?;
        assert!(
            problem.starts_with("the trip on 2020-03-02: the vehicle is also needed"),
            "{problem}"
        );
        assert_eq!(staff.get(&trip.console("")).await?.ok()?["vehicle_conflict"], Value::Null);
        Ok(())
    })
}

#[test]
fn a_trip_from_elsewhere_occupies_the_vehicle_that_staff_give_it() -> Result<()> {
    run(async |app| {
        let fleet = Fleet::new(app).await?;
        let trip = fleet.org.show(app, at(1, "08:00")).await?;
        fleet.staff().post(&trip.console("/vehicle"), json!({"bus_id": fleet.bus})).await?.ok()?;
        assert_eq!(fleet.add_trip(fleet.trip(1, "09:00")).await?.code(), BUSY);
        Ok(())
    })
}

#[test]
fn a_hall_has_one_show_at_a_time() -> Result<()> {
    run(async |app| {
        let staff = Org::create(app).await?.staff;
        let mut halls = Vec::new();
        for name in ["House", "Studio"] {
            let hall = json!({"name": name, "layout": layout(1..=2, 1)});
            halls.push(staff.post("catalog/halls", hall).await?.text("id")?);
        }
        staff.post("catalog/events", json!({"slug": "gala", "name": "Gala"})).await?.ok()?;
        let show = |hall: &str, start: &str| {
            let start = at(1, start).to_string();
            json!({"hall_id": hall, "starts_at": start, "currency": "EUR", "prices": prices()})
        };
        let add = |show: Value| staff.post("catalog/events/gala/shows", show);
        let at_once = ["20:00", "20:00", "20:30", "19:00"].map(|time| add(show(&halls[0], time)));
        assert_eq!(refusals(&try_join_all(at_once).await?), ["HALL_BUSY"; 3]);

        let matinee = with(show(&halls[0], "14:00"), "ends_at", at(1, "15:00").to_string());
        let matinee: Show = add(matinee).await?.parse()?;
        add(show(&halls[0], "15:00")).await?.ok()?;
        let other: Show = add(show(&halls[1], "20:00")).await?.parse()?;
        let later = json!({"starts_at": at(1, "14:30").to_string()});
        let house = json!({"hall_id": halls[0]});
        let refused = [
            staff.put(&matinee.console(""), later.clone()).await?,
            staff.post(&other.console("/hall"), house.clone()).await?,
            staff.post(&other.console("/hall/preview"), house).await?,
        ];
        assert_eq!(refusals(&refused), ["HALL_BUSY"; 3]);
        let moved =
            staff.put(&matinee.console(""), with(later, "if_hall_free", false)).await?.ok()?;
        assert!(moved["hall_conflict"].is_string(), "{moved}");
        Ok(())
    })
}
