//! Compares the trips of a feed with a cluster, and opens, updates or cancels them.

mod changes;
mod difference;
mod outcome;
mod ownership;

use std::collections::BTreeSet;

use client_sdk::ids::TripId;
use client_sdk::{Client, Error, OpenTrip, TripView, pb};
use futures::{StreamExt as _, stream};
use jiff::civil::Date;

pub use self::outcome::{AffectedBooking, Outcome, Refusal, Status, TripError};
use self::ownership::{Owner, Ownership};
use crate::names::split_key;
use crate::{Feed, Shift, TripInstance, add_days};

/// Limits on the work in flight. Opening a trip takes time in proportion to its layout.
const MAX_TRIPS_IN_FLIGHT: usize = 128;
const MAX_PLACES_IN_FLIGHT: usize = 16_384;

/// What an import may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mode {
    /// Opens new trips and refuses those that differ.
    Open,
    /// Reports what [`Mode::Sync`] would do.
    Preview,
    /// Also updates changed trips and cancels those that the feed no longer runs.
    Sync,
}

/// An import of some days of a feed.
#[non_exhaustive]
pub struct Import<'a> {
    /// The timetable.
    pub feed: &'a Feed,
    /// An earlier version, to recognize trips that were imported without a `source`.
    pub previous: Option<&'a Feed>,
    /// The first day, as a date of the feed.
    pub from: Date,
    /// The number of days.
    pub days: u32,
    /// The day on which the trips of `from` are sold.
    pub first_day: Date,
    /// The tag of the feed's trips, or 0 for none.
    pub source: u64,
    /// What the import may change.
    pub mode: Mode,
    /// Ends bookings that do not fit a changed trip.
    pub force: bool,
    /// Matches stops by position on trips that keep their number of stops.
    pub rename_stops: bool,
    /// The layout of new trips.
    pub layout: pb::Layout,
    /// Returns the wanted rules, given a trip's present rules or the defaults.
    pub rules: &'a (dyn Fn(pb::SaleRules) -> pb::SaleRules + Sync),
}

impl<'a> Import<'a> {
    /// An unshifted import without a tag that leaves the rules alone.
    #[must_use]
    pub fn new(feed: &'a Feed, from: Date, days: u32, layout: pb::Layout, mode: Mode) -> Self {
        Self {
            feed,
            previous: None,
            from,
            days,
            first_day: from,
            source: 0,
            mode,
            force: false,
            rename_stops: false,
            layout,
            rules: &std::convert::identity,
        }
    }

    /// Handles the trips of the feed, then the other trips on sale on the same days. Each trip
    /// changes atomically, so an interrupted import can be run again.
    ///
    /// # Errors
    /// If the trips on sale cannot be listed. Errors of single trips are part of their outcome.
    pub async fn run(&self, client: &Client, record: impl FnMut(Outcome)) -> Result<(), Error> {
        let ownership = Ownership::new(self.source, self.feed, self.previous);
        Importer { client, import: self, ownership }.run(record).await
    }
}

struct Importer<'a> {
    client: &'a Client,
    import: &'a Import<'a>,
    ownership: Ownership<'a>,
}

impl Importer<'_> {
    async fn run(&self, mut record: impl FnMut(Outcome)) -> Result<(), Error> {
        let Import { feed, from, days, first_day, .. } = *self.import;
        let mut on_sale = self.list_trips().await?;
        let places: usize = self.import.layout.rows.iter().map(|row| row.places.len()).sum();
        let in_flight = (MAX_PLACES_IN_FLIGHT / places.max(1)).clamp(1, MAX_TRIPS_IN_FLIGHT);

        let imports = feed.instances(from, days, Shift::between(from, first_day)).map(|instance| {
            let exists = on_sale.remove(&instance.trip_key);
            let mut outcome = Outcome::new(&instance.trip_key);
            outcome.departed = instance.stops[0].departure_ms.is_some_and(has_passed);
            async move {
                let result = self.import(instance, exists, &mut outcome).await;
                outcome.with_result(result)
            }
        });
        run_all(imports, in_flight, &mut record).await;

        let checks = on_sale.into_iter().map(|key| async move {
            let mut outcome = Outcome::new(&key);
            let result = self.check_absent(&mut outcome).await;
            outcome.with_result(result)
        });
        run_all(checks, in_flight, &mut record).await;
        Ok(())
    }

    /// The ids that an import of these days could have opened.
    async fn list_trips(&self) -> Result<BTreeSet<String>, Error> {
        let days = self.import.first_day..add_days(self.import.first_day, self.import.days.into());
        let trips = self.client.list_trips(&self.import.feed.key_prefix, usize::MAX).await?;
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
            if self.import.mode != Mode::Preview {
                self.client.open_trip_with(wanted.source(self.import.source)).await?;
                outcome.applied = true;
            }
            return Ok(());
        }
        let current = self.client.trip(&wanted.trip, TripView::default()).await?;
        if self.ownership.of(&current) != Owner::ThisFeed {
            outcome.status = Status::Conflict;
            let tagged = current.source != 0;
            outcome.refuse(if tagged { Refusal::OtherFeed } else { Refusal::OtherStops });
            return Ok(());
        }
        if current.cancelled {
            outcome.status = Status::Cancelled;
            return Ok(());
        }
        wanted.rules = (self.import.rules)(current.rules.unwrap_or_default());
        difference::keep_equivalent_names(&current, &mut wanted);
        outcome.details = difference::describe(&current, &wanted);
        if current.source != self.import.source {
            outcome.details.push("feed id added".into());
        }
        let changed = !outcome.details.is_empty();
        outcome.status = if changed { Status::Changed } else { Status::Unchanged };
        match (changed, self.import.mode == Mode::Open) {
            (true, true) => outcome.refuse(Refusal::Differs),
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
        if !difference::has_layout(&current, &self.import.layout) {
            outcome.status = Status::Conflict;
            outcome.refuse(Refusal::OtherLayout);
        }
        Ok(())
    }

    /// Handles a trip that is on sale but has no instance in the feed.
    async fn check_absent(&self, outcome: &mut Outcome) -> Result<(), Error> {
        let trip = TripId::new(&outcome.trip)?;
        let current = self.client.trip(&trip, TripView::default()).await?;
        let (base, day) = split_key(trip.as_str()).expect("only such ids were listed");
        let day = Shift::between(self.import.first_day, self.import.from).apply(day);
        // Publishers drop past days from their feeds.
        let is_history = self.import.feed.service_span().is_some_and(|(first, _)| day < first)
            && current
                .stops
                .first()
                .is_some_and(|stop| has_passed(stop.departure_ms.cast_signed()));
        outcome.status = match self.ownership.of(&current) {
            _ if current.cancelled || is_history => Status::Ignored,
            Owner::OtherFeed => Status::Ignored,
            Owner::Unknown => Status::Unclaimed,
            Owner::ThisFeed if self.import.feed.may_have_skipped(base, day) => Status::Unreadable,
            Owner::ThisFeed => Status::Vanished,
        };
        if outcome.status == Status::Vanished && self.import.mode != Mode::Open {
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
        let request = OpenTrip::with_wire_layout(
            &TripId::new(&instance.trip_key)?,
            self.import.layout.clone(),
        );
        Ok(request
            .title(&*instance.title)
            .stops(stops.collect())
            .rules((self.import.rules)(pb::SaleRules::default())))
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
