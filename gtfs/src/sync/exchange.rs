//! Updates trips that wait for each other, as when two exchange their ends.
//!
//! Each trip first gets its new stops with the new ends closed to passengers. An end opens once the
//! other trip has given it up, so an interruption leaves no section on sale twice.

use std::collections::{BTreeMap, HashMap, HashSet};

use futures::{StreamExt as _, stream};

use super::changes::Step;
use super::survey::Target;
use super::{Importer, Mode, Outcome};
use crate::TripInstance;

/// Departures by their index.
type Group<'a> = BTreeMap<usize, &'a TripInstance>;

impl Importer<'_> {
    /// Handles the departures that only wait for each other, and returns their outcomes by index.
    pub(super) async fn exchange(
        &self,
        waiting: &[(usize, TripInstance)],
        in_flight: usize,
    ) -> BTreeMap<usize, Outcome> {
        let mut group: Group<'_> = waiting.iter().map(|(at, instance)| (*at, instance)).collect();
        self.remove_blocked(&mut group);
        let mut outcomes = self.run_step(&group, Step::Check, in_flight).await;
        outcomes.retain(|_, outcome| outcome.error.is_some() || outcome.change.is_none());
        group.retain(|at, _| !outcomes.contains_key(at));
        self.remove_blocked(&mut group);

        outcomes.extend(self.run_step(&group, Step::WithClosedEnds, in_flight).await);
        if self.import.mode == Mode::Sync {
            group.retain(|at, _| outcomes[at].applied && outcomes[at].error.is_none());
            for (at, last) in self.run_step(&group, Step::Whole, in_flight).await {
                if let (Some(error), Some(outcome)) = (last.error, outcomes.get_mut(&at)) {
                    outcome.details.insert(0, "the new stops are not on sale yet".into());
                    outcome.error = Some(error);
                }
            }
        }
        outcomes
    }

    /// Removes the departures that have no live trip, or depend on a trip outside the group.
    fn remove_blocked(&self, group: &mut Group<'_>) {
        let mut trips = HashMap::new();
        let mut dependents = HashMap::<_, Vec<_>>::new();
        for (&at, instance) in &*group {
            if let Some(Target::Existing(trip)) = self.survey.target(self.import, at, instance)
                && !trip.cancelled
            {
                trips.insert(at, trip.id.as_str());
                for blocker in self.survey.blockers(at) {
                    dependents.entry(blocker.id.as_str()).or_default().push(at);
                }
            }
        }
        let members: HashSet<_> = trips.values().copied().collect();
        let mut outside = Vec::from_iter(dependents.keys().copied());
        outside.retain(|trip| !members.contains(trip));
        while let Some(trip) = outside.pop() {
            let blocked = dependents.remove(trip).unwrap_or_default();
            outside.extend(blocked.iter().filter_map(|at| trips.remove(at)));
        }
        group.retain(|at, _| trips.contains_key(at));
    }

    async fn run_step(
        &self,
        group: &Group<'_>,
        step: Step,
        in_flight: usize,
    ) -> BTreeMap<usize, Outcome> {
        let mut tasks = Vec::new();
        for (&at, &instance) in group {
            if let Some(target) = self.survey.target(self.import, at, instance) {
                tasks.push(async move {
                    (at, Box::pin(self.import_departure(at, instance.clone(), target, step)).await)
                });
            }
        }
        stream::iter(tasks).buffer_unordered(in_flight).collect().await
    }
}
