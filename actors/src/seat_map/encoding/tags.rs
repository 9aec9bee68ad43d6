//! The tags of stored values. Logs and snapshots contain them, so never change or reuse one.

use crate::seat_map::model::Class;

/// A class is stored as its discriminant, which indexes this list.
pub(super) const CLASSES: [Class; 4] = [Class::Held, Class::Paying, Class::Sold, Class::Blocked];

/// The body of a command in the log.
pub(super) mod command {
    pub(crate) const OPEN: u8 = 1;
    pub(crate) const HOLD: u8 = 2;
    pub(crate) const HOLD_BEST: u8 = 3;
    pub(crate) const HOLD_QUANTITY: u8 = 4;
    pub(crate) const EXTEND: u8 = 5;
    pub(crate) const BEGIN_PAYMENT: u8 = 6;
    pub(crate) const CONFIRM: u8 = 7;
    pub(crate) const RELEASE: u8 = 8;
    pub(crate) const CANCEL: u8 = 9;
    pub(crate) const SWAP: u8 = 10;
    pub(crate) const BLOCK: u8 = 11;
    pub(crate) const UNBLOCK: u8 = 12;
    pub(crate) const FREEZE: u8 = 13;
    pub(crate) const THAW: u8 = 14;
    pub(crate) const CLOSE_SALES: u8 = 15;
    pub(crate) const EXPIRE: u8 = 16;
    pub(crate) const BATCH: u8 = 17;
    pub(crate) const EXPIRE_NOW: u8 = 18;
    pub(crate) const FORGET: u8 = 19;
    /// Read but no longer written.
    pub(crate) const FIXED_WIDTH_HOLD: u8 = 20;
    /// Options, which may precede a command body.
    pub(crate) const WITH_OPTIONS: u8 = 21;
    pub(crate) const MANAGE: u8 = 22;
    /// Conditions, which may precede the options.
    pub(crate) const WITH_CONDITIONS: u8 = 23;
}

/// The kind of a management command.
pub(super) mod manage {
    pub(crate) const OPEN: u8 = 1;
    pub(crate) const UPDATE: u8 = 2;
    pub(crate) const CANCEL_TRIP: u8 = 3;
    pub(crate) const DELETE: u8 = 4;
    pub(crate) const ARCHIVE_IF_DUE: u8 = 5;
    pub(crate) const SET_CHANNEL: u8 = 6;
    pub(crate) const TRANSFER: u8 = 7;
    pub(crate) const JOIN_WAITLIST: u8 = 8;
    pub(crate) const LEAVE_WAITLIST: u8 = 9;
    pub(crate) const OPEN_DETAILED: u8 = 10;
    pub(crate) const CANCEL_TRIP_IF: u8 = 11;
    pub(crate) const SET_CLASS: u8 = 12;
    pub(crate) const BUNDLE: u8 = 13;
    pub(crate) const SET_CLASSES: u8 = 20;
    pub(crate) const RESTORE: u8 = 21;
    pub(crate) const CANCEL_NOT_DEPARTED: u8 = 22;
    pub(crate) const OPEN_FROM_FILE: u8 = 23;
    pub(crate) const LOAD: u8 = 24;
    pub(crate) const CANCEL_TRIP_WITH: u8 = 25;
    pub(crate) const PAUSE_SALES: u8 = 26;
}

/// The action of a step of a restore.
pub(super) mod restore {
    pub(crate) const OPEN: u8 = 1;
    pub(crate) const BEGIN: u8 = 2;
    pub(crate) const REARRANGE: u8 = 3;
    pub(crate) const RETURN: u8 = 4;
    pub(crate) const REJOIN: u8 = 5;
    pub(crate) const FINISH: u8 = 6;
    pub(crate) const REARRANGE_WITH_MAPPING: u8 = 7;
    pub(crate) const REARRANGE_WITH_RIDES: u8 = 8;
}

