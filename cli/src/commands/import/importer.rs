//! Compares each trip of a feed with the cluster and acts on the result.

use std::collections::BTreeSet;

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{Client, Error, OpenTrip, TripView};
use futures::{StreamExt as _, stream};

use super::ownership::{Owner, Ownership};
use super::summary::{Outcome, Status, Summary};
use super::{GtfsArgs, difference};
use crate::gtfs::{Feed, Shift, TripInstance, add_days, split_key};
use crate::output::progress;

/// Limits on the work in flight. Opening a trip takes time in proportion to its layout.
const MAX_TRIPS_IN_FLIGHT: usize = 128;
const MAX_PLACES_IN_FLIGHT: usize = 16_384;

pub(super) struct Importer<'a> {
    pub(super) client: Client,
    pub(super) args: &'a GtfsArgs,
    pub(super) feed: &'a Feed,
    pub(super) ownership: Ownership<'a>,
    pub(super) layout: pb::Layout,
    pub(super) rules: pb::SaleRules,
}

impl Importer<'_> {
    /// Handles the trips of the feed, then the other trips on sale on the same days.
    pub(super) async fn run(&self, summary: &mut Summary) -> Result<(), Error> {
        let GtfsArgs { from, days, .. } = *self.args;
        let mut on_sale = self.list_trips().await?;
        let places: usize = self.layout.rows.iter().map(|row| row.places.len()).sum();
        let in_flight = (MAX_PLACES_IN_FLIGHT / places.max(1)).clamp(1, MAX_TRIPS_IN_FLIGHT);
        let bar = progress(summary.found, "{pos}/{len} trips  {per_sec}  {wide_bar} {eta}");
        let mut departed = 0;

        let instances =
            self.feed.instances(from, days, Shift::between(from, self.args.first_day()));
        let imports = instances.map(|instance| {
            departed += u64::from(instance.stops[0].departure_ms.is_some_and(has_passed));
            let exists = on_sale.remove(&instance.trip_key);
            let mut outcome = Outcome::new(&instance.trip_key);
            async move {
                let result = self.import(instance, exists, &mut outcome).await;
                outcome.with_result(result)
            }
        });
        run_all(imports, in_flight, |outcome| {
            summary.record(outcome);
            bar.inc(1);
        })
        .await;
        summary.departed = departed;

        let checks = on_sale.iter().map(|key| async move {
            let mut outcome = Outcome::new(key);
            let result = self.check_absent(&mut outcome).await;
            outcome.with_result(result)
        });
        run_all(checks, in_flight, |outcome| summary.record(outcome)).await;
        bar.finish_and_clear();
        Ok(())
    }

    /// The ids that an import of these days could have opened.
    async fn list_trips(&self) -> Result<BTreeSet<String>, Error> {
        let days = self.args.first_day()..add_days(self.args.first_day(), self.args.days.into());
        let trips = self.client.list_trips(&self.args.key_prefix(), usize::MAX).await?;
        let ids = trips.into_iter().map(|trip| trip.trip_id);
        Ok(ids.filter(|id| split_key(id).is_some_and(|(_, day)| days.contains(&day))).collect())
    }

    async fn import(
        &self,
        instance: TripInstance,
        exists: bool,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let mut wanted = self.request(instance)?;
        if !exists {
            outcome.status = Status::New;
            if !self.args.dry_run {
                self.client.open_trip_with(wanted.source(self.args.source())).await?;
                outcome.applied = true;
            }
            return Ok(());
        }
        let current = self.client.trip(&wanted.trip, TripView::default()).await?;
        if self.ownership.of(&current) != Owner::ThisFeed {
            outcome.status = Status::Conflict;
            let why = match current.source {
                0 => "a trip with other stops has this id; see --id-prefix and --previous",
                _ => "the trip was imported with another --feed-id; pass that, or an --id-prefix",
            };
            outcome.refuse(Code::IdReused, why);
            return Ok(());
        }
        if current.cancelled {
            outcome.status = Status::Cancelled;
            return Ok(());
        }
        wanted.rules = self.args.rules.apply_to(current.rules.unwrap_or_default());
        difference::keep_equivalent_names(&current, &mut wanted);
        outcome.details = difference::describe(&current, &wanted);
        if current.source != self.args.source() {
            outcome.details.push("feed id added".into());
        }
        let changed = !outcome.details.is_empty();
        outcome.status = if changed { Status::Changed } else { Status::Unchanged };
        match (changed, self.args.only_opens()) {
            (true, true) => outcome.refuse(Code::IdReused, "the trip on sale differs; see --sync"),
            (true, false) => self.update(&current, wanted, outcome).await?,
            (false, true) => self.check_layout(wanted, outcome).await?,
            (false, false) => {}
        }
        Ok(())
    }

    /// Refuses a trip that is on sale with another layout.
    async fn check_layout(&self, wanted: OpenTrip, outcome: &mut Outcome) -> Result<(), Error> {
        let trip = wanted.trip.clone();
        // Replaying the original request is cheaper than listing the seats.
        match self.client.open_trip(wanted).await {
            Err(Error::Refused(_)) => {}
            replayed => return replayed.map(drop),
        }
        let current = self.client.trip(&trip, TripView::with_seats()).await?;
        if !difference::has_layout(&current, &self.layout) {
            outcome.status = Status::Conflict;
            outcome.refuse(Code::IdReused, "the trip is on sale with another layout");
        }
        Ok(())
    }

    /// Handles a trip that is on sale but has no instance in the feed.
    async fn check_absent(&self, outcome: &mut Outcome) -> Result<(), Error> {
        let trip = TripId::new(&outcome.trip)?;
        let current = self.client.trip(&trip, TripView::default()).await?;
        let (base, day) = split_key(trip.as_str()).expect("only such ids were listed");
        let day = Shift::between(self.args.first_day(), self.args.from).apply(day);
        // Publishers drop past days from their feeds.
        let is_history = self.feed.service_span().is_some_and(|(first, _)| day < first)
            && current
                .stops
                .first()
                .is_some_and(|stop| has_passed(stop.departure_ms.cast_signed()));
        outcome.status = match self.ownership.of(&current) {
            _ if current.cancelled || is_history => Status::Ignored,
            Owner::OtherFeed => Status::Ignored,
            Owner::Unknown => Status::Unclaimed,
            Owner::ThisFeed if self.feed.may_have_skipped(base, day) => Status::Unreadable,
            Owner::ThisFeed => Status::Vanished,
        };
        if outcome.status == Status::Vanished && !self.args.only_opens() {
            self.cancel(&trip, &current, outcome).await?;
        }
        Ok(())
    }

    fn request(&self, instance: TripInstance) -> Result<OpenTrip, Error> {
        let ms = |time: Option<i64>| time.and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
        let stops = instance.stops.into_iter().map(|call| pb::Stop {
            name: call.name.to_string(),
            arrival_ms: ms(call.arrival_ms),
            departure_ms: ms(call.departure_ms),
            no_boarding: !call.boarding,
            no_alighting: !call.alighting,
        });
        let request =
            OpenTrip::with_wire_layout(&TripId::new(&instance.trip_key)?, self.layout.clone());
        Ok(request.title(&*instance.title).stops(stops.collect()).rules(self.rules))
    }
}

fn has_passed(unix_ms: i64) -> bool {
    unix_ms < jiff::Timestamp::now().as_millisecond()
}

async fn run_all(
    tasks: impl Iterator<Item: Future<Output = Outcome>>,
    in_flight: usize,
    mut record: impl FnMut(Outcome),
) {
    let mut outcomes = stream::iter(tasks).buffer_unordered(in_flight);
    while let Some(outcome) = outcomes.next().await {
        record(outcome);
    }
}
