//! Chooses the times by which a trip is matched after the operator has retimed it.

use std::collections::HashMap;

use super::departure::{Departure, Schedule};
use super::matching::{CLEAR_FACTOR, MAX_SHIFT_S, Neighbours};
use super::survey::OnSale;

/// Gives each trip its times in the last feed, unless this feed has adopted the new start.
pub(super) fn restore_published_times(trips: &mut [OnSale], departures: &[Departure]) {
    let by_key: HashMap<_, _> = departures.iter().map(|it| (&*it.key, it)).collect();
    let mut adopted = Vec::new();
    for (at, OnSale { departure, published, delay_s, .. }) in trips.iter_mut().enumerate() {
        let Some(Schedule { start, times }) = *published else { continue };
        *delay_s = departure.start - start;
        let new = by_key.get(&*departure.key).filter(|it| it.start == departure.start);
        adopted.extend(new.filter(|_| *delay_s != 0).map(|new| (at, *new, departure.times)));
        departure.start = start;
        departure.times = times;
    }
    if adopted.is_empty() {
        return;
    }
    let rivals = Rivals::new(trips, departures, &by_key);
    adopted.retain(|&(at, new, _)| !rivals.suggest_reused_id(at, new));
    for (at, new, times) in adopted {
        let OnSale { departure, delay_s, .. } = &mut trips[at];
        departure.start = new.start;
        departure.times = times;
        *delay_s = 0;
    }
}

/// The trips and departures that run close to a retimed trip.
struct Rivals<'a> {
    trips: &'a [OnSale],
    departures: &'a [Departure],
    trip_index: Neighbours,
    departure_index: Neighbours,
    /// For each key, the time between its departure and its trip, with or without the delay.
    shifts_s: HashMap<&'a str, i64>,
}

impl<'a> Rivals<'a> {
    fn new(
        trips: &'a [OnSale],
        departures: &'a [Departure],
        by_key: &HashMap<&str, &Departure>,
    ) -> Self {
        let own =
            trips.iter().enumerate().filter(|(_, it)| !it.withdrawn && !it.owner.is_foreign());
        let shifts = own.clone().filter_map(|(_, OnSale { departure, delay_s, .. })| {
            let shift = by_key.get(&*departure.key)?.start - departure.start;
            Some((&*departure.key, shift.abs().min((shift - delay_s).abs())))
        });
        Self {
            trips,
            departures,
            shifts_s: shifts.collect(),
            trip_index: Neighbours::new(&Vec::from_iter(own.map(|(at, it)| (at, &it.departure)))),
            departure_index: Neighbours::new(&Vec::from_iter(departures.iter().enumerate())),
        }
    }

    /// Whether `new` may be another trip, or the trip may run at its old time under another id.
    fn suggest_reused_id(&self, trip: usize, new: &Departure) -> bool {
        let OnSale { departure: old, delay_s, .. } = &self.trips[trip];
        let has_moved = |it: &Departure| {
            self.shifts_s.get(&*it.key).is_none_or(|shift| shift * CLEAR_FACTOR > delay_s.abs())
        };
        let resembles = |a: &Departure, b: &Departure| {
            a.section().common_stops(b.section(), MAX_SHIFT_S).len() >= 2
        };
        let others = self.trip_index.near(new, MAX_SHIFT_S).into_iter().filter(|at| *at != trip);
        let mut at_new_time = others.map(|at| &self.trips[at].departure);
        let others = self.departure_index.near(old, MAX_SHIFT_S).into_iter();
        let mut at_old_time = others.map(|at| &self.departures[at]);
        at_new_time.any(|it| (it.key == new.key || has_moved(it)) && resembles(it, new))
            || at_old_time.any(|it| has_moved(it) && resembles(old, it))
    }
}
