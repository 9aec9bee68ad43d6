//! Seat map limits and defaults.

/// Maximum seats per layout. The largest stadiums have about 130,000.
pub const MAX_SEATS: usize = 200_000;

/// Maximum zones per layout. A stadium has a few hundred.
pub const MAX_ZONES: usize = 1024;

/// Maximum size of a layout's encoded geometry. It fits in a response of the default size limit.
pub const MAX_GEOMETRY_BYTES: usize = 3 << 20;

/// Maximum rows per layout: one per seat.
pub const MAX_ROWS: usize = MAX_SEATS;

/// Maximum seats and gaps across all rows. Allows one aisle per seat.
pub const MAX_PLACES: usize = 2 * MAX_SEATS;

/// Maximum legs per trip. The longest known train routes have 118.
pub const MAX_LEGS: usize = 1024;

/// Maximum zones times legs. At 16 bytes each, counters take at most 1 MiB per trip.
pub const MAX_ZONE_LEGS: usize = 65_536;

/// Maximum 64-leg occupancy words. At 8 bytes each, they take at most 8 MiB per trip.
pub const MAX_MASK_WORDS: usize = 1 << 20;

/// Maximum places in a general-admission zone, sized for a festival.
pub const MAX_ZONE_CAPACITY: u32 = 1_000_000;

/// Longest seat name, in bytes: it is printed on a ticket.
pub const MAX_SEAT_NAME_BYTES: usize = 32;

/// Longest zone name, in bytes: it is a line of a price list.
pub const MAX_ZONE_NAME_BYTES: usize = 64;

/// Longest stop name, in bytes: station names with their town.
pub const MAX_STOP_NAME_BYTES: usize = 128;

/// Fits a timetable's route id, trip id and departure time.
pub(crate) const MAX_SOURCE_KEY_BYTES: usize = 512;

/// Longest title of a trip, in bytes: one line of a page.
pub const MAX_TITLE_BYTES: usize = 256;

/// Longest note on a block, in bytes: one sentence; it is kept in memory while the block lasts.
pub const MAX_NOTE_BYTES: usize = 256;

/// Maximum places per hold, sized for a chartered train.
pub const MAX_SEATS_PER_HOLD: u32 = 1000;

/// Maximum seats per command, enough to block a stadium stand.
pub const MAX_SEATS_PER_COMMAND: usize = 10_000;

/// Maximum seats per best-available hold. Bounds the search.
pub const MAX_BEST_QUANTITY: u32 = 100;

/// Maximum commands per batch.
pub const MAX_BATCH: usize = 64;

/// From cluster version 4: the seats that one command may compare for the parties of a batch, a
/// waitlist or a vehicle swap. Further parties get the first seats that fit instead of the best.
/// A batch whose searches for the selection rules exceed it is refused.
pub const MAX_SEARCH_WORK: u32 = 4_000_000;

/// From cluster version 4: maximum live holds, bookings and blocks per trip. It allows one for each
/// place of the largest zone, and bounds the commands that visit them all.
pub const MAX_RECORDS: usize = 1 << 20;

/// Lowest configurable TTL, in milliseconds. A hold must outlast a round trip.
pub const MIN_TTL_MS: u64 = 1000;

/// Highest configurable TTL, payment window and hold cap, in milliseconds. Holds are temporary.
pub const MAX_TTL_MS: u64 = 24 * HOUR_MS;

/// Default hold TTL, in milliseconds.
pub const DEFAULT_TTL_MS: u64 = 10 * MINUTE_MS;

/// Default maximum hold TTL, in milliseconds.
pub const DEFAULT_MAX_TTL_MS: u64 = HOUR_MS;

/// Default payment window, in milliseconds. Allows for a bank's authentication challenge.
pub const DEFAULT_PAYMENT_WINDOW_MS: u64 = 15 * MINUTE_MS;

/// Default maximum lifetime of a hold, including extensions and payments, in milliseconds. Limits
/// how long unpaid seats are unavailable.
pub const DEFAULT_HOLD_CAP_MS: u64 = 2 * HOUR_MS;

/// Maximum retention of a finished id, in milliseconds of log time. Far exceeds client retries.
pub const REMEMBER_MS: u64 = 24 * HOUR_MS;

/// Before cluster version 3: minimum retention of a finished id under memory pressure, in
/// milliseconds of log time. [`MAX_REMEMBERED`] takes precedence.
pub const MIN_REMEMBER_MS: u64 = MINUTE_MS;

/// Maximum finished ids in a trip's memory, about 6 MB for small holds. Exceeding it spills the
/// oldest page of [`PAGE_ENTRIES`].
pub const MAX_REMEMBERED: usize = 65_536;

/// Entries per idempotency page (about 4 KiB), the unit of incremental snapshots.
pub const PAGE_ENTRIES: usize = 64;

/// Maximum idempotency pages per trip. Reacquired holds leave gaps, but each also adds an outcome,
/// so twice the number of full pages is enough.
pub const MAX_PAGES: usize = 2 * MAX_REMEMBERED / PAGE_ENTRIES;

/// Changes in a trip's own journal. A shard's trips share one.
pub const MAX_CHANGES: usize = 128;

/// Maximum conflicts listed in a refusal, enough to display those of a group.
pub const MAX_BLOCKING: usize = 16;

