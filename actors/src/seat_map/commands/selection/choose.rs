//! Best-available seat selection.
//!
//! Groups of adjacent seats are ranked by, in order:
//!
//! 1. Most preferred attributes.
//! 2. Best rank in the layout.
//! 3. Fewest isolated free seats left, since those are hard to sell.
//! 4. Tightest fit of free legs, which keeps other seats available for long journeys.
//! 5. Lowest seat number.
//!
//! `together.rs` seats a party that cannot sit side by side.
//!
//! Once a command has used up [`MAX_SEARCH_WORK`], its searches stop at the first run that fits.

use proto::ids::{Legs, SeatNo, ZoneNo};

use crate::seat_map::model::limits::{MAX_ROWS, MAX_SEARCH_WORK};
use crate::seat_map::model::{
    Attributes, HoldBest, Layout, Place, SeatList, Segment, gate, rank_cost,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::steps::step;

/// The positions within a run that a first-fit search compares.
const FIRST_FIT_REACH: usize = 32;

/// Availability in a zone that cannot satisfy the request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Miss {
    /// Upper bound on the number of eligible free seats.
    pub(crate) available: u32,
    /// Longest run of adjacent eligible seats.
    pub(crate) longest: u32,
}

/// Rank of a candidate; lower is better.
pub(crate) type Score = (u32, u32, u32, u32, SeatNo);

/// Chooses seats side by side in one zone.
pub(crate) fn side_by_side(search: &Search<'_>) -> Result<(Score, SeatList), Miss> {
    let quantity = search.best.quantity as usize;
    let mut found: Option<(Score, Piece)> = None;
    let mut miss = Miss { available: 0, longest: 0 };
    'search: for segment in search.segments() {
        if found.is_some_and(|(score, _)| score <= search.lower_bound(segment)) {
            continue;
        }
        for mut run in search.runs_in(segment) {
            let length = u32::try_from(run.len).expect("a row is bounded");
            miss.available += length;
            miss.longest = miss.longest.max(length);
            if run.len < quantity {
                continue;
            }
            if search.first_fit {
                run.len = run.len.min(quantity + FIRST_FIT_REACH);
            }
            found = search.best_of(run, quantity, found);
            if search.first_fit || found.is_some_and(|(score, _)| search.is_perfect(&score)) {
                break 'search;
            }
        }
    }
    match found {
        Some((score, piece)) => {
            Ok((score, search.seats_of(&piece).collect::<Vec<_>>().into_sorted()))
        }
        None => Err(miss),
    }
}

/// The rule before cluster version 3: as few pieces as possible, however far apart.
pub(crate) fn in_pieces(mut search: Search<'_>) -> Option<SeatList> {
    let mut runs: Vec<_> = search.runs().map(|run| Candidate { run, best: None }).collect();
    let mut missing = search.best.quantity as usize;
    let mut scored_for = 0;
    while missing > 0 {
        let longest = runs.iter().map(|candidate| candidate.run.len).max()?;
        let size = longest.min(missing);
        if size != scored_for {
            for candidate in &mut runs {
                candidate.best = search.best_of(candidate.run, size, None);
            }
            scored_for = size;
        }
        let scored = runs.iter().enumerate().filter_map(|(at, run)| Some((run.best?, at)));
        let ((_, piece), at) = scored.min_by_key(|((score, _), _)| *score)?;
        let chosen: Vec<SeatNo> = search.seats_of(&piece).collect();
        search.chosen.extend(chosen);
        missing -= size;
        let run = runs.swap_remove(at).run;
        let before = Piece { len: piece.start - run.start, ..run };
        let after = Piece { start: piece.end(), len: run.end() - piece.end(), ..run };
        let rest = [before, after].into_iter().filter(|rest| rest.len > 0);
        runs.extend(rest.map(|run| Candidate { run, best: search.best_of(run, size, None) }));
    }
    Some(search.chosen.into_sorted())
}

/// A run of eligible seats and its best piece of the current target length.
struct Candidate {
    run: Piece,
    best: Option<(Score, Piece)>,
}

/// Places side by side: part of a row, or a single seat without a row.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Piece {
    row: Row,
    pub(crate) start: usize,
    pub(crate) len: usize,
}

/// The row of a piece.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Row {
    /// In this row of the layout.
    At(u32),
    /// A seat that belongs to no row, as a row of one place.
    Alone([Option<SeatNo>; 1]),
}

