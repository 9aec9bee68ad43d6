//! Decides which legs the stops that a hold names stand for.
//!
//! They must select one ride. If the trip makes several, only those count on which one can board
//! and alight.
//!
//! # Example
//! A train calls at Birch twice, and boarding is forbidden the first time. A hold from Birch to
//! Cedar gets the ride from the second call.

use proto::ids::Legs;
use smallvec::SmallVec;
use unicode_normalization::UnicodeNormalization as _;

use crate::seat_map::model::{
    BodyRef, Conditions, HoldBest, HoldQuantity, HoldRef, OpRef, Refusal, Route, Span, Stop, gate,
    stored_wording,
};
use crate::seat_map::state::SeatMap;

/// The names by which a caller can select the stops of a trip.
pub(crate) trait StopNames: Copy {
    fn count(self) -> usize;
    fn id(&self, index: usize) -> &str;
    fn station(&self, index: usize) -> &str;
    fn name(&self, index: usize) -> &str;
}

impl StopNames for Route<'_> {
    fn count(self) -> usize {
        self.stops.len()
    }

    fn id(&self, index: usize) -> &str {
        &self.details.stop(index).id
    }

    fn station(&self, index: usize) -> &str {
        &self.details.stop(index).station
    }

    fn name(&self, index: usize) -> &str {
        &self.stops[index].name
    }
}

/// Says where one can board and alight; `None` before cluster version 7, which disregards that.
pub(crate) type Served<'a> = Option<&'a [Stop]>;

impl SeatMap {
    pub(in crate::seat_map) fn served_stops(&self) -> Served<'_> {
        self.has(gate::BOOKABLE_RIDE).then_some(&self.open.stops)
    }
}

/// Stop indexes, ascending.
type Visits = SmallVec<u16, 4>;

/// Replaces named stops with legs, also in a batch.
pub(crate) fn resolve_body(
    route: Route<'_>,
    served: Served<'_>,
    body: &mut BodyRef<'_>,
) -> Result<(), Refusal> {
    match &mut body.op {
        OpRef::Hold(HoldRef { legs, .. })
        | OpRef::HoldBest(HoldBest { legs, .. })
        | OpRef::HoldQuantity(HoldQuantity { legs, .. }) => {
            body.conditions.as_mut().map_or(Ok(()), |it| resolve(route, served, it, legs))?;
            body.conditions.take_if(|it| it.is_empty());
            Ok(())
        }
        OpRef::Batch(commands) => (0..).zip(commands).try_for_each(|(place, command)| {
            resolve_body(route, served, &mut command.body)
                .map_err(|refusal| Refusal::InBatch { place, refusal: Box::new(refusal) })
        }),
        _ => Ok(()),
    }
}

/// Selects or checks `span` by the stops of `conditions`, and clears those.
pub(crate) fn resolve(
    route: Route<'_>,
    served: Served<'_>,
    conditions: &mut Conditions,
    span: &mut Span,
) -> Result<(), Refusal> {
    if !conditions.names_stops() {
        return Ok(());
    }
    *span = Span::Legs(legs_of(route, served, *span, &conditions.from_stop, &conditions.to_stop)?);
    conditions.from_stop = Default::default();
    conditions.to_stop = Default::default();
    Ok(())
}

/// The legs that the stops select, or those of `span` if the stops agree with them. An empty name
/// stands for any stop.
pub(crate) fn legs_of(
    route: impl StopNames,
    served: Served<'_>,
    span: Span,
    from: &str,
    to: &str,
) -> Result<Legs, Refusal> {
    let Span::Legs(legs) = span else { return select(route, served, from, to) };
    for (stop, index) in [(from, legs.from()), (to, legs.to())] {
        if !stop.is_empty() && !visits(route, stop).contains(&index) {
            return Err(stored_wording::stop_differs(index, stop));
        }
    }
    Ok(legs)
}

/// The only ride between two stops.
fn select(
    route: impl StopNames,
    served: Served<'_>,
    from: &str,
    to: &str,
) -> Result<Legs, Refusal> {
    let find = |stop: &str, default: usize| match stop {
        "" => Ok(SmallVec::from([default as u16])),
        _ => Some(visits(route, stop))
            .filter(|visits| !visits.is_empty())
            .ok_or_else(|| stored_wording::unknown_stop(stop)),
    };
    let starts: Visits = find(from, 0)?;
    let ends: Visits = find(to, route.count() - 1)?;
    let mut rides = first_rides(&starts, &ends);
    if let Some(stops) = served
        && rides.len() > 1
    {
        let stop = |index: &u16| &stops[usize::from(*index)];
        let boarding = Visits::from_iter(starts.iter().copied().filter(|it| stop(it).boarding));
        let alighting = Visits::from_iter(ends.iter().copied().filter(|it| stop(it).alighting));
        let bookable = first_rides(&boarding, &alighting);
        if bookable.is_empty() {
            // Other legs would not help, and a hold on these is refused for the real cause.
            rides.truncate(1);
        } else {
            rides = bookable;
        }
    }
    let from = || route.name(starts[0].into());
    let to = || route.name(ends[0].into());
    match rides[..] {
        [] => Err(stored_wording::no_ride(from(), to())),
        [legs] => Ok(legs),
        [first, second, ..] => Err(stored_wording::ambiguous_ride(from(), to(), [first, second])),
    }
}

/// The first two rides from one of `starts` to one of `ends`.
fn first_rides(starts: &[u16], ends: &[u16]) -> SmallVec<Legs, 2> {
    let rides = starts.iter().flat_map(|&start| {
        let later = &ends[ends.partition_point(|&end| end <= start)..];
        later.iter().filter_map(move |&end| Legs::new(start, end).ok())
    });
    rides.take(2).collect()
}

/// The indexes of the stops with this id, else of this station, else with this name.
pub(crate) fn visits(route: impl StopNames, stop: &str) -> Visits {
    let tests: [&dyn Fn(usize) -> bool; 4] = [
        &|index| route.id(index) == stop,
        &|index| route.station(index) == stop,
        &|index| route.name(index) == stop,
        &|index| {
            let name = route.name(index);
            !(name.is_ascii() && stop.is_ascii()) && name.nfc().eq(stop.nfc())
        },
    ];
    let indexes = 0..route.count() as u16;
    tests
        .iter()
        .map(|test| Visits::from_iter(indexes.clone().filter(|&index| test(index.into()))))
        .find(|visits| !visits.is_empty())
        .unwrap_or_default()
}
