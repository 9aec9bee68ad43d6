//! What a client knows once its call has ended.

use actors::seat_map::Outcome;

/// The outcome of a call.
#[derive(Clone, Debug)]
pub enum Called {
    /// The seat map decided.
    Decided(Outcome),
    /// The call may or may not have executed.
    Unknown,
    /// The call was not executed.
    Unavailable,
}