impl From<&Segment> for Piece {
    fn from(segment: &Segment) -> Self {
        Self::new(segment.first, segment.lowest_seat, segment.len as usize)
    }
}

impl Piece {
    /// The piece that consists of one seat.
    pub(crate) fn of(layout: &Layout, seat: SeatNo) -> Self {
        Self::new(layout.place(seat), seat, 1)
    }

    fn new(first: Option<Place>, seat: SeatNo, len: usize) -> Self {
        match first {
            Some(at) => Self { row: Row::At(at.row), start: at.place as usize, len },
            None => Self { row: Row::Alone([Some(seat)]), start: 0, len },
        }
    }

    /// Its places, none of which is a gap.
    #[inline]
    pub(crate) fn places<'a>(&'a self, layout: &'a Layout) -> &'a [Option<SeatNo>] {
        match &self.row {
            Row::At(row) => &layout.rows()[*row as usize][self.start..self.end()],
            Row::Alone(place) => place,
        }
    }

    /// The index of its row. Seats without one count as rows of their own, after all others.
    pub(crate) fn row(&self) -> usize {
        match self.row {
            Row::At(row) => row as usize,
            Row::Alone([seat]) => MAX_ROWS + seat.map_or(0, SeatNo::index),
        }
    }

    pub(crate) fn end(&self) -> usize {
        self.start + self.len
    }
}

/// The attributes that disqualify a seat. Restricted seats go only to a party that asks for them.
pub(crate) fn barred(best: &HoldBest) -> Attributes {
    Attributes::KEPT.without(best.required | best.wanted) | best.avoided
}

/// One search in one zone.
pub(crate) struct Search<'a> {
    pub(crate) map: &'a SeatMap,
    /// A further condition on seats.
    allowed: &'a dyn Fn(SeatNo) -> bool,
    pub(crate) best: &'a HoldBest,
    zone: ZoneNo,
    legs: Legs,
    /// Attributes that disqualify a seat.
    barred: Attributes,
    /// Seats chosen already, in earlier pieces.
    chosen: Vec<SeatNo>,
    /// Whether to take the first seats that fit.
    pub(crate) first_fit: bool,
}

impl<'a> Search<'a> {
    pub(crate) fn new(
        map: &'a SeatMap,
        best: &'a HoldBest,
        zone: ZoneNo,
        allowed: &'a dyn Fn(SeatNo) -> bool,
    ) -> Self {
        let legs = best.legs.legs();
        let barred = barred(best);
        let first_fit =
            map.search_work.side_by_side >= MAX_SEARCH_WORK && map.has(gate::BOUNDED_APPLY);
        Self { map, allowed, best, zone, legs, barred, chosen: Vec::new(), first_fit }
    }

    /// Whether the search can stop at this score. Requires seats to be visited in ascending order.
    fn is_perfect(&self, score: &Score) -> bool {
        (score.0, score.1, score.2, score.3) == (0, 0, 0, 0) && self.map.terms.layout.rows_ascend()
    }

    /// No piece of the segment has a better score.
    fn lower_bound(&self, segment: &Segment) -> Score {
        let unmet = self.best.wanted.without(segment.attributes);
        let seats = self.best.quantity;
        (unmet.count() * seats, segment.best_rank * seats, 0, 0, segment.lowest_seat)
    }

    fn segments(&self) -> impl Iterator<Item = &Segment> {
        let all = self.map.layout().segments_of(self.zone).iter();
        all.filter(|segment| segment.attributes.contains(self.best.required))
    }

    /// The maximal runs of eligible seats, in order of rows and places.
    pub(crate) fn runs(&self) -> impl Iterator<Item = Piece> {
        self.segments().flat_map(|segment| self.runs_in(segment))
    }

    #[inline]
    fn runs_in(&self, segment: &Segment) -> impl Iterator<Item = Piece> {
        let whole = Piece::from(segment);
        let mut next = 0;
        std::iter::from_fn(move || {
            let mut rest = whole.places(self.map.layout()).get(next..)?.iter();
            let start = next + rest.position(|&seat| self.suits(seat))?;
            let len = 1 + rest.take_while(|&&seat| self.suits(seat)).count();
            next = start + len + 1;
            Some(Piece { start: whole.start + start, len, ..whole })
        })
    }