/// The action of a bundle step.
pub(super) mod bundle_step {
    pub(crate) const PIN: u32 = 1;
    pub(crate) const PIN_REFUSING: u32 = 2;
    pub(crate) const PIN_REACQUIRING: u32 = 3;
    pub(crate) const COMMIT: u32 = 4;
    pub(crate) const CONFIRM: u32 = 5;
    pub(crate) const ABORT: u32 = 6;
    pub(crate) const ABORT_OF_CONFIRM: u32 = 7;
    pub(crate) const LINK: u32 = 8;
    pub(crate) const BEGIN: u32 = 9;
    pub(crate) const END: u32 = 10;
    pub(crate) const SUSPEND: u32 = 11;
    pub(crate) const JOIN: u32 = 12;
}

/// The places of a block, a record or a grant.
pub(super) mod stock {
    pub(crate) const SEATS: u8 = 0;
    pub(crate) const QUANTITY: u8 = 1;
}

/// How a command names seats or a zone.
pub(super) mod naming {
    pub(crate) const BY_NUMBER: u8 = 0;
    pub(crate) const BY_NAME: u8 = 1;
}

/// The legs that a command asks for.
pub(super) mod span {
    pub(crate) const WHOLE: u8 = 0;
    pub(crate) const LEGS: u8 = 1;
}

/// What a cancel or an unblock frees.
pub(super) mod part {
    pub(crate) const ALL: u8 = 0;
    pub(crate) const SEATS: u8 = 1;
    pub(crate) const QUANTITY: u8 = 2;
}

/// A late policy.
pub(super) mod late {
    /// A confirm that leaves it to the trip's rules.
    pub(crate) const OF_TRIP: u8 = 0;
    pub(crate) const REFUSE: u8 = 1;
    pub(crate) const REACQUIRE: u8 = 2;
}

/// How a trip definition stores its layout.
pub(super) mod layout {
    pub(crate) const BY_DIGEST: u8 = 0;
    pub(crate) const INLINE: u8 = 1;
}

/// The protobuf fields of `HoldOptions`.
pub(super) mod option {
    pub(crate) const REFERENCE: u64 = 1;
    pub(crate) const CHANNEL: u64 = 2;
    pub(crate) const ENTITLEMENTS: u64 = 3;
    pub(crate) const AFTER_DEPARTURE: u64 = 4;
    pub(crate) const FARE_CLASS: u64 = 5;
    pub(crate) const CHEAPEST_CLASS: u64 = 6;
    pub(crate) const OVERRIDE_RULES: u64 = 7;
    pub(crate) const SPLIT_SEATS: u64 = 8;
    pub(crate) const BUNDLE: u64 = 9;
    pub(crate) const SPLIT: u64 = 10;
    pub(crate) const AFTER_CLOSE: u64 = 11;
    pub(crate) const OVERRIDE_BUYER_LIMIT: u64 = 12;
    pub(crate) const RIDE: u64 = 13;
    pub(crate) const EXCHANGE: u64 = 14;
}

/// Whether a command succeeded.
pub(super) mod outcome {
    pub(crate) const REPLY: u8 = 0;
    pub(crate) const REFUSAL: u8 = 1;
}

/// The variants of `Reply`.
pub(super) mod reply {
    pub(crate) const OPENED: u8 = 1;
    pub(crate) const HELD: u8 = 2;
    pub(crate) const EXTENDED: u8 = 3;
    pub(crate) const PAYING: u8 = 4;
    pub(crate) const CONFIRMED: u8 = 5;
    pub(crate) const REACQUIRED: u8 = 6;
    pub(crate) const RELEASED: u8 = 7;
    pub(crate) const CANCELLED: u8 = 8;
    pub(crate) const SWAPPED: u8 = 9;
    pub(crate) const BLOCKED: u8 = 10;
    pub(crate) const UNBLOCKED: u8 = 11;
    pub(crate) const FROZEN: u8 = 12;
    pub(crate) const THAWED: u8 = 13;
    pub(crate) const SALES_CLOSED: u8 = 14;
    pub(crate) const EXPIRED: u8 = 15;
    pub(crate) const BATCH: u8 = 16;
    pub(crate) const MANAGED: u8 = 17;
}

