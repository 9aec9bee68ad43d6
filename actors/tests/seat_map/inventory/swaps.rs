//! The brute-force gap rule for swaps.

use proto::ids::{SeatNo, ZoneNo};

use super::scene::Sale;

impl Sale<'_> {
    /// Whether a seat next to the party is alone after the swap and was not before, although the
    /// party has another run of the zone that leaves no seat alone.
    pub(crate) fn swap_leaves_gap(self, zone: ZoneNo, taken: &[SeatNo]) -> bool {
        let in_zone = |seat: &SeatNo| self.scene.zone_of(*seat) == zone && self.unit(*seat) == 0;
        let [before, after] = [self.given, taken]
            .map(|seats| Vec::from_iter(seats.iter().chain(self.kept).copied().filter(in_zone)));
        let released = Sale { kept: &[], given: &before, ..self };
        let is_new = |seat: &SeatNo| !released.isolated(&before).contains(seat);
        if !released.isolated(&after).iter().any(is_new) {
            return false;
        }
        let suits = |seat: &SeatNo| {
            let returns = self.given.contains(seat) && self.may_sell(*seat);
            in_zone(seat) && (self.can_take(*seat) || self.kept.contains(seat) || returns)
        };
        let windows = self.scene.open.layout.rows().iter().flat_map(|row| row.windows(after.len()));
        let mut runs =
            windows.filter_map(|run| run.iter().map(|place| place.filter(suits)).collect());
        runs.any(|run: Vec<_>| {
            !run.iter().all(|seat| before.contains(seat)) && !released.isolates(&run)
        })
    }
}
