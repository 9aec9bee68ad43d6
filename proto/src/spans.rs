//! Names of the tracing spans along a hold's path.
//!
//! Each stage emits a short TRACE span with a `hold` field, so filtering by hold id shows the
//! stages in order. See `docs/cluster/observability.md`.

/// The tracing target of these spans, for use in log filters.
pub const TARGET: &str = "seatgrid::line";

/// The SDK sends the hold. The span ends when the reply arrives.
pub const SDK_HOLD: &str = "sdk.hold";
/// The node has decoded the request.
pub const NODE_HOLD: &str = "node.hold";
/// The node has routed the hold to its shard.
pub const SHARD_ROUTE: &str = "shard.route";
/// The leader has checked committed state, and either replies directly or proposes the hold.
pub const TRIP_ADMIT: &str = "trip.admit";
/// The leader proposes the log entry containing the hold.
pub const LOG_PROPOSE: &str = "log.propose";
/// A replica applies the hold.
pub const SHARD_APPLY: &str = "shard.apply";
/// The seat map has granted or refused the hold.
pub const SEAT_MAP_HOLD: &str = "seat_map.hold";
/// The node sends the reply.
pub const NODE_REPLY: &str = "node.reply";

/// All span names, in the order a hold produces them.
pub const ALL: [&str; 8] = [
    SDK_HOLD,
    NODE_HOLD,
    SHARD_ROUTE,
    TRIP_ADMIT,
    LOG_PROPOSE,
    SHARD_APPLY,
    SEAT_MAP_HOLD,
    NODE_REPLY,
];
