//! A session read includes the command at its position. It fails if, and only if, a restore has
//! lost that command. A replica that is within a staleness has the commands that are older.

use std::collections::BTreeSet;

use actors::ids::{LogPosition, TripId};

use super::{Invariant, Observation, SessionAnswer, Subject};

#[derive(Default)]
pub(super) struct SessionReads {
    lost: BTreeSet<(TripId, LogPosition)>,
}

impl Invariant for SessionReads {
    fn name(&self) -> &'static str {
        "session_reads"
    }

    fn demands(&self) -> &'static str {
        "a session read includes the command at its position, or fails if that was lost"
    }

    fn subject(&self) -> Subject {
        Subject::Read
    }

    fn unit(&self) -> &'static str {
        Observation::SESSION_READS
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        if let Observation::CommandLost { trip, position } = *observation {
            self.lost.insert((trip.clone(), position));
        }
        let Observation::SessionRead { node, trip, position, answer } = *observation else {
            return Ok(());
        };
        let is_lost = self.lost.contains(&(trip.clone(), position));
        let what = match (answer, is_lost) {
            (SessionAnswer::Includes, false) | (SessionAnswer::Lost, true) => return Ok(()),
            (SessionAnswer::TooStale, true) => return Ok(()),
            (SessionAnswer::TooStale, false) => "found the replica staler than it claims to be",
            (SessionAnswer::Lacks, false) => "lacks that command",
            (SessionAnswer::Lost, false) => "failed, although that command has survived",
            (_, true) => "was answered, although that command was lost",
        };
        Err(format!("node {node}, trip {trip}: a read after {position} {what}"))
    }
}