/// The variants of `Refusal`.
pub(super) mod refusal {
    pub(crate) const ID_REUSED: u8 = 1;
    pub(crate) const BATCH_INVALID: u8 = 2;
    pub(crate) const IN_BATCH: u8 = 3;
    pub(crate) const TRIP_EXISTS: u8 = 4;
    pub(crate) const UNKNOWN_SEAT_NUMBER: u8 = 5;
    pub(crate) const UNKNOWN_SEAT_NAME: u8 = 6;
    pub(crate) const UNKNOWN_ZONE: u8 = 7;
    pub(crate) const WRONG_ZONE: u8 = 8;
    pub(crate) const DUPLICATE_SEAT: u8 = 9;
    pub(crate) const INVALID_QUANTITY: u8 = 10;
    pub(crate) const INVALID_LEGS: u8 = 11;
    pub(crate) const NO_BOARDING: u8 = 12;
    pub(crate) const NO_ALIGHTING: u8 = 13;
    pub(crate) const INVALID_TTL: u8 = 14;
    pub(crate) const SALE_CLOSED: u8 = 15;
    pub(crate) const SALE_NOT_OPEN: u8 = 16;
    pub(crate) const TRIP_FROZEN: u8 = 17;
    pub(crate) const MAX_PER_HOLD_EXCEEDED: u8 = 18;
    pub(crate) const BUYER_REQUIRED: u8 = 19;
    pub(crate) const MAX_PER_BUYER_EXCEEDED: u8 = 20;
    pub(crate) const UNKNOWN_HOLD: u8 = 21;
    pub(crate) const UNKNOWN_BLOCK: u8 = 22;
    pub(crate) const HOLD_CONFIRMED: u8 = 23;
    pub(crate) const HOLD_RELEASED: u8 = 24;
    pub(crate) const HOLD_CANCELLED: u8 = 25;
    pub(crate) const HOLD_FENCED: u8 = 26;
    pub(crate) const HOLD_EXPIRED: u8 = 27;
    pub(crate) const HOLD_LOST: u8 = 28;
    pub(crate) const HOLD_NOT_CONFIRMED: u8 = 29;
    pub(crate) const NOT_IN_HOLD: u8 = 30;
    pub(crate) const HOLD_CAP_REACHED: u8 = 31;
    pub(crate) const SEATS_TAKEN: u8 = 32;
    pub(crate) const INSUFFICIENT_STOCK: u8 = 33;
    pub(crate) const NOT_ADJACENT: u8 = 34;
    pub(crate) const REJECTED: u8 = 35;
}

/// The variants of `BatchFault`.
pub(super) mod batch_fault {
    pub(crate) const SIZE: u64 = 0;
    pub(crate) const NOT_ALLOWED: u64 = 1;
    pub(crate) const DUPLICATE_ID: u64 = 2;
}

/// The kind of an idempotency entry.
pub(super) mod entry {
    pub(crate) const RECORD: u8 = 0;
    pub(crate) const COMMAND: u8 = 1;
}

/// The variants of `StoredOutcome`.
pub(super) mod answer {
    pub(crate) const EXTENDED: u8 = 1;
    pub(crate) const PAYING: u8 = 2;
    pub(crate) const CONFIRMED: u8 = 3;
    pub(crate) const REACQUIRED: u8 = 4;
    pub(crate) const RELEASED: u8 = 5;
    pub(crate) const CANCELLED: u8 = 6;
    pub(crate) const UNBLOCKED: u8 = 7;
    pub(crate) const FROZEN: u8 = 8;
    pub(crate) const THAWED: u8 = 9;
    pub(crate) const SALES_CLOSED: u8 = 10;
    pub(crate) const OTHER: u8 = 11;
}

