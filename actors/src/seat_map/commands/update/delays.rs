//! Carries reported times on to the later stops, and keeps all expected times in order. This
//! applies from cluster version 8 on.
//!
//! 1. A time is reported if a patch sets or removes it. A full list of stops reports its changed
//!    expected times if they all belong to one stop, and a later stop has a time.
//! 2. If the delay grows, the times up to the next reported one are at least that late. If it
//!    shrinks, those that had the old delay get the new one. Running early is not carried on.
//! 3. No time is before an earlier expected one, and no expected time is before any earlier one.
//!    The later time is raised. If a patch has set it, the update is refused instead.
//!
//! # Example
//! A coach calls at Ash 8:00, Birch 9:00 and Cedar 10:00. Birch is reported for 9:30, so Cedar is
//! expected at 10:30. If Birch is then reported for 9:10, Cedar is expected at 10:10.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::Timestamp;

use super::redefinition::Redefinition;
use crate::seat_map::model::{PatchFaultKind, Refusal, Route, StopDetails, Update};
use crate::seat_map::prepare::bounds::invalid_patch;

/// The arrival at a stop or the departure from it. Calls are ordered as the trip makes them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Call {
    stop: usize,
    is_departure: bool,
}

impl Call {
    fn both(stop: usize) -> [Self; 2] {
        [false, true].map(|is_departure| Self { stop, is_departure })
    }

    fn all(route: Route<'_>) -> impl Iterator<Item = Self> + use<> {
        (0..route.stops.len()).flat_map(Self::both)
    }

    fn planned_ms(self, route: Route<'_>) -> Option<u64> {
        let stop = &route.stops[self.stop];
        let time = if self.is_departure { stop.departs_at } else { stop.arrives_at };
        time.map(Timestamp::as_unix_ms)
    }

    fn expected_ms(self, route: Route<'_>) -> Option<u64> {
        let stop = route.details.stop(self.stop);
        let time =
            if self.is_departure { stop.expected_departure_ms } else { stop.expected_arrival_ms };
        (time > 0).then_some(time)
    }

    fn time_ms(self, route: Route<'_>) -> Option<u64> {
        self.expected_ms(route).or(self.planned_ms(route))
    }

    /// The time from which its delay is counted. Many stops have only one planned time.
    fn due_ms(self, route: Route<'_>) -> Option<u64> {
        let other = Self { is_departure: !self.is_departure, ..self };
        self.planned_ms(route).or(other.planned_ms(route))
    }

    /// 0 if it is on time or early, or has no planned time.
    fn delay_ms(self, route: Route<'_>) -> u64 {
        let times = self.expected_ms(route).zip(self.due_ms(route));
        times.map_or(0, |(expected, due)| expected.saturating_sub(due))
    }
}

/// An expected time that the caller has set or removed.
struct Report {
    old_delay_ms: u64,
    /// The place of the patch that has set it. Such a time is never raised.
    patch: Option<usize>,
}

/// The times that an update reports, in the new numbering.
#[derive(Default)]
pub(super) struct Reports(BTreeMap<Call, Report>);

impl Reports {
    pub(super) fn of(old: Route<'_>, update: &Update, new: &Redefinition) -> Self {
        if update.stops.is_some() {
            return Self::of_list(old, new);
        }
        let mut reports = BTreeMap::new();
        for (place, (patch, &stop)) in update.stop_patches.iter().zip(&new.patched).enumerate() {
            let times = [patch.expected_arrival_ms, patch.expected_departure_ms];
            for (call, time) in Call::both(stop).into_iter().zip(times) {
                let Some(time) = time else { continue };
                let patch = (time > 0).then_some(place);
                reports.insert(call, Report { old_delay_ms: call.delay_ms(old), patch });
            }
        }
        Self(reports)
    }

    /// A caller that changes several stops has given each the time that it means.
    fn of_list(old: Route<'_>, new: &Redefinition) -> Self {
        let route = new.route();
        let mut reports = BTreeMap::new();
        for was in Call::all(old) {
            let Some(stop) = new.replaced.stops[was.stop] else { continue };
            let call = Call { stop: stop.into(), ..was };
            let is_cleared_as_stale =
                was.planned_ms(old) != call.planned_ms(route) && call.expected_ms(route).is_none();
            if was.expected_ms(old) != call.expected_ms(route) && !is_cleared_as_stale {
                reports.insert(call, Report { old_delay_ms: was.delay_ms(old), patch: None });
            }
        }
        let Some(first) = reports.keys().next() else { return Self::default() };
        let is_one_stop = reports.keys().all(|call| call.stop == first.stop);
        let has_later_time = route.last_time_from(first.stop + 1).is_some();
        if is_one_stop && has_later_time { Self(reports) } else { Self::default() }
    }

