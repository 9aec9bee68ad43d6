//! Protocol limits enforced by both clients and nodes.

/// Largest message that a node accepts from a client, in bytes. A layout of about 60,000 seats
/// fits; larger ones are streamed.
pub const MAX_REQUEST_BYTES: usize = 4 << 20;

/// Largest request of `RestoreTrip`, in bytes. A step can carry the largest layout.
pub const MAX_RESTORE_STEP_BYTES: usize = 16 << 20;

/// Largest message that a client accepts from a node, in bytes: the seat map of the largest trip.
pub const MAX_RESPONSE_BYTES: usize = 32 << 20;

/// Largest message between nodes, in bytes: a run of log entries or snapshot records.
pub const MAX_PEER_MESSAGE_BYTES: usize = 64 << 20;

/// Largest snapshot record that is sent in one message, beside up to 2 MiB of smaller ones. A trip
/// with a million bookings can exceed it, and is then sent in fragments.
pub const MAX_WHOLE_RECORD_BYTES: usize = MAX_PEER_MESSAGE_BYTES - (4 << 20);

/// Size of those fragments, in bytes.
pub const RECORD_FRAGMENT_BYTES: usize = 1 << 20;

/// Maximum decoded size of all repeated fields in one message.
///
/// A factor of eight covers realistic requests: a one-letter seat name takes 3 bytes encoded and 24
/// decoded, whereas an empty command takes 2 and up to 400. Vectors start with capacity 4 and
/// double, so decoding allocates at most about four times this limit.
pub const MAX_DECODED_LIST_BYTES: usize = 8 * MAX_REQUEST_BYTES;

/// Maximum in-flight commands per pipeline stream. Further commands fail with `OVERLOADED`.
pub const PIPELINE_WINDOW: usize = 8_192;

/// Maximum items in one `Enquire` call.
pub const MAX_ENQUIRY_ITEMS: usize = 256;

/// Maximum items of the enquiries that are in flight on one pipeline stream.
pub const PIPELINE_ENQUIRY_ITEMS: usize = 16_384;

/// Maximum commands in an atomic batch.
pub const MAX_BATCH_COMMANDS: usize = 64;

/// Maximum trips in a bundle or season.
pub const MAX_BUNDLE_TRIPS: usize = 64;

/// Maximum bookings that one exchange replaces. Each of its new bookings lists them all.
pub const MAX_REPLACED_BOOKINGS: usize = 16;

/// Maximum trips per page of `ListTrips`.
pub const MAX_PAGE_SIZE: u32 = 1_000;

/// Maximum seats per page of `GetTrip`. A seat takes under 150 bytes, so a page fits in 4 MiB.
pub const MAX_SEAT_PAGE_SIZE: u32 = 20_000;

/// HTTP/2 stream window, large enough that a pipeline does not stall on window updates.
pub const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// HTTP/2 window of one connection, in bytes.
pub const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// Maximum HTTP/2 frame size. Each frame is a separate write, and the 16 KiB default would split a
/// message of 1,000 commands into four.
pub const FRAME_BYTES: u32 = 1 << 20;

/// The bookings in one `LoadBookings` request.
pub const MAX_LOADED_BOOKINGS: usize = 1_000;

/// Starts the names of the consumer groups in which shops keep a counter. These read no changes, so
/// they have no lag.
#[doc(hidden)]
pub const SHOP_GROUP_PREFIX: &str = "_shop.";
