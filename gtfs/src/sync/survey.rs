//! Reads the trips on sale, and assigns each departure of the feed its trip.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code, Problem};
use client_sdk::{Client, Error, TripView};
use futures::{StreamExt as _, stream};
use jiff::civil::Date;

use super::closures::{Closed, Marks};
use super::departure::{Departure, Departures, Schedule};
use super::effects::allocations;
use super::matching::{self, Match, Matches};
use super::ownership::{Owner, Ownership};
use super::progress::has_arrived;
use super::source_key::{KnownVehicle, SourceKey};
use super::stop_index::StopIndex;
use super::vehicles::Vehicles;
use super::{Import, MAX_TRIPS_IN_FLIGHT, Outcome, Refusal, Status, classes, delays, hash, stops};
use crate::TripInstance;
use crate::names::{numbered_key, split_key};
use crate::time::days_between;

/// A departure around midnight can move to the next or the previous service day.
pub(super) const MARGIN_DAYS: u32 = 1;

/// A trip in the cluster that may belong to the feed.
pub(super) struct OnSale {
    pub(super) id: TripId,
    pub(super) incarnation: u64,
    pub(super) departure: Departure,
    /// Its service day, as a day of sale.
    pub(super) day: Date,
    pub(super) owner: Owner,
    pub(super) tagged: bool,
    pub(super) cancelled: bool,
    pub(super) has_arrived: bool,
    /// See [`SourceKey::withdrawn`].
    pub(super) withdrawn: bool,
    /// See [`SourceKey::marks`].
    pub(super) marks: Marks,
    /// What imports have taken off sale, if it is the feed's and still runs.
    pub(super) closed: Vec<Closed>,
    /// Its sale is frozen or closed.
    stopped: bool,
    /// See [`SourceKey::schedule`].
    pub(super) published: Option<Schedule>,
    /// How much later than `departure` the operator has planned it.
    pub(super) delay_s: i64,
    pub(super) has_key: bool,
    /// It has holds, bookings or allocations.
    pub(super) has_sales: bool,
    /// The hash of its title, stops and key, if it is live and has the wanted rules and tag.
    pub(super) definition: Option<u64>,
    classes: Vec<pb::FareClass>,
    /// Its classes that do not apply to the departures which take over all or part of it.
    pub(super) lost_classes: Vec<String>,
    /// This import has updated or cancelled it, would do so if it were no preview, or has found
    /// that it is over.
    pub(super) synced: AtomicBool,
}

impl OnSale {
    /// Whether only the operator may let another trip take its place.
    pub(super) fn needs_confirmation(&self) -> bool {
        (self.has_sales || self.stopped) && !self.owner.is_foreign()
    }

    /// An outcome that leaves the trip as it is.
    pub(super) fn outcome(&self) -> Outcome {
        let mut outcome = Outcome::new(self.id.as_str());
        outcome.closed.clone_from(&self.closed);
        outcome
    }

    /// Leaves a trip alone that has arrived. It sells nothing, so no departure waits for it.
    pub(super) fn leave_as_over(&self, outcome: &mut Outcome) {
        self.synced.store(true, Ordering::Relaxed);
        outcome.status = Status::Past;
        outcome.details = vec!["the feed differs, but the trip has arrived".to_owned()];
    }
}

