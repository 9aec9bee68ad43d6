//! Turns the stops that a hold names into legs.

use proto::ids::Legs;
use unicode_normalization::UnicodeNormalization as _;

use crate::seat_map::model::{
    BodyRef, Conditions, HoldBest, HoldQuantity, HoldRef, OpRef, Refusal, Route, Span,
    stored_wording,
};

/// Replaces named stops with legs, also in a batch.
pub(crate) fn resolve_body(route: Route<'_>, body: &mut BodyRef<'_>) -> Result<(), Refusal> {
    match &mut body.op {
        OpRef::Hold(HoldRef { legs, .. })
        | OpRef::HoldBest(HoldBest { legs, .. })
        | OpRef::HoldQuantity(HoldQuantity { legs, .. }) => {
            body.conditions.as_mut().map_or(Ok(()), |it| resolve(route, it, legs))?;
            body.conditions.take_if(|it| it.is_empty());
            Ok(())
        }
        OpRef::Batch(commands) => (0..).zip(commands).try_for_each(|(place, command)| {
            resolve_body(route, &mut command.body)
                .map_err(|refusal| Refusal::InBatch { place, refusal: Box::new(refusal) })
        }),
        _ => Ok(()),
    }
}

/// Selects or checks `span` by the stops of `conditions`, and clears those.
pub(crate) fn resolve(
    route: Route<'_>,
    conditions: &mut Conditions,
    span: &mut Span,
) -> Result<(), Refusal> {
    if !conditions.names_stops() {
        return Ok(());
    }
    let Conditions { from_stop, to_stop, .. } = &*conditions;
    match *span {
        Span::Whole => *span = Span::Legs(select(route, from_stop, to_stop)?),
        Span::Legs(legs) => {
            for (stop, index) in [(from_stop, legs.from()), (to_stop, legs.to())] {
                if !stop.is_empty() && !visits(route, stop).contains(&index) {
                    return Err(stored_wording::stop_differs(index, stop));
                }
            }
        }
    }
    conditions.from_stop = Default::default();
    conditions.to_stop = Default::default();
    Ok(())
}

/// The only ride between two stops.
fn select(route: Route<'_>, from: &str, to: &str) -> Result<Legs, Refusal> {
    let find = |stop: &str, default: usize| match stop {
        "" => Ok(vec![default as u16]),
        _ => Some(visits(route, stop))
            .filter(|visits| !visits.is_empty())
            .ok_or_else(|| stored_wording::unknown_stop(stop)),
    };
    let starts = find(from, 0)?;
    let ends = find(to, route.stops.len() - 1)?;
    let mut rides = starts.iter().flat_map(|&start| {
        let later = &ends[ends.partition_point(|&end| end <= start)..];
        later.iter().filter_map(move |&end| Legs::new(start, end).ok())
    });
    let [from, to] = [starts[0], ends[0]].map(|index| &route.stops[usize::from(index)].name);
    match (rides.next(), rides.next()) {
        (Some(legs), None) => Ok(legs),
        (Some(first), Some(second)) => {
            Err(stored_wording::ambiguous_ride(from, to, [first, second]))
        }
        (None, _) => Err(stored_wording::no_ride(from, to)),
    }
}

/// The indexes of the stops with this id, else of this station, else with this name.
fn visits(route: Route<'_>, stop: &str) -> Vec<u16> {
    let tests: [&dyn Fn(usize) -> bool; 4] = [
        &|index| route.details.stop(index).id == stop,
        &|index| route.details.stop(index).station == stop,
        &|index| *route.stops[index].name == *stop,
        &|index| {
            let name = &route.stops[index].name;
            !(name.is_ascii() && stop.is_ascii()) && name.nfc().eq(stop.nfc())
        },
    ];
    let indexes = 0..route.stops.len() as u16;
    tests
        .iter()
        .map(|test| Vec::from_iter(indexes.clone().filter(|&index| test(index.into()))))
        .find(|visits| !visits.is_empty())
        .unwrap_or_default()
}
