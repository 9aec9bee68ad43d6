//! The cluster version that switches on each rule. Test one with [`ClusterVersion::has`].
//!
//! Never change a released value: old log entries must replay to the same outcomes. Only `apply`
//! and the readers of stored data test a gate. A new command or field needs none: it is refused
//! before the log until its version is active.

use super::version::ClusterVersion;

/// Outcomes are kept for a guaranteed time, on disk if necessary, and as long as their booking.
pub const IDEMPOTENCY_WINDOW: ClusterVersion = ClusterVersion::V3;
/// Most refusals of a command with a derived id are not recorded, so a retry runs again.
pub const RETRY_AFTER_REFUSAL: ClusterVersion = ClusterVersion::V3;
/// Different cancels or payments of one hold may derive the same id.
pub const DERIVED_ID_VARIANTS: ClusterVersion = ClusterVersion::V3;
/// A batch is decided at its own position, even if parts of it are replayed.
pub const BATCH_POSITION: ClusterVersion = ClusterVersion::V3;
/// Entries carry the outage time and the idempotency window, and snapshots the applied state.
pub const ENTRY_SETTINGS: ClusterVersion = ClusterVersion::V3;
/// Shards have a change feed and consumer groups.
pub const CHANGE_FEED: ClusterVersion = ClusterVersion::V3;
/// A hold records its version and its history.
pub const HOLD_HISTORY: ClusterVersion = ClusterVersion::V3;
/// Names match in any Unicode normal form.
pub const NORMALIZED_NAMES: ClusterVersion = ClusterVersion::V3;
/// Layouts have ranks. A best-available hold compares zones and keeps a split party close.
pub const RANKED_SEATING: ClusterVersion = ClusterVersion::V3;

/// The search work of a command and the records of a trip are limited.
pub const BOUNDED_APPLY: ClusterVersion = ClusterVersion::V4;
/// A change includes its owner's state or the trip's definition.
pub const SELF_CONTAINED_CHANGES: ClusterVersion = ClusterVersion::V4;
/// Stops have ids and expected times, by which an update matches and retimes them.
pub const STOP_DETAILS: ClusterVersion = ClusterVersion::V4;
/// An update has a plan id, matches renamed zones and needs consent for losses.
pub const UPDATE_PLANS: ClusterVersion = ClusterVersion::V4;
/// Reseating considers payments, companions, attributes and the identity of seats.
pub const RESEAT_BY_NEEDS: ClusterVersion = ClusterVersion::V4;
/// Command ids outlive their deleted trip.
pub const RETIRED_IDS: ClusterVersion = ClusterVersion::V4;

/// Owners keep seats that a new layout renames or puts in another zone.
pub const SEAT_IDENTITY: ClusterVersion = ClusterVersion::V5;
/// An update keeps units whole and reports their changes.
pub const RESEAT_UNITS: ClusterVersion = ClusterVersion::V5;
/// An update reseats the segments of a split booking together.
pub const RESEAT_SPLITS: ClusterVersion = ClusterVersion::V5;
/// The first and last stop of a new route stand in for those of the old one.
pub const ROUTE_ENDS: ClusterVersion = ClusterVersion::V5;
/// An update needs consent to lose class limits, and its plan id covers them.
pub const CLASS_CONSENT: ClusterVersion = ClusterVersion::V5;
/// A plan id covers the legs of each move.
pub const PLAN_LEGS: ClusterVersion = ClusterVersion::V5;
/// The seats of an unranked hall are ranked by its stage.
pub const STAGE_RANKS: ClusterVersion = ClusterVersion::V5;
/// The gap rule judges the whole party of a swap, and a swap can override the rules.
pub const SWAP_RULES: ClusterVersion = ClusterVersion::V5;

/// A command can require a names id, and a trip keeps each definition that had another one.
pub const NAMES_ID: ClusterVersion = ClusterVersion::V6;
/// An update finds seats by their section, row and number, whatever their names.
pub const SEATS_BY_LABEL: ClusterVersion = ClusterVersion::V6;
/// In an edited hall, an update replaces only the seats that are gone.
pub const KEEP_REMAINING_SEATS: ClusterVersion = ClusterVersion::V6;
/// One trip can be restored from a backup.
pub const TRIP_RESTORE: ClusterVersion = ClusterVersion::V6;

/// A shard's snapshot record lists the log positions that restores have lost.
pub const LOST_POSITIONS: ClusterVersion = ClusterVersion::V7;
/// A trip knows the last stop that it has left. Sales, updates and cancellations respect it.
pub const TRIP_PROGRESS: ClusterVersion = ClusterVersion::V7;
/// Of several rides between two named stops, a hold gets the only one that can be booked.
pub const BOOKABLE_RIDE: ClusterVersion = ClusterVersion::V7;

/// A command can name the file that its layout was read from, by which a retry is recognised.
pub const LAYOUT_FILES: ClusterVersion = ClusterVersion::V8;
/// A booking can be loaded with its places, without a hold.
pub const LOADED_BOOKINGS: ClusterVersion = ClusterVersion::V8;
/// An entry says whether the cluster is closed, and no waitlist gets an offer while it is.
pub const CLOSED_CLUSTER: ClusterVersion = ClusterVersion::V8;
/// An update can change only some sale rules, and resets none that its caller has left out.
pub const RULE_SCOPES: ClusterVersion = ClusterVersion::V8;
/// Once a stop index has passed to another stop, legs need a names id or named stops.
pub const GUARDED_LEGS: ClusterVersion = ClusterVersion::V8;
/// A ride that is over is not sold.
pub const RIDES_OVER: ClusterVersion = ClusterVersion::V8;
/// A booking that does not fit keeps its ride, and gets the places that exist or appear.
pub const DISPLACEMENT: ClusterVersion = ClusterVersion::V8;
/// A command can require the revision of its booking.
pub const BOOKING_REVISIONS: ClusterVersion = ClusterVersion::V8;
/// An update can patch single stops. Expected times stay in order, and a stop that was left stays
/// left while the trip is under way.
pub const STOP_PATCHES: ClusterVersion = ClusterVersion::V8;
/// Cancelling a trip whose times have passed must say whether it ran.
pub const CANCEL_AFTER_ARRIVAL: ClusterVersion = ClusterVersion::V8;
/// A bundle can replace bookings, and a sale can be paused while passengers are rebooked.
pub const EXCHANGES: ClusterVersion = ClusterVersion::V8;
/// A swap can keep some of its seats, and the swaps of a batch can take each other's.
pub const NET_SWAPS: ClusterVersion = ClusterVersion::V8;
/// A trip or some of its rides can be kept off sale for a stated reason.
pub const SUSPENSIONS: ClusterVersion = ClusterVersion::V8;
/// A best-available hold falls back on the restricted seats to which its party is entitled.
pub const ENTITLED_SEATING: ClusterVersion = ClusterVersion::V8;
/// A party in one compartment or at one table sits together.
pub const COMPARTMENTS: ClusterVersion = ClusterVersion::V8;
/// A trip that the leader cannot read is deleted without being read.
pub const DISCARDS: ClusterVersion = ClusterVersion::V8;
/// An entry names only a recently used layout by its digest, so replicas can remove the others.
pub const DIGEST_LEASES: ClusterVersion = ClusterVersion::V8;
/// An update keeps the level of a berth where it can, and moves or lists the booking otherwise.
pub const BERTH_LEVELS: ClusterVersion = ClusterVersion::V8;
