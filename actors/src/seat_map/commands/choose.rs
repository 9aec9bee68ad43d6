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

use proto::ids::{Legs, SeatNo, ZoneNo};

use crate::seat_map::model::limits::MAX_ROWS;
use crate::seat_map::model::{Attributes, HoldBest, Layout, SeatList};
use crate::seat_map::state::SeatMap;

/// Availability in a zone that cannot satisfy the request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Miss {
    /// Upper bound on the number of eligible free seats.
    pub(super) available: u32,
    /// Longest run of adjacent eligible seats.
    pub(super) longest: u32,
}

/// Rank of a candidate; lower is better.
pub(super) type Score = (u32, u32, u32, u32, SeatNo);

/// Chooses seats side by side in one zone.
pub(super) fn side_by_side(search: &Search<'_>) -> Result<(Score, SeatList), Miss> {
    let quantity = search.best.quantity as usize;
    let mut found: Option<(Score, Piece)> = None;
    let mut miss = Miss { available: 0, longest: 0 };
    search.each_run(&mut |run| {
        let length = u32::try_from(run.len).expect("a row is bounded");
        miss.available += length;
        miss.longest = miss.longest.max(length);
        if let Some(piece) = search.best_of(run, quantity)
            && found.is_none_or(|(score, _)| piece.0 < score)
        {
            found = Some(piece);
        }
        found.is_some_and(|(score, _)| search.is_perfect(&score))
    });
    match found {
        Some((score, piece)) => {
            Ok((score, search.seats_of(piece).collect::<Vec<_>>().into_sorted()))
        }
        None => Err(miss),
    }
}

