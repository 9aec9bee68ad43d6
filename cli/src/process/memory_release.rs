//! Returns memory to the OS after a node has unloaded most of its trips.
//!
//! A node [retains](super::memory) freed memory, so that holds cause no page faults. Under a steady
//! load it reuses that memory, and nothing is returned. Once its trips have fallen to half of their
//! peak, it returns all free memory beyond the reserve. It repeats that for a minute, because most
//! pages become empty only with the last trips that are unloaded or moved.
//!
//! Example: trips take 3 GiB after a rush, and are unloaded within 40 s. Memory is returned from
//! 1.5 GiB on, and for the last time a minute after they have last halved.

use std::time::Duration;

use actors::shard::TripBudget;
use node::memory::resident_bytes;

use super::huge_pages::{self, Suspended};
use super::memory::Reserve;

const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The checks after a fall that return memory.
const RELEASES_PER_FALL: u32 = 30;

/// A smaller fall is not worth the page faults of the next rise.
const MIN_FALL_BYTES: usize = 8 << 20;

/// Decides from the size of the trips when memory is returned.
#[derive(Default)]
struct Schedule {
    /// The largest size since the last fall.
    peak_bytes: usize,
    /// The size at the last fall.
    fell_to_bytes: usize,
    releases_left: u32,
}

impl Schedule {
    /// Takes the present size, and returns whether to return memory now.
    fn advance(&mut self, bytes: usize) -> bool {
        // A new rush needs the free memory.
        if bytes >= 2 * self.fell_to_bytes + MIN_FALL_BYTES {
            self.releases_left = 0;
        }
        self.peak_bytes = self.peak_bytes.max(bytes);
        if bytes <= self.peak_bytes / 2 && self.peak_bytes - bytes >= MIN_FALL_BYTES {
            self.peak_bytes = bytes;
            self.fell_to_bytes = bytes;
            self.releases_left = RELEASES_PER_FALL;
        }
        let is_due = self.releases_left > 0;
        self.releases_left = self.releases_left.saturating_sub(1);
        is_due
    }
}

/// Never returns.
pub(crate) async fn run(trips: TripBudget, reserve: Reserve) {
    let mut schedule = Schedule::default();
    let mut small_pages = None;
    let mut released_to_bytes = 0;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let is_due = schedule.advance(trips.used_bytes());
        if is_due {
            // This fails only while the runtime shuts down.
            let _ = tokio::task::spawn_blocking(move || reserve.release_excess()).await;
            // The kernel would merge the remaining pages into huge ones, and so fill the gaps again.
            small_pages = small_pages.or_else(Suspended::begin);
            released_to_bytes = resident_bytes();
        } else if small_pages.is_some()
            && resident_bytes() >= released_to_bytes + huge_pages::FROM_BYTES
        {
            small_pages = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The checks at which memory is returned.
    fn releases(sizes_mib: impl IntoIterator<Item = usize>) -> Vec<usize> {
        let mut schedule = Schedule::default();
        let due = sizes_mib.into_iter().map(|mib| schedule.advance(mib << 20));
        due.enumerate().filter_map(|(check, is_due)| is_due.then_some(check)).collect()
    }

    #[test]
    fn a_steady_load_and_a_small_node_return_nothing() {
        assert_eq!(releases([400, 250, 420, 300, 410]), [0; 0]);
        assert_eq!(releases([7, 0, 7, 0]), [0; 0]);
    }

    #[test]
    fn memory_is_returned_for_a_minute_after_the_last_fall() {
        let sizes = [3_000, 2_000, 1_000, 30].into_iter().chain([30; 100]);
        assert_eq!(releases(sizes), Vec::from_iter(2..33));
    }

    #[test]
    fn a_new_rush_ends_the_releases() {
        assert_eq!(releases([3_000, 30, 30, 200, 400]), [1, 2]);
    }
}