/// Maximum owner fences reported to a late confirm.
pub const MAX_WINNERS: usize = 16;

/// Maximum alternative seats suggested in a refusal.
pub const ALTERNATIVES: usize = 4;

/// Search radius for alternatives around the first conflict, in seat numbers.
pub const ALTERNATIVES_REACH: u32 = 64;

/// Maximum sales channels per trip. Every hold is checked against each.
pub const MAX_CHANNELS: usize = 32;

/// Longest channel name, in bytes. Each hold of the channel stores it.
pub const MAX_CHANNEL_NAME_BYTES: usize = 64;

/// Maximum entries of fare classes per trip. A hold with a class is checked against each.
pub const MAX_CLASSES: usize = 256;

/// Maximum limits for single legs that can be set on a trip. The feed repeats them at each update.
pub const MAX_LEG_LIMITS: usize = 4096;

/// Changes of fare classes in one command. This many can define any set of classes.
pub const MAX_CLASS_CHANGES: usize = MAX_CLASSES + MAX_LEG_LIMITS;

/// Longest name of a fare class, in bytes. Each hold of the class stores it.
pub const MAX_CLASS_NAME_BYTES: usize = 32;

/// Maximum seats of a table or compartment, and of the choice that a refusal offers instead.
pub const MAX_UNIT_SEATS: usize = 32;

/// Maximum segments of a split booking when it is sold. Each takes a search.
pub const MAX_SEGMENTS: usize = 8;
/// Maximum segments of a booking that was displaced. It allows a seat change at every stop of the
/// longest known train routes.
pub const MAX_DISPLACED_SEGMENTS: usize = 128;
/// Maximum stops that a shortened ride remembers, including both its ends.
pub(crate) const MAX_RIDE_STOPS: usize = 64;
/// Maximum entries in the list of other zones of an update. Each displaced booking stores its own.
pub const MAX_OTHER_ZONES: usize = 64;

/// How long a part of a bundle stays pinned before its shard asks for recovery, and the interval
/// at which it asks again, in milliseconds. A confirm normally takes a few log entries.
pub const PIN_CHECK_MS: u64 = 2000;

/// Maximum unfinished commands that a part of a bundle records.
pub(crate) const MAX_INTENTS: usize = 8;

/// Maximum size of the refusal that an aborted bundle keeps for retries.
pub const MAX_BUNDLE_FAILURE_BYTES: usize = 2048;

/// Maximum earlier definitions that a trip keeps for interpreting old records and retries.
pub const MAX_REVISIONS: usize = 256;

/// History size at which a hold can no longer be swapped or transferred, and a block can only be
/// lifted as a whole: about 1,000 swaps or 2,000 partial unblocks.
pub const MAX_HISTORY_BYTES: usize = 128 << 10;

/// Maximum reseated places times seats in one update. It blocks the shard while it runs.
pub const MAX_RESEAT_WORK: usize = 50_000_000;

/// Maximum parties on a trip's waitlist, about 2.5 MB.
pub const MAX_WAITLIST_ENTRIES: usize = 10_000;

/// Maximum seats and leg counters that the searches for all entries of a waitlist may visit. It
/// shortens the waitlist of a large layout, because one command can make an offer to every entry.
/// It also limits the entries of fare classes times the legs of all waiting parties.
pub const MAX_WAITLIST_WORK: usize = 20_000_000;

/// Maximum bookings, blocks or waiting parties that one step of a restore brings back.
pub const MAX_RESTORE_BATCH: usize = 1000;

/// Maximum earlier commands whose ids a booking or block keeps across a restore.
pub(crate) const MAX_RESTORED_COMMANDS: usize = 4096;

/// A minute in milliseconds.
const MINUTE_MS: u64 = 60_000;

/// An hour in milliseconds.
const HOUR_MS: u64 = 60 * MINUTE_MS;

const _: () = {
    assert!(MIN_TTL_MS <= DEFAULT_TTL_MS && DEFAULT_TTL_MS <= DEFAULT_MAX_TTL_MS);
    assert!(DEFAULT_MAX_TTL_MS <= DEFAULT_HOLD_CAP_MS && DEFAULT_HOLD_CAP_MS <= MAX_TTL_MS);
    assert!(MIN_TTL_MS <= DEFAULT_PAYMENT_WINDOW_MS && DEFAULT_PAYMENT_WINDOW_MS <= MAX_TTL_MS);
    assert!(MAX_TTL_MS <= u32::MAX as u64, "a time to live is stored in 32 bits");
    assert!(MAX_TTL_MS <= REMEMBER_MS, "a hold is remembered for as long as it may have lived");
    assert!(MAX_LEGS <= u16::MAX as usize && MAX_ZONES <= u16::MAX as usize);
    assert!(MAX_SEATS_PER_HOLD as usize <= MAX_SEATS_PER_COMMAND);
    assert!(MAX_BEST_QUANTITY <= MAX_SEATS_PER_HOLD);
    assert!(MAX_SEATS.div_ceil(1) <= MAX_MASK_WORDS, "the largest layout fits a one-leg trip");
    assert!(MAX_SEATS as u64 * MAX_LEGS as u64 <= u32::MAX as u64);
};