/// The state of a record.
pub(super) mod hold_state {
    pub(crate) const HELD: u8 = 1;
    pub(crate) const PAYING: u8 = 2;
    pub(crate) const SOLD: u8 = 3;
    pub(crate) const BLOCKED: u8 = 4;
    pub(crate) const EXPIRED: u8 = 5;
    pub(crate) const RELEASED: u8 = 6;
    pub(crate) const CANCELLED: u8 = 7;
    pub(crate) const UNBLOCKED: u8 = 8;
}

/// An item of a record's history.
pub(super) mod history {
    pub(crate) const STEP: u8 = 0;
    pub(crate) const BUYER_REPLACED: u8 = 1;
    pub(crate) const OUTCOME: u8 = 2;
}

/// The protobuf fields of `StoredChange` that are written without prost.
pub(super) mod change {
    pub(crate) const TRIP: u64 = 1;
    pub(crate) const VERSION: u64 = 2;
    pub(crate) const POSITION: u64 = 3;
    pub(crate) const AT_MS: u64 = 4;
    pub(crate) const KIND: u64 = 5;
    pub(crate) const HOLD: u64 = 6;
    pub(crate) const BUYER: u64 = 7;
    pub(crate) const FROM: u64 = 8;
    pub(crate) const TO: u64 = 9;
    pub(crate) const NUMBERS: u64 = 10;
    pub(crate) const NAMES: u64 = 11;
    pub(crate) const QUANTITY: u64 = 12;
    pub(crate) const BEFORE: u64 = 13;
    pub(crate) const OPTIONS: u64 = 14;
    pub(crate) const OWNER: u64 = 16;
}

/// The protobuf fields of `StoredOwner`.
pub(super) mod owner {
    pub(crate) const CLASS: u64 = 1;
    pub(crate) const FENCE_AGE: u64 = 2;
    pub(crate) const EXPIRES_IN_MS: u64 = 3;
    pub(crate) const PREVIOUS_BUYER: u64 = 4;
    pub(crate) const NOTE: u64 = 5;
}

/// The first word of a command's fingerprint. Some differ from the command's tag in the log.
pub(super) mod hashed {
    pub(crate) const OPEN: u64 = 1;
    pub(crate) const HOLD: u64 = 2;
    pub(crate) const HOLD_BEST: u64 = 3;
    pub(crate) const HOLD_QUANTITY: u64 = 4;
    pub(crate) const EXTEND: u64 = 5;
    pub(crate) const BEGIN_PAYMENT: u64 = 6;
    pub(crate) const CONFIRM: u64 = 7;
    pub(crate) const RELEASE: u64 = 8;
    pub(crate) const CANCEL: u64 = 9;
    pub(crate) const SWAP: u64 = 10;
    pub(crate) const BLOCK: u64 = 11;
    pub(crate) const UNBLOCK: u64 = 12;
    pub(crate) const FREEZE: u64 = 13;
    pub(crate) const THAW: u64 = 14;
    pub(crate) const CLOSE_SALES: u64 = 15;
    pub(crate) const EXPIRE: u64 = 16;
    pub(crate) const BATCH: u64 = 17;
    pub(crate) const IN_BATCH: u64 = 18;
    pub(crate) const EXPIRE_NOW: u64 = 19;
    pub(crate) const FORGET: u64 = 20;
    pub(crate) const OPTIONS: u64 = 21;
    pub(crate) const MANAGE: u64 = 22;
}

/// The first word of a `Part` in a fingerprint.
pub(super) mod hashed_part {
    pub(crate) const ALL: u64 = 1;
    pub(crate) const SEATS: u64 = 2;
    pub(crate) const QUANTITY: u64 = 3;
}
