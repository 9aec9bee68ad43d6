//! Compares the trips of a feed with a cluster, and opens, updates or cancels them.
//!
//! An import first reads the trips on sale (`survey`) and finds the departure of each (`matching`).
//! It then compares each trip with its departure (`compare`) and changes it (`changes`). What is in
//! doubt stays off sale (`doubtful`, `closures`).

mod baseline;
mod changes;
mod classes;
mod closures;
mod compare;
mod copies;
mod damage;
mod day_changes;
mod delays;
mod departure;
mod difference;
mod doubtful;
mod effects;
mod exchange;
mod layouts;
mod matching;
mod merge;
mod outcome;
mod ownership;
mod places;
mod plan;
mod progress;
mod repeats;
mod source_key;
mod stop_index;
mod stop_names;
mod stops;
mod survey;
mod unmatched;
mod vehicles;

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{Hash, Hasher as _};

use client_sdk::{Client, Error, SetClass, pb};
use futures::{StreamExt as _, stream};
use jiff::civil::Date;

use self::changes::Step;
pub use self::closures::{Cause, Closed};
use self::damage::Damage;
use self::day_changes::PreviousFeed;
pub use self::outcome::{AffectedBooking, Outcome, Refusal, Status, TripError};
pub use self::plan::Plan;
use self::repeats::Repeats;
use self::stop_index::StopIndex;
use self::stop_names::StopNames;
use self::survey::Survey;
use self::vehicles::Vehicles;
use crate::fleet::Fleet;
use crate::names::split_key;
use crate::time::days_between;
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
    /// An earlier version, to recognize trips that were imported without a `source`, stops whose
    /// code and coordinates are not stored, and the operator's changes to trips of earlier
    /// releases.
    pub previous: Option<&'a Feed>,
    /// The first day, as a date of the feed.
    pub from: Date,
    /// The number of days.
    pub days: u32,
    /// The day on which the trips of `from` are sold.
    pub first_day: Date,
    /// The tag of the feed's trips, or 0 for none.
    pub source: u64,
    /// Begins the ids of all trips that may be the same vehicles as the feed's. It must also begin
    /// the feed's key prefix.
    pub scope: String,
    /// What the import may change.
    pub mode: Mode,
    /// Consents to changes that take places. The bookings of a vanished trip, and those that no
    /// longer fit, are kept. Unpaid holds end, and allocations shrink. Needs cluster version 8.
    pub displace: bool,
    /// Like `displace`, but ends the bookings that have [`AffectedBooking::ends_if_forced`]. With
    /// both, they are kept.
    pub force: bool,
    /// Refuses the changes whose effects on bookings and allocations differ from this preview.
    pub plan: Option<&'a Plan>,
    /// Resolves ambiguities: for the id of a trip on sale, the key of its departure in the feed.
    pub matches: BTreeMap<String, String>,
    /// Takes an unknown stop in the place of a missing one as renamed, unless names contradict it.
    pub rename_stops: bool,
    /// Consents to shorter rides for those who lose a stop, but not to taking a place.
    pub shorten_rides: bool,
    /// Also undoes the operator's changes, which otherwise last until the feed changes that field.
    pub discard_changes: bool,
    /// Gives the trips on sale their new layout, instead of reporting them in
    /// [`Outcome::other_layout`].
    pub swap_vehicles: bool,
    /// Sells the rides that would be closed for these causes, as if staff had resumed them.
    pub sell_anyway: BTreeSet<Cause>,
    /// Chooses the layout and the classes of each trip, in place of `layout` and `classes`.
    pub fleet: Option<&'a Fleet>,
    /// The layout of new trips.
    pub layout: pb::Layout,
    /// The fare classes of new trips, which are not on sale until they have them. The trip and id
    /// of each entry are ignored.
    pub classes: Vec<SetClass>,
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
            scope: String::new(),
            mode,
            displace: false,
            force: false,
            plan: None,
            matches: BTreeMap::new(),
            rename_stops: false,
            shorten_rides: false,
            discard_changes: false,
            swap_vehicles: false,
            sell_anyway: BTreeSet::new(),
            fleet: None,
            layout,
            classes: Vec::new(),
            rules: &std::convert::identity,
        }
    }

    /// Handles the trips of the feed, then the other trips on sale on the same days, then the
    /// departures that take their place. Each trip changes atomically, so an interrupted import can
    /// be run again.
    ///
    /// # Errors
    /// If the trips on sale cannot be listed, `matches` or some classes are invalid, or a rule of
    /// the fleet is unused. Errors of single trips are part of their outcome.
    pub async fn run(&self, client: &Client, record: impl FnMut(Outcome)) -> Result<(), Error> {
        let vehicles = Vehicles::new(self)?;
        let stop_index = StopIndex::new(self.feed, self.previous);
        let survey = Survey::new(client, self, &stop_index, &vehicles).await?;
        let damage =
            Damage::new(self.feed, survey.trips.iter().map(|trip| self.feed_day(trip.day)));
        let fragments = survey
            .unmatched_departures()
            .filter(|it| damage.may_be_fragment(&it.key))
            .filter_map(|it| Some((it.route, split_key(&it.key)?.1)))
            .collect();
        let mut importer = Importer {
            client,
            import: self,
            damage,
            fragments,
            repeats: Repeats::new(),
            previous: PreviousFeed::new(self),
            stop_names: StopNames::new(self.feed),
            survey,
            stop_index,
            vehicles,
        };
        let mut repeats = importer.find_repeats().await;
        importer.add_copies(&mut repeats).await?;
        importer.repeats = repeats;
        importer.run(record).await;
        Ok(())
    }

    /// Whether the bookings end that get no place.
    fn ends_bookings(&self) -> bool {
        self.force && !self.displace
    }

    /// The departures of the import, and those of `margin` days on either side.
    fn instances(&self, margin: u32) -> impl Iterator<Item = TripInstance> + '_ {
        self.instances_of(self.feed, margin)
    }

    /// Like [`Self::instances`], for any version of the feed.
    fn instances_of<'f>(
        &'f self,
        feed: &'f Feed,
        margin: u32,
    ) -> impl Iterator<Item = TripInstance> + 'f {
        let from = add_days(self.from, -i64::from(margin));
        let shift = Shift::between(self.from, self.first_day);
        feed.instances(from, self.days.saturating_add(2 * margin), shift)
    }

    /// Whether a day of sale is at most `margin` days outside the import.
    fn includes(&self, day: Date, margin: u32) -> bool {
        let margin = i64::from(margin);
        (-margin..i64::from(self.days) + margin).contains(&days_between(self.first_day, day))
    }

    /// The date in the feed of a day of sale.
    fn feed_day(&self, day: Date) -> Date {
        Shift::between(self.first_day, self.from).apply(day)
    }
}