    /// The best of `found` and the pieces of this length in a run, by a sliding window.
    fn best_of(
        &self,
        run: Piece,
        len: usize,
        mut found: Option<(Score, Piece)>,
    ) -> Option<(Score, Piece)> {
        let mut entering = self.seats_of(&run);
        let mut sums = self.total_costs(entering.by_ref().take(len - 1));
        for (start, (first, last)) in (run.start..).zip(self.seats_of(&run).zip(entering)) {
            let costs = self.costs(last);
            let [unmet, rank, slack] = std::array::from_fn(|at| sums[at] + costs[at]);
            let leaving = if len == 1 { costs } else { self.costs(first) };
            sums = [unmet - leaving[0], rank - leaving[1], slack - leaving[2]];
            let is_ascending = self.map.layout().rows_ascend();
            let bound = (unmet, rank, 0, slack, if is_ascending { first } else { SeatNo::new(0) });
            if found.is_some_and(|(best, _)| best <= bound) {
                continue;
            }
            let piece = Piece { start, len, ..run };
            let lowest = if is_ascending { first } else { self.lowest_seat(piece) };
            let score = (unmet, rank, self.orphans(piece), slack, lowest);
            if found.is_none_or(|(best, _)| score < best) {
                found = Some((score, piece));
            }
        }
        found
    }

    pub(crate) fn score(&self, piece: Piece) -> Score {
        let [unmet, rank, slack] = self.total_costs(self.seats_of(&piece));
        (unmet, rank, self.orphans(piece), slack, self.lowest_seat(piece))
    }

    /// A seat's unmet preferences, rank, and free legs around the journey.
    #[inline]
    fn costs(&self, seat: SeatNo) -> [u32; 3] {
        step();
        let layout = self.map.layout();
        let unmet = self.best.wanted.without(layout.seats()[seat.index()].attributes);
        let slack = match self.legs.count() {
            all if all == self.map.terms.leg_count => 0,
            own => self.map.occupancy.free_run(seat, self.legs) - own,
        };
        [unmet.count(), rank_cost(layout.ranks(), seat), slack.into()]
    }

    fn total_costs(&self, seats: impl Iterator<Item = SeatNo>) -> [u32; 3] {
        let costs = seats.map(|seat| self.costs(seat));
        costs.fold([0; 3], |sums, costs| std::array::from_fn(|at| sums[at] + costs[at]))
    }

    fn lowest_seat(&self, piece: Piece) -> SeatNo {
        self.seats_of(&piece).min().expect("a piece has a seat")
    }

    /// How many single free seats the piece would leave at its ends.
    fn orphans(&self, piece: Piece) -> u32 {
        let Row::At(row) = piece.row else { return 0 };
        let places = &self.map.terms.layout.rows()[row as usize];
        let free = |place: Option<usize>| {
            place.and_then(|place| *places.get(place)?).is_some_and(|seat| self.is_free(seat))
        };
        let start = piece.start;
        let end = piece.end();
        let left = free(start.checked_sub(1)) && !free(start.checked_sub(2));
        let right = free(Some(end)) && !free(Some(end + 1));
        u32::from(left) + u32::from(right)
    }

    fn is_free(&self, seat: SeatNo) -> bool {
        self.map.occupancy.is_free(seat, self.legs) && !self.chosen.contains(&seat)
    }

    /// Whether the place is a seat that is free and may be chosen.
    #[inline]
    fn suits(&self, seat: Option<SeatNo>) -> bool {
        let Some(seat) = seat else { return false };
        let attributes = || self.map.layout().seats()[seat.index()].attributes;
        self.map.occupancy.is_free(seat, self.legs)
            && attributes().matches(self.best.required, self.barred)
            && (self.allowed)(seat)
    }

    #[inline]
    pub(crate) fn seats_of<'p>(&'p self, piece: &'p Piece) -> impl Iterator<Item = SeatNo> {
        piece.places(self.map.layout()).iter().map(|seat| seat.expect("a piece has no gaps"))
    }
}

/// Seats in ascending order.
pub(crate) trait IntoSorted {
    fn into_sorted(self) -> SeatList;
}

impl IntoSorted for Vec<SeatNo> {
    fn into_sorted(mut self) -> SeatList {
        self.sort_unstable();
        self.into()
    }
}