/// What to do with a departure.
pub(super) enum Target<'a> {
    Existing(&'a OnSale),
    /// Open it under this id. `has_rival` says that a trip of its route and day has no departure.
    New {
        id: String,
        has_rival: bool,
    },
    /// This trip of another feed has its id, or its stops and times.
    Conflict(String, Refusal),
    /// It may be a trip that could not be read.
    Unknown(&'a Error),
}

pub(super) struct Survey {
    pub(super) trips: Vec<OnSale>,
    /// The trips of each day that could not be read.
    pub(super) failed: BTreeMap<Date, Vec<(String, Error)>>,
    /// The days on either side of the import that `departures` includes.
    pub(super) margin: u32,
    /// Other feeds have trips on these days.
    pub(super) has_other_trips: bool,
    /// Empty if no trip is on sale.
    departures: Vec<Departure>,
    matches: Matches,
    /// All ids in use, with a refusal for those of other feeds.
    taken: HashMap<String, Option<Refusal>>,
    /// The ids of new departures whose key is taken.
    spare_ids: HashMap<usize, String>,
    /// The route and day of each live trip that has no departure.
    left_over: HashSet<(u64, Date)>,
}

impl Survey {
    pub(super) async fn new(
        client: &Client,
        import: &Import<'_>,
        index: &StopIndex<'_>,
        vehicles: &Vehicles<'_>,
    ) -> Result<Self, Error> {
        let mut survey = Self {
            trips: Vec::new(),
            failed: BTreeMap::new(),
            margin: 0,
            has_other_trips: false,
            departures: Vec::new(),
            matches: Matches::default(),
            taken: HashMap::new(),
            spare_ids: HashMap::new(),
            left_over: HashSet::new(),
        };
        let mut builder = Departures::new(import.feed);
        survey.read_trips(client, import, index, &mut builder).await?;
        let mut feed_trips = Vec::new();
        if !survey.trips.is_empty() {
            survey.margin = MARGIN_DAYS;
            for instance in import.instances(MARGIN_DAYS) {
                let stops = stops::to_wire(&instance);
                let vehicle = KnownVehicle::default();
                let key = SourceKey::new(import.feed, &instance, &stops, vehicle, false);
                survey.departures.push(builder.build(key, &instance.title, &stops));
                feed_trips.push(instance.trip);
            }
            delays::restore_published_times(&mut survey.trips, &survey.departures);
        }
        let given = survey.resolve(&import.matches)?;
        survey.matches = matching::find(&survey.trips, &survey.departures, &given);
        survey.choose_spare_ids();
        survey.find_lost_classes(vehicles, &feed_trips);
        let trips = survey.trips.iter().zip(&survey.matches.of_trips);
        let left_over = trips.filter(|(trip, found)| !trip.cancelled && **found == Match::None);
        survey.left_over = left_over.map(|(trip, _)| (trip.departure.route, trip.day)).collect();
        Ok(survey)
    }

    async fn read_trips(
        &mut self,
        client: &Client,
        import: &Import<'_>,
        index: &StopIndex<'_>,
        builder: &mut Departures,
    ) -> Result<(), Error> {
        let ownership = Ownership::new(import.source, import.feed, import.previous);
        let mut ids = Vec::new();
        for trip in client.list_trips(&import.scope, usize::MAX).await? {
            let Some((_, day)) = split_key(&trip.trip_id) else { continue };
            if !import.includes(day, MARGIN_DAYS) {
                continue;
            }
            if trip.trip_id.starts_with(&import.feed.key_prefix) {
                ids.push((TripId::new(&trip.trip_id)?, day));
            } else {
                self.has_other_trips = true;
            }
        }
        let reads = stream::iter(ids).map(|(id, day)| async move {
            let read = client.trip(&id, TripView::default()).await;
            (id, day, read)
        });
        let mut reads = reads.buffered(MAX_TRIPS_IN_FLIGHT);
        while let Some((id, day, read)) = reads.next().await {
            match read {
                Ok(trip) => self.add(id, trip, import, &ownership, index, builder),
                Err(error) if error.code() == Code::TripNotFound || !import.includes(day, 0) => {}
                Err(error) => self.failed.entry(day).or_default().push((id.to_string(), error)),
            }
        }
        Ok(())
    }

    fn add(
        &mut self,
        id: TripId,
        mut trip: pb::GetTripResponse,
        import: &Import<'_>,
        ownership: &Ownership<'_>,
        index: &StopIndex<'_>,
        builder: &mut Departures,
    ) {
        let mut key = SourceKey::or_from_id(import.feed, &trip);
        let definition = hash(&(&trip.title, &trip.stops, &key));
        trip.stops = index.recognize(&trip, None);
        let owner = ownership.of(&trip, &key);
        let refusal = if trip.source == 0 { Refusal::OtherStops } else { Refusal::OtherFeed };
        self.taken.insert(id.to_string(), owner.is_foreign().then_some(refusal));
        if owner == Owner::OtherFeed {
            self.has_other_trips = true;
            return;
        }
        let rules = trip.rules.unwrap_or_default();
        let totals = trip.totals.unwrap_or_default();
        let is_current =
            !trip.cancelled && trip.source == import.source && (import.rules)(rules) == rules;
        let definition = (is_current && !classes::are_pending(trip.rules)).then_some(definition);
        if owner != Owner::ThisFeed {
            // Another feed may use the same route id.
            key.route = 0;
        }
        let has_sale = !trip.cancelled && !has_arrived(&trip) && !owner.is_foreign();
        self.trips.push(OnSale {
            id,
            incarnation: trip.incarnation,
            tagged: trip.source != 0,
            withdrawn: key.withdrawn,
            marks: key.marks,
            closed: if has_sale { Closed::of(&trip) } else { Vec::new() },
            stopped: trip.frozen || trip.closed,
            published: key.schedule,
            delay_s: 0,
            day: split_key(&key.trip).expect("ids and keys without a day are ignored").1,
            departure: builder.build(key, &trip.title, &trip.stops),
            owner,
            cancelled: trip.cancelled,
            has_arrived: has_arrived(&trip),
            has_key: !trip.source_key.is_empty(),
            has_sales: totals.free < totals.capacity
                || trip.displaced.is_some()
                || !allocations(&trip).is_empty(),
            definition,
            classes: trip.classes,
            lost_classes: Vec::new(),
            synced: AtomicBool::new(false),
        });
    }

    /// The indexes of the trips and departures that the operator has matched.
    fn resolve(&self, matches: &BTreeMap<String, String>) -> Result<Vec<(usize, usize)>, Error> {
        let trips: HashMap<_, _> = self.trips.iter().map(|it| it.id.as_str()).zip(0..).collect();
        let mut keys: HashMap<_, _> = self.departures.iter().map(|it| &it.key).zip(0..).collect();
        let pairs = matches.iter().map(|(trip, key)| {
            let day = |key| split_key(key).map(|(_, day)| day);
            let apart = day(trip).zip(day(key)).map(|(from, to)| days_between(from, to).abs());
            let cause = match (trips.get(trip.as_str()), keys.remove(key)) {
                (None, _) => "this feed has no such trip on sale on these days",
                (_, None) => "the feed has no such departure on these days, or it is given twice",
                _ if apart > Some(MARGIN_DAYS.into()) => "they are more than a day apart",
                (Some(&trip), Some(departure)) => return Ok((trip, departure)),
            };
            let message = format!("cannot match {trip:?} with {key:?}: {cause}");
            Err(Problem::new(Code::InvalidArgument, message).into())
        });
        pairs.collect()
    }

    /// `feed_trips` has the index of each departure's trip in the feed.
    fn find_lost_classes(&mut self, vehicles: &Vehicles<'_>, feed_trips: &[usize]) {
        for (&departure, predecessors) in BTreeMap::from_iter(&self.matches.predecessors) {
            let key = &self.departures[departure].key;
            for &at in predecessors {
                let old = &self.trips[at].classes;
                let lost = match self.matches.of_departures[departure] {
                    Match::One(own) if !self.trips[own].cancelled => {
                        classes::losses(old, &self.trips[own].classes, key)
                    }
                    _ => match vehicles.choice(feed_trips[departure]).template() {
                        Some(new) => classes::losses_to_new_trip(old, new.classes, key),
                        // A departure that is not opened bypasses no limit.
                        None => Vec::new(),
                    },
                };
                self.trips[at].lost_classes.extend(lost);
            }
        }
    }

    fn choose_spare_ids(&mut self) {
        let keys: HashSet<_> = self.departures.iter().map(|it| &it.key).collect();
        for (index, Departure { key, .. }) in self.departures.iter().enumerate() {
            if self.matches.of_departures[index] == Match::None
                && self.taken.get(key) == Some(&None)
            {
                let mut ids = (2..).map(|number| numbered_key(key, number));
                let id = ids.find(|id| !self.taken.contains_key(id) && !keys.contains(id));
                let id = id.expect("an unbounded range contains an unused number");
                self.taken.insert(id.clone(), None);
                self.spare_ids.insert(index, id);
            }
        }
    }

    /// `None` if the departure is outside the import, or is reported with a trip on sale.
    pub(super) fn target(
        &self,
        import: &Import<'_>,
        index: usize,
        instance: &TripInstance,
    ) -> Option<Target<'_>> {
        let key = &instance.trip_key;
        let day = instance.service_date;
        match self.matches.of_departures.get(index).unwrap_or(&Match::None) {
            Match::One(trip) => {
                let trip = &self.trips[*trip];
                (import.includes(day, 0) || import.includes(trip.day, 0)).then(|| {
                    match trip.owner {
                        Owner::Unlikely if trip.tagged => {
                            Target::Conflict(trip.id.to_string(), Refusal::OtherFeed)
                        }
                        Owner::Unlikely => {
                            Target::Conflict(trip.id.to_string(), Refusal::OtherStops)
                        }
                        _ => Target::Existing(trip),
                    }
                })
            }
            Match::None if import.includes(day, 0) => {
                if let Some(failed) = self.failed.get(&day) {
                    let is_reported = failed.binary_search_by_key(&key, |(id, _)| id).is_ok();
                    return (!is_reported).then(|| Target::Unknown(&failed[0].1));
                }
                let has_rival = |it: &Departure| self.left_over.contains(&(it.route, day));
                Some(match self.taken.get(key) {
                    Some(Some(refusal)) => Target::Conflict(key.clone(), *refusal),
                    _ => Target::New {
                        id: self.spare_ids.get(&index).unwrap_or(key).clone(),
                        has_rival: self.departures.get(index).is_some_and(has_rival),
                    },
                })
            }
            _ => None,
        }
    }

    /// The feed's trip that sells a departure, also outside the days of the import.
    pub(super) fn live_trip(&self, departure: usize) -> Option<&OnSale> {
        let Match::One(at) = self.matches.of_departures.get(departure)? else { return None };
        Some(&self.trips[*at]).filter(|trip| !trip.cancelled && !trip.owner.is_foreign())
    }

    /// The other trips that still sell all or part of a departure.
    pub(super) fn blockers(&self, departure: usize) -> Vec<&OnSale> {
        let trips = self.matches.predecessors.get(&departure).into_iter().flatten();
        trips.map(|at| &self.trips[*at]).filter(|it| !it.synced.load(Ordering::Relaxed)).collect()
    }

    /// The departures that have no certain trip.
    pub(super) fn unmatched_departures(&self) -> impl Iterator<Item = &Departure> {
        let all = self.departures.iter().zip(&self.matches.of_departures);
        all.filter(|(_, found)| !matches!(found, Match::One(_))).map(|(departure, _)| departure)
    }

    /// The indexes of the import's trips that have no certain departure.
    pub(super) fn unmatched(&self, import: &Import<'_>) -> Vec<usize> {
        let included = |key: &String| split_key(key).is_some_and(|it| import.includes(it.1, 0));
        let unmatched = (0..self.trips.len()).filter(|&at| {
            !matches!(self.matches.of_trips[at], Match::One(_))
                && (import.includes(self.trips[at].day, 0)
                    || self.candidates(at).any(|it| included(&it.key)))
        });
        unmatched.collect()
    }

    /// The departures that an ambiguous trip could be.
    pub(super) fn candidates(&self, trip: usize) -> impl Iterator<Item = &Departure> {
        let indexes = match &self.matches.of_trips[trip] {
            Match::Ambiguous(indexes) => indexes.as_slice(),
            _ => &[],
        };
        indexes.iter().map(|at| &self.departures[*at])
    }
}