struct Importer<'a> {
    client: &'a Client,
    import: &'a Import<'a>,
    survey: Survey,
    damage: Damage<'a>,
    /// The route and day of each unmatched departure that may have lost rows.
    fragments: HashSet<(u64, Date)>,
    /// See [`Outcome::repeats`].
    repeats: Repeats,
    previous: PreviousFeed,
    stop_names: StopNames,
    stop_index: StopIndex<'a>,
    vehicles: Vehicles<'a>,
}

impl Importer<'_> {
    async fn run(&self, mut record: impl FnMut(Outcome)) {
        let Self { import, survey, .. } = self;
        let places = self.vehicles.max_places();
        let in_flight = (MAX_PLACES_IN_FLIGHT / places.max(1)).clamp(1, MAX_TRIPS_IN_FLIGHT);
        let instances = import.instances(survey.margin).enumerate();
        let start = |(index, instance): (usize, TripInstance)| {
            let target = survey.target(import, index, &instance)?;
            Some(self.import_departure(index, instance, target, Step::Whole))
        };
        let mut waiting = Vec::new();
        let imports = instances.filter_map(|departure| {
            if survey.blockers(departure.0).is_empty() {
                return start(departure);
            }
            waiting.push(departure);
            None
        });
        run_all(imports, in_flight, &mut record).await;

        let checks = survey.unmatched(import).into_iter().map(|index| self.check_unmatched(index));
        run_all(checks, in_flight, &mut record).await;
        let mut may_exchange = true;
        while !waiting.is_empty() {
            let mut ready =
                Vec::from_iter(waiting.extract_if(.., |it| survey.blockers(it.0).is_empty()));
            if ready.is_empty() && std::mem::take(&mut may_exchange) {
                let outcomes = self.exchange(&waiting, in_flight).await;
                waiting.retain(|it| !outcomes.contains_key(&it.0));
                outcomes.into_values().for_each(&mut record);
            } else if ready.is_empty() {
                // These are refused, because their predecessors stay on sale.
                ready = std::mem::take(&mut waiting);
            }
            run_all(ready.into_iter().filter_map(start), in_flight, &mut record).await;
        }
        for (trip, error) in survey.failed.values().flatten() {
            record(Outcome::new(trip).with_result(Err(error.clone())));
        }
    }
}

/// The same in every process of one build.
fn hash(value: &impl Hash) -> u64 {
    let mut hasher = xxhash_rust::xxh3::Xxh3Default::new();
    value.hash(&mut hasher);
    hasher.finish()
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