/// The rule before cluster version 3: as few pieces as possible, however far apart.
pub(super) fn in_pieces(mut search: Search<'_>) -> Option<SeatList> {
    let mut runs = Vec::new();
    search.each_run(&mut |run| {
        runs.push(Candidate { run, best: None });
        false
    });
    let mut missing = search.best.quantity as usize;
    let mut scored_for = 0;
    while missing > 0 {
        let longest = runs.iter().map(|candidate| candidate.run.len).max()?;
        let size = longest.min(missing);
        if size != scored_for {
            for candidate in &mut runs {
                candidate.best = search.best_of(candidate.run, size);
            }
            scored_for = size;
        }
        let scored = runs.iter().enumerate().filter_map(|(at, run)| Some((run.best?, at)));
        let ((_, piece), at) = scored.min_by_key(|((score, _), _)| *score)?;
        let chosen: Vec<SeatNo> = search.seats_of(piece).collect();
        search.chosen.extend(chosen);
        missing -= size;
        let run = runs.swap_remove(at).run;
        let before = Piece { len: piece.start - run.start, ..run };
        let after = Piece { start: piece.end(), len: run.end() - piece.end(), ..run };
        let rest = [before, after].into_iter().filter(|rest| rest.len > 0);
        runs.extend(rest.map(|run| Candidate { run, best: search.best_of(run, size) }));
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
pub(super) struct Piece {
    row: Row,
    pub(super) start: usize,
    pub(super) len: usize,
}

/// The row of a piece.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Row {
    /// In this row of the layout.
    At(u32),
    /// A seat that belongs to no row.
    Alone(SeatNo),
}

impl Piece {
    /// The piece that consists of one seat.
    pub(super) fn of(layout: &Layout, seat: SeatNo) -> Self {
        let (row, start) = layout
            .place(seat)
            .map_or((Row::Alone(seat), 0), |at| (Row::At(at.row), at.place as usize));
        Self { row, start, len: 1 }
    }

    /// The index of its row. Seats without one count as rows of their own, after all others.
    pub(super) fn row(&self) -> usize {
        match self.row {
            Row::At(row) => row as usize,
            Row::Alone(seat) => MAX_ROWS + seat.index(),
        }
    }

    pub(super) fn end(&self) -> usize {
        self.start + self.len
    }
}

/// One search in one zone.
pub(super) struct Search<'a> {
    pub(super) map: &'a SeatMap,
    /// A further condition on seats.
    allowed: &'a dyn Fn(SeatNo) -> bool,
    pub(super) best: &'a HoldBest,
    zone: ZoneNo,
    legs: Legs,
    /// Attributes that disqualify a seat.
    barred: Attributes,
    /// Seats chosen already, in earlier pieces.
    chosen: Vec<SeatNo>,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        map: &'a SeatMap,
        best: &'a HoldBest,
        zone: ZoneNo,
        allowed: &'a dyn Fn(SeatNo) -> bool,
    ) -> Self {
        let kept = Attributes::KEPT.without(best.required | best.wanted);
        let legs = best.legs.legs();
        Self { map, allowed, best, zone, legs, barred: kept | best.avoided, chosen: Vec::new() }
    }

    /// Whether the search can stop at this score. Requires seats to be visited in ascending order.
    fn is_perfect(&self, score: &Score) -> bool {
        (score.0, score.1, score.2, score.3) == (0, 0, 0, 0) && self.map.terms.layout.rows_ascend()
    }

    /// Calls `stop` on each run of eligible seats until it returns true.
    pub(super) fn each_run(&self, stop: &mut dyn FnMut(Piece) -> bool) {
        let layout = &self.map.terms.layout;
        for &row in layout.rows_of(self.zone) {
            let places = &layout.rows()[row as usize];
            let mut start = 0;
            while start < places.len() {
                let run = places[start..].iter().take_while(|seat| self.suits(**seat)).count();
                if run > 0 && stop(Piece { row: Row::At(row), start, len: run }) {
                    return;
                }
                start += run + 1;
            }
        }
        for &seat in layout.loose_seats_of(self.zone) {
            if self.suits(Some(seat)) && stop(Piece { row: Row::Alone(seat), start: 0, len: 1 }) {
                return;
            }
        }
    }

    /// The best piece of this length in a run.
    fn best_of(&self, run: Piece, len: usize) -> Option<(Score, Piece)> {
        let starts = run.start..(run.end() + 1).saturating_sub(len);
        let pieces = starts.map(|start| Piece { start, len, ..run });
        pieces.map(|piece| (self.score(piece), piece)).min_by_key(|(score, _)| *score)
    }

    pub(super) fn score(&self, piece: Piece) -> Score {
        let layout = &self.map.terms.layout;
        let mut unmet = 0;
        let mut rank = 0;
        let mut slack = 0;
        let mut lowest = SeatNo::new(u32::MAX);
        for seat in self.seats_of(piece) {
            let attributes = layout.seats()[seat.index()].attributes;
            unmet += self.best.wanted.without(attributes).count();
            // An unranked seat, which has rank 0, comes last.
            rank +=
                layout.ranks().get(seat.index()).map_or(0, |rank| u32::from(rank.wrapping_sub(1)));
            let run = self.map.occupancy.free_run(seat, self.legs);
            slack += u32::from(run - self.legs.count());
            lowest = lowest.min(seat);
        }
        (unmet, rank, self.orphans(piece), slack, lowest)
    }

    /// How many single free seats the piece would leave at its ends.
    fn orphans(&self, piece: Piece) -> u32 {
        let Row::At(row) = piece.row else { return 0 };
        let places = &self.map.terms.layout.rows()[row as usize];
        let free = |place: Option<usize>| {
            place.and_then(|place| *places.get(place)?).is_some_and(|seat| self.is_free(seat))
        };
        let (start, end) = (piece.start, piece.end());
        let left = free(start.checked_sub(1)) && !free(start.checked_sub(2));
        let right = free(Some(end)) && !free(Some(end + 1));
        u32::from(left) + u32::from(right)
    }

    fn is_free(&self, seat: SeatNo) -> bool {
        self.map.occupancy.is_free(seat, self.legs) && !self.chosen.contains(&seat)
    }

    /// Whether the place is a seat that is free and may be chosen.
    fn suits(&self, seat: Option<SeatNo>) -> bool {
        let Some(seat) = seat else { return false };
        let layout = &self.map.terms.layout;
        if !self.map.occupancy.is_free(seat, self.legs) || layout.zone_of(seat) != self.zone {
            return false;
        }
        let spec = &layout.seats()[seat.index()];
        spec.attributes.contains(self.best.required)
            && spec.attributes.shared_with(self.barred).is_empty()
            && (self.allowed)(seat)
    }

    pub(super) fn seats_of(&self, piece: Piece) -> impl Iterator<Item = SeatNo> {
        let row = match piece.row {
            Row::At(row) => &self.map.terms.layout.rows()[row as usize][piece.start..piece.end()],
            Row::Alone(_) => &[],
        };
        let alone = match piece.row {
            Row::At(_) => None,
            Row::Alone(seat) => Some(seat),
        };
        row.iter().copied().flatten().chain(alone)
    }
}

/// Seats in ascending order.
pub(super) trait IntoSorted {
    fn into_sorted(self) -> SeatList;
}

impl IntoSorted for Vec<SeatNo> {
    fn into_sorted(mut self) -> SeatList {
        self.sort_unstable();
        self.into()
    }
}
