//! A schedule with its route and vehicle, and the update that makes one trip match them.

use base::error::{Code, Error, Result};
use client_sdk::{UpdateTrip, pb};
use futures::future::join_all;
use identity::orgs::Org;
use identity::orgs::plans::{self, Resource};
use sales::catalog::edit::overrides::{self, Aspect};
use sales::catalog::edit::{self, times};
use sales::catalog::facilities::{self, Facility, Need};
use sales::catalog::local::Day;
use sales::catalog::pricing::Price;
use sales::catalog::shows::{self, Offer, Show};
use sales::catalog::{names, pricing, schedule_classes, sync, time_zones};

use super::buses::{self, Bus};
use super::endings::Endings;
use super::lines::Line;
use super::schedules::{self, Schedule};
use super::swap::carried_offer;
use super::{trip_stops, withdrawal};
use crate::app::App;

const CONCURRENT_PREVIEWS: usize = 16;

pub(super) struct Template<'a> {
    pub(super) app: &'a App,
    pub(super) org: &'a Org,
    pub(super) schedule: &'a Schedule,
    pub(super) line: &'a Line,
    pub(super) bus: Bus,
    pub(super) layout: pb::Layout,
}

/// The upcoming trips on days that no longer run, or those on the other days.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trips {
    Withdrawn,
    Running,
}

struct Update {
    trip: pb::GetTripResponse,
    change: pb::TripUpdate,
    plan: pb::PreviewUpdateResponse,
    /// If not empty, a second command gives the stops these names.
    renamed: Vec<pb::Stop>,
}

impl<'a> Template<'a> {
    pub(super) async fn new(
        app: &'a App,
        org: &'a Org,
        schedule: &'a Schedule,
        line: &'a Line,
    ) -> Result<Self> {
        let bus = buses::get(&app.store.reader, &org.id, &schedule.bus_id).await?;
        Ok(Self { app, org, schedule, line, layout: bus.wire_layout().await?, bus })
    }

    pub(super) fn stops(&self, day: Day) -> Result<Vec<pb::Stop>> {
        Ok(self.line.stops_from(self.line.departure(day, self.schedule.definition.departure)?))
    }

    pub(super) async fn shows(&self, trips: Trips) -> Result<Vec<(Day, Show)>> {
        let mut shows = schedules::recent_shows(&self.app.store, &self.schedule.id).await?;
        shows.retain(|(day, show)| {
            schedules::is_upcoming(show) && self.schedule.runs_on(*day) == (trips == Trips::Running)
        });
        Ok(shows)
    }

