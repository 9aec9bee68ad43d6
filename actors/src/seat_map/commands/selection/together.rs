//! Seats a party that cannot sit side by side as close together as possible.
//!
//! Each run of free seats in turn is the centre of a candidate, which is filled from the nearest
//! runs. The candidate with the lowest [`Cost`] wins.

use std::cmp::Reverse;

use proto::ids::{SeatNo, ZoneNo};

use super::choose::{IntoSorted as _, Piece, Search};
use crate::seat_map::model::limits::MAX_SEARCH_WORK;
use crate::seat_map::model::{SeatList, gate};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::steps::step;

/// The distance between rows, in places. It exceeds the width of a coach or compartment, so a party
/// fills one row before it takes a second.
pub(crate) const ROW_DISTANCE: usize = 8;

/// Runs that are tried as the centre, best first, over all zones. Bounds the search in a stadium.
const MAX_CENTRES: usize = 1024;

/// Centres that are tried, among the first runs, once a command has used up its search work.
const FIRST_FIT_CENTRES: usize = 4;

/// Comparing a run costs about as much as comparing this many seats.
const WORK_PER_RUN: u32 = 4;

/// Runs considered on each side of the centre, in addition to one per seat of the party.
const REACH: usize = 16;

/// Compared field by field; lower is better.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Cost {
    spans_decks: bool,
    /// The extent in units of two rows. Within one unit, preferences come first.
    coarse_extent: usize,
    unmet_preferences: u32,
    /// Width plus depth, in places.
    extent: usize,
    pieces: usize,
    rank: u32,
    orphans: u32,
    slack: u32,
}

impl Cost {
    /// The criteria that outweigh the order of zones.
    pub(crate) fn across_zones(self) -> impl Ord {
        (self.spans_decks, self.coarse_extent, self.unmet_preferences, self.rank)
    }
}

/// The closest group of seats; `None` if the zone has too few. `zones` share the search budget.
pub(crate) fn closest(search: &Search<'_>, zones: usize) -> Option<(Cost, SeatList)> {
    let reach = REACH + search.best.quantity as usize;
    let (max_runs, max_centres) = if is_over_limit(search.map) {
        (reach, FIRST_FIT_CENTRES)
    } else {
        (usize::MAX, MAX_CENTRES.div_ceil(zones))
    };
    let runs: Vec<_> = search.runs().take(max_runs).collect();
    let centres = if runs.len() > max_centres {
        lowest(&runs, max_centres, |run| (Reverse(run.len), search.score(run)))
    } else {
        (0..runs.len()).collect()
    };
    let candidates = centres.into_iter().filter_map(|index| {
        let nearby = &runs[index.saturating_sub(reach)..runs.len().min(index + reach)];
        let pieces = gather(search, runs[index], nearby)?;
        Some((cost(search, &pieces), pieces))
    });
    let (cost, pieces) = candidates.min_by_key(|(cost, _)| *cost)?;
    Some((cost, seats(search, &pieces)))
}

/// The seats nearest to `seat`.
pub(crate) fn near(search: &Search<'_>, seat: SeatNo) -> Option<SeatList> {
    let centre = Piece::of(&search.map.terms.layout, seat);
    Some(seats(search, &gather(search, centre, &search.runs().collect::<Vec<_>>())?))
}

/// Whether the current command has used up its work for split parties.
pub(crate) fn is_over_limit(map: &SeatMap) -> bool {
    map.search_work.split >= MAX_SEARCH_WORK && map.has(gate::BOUNDED_APPLY)
}

/// Counts the search that found these seats towards [`MAX_SEARCH_WORK`]. That decides outcomes, so
/// it is a fixed estimate, whatever shortcuts the search took.
pub(crate) fn count_search(map: &mut SeatMap, zone: Option<ZoneNo>, seats: &[SeatNo]) {
    let layout = &map.terms.layout;
    let work = &mut map.search_work;
    let pieces = seats.iter().map(|&seat| Piece::of(layout, seat));
    let places = pieces.map(|piece| (piece.row(), piece.start));
    let (Some(first), Some(last)) = (places.clone().min(), places.max()) else { return };
    let searched = zone.map_or(layout.seats().len(), |zone| layout.capacity(zone) as usize);
    work.side_by_side = work.side_by_side.saturating_add(searched as u32);
    if last != (first.0, first.1 + seats.len() - 1) {
        let runs = searched + searched.min(MAX_CENTRES) * (REACH + seats.len());
        work.split = work.split.saturating_add(runs as u32 * WORK_PER_RUN);
    }
}

/// The indexes of the `count` runs with the lowest keys, in the order of a stable sort.
fn lowest<K: Ord>(runs: &[Piece], count: usize, key: impl Fn(Piece) -> K) -> Vec<usize> {
    let mut keys: Vec<_> = runs.iter().map(|&run| key(run)).zip(0..runs.len()).collect();
    if count < keys.len() {
        keys.select_nth_unstable(count);
        keys.truncate(count);
    }
    keys.sort_unstable();
    keys.into_iter().map(|(_, index)| index).collect()
}

/// Takes the runs nearest to `centre`, and the nearest part of the last one.
fn gather(search: &Search<'_>, centre: Piece, runs: &[Piece]) -> Option<Vec<Piece>> {
    let centre_deck = deck(search, centre);
    let mut missing = search.best.quantity as usize;
    let nearest = lowest(runs, missing, |run| {
        step();
        let gap = (run.start.max(centre.start) + 1).saturating_sub(run.end().min(centre.end()));
        // A later row is filled before an equally distant earlier one is begun.
        let behind = if run.row() < centre.row() { ROW_DISTANCE / 2 } else { 0 };
        (
            deck(search, run) != centre_deck,
            run.row().abs_diff(centre.row()) * ROW_DISTANCE + behind + gap,
        )
    });
    let mut runs: Vec<_> = nearest.into_iter().map(|index| runs[index]).collect();
    for (index, run) in runs.iter_mut().enumerate() {
        if run.len >= missing {
            run.start = centre.start.clamp(run.start, run.end() - missing);
            run.len = missing;
            runs.truncate(index + 1);
            return Some(runs);
        }
        missing -= run.len;
    }
    None
}

fn cost(search: &Search<'_>, pieces: &[Piece]) -> Cost {
    let range = |low: fn(&Piece) -> usize, high: fn(&Piece) -> usize| {
        pieces.iter().map(high).max().unwrap_or(0) - pieces.iter().map(low).min().unwrap_or(0)
    };
    let extent =
        range(Piece::row, Piece::row) * ROW_DISTANCE + range(|piece| piece.start, Piece::end);
    let mut cost = Cost {
        coarse_extent: extent / (2 * ROW_DISTANCE),
        extent,
        pieces: pieces.len(),
        ..Cost::default()
    };
    for &piece in pieces {
        let (unmet, rank, orphans, slack, _) = search.score(piece);
        cost.spans_decks |= deck(search, piece) != deck(search, pieces[0]);
        cost.unmet_preferences += unmet;
        cost.rank += rank;
        cost.orphans += orphans;
        cost.slack += slack;
    }
    cost
}

fn deck(search: &Search<'_>, piece: Piece) -> Option<u8> {
    search.seats_of(&piece).next().map(|seat| search.map.terms.layout.seats()[seat.index()].deck)
}

fn seats(search: &Search<'_>, pieces: &[Piece]) -> SeatList {
    pieces.iter().flat_map(|piece| search.seats_of(piece)).collect::<Vec<_>>().into_sorted()
}