    /// The first stop with a reported time after `at`. The trip cannot have left it.
    pub(super) fn first_ahead(&self, route: Route<'_>, at: Timestamp) -> Option<usize> {
        let is_ahead =
            |call: &&Call| call.expected_ms(route).is_some_and(|it| it > at.as_unix_ms());
        self.0.keys().find(is_ahead).map(|call| call.stop)
    }

    /// Gives the later calls their delays. The first `left_stops` stops get no time after `at`,
    /// because a delay that is only inferred does not put a stop on sale again.
    pub(super) fn carry_on(&self, new: &mut Redefinition, left_stops: usize, at: Timestamp) {
        let route = new.route();
        let mut changes = Vec::new();
        let mut delays = None;
        for call in Call::all(route) {
            let own_delay = call.delay_ms(route);
            if let Some(report) = self.0.get(&call) {
                delays = Some((report.old_delay_ms, own_delay));
                continue;
            }
            let (Some((old_delay, delay)), Some(due)) = (delays, call.due_ms(route)) else {
                continue;
            };
            let is_overtaken = delay > old_delay && own_delay < delay;
            let catches_up = delay < old_delay && own_delay == old_delay;
            let time = due.saturating_add(delay);
            let would_reopen = call.stop < left_stops && time > at.as_unix_ms();
            if (is_overtaken || catches_up) && call.time_ms(route).is_some() && !would_reopen {
                changes.push((call, if delay == 0 { 0 } else { time }));
            }
        }
        set_expected(new, &changes);
    }

    /// Raises the times that are before an earlier one, except those that a patch has set.
    pub(super) fn put_in_order(&self, new: &mut Redefinition) {
        let mut early = find_early(new.route());
        early.retain(|(call, _)| self.patch_of(*call).is_none());
        set_expected(new, &early);
    }

    /// Refuses a patch whose time is before an earlier one.
    pub(super) fn check_order(&self, route: Route<'_>) -> Result<(), Refusal> {
        let place = find_early(route).into_iter().find_map(|(call, _)| self.patch_of(call));
        place.map_or(Ok(()), |place| Err(invalid_patch(place, PatchFaultKind::OutOfOrder)))
    }

    fn patch_of(&self, call: Call) -> Option<usize> {
        self.0.get(&call)?.patch
    }
}

/// The calls that are out of order, each with the earliest time that it can have. Two planned times
/// are not compared, because an expected time would outlast the repair of such a timetable.
fn find_early(route: Route<'_>) -> Vec<(Call, u64)> {
    let correction = route.details.correction;
    let mut early = Vec::new();
    let mut latest = 0;
    let mut latest_expected = 0;
    for call in Call::all(route) {
        let Some(mut time) = call.time_ms(route) else { continue };
        let is_expected = call.expected_ms(route).is_some();
        let earliest = if is_expected || time < latest_expected { latest } else { 0 };
        let is_early = time < earliest;
        if is_early {
            early.push((call, earliest));
            time = earliest;
        }
        // A stop that a correction counts was left by then, whatever its times say.
        if let Some(correction) = correction.filter(|it| call.stop < it.departed_stops as usize) {
            time = time.min(correction.at_ms);
        }
        latest = latest.max(time);
        if is_expected || is_early {
            latest_expected = latest_expected.max(time);
        }
    }
    early
}

/// A time of 0 removes the expected one.
fn set_expected(new: &mut Redefinition, times: &[(Call, u64)]) {
    if times.is_empty() {
        return;
    }
    let stops = &mut Arc::make_mut(&mut new.details).stops;
    stops.resize(new.open.stops.len(), StopDetails::default());
    for &(call, time) in times {
        let stop = &mut stops[call.stop];
        if call.is_departure {
            stop.expected_departure_ms = time;
        } else {
            stop.expected_arrival_ms = time;
        }
    }
    while stops.pop_if(|last| last == StopDetails::NONE).is_some() {}
}