    /// What would lose places on these trips if the schedule were applied now.
    pub(super) async fn endings(&self, trips: Trips) -> Result<Endings> {
        let mut all = Endings::default();
        for batch in self.shows(trips).await?.chunks(CONCURRENT_PREVIEWS) {
            let each = Vec::from_iter(batch.iter().map(|(day, show)| self.endings_of(*day, show)));
            for result in join_all(each).await {
                match result {
                    Ok(endings) => all.add(endings),
                    // The job will leave this trip alone, and report the reason.
                    Err(error) if is_gone(&error) || error.code == Code::VALIDATION_ERROR => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(all)
    }

    async fn endings_of(&self, day: Day, show: &Show) -> Result<Endings> {
        if !self.schedule.runs_on(day) {
            return withdrawal::endings(self.app, show).await;
        }
        // Most edits change neither stops nor vehicle, and need no call to the cluster.
        let stops = self.stops(day)?;
        let old = show.terms.stops.iter().map(|it| (&it.name, it.no_boarding, it.no_alighting));
        if old.eq(stops.iter().map(|it| (&it.name, it.no_boarding, it.no_alighting)))
            && self.has_vehicle_of(show)
        {
            return Ok(Endings::default());
        }
        let own = overrides::of(&self.app.store, show).await?;
        let Update { trip, plan, .. } = self.plan(day, show, &own, &[]).await?;
        Ok(Endings::of_plan(&trip, &plan))
    }

    fn has_vehicle_of(&self, show: &Show) -> bool {
        show.bus_id.as_ref() == Some(&self.bus.id)
    }

    async fn plan(
        &self,
        day: Day,
        show: &Show,
        own: &[Aspect],
        reset: &[Aspect],
    ) -> Result<Update> {
        let app = self.app;
        let id = &show.trip_id;
        let name = &self.line.name;
        let trip = edit::live_trip(app, show).await?;
        let scheduled = self.stops(day)?;
        let mut present = trip.stops.clone();
        // A trip that follows the schedule's times again loses its delay.
        if reset.contains(&Aspect::Times) {
            for stop in &mut present {
                stop.expected_arrival_ms = 0;
                stop.expected_departure_ms = 0;
            }
        }
        let merged = trip_stops::merge(&self.line.id, &present, scheduled, own);
        let stops = merged.before_renaming;
        times::check("departure", &trip, &stops)?;
        let renamed = if merged.stops == stops { Vec::new() } else { merged.stops };
        let swaps = !own.contains(&Aspect::Vehicle) && !self.has_vehicle_of(show);
        let change = pb::TripUpdate {
            title: (!own.contains(&Aspect::Title) && trip.title != *name).then(|| name.clone()),
            stops: if trip.stops == stops { Vec::new() } else { stops },
            layout: swaps.then(|| self.layout.clone()),
            keep_seats: swaps.then_some(false),
            ..Default::default()
        };
        let mut plan = pb::PreviewUpdateResponse::default();
        if change != pb::TripUpdate::default() {
            plan = app.cluster.call(id, |client| client.preview_update(id, &change)).await?;
        }
        Ok(Update { trip, change, plan, renamed })
    }

    /// Like [`Self::apply`], unless that would give a vehicle two trips at once.
    pub(super) async fn apply_if_free(
        &self,
        day: Day,
        show: &Show,
        reset: &[Aspect],
    ) -> Result<()> {
        let (show, own) = self.reload(show, reset).await?;
        let mut need = None;
        // The vehicle and the times of the other trips were checked when the schedule was saved.
        let aspects = [Aspect::Vehicle, Aspect::Times, Aspect::Stops];
        if own.iter().chain(reset).any(|aspect| aspects.contains(aspect)) {
            let Update { trip, change, .. } = self.plan(day, &show, &own, reset).await?;
            let stops = if change.stops.is_empty() { &trip.stops } else { &change.stops };
            let bus = if own.contains(&Aspect::Vehicle) { show.bus_id.as_ref() } else { None };
            let vehicle = Facility::Vehicle(bus.unwrap_or(&self.bus.id));
            need = Some(Need::of_change(vehicle, &show, &trip.stops, stops));
        }
        facilities::if_free(self.app, need, Box::pin(self.apply(day, &show, reset))).await
    }

    /// Updates the aspects that the trip does not override, and those to `reset`.
    pub(super) async fn apply(&self, day: Day, show: &Show, reset: &[Aspect]) -> Result<()> {
        let app = self.app;
        let id = &show.trip_id;
        let (show, own) = self.reload(show, reset).await?;
        let show = names::refreshed(app, &show).await?.unwrap_or(show);
        let Update { trip, change, plan, renamed } = self.plan(day, &show, &own, reset).await?;
        let endings = Endings::of_plan(&trip, &plan);
        endings.check(&self.schedule.consent)?;
        let swaps = change.layout.is_some();
        let mut zones = self.scheduled_names(&show, &trip);
        if swaps {
            plans::check(app, self.org, Resource::Places, self.bus.capacity.into())?;
            zones = self.bus.zones.iter().map(|zone| (zone.clone(), zone.clone())).collect();
        }
        let mut request = UpdateTrip::new(id, change).if_names(show.terms.if_names());
        if !endings.is_empty() {
            request = request.displace(true).as_previewed(&plan);
        }
        edit::send(app, request).await?;
        if !renamed.is_empty() {
            let rename =
                pb::TripUpdate { stops: renamed, rename_stops: true, ..Default::default() };
            edit::send(app, UpdateTrip::new(id, rename)).await?;
        }
        let (latest, own) = self.reload(&show, reset).await?;
        // The follower may have carried the prices over to the new vehicle already.
        let present = match swaps && !show.terms.was_swapped(&latest.terms) {
            true => carried_offer(app, &latest, &self.layout, &plan.zone_mapping).await?,
            false => latest.terms.offer(),
        };
        let mut offer = self.offer(&latest, &own, &zones, &present.prices)?;
        // The schedule's prices were chosen for its own vehicle, and for no other zones.
        if !swaps || own.contains(&Aspect::Prices) {
            offer.unpriced = present.unpriced;
        }
        let names_id = show.terms.names_id.filter(|_| !swaps);
        offer.set_zones(names_id, zones.iter().map(|(zone, _)| zone.clone()));
        sync::run(app, id, Some(&offer)).await?;
        if swaps {
            edit::assign_vehicle(app, &show, &self.bus.id).await?;
        }
        edit::assign_route(app, &show, &self.line.id).await?;
        let classes = &self.schedule.definition.classes;
        let resets = reset.contains(&Aspect::Prices);
        schedule_classes::apply(app, &show, classes, &zones, resets).await?;
        overrides::set_revision(&app.store, &show, self.schedule.revision).await
    }

    /// Staff can edit a trip while its schedule is being applied.
    async fn reload(&self, show: &Show, reset: &[Aspect]) -> Result<(Show, Vec<Aspect>)> {
        let mut own = overrides::of(&self.app.store, show).await?;
        own.retain(|aspect| !reset.contains(aspect));
        Ok((shows::get(&self.app.store, &show.id).await?, own))
    }

    /// Each zone of the trip with its name in the schedule, which is a former one if an update has
    /// renamed the zone.
    fn scheduled_names(&self, show: &Show, trip: &pb::GetTripResponse) -> Vec<(String, String)> {
        let zones = trip.zones.iter().map(|zone| &zone.zone);
        let is_as_scheduled = zones.clone().eq(&self.bus.zones);
        let named = |zone: &String| {
            let mut former = show.terms.former_names(zone).iter();
            let former = former.find(|name| !is_as_scheduled && self.bus.zones.contains(name));
            (zone.clone(), former.unwrap_or(zone).clone())
        };
        zones.map(named).collect()
    }

    /// If only the vehicle or only the prices are the trip's `own`, they can name different zones.
    fn offer(
        &self,
        show: &Show,
        own: &[Aspect],
        names: &[(String, String)],
        present: &[Price],
    ) -> Result<Offer> {
        let scheduled = &self.schedule.definition;
        let translated = pricing::translate(&scheduled.prices, names);
        let zones = Vec::from_iter(names.iter().map(|(zone, _)| zone.clone()));
        let prices = if own.contains(&Aspect::Prices) {
            pricing::complete(present, &translated, &zones)
        } else {
            pricing::complete(&translated, present, &zones)
        };
        let keeps_queue = own.contains(&Aspect::WaitingRoom);
        let queued = if keeps_queue { show.terms.waiting_room } else { scheduled.waiting_room };
        let mut local = self.line.time_zones();
        for stop in &show.terms.stops {
            let known = || time_zones::name(&show.time_zone(stop, &self.app.config));
            local.stops.entry(stop.name.clone()).or_insert_with(known);
        }
        let mut offer = Offer::new(&show.terms.currency, prices, queued)?.time_zones(local);
        offer.ignores_fare_table = show.terms.ignores_fare_table && own.contains(&Aspect::Prices);
        Ok(offer)
    }

    /// A trip has no schedule revision if an earlier release edited it, or if it was published
    /// again. Whatever differs from the schedule then becomes an override.
    pub(super) async fn find_overrides(&self, day: Day, show: &Show) -> Result<()> {
        if show.schedule_revision.is_some() {
            return Ok(());
        }
        let store = &self.app.store;
        let scheduled = &self.schedule.definition;
        let trip = edit::live_trip(self.app, show).await?;
        let merged = trip_stops::merge(&self.line.id, &trip.stops, self.stops(day)?, &[]);
        let zones = Vec::from_iter(trip.zones.into_iter().map(|zone| zone.zone));
        let prices = show.terms.offer().prices;
        let repriced = pricing::differ(&scheduled.prices, &prices, &zones)
            || pricing::differ_in_sale(&scheduled.prices, &prices, &zones);
        let mut own = times::differences(&trip.stops, &merged.before_renaming);
        own.extend(Aspect::select([
            (Aspect::Title, trip.title != self.line.name),
            (Aspect::Vehicle, !self.has_vehicle_of(show)),
            (Aspect::Prices, repriced),
            (Aspect::WaitingRoom, show.terms.waiting_room != scheduled.waiting_room),
        ]));
        overrides::add(store, show, &own).await?;
        overrides::set_revision(store, show, 0).await
    }
}

/// Whether the trip was deleted, replaced or cancelled through another interface.
pub(super) fn is_gone(error: &Error) -> bool {
    error.status() == 404 || error.code == Code::TRIP_CANCELLED
}
