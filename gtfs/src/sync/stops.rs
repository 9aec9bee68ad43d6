//! Relates the stops of a departure to those of its trip on sale.

use client_sdk::pb;

use crate::TripInstance;
use crate::names::stop_key;

pub(super) fn to_wire(instance: &TripInstance) -> Vec<pb::Stop> {
    let ms = |time: Option<i64>| time.and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
    let stops = instance.stops.iter().map(|call| pb::Stop {
        name: call.name.to_string(),
        id: stop_key(&call.stop_id),
        station: stop_key(&call.station),
        platform: call.platform.to_string(),
        arrival_ms: ms(call.arrival_ms),
        departure_ms: ms(call.departure_ms),
        no_boarding: !call.boarding,
        no_alighting: !call.alighting,
        ..Default::default()
    });
    stops.collect()
}

/// Removes ids, stations and platforms.
pub(super) fn clear_ids(stops: &mut [pb::Stop]) {
    for stop in stops {
        (stop.id, stop.station, stop.platform) = Default::default();
    }
}

fn share_id(a: &pb::Stop, b: &pb::Stop) -> bool {
    [&a.id, &a.station].iter().any(|id| !id.is_empty() && [&b.id, &b.station].contains(id))
}

/// Whether the publisher has given the id of `was` to another stop, `is`. The sign is that either
/// name now goes with another id.
fn is_reassigned(was: &pb::Stop, is: &pb::Stop, old: &[pb::Stop], new: &[pb::Stop]) -> bool {
    let has_moved = |stop: &pb::Stop, own: &[pb::Stop], others: &[pb::Stop]| {
        others
            .iter()
            .filter(|other| other.name == stop.name)
            .any(|other| !own.iter().any(|kept| kept.name == other.name && share_id(kept, other)))
    };
    was.name != is.name
        && share_id(was, is)
        && (has_moved(was, old, new) || has_moved(is, new, old))
}

/// The new stops without the ids that would make the node move bookings to another station.
pub(super) fn without_reassigned_ids(old: &[pb::Stop], new: &[pb::Stop]) -> Vec<pb::Stop> {
    let mut safe = new.to_vec();
    for stop in &mut safe {
        if old.iter().any(|was| is_reassigned(was, stop, old, new)) {
            (stop.id, stop.station) = Default::default();
        }
    }
    safe
}

/// The old index of each new stop. This serves descriptions and expected times; the node decides
/// where bookings go.
pub(super) fn align(old: &[pb::Stop], new: &[pb::Stop]) -> Vec<Option<usize>> {
    if old.iter().map(|stop| &stop.name).eq(new.iter().map(|stop| &stop.name)) {
        return (0..new.len()).map(Some).collect();
    }
    let new = without_reassigned_ids(old, new);
    let weight = |was: &pb::Stop, is: &pb::Stop| {
        let times = [(was.arrival_ms, is.arrival_ms), (was.departure_ms, is.departure_ms)];
        let on_time = times.iter().any(|&(was, is)| was != 0 && was == is);
        (was.name == is.name || share_id(was, is)).then_some(1 + u16::from(on_time))
    };
    // `best[i][j]` is the weight of the heaviest common subsequence of `old[i..]` and `new[j..]`.
    let mut best = vec![vec![0; new.len() + 1]; old.len() + 1];
    for (i, was) in old.iter().enumerate().rev() {
        for (j, is) in new.iter().enumerate().rev() {
            let paired = weight(was, is).map_or(0, |weight| weight + best[i + 1][j + 1]);
            best[i][j] = paired.max(best[i + 1][j]).max(best[i][j + 1]);
        }
    }
    let (mut indexes, mut i, mut j) = (vec![None; new.len()], 0, 0);
    while best[i][j] > 0 {
        if best[i][j] == best[i + 1][j] {
            i += 1;
        } else if best[i][j] == best[i][j + 1] {
            j += 1;
        } else {
            indexes[j] = Some(i);
            (i, j) = (i + 1, j + 1);
        }
    }
    indexes
}

/// Copies the expected times whose planned time stays.
pub(super) fn keep_expected_times(old: &[pb::Stop], new: &mut [pb::Stop]) {
    for (at, stop) in align(old, new).into_iter().zip(new) {
        let Some(was) = at.map(|at| &old[at]) else { continue };
        if was.arrival_ms == stop.arrival_ms {
            stop.expected_arrival_ms = was.expected_arrival_ms;
        }
        if was.departure_ms == stop.departure_ms {
            stop.expected_departure_ms = was.expected_departure_ms;
        }
    }
}
