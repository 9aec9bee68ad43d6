//! Moves the `if_revision` of a request into the conditions of its command.

use std::mem::take;

use actors::seat_map::Command;
use proto::pb::{Problem, pipeline_command::Command as Wire};

use super::request::invalid_option;

/// Removes the revision that a request requires. 0 if it requires none.
pub(super) fn take_from(wire: &mut Wire) -> u64 {
    match wire {
        Wire::Extend(r) => take(&mut r.if_revision),
        Wire::BeginPayment(r) => take(&mut r.if_revision),
        Wire::Confirm(r) => take(&mut r.if_revision),
        Wire::Release(r) => take(&mut r.if_revision),
        Wire::Cancel(r) => take(&mut r.if_revision),
        Wire::Swap(r) => take(&mut r.if_revision),
        _ => 0,
    }
}

/// The command keeps its id, so that a derived one is the same with and without a revision.
pub(super) fn require(command: Command, revision: u64) -> Result<Command, Problem> {
    if revision == 0 {
        return Ok(command);
    }
    Ok(Command { body: command.body.if_revision(revision).map_err(invalid_option)?, ..command })
}
