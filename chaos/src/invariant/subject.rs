//! Event kinds, counted so that reports show how often each invariant was checked.

use super::Event;
use crate::verify::search::RULE as LINEARIZABLE;

/// A kind of checked event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// An entry that a replica applies.
    Entry,
    /// A command that the log decides.
    Decision,
    /// A reply received by a client, including duplicates.
    Answer,
    /// A call reported as not executed.
    Denial,
    /// A call included in the linearizability search.
    Call,
    /// A read that reaches a client.
    Read,
    /// An event of a trip's stream.
    Watched,
    /// A replica audit.
    Audit,
    /// A replica's final state of a trip.
    Trip,
    /// A sample of a replica's Raft state.
    Standing,
    /// A liveness condition.
    Goal,
}

impl Subject {
    /// Label for the count in reports.
    #[must_use]
    pub fn unit(self) -> &'static str {
        match self {
            Self::Entry => "applied entries",
            Self::Decision => "commands in the log",
            Self::Answer => "replies",
            Self::Denial => "calls reported as not executed",
            Self::Call => "calls for numbered seats",
            Self::Read => "reads",
            Self::Watched => "watch events",
            Self::Audit => "replica audits",
            Self::Trip => "final trip states",
            Self::Standing => "replica status samples",
            Self::Goal => "liveness conditions",
        }
    }

    /// The event's kind and the number of checks it represents.
    pub(super) fn of(event: &Event<'_>) -> (Self, u64) {
        let subject = match event {
            Event::Applied { .. } => Self::Entry,
            Event::Decided { .. } => Self::Decision,
            Event::Answered(_) => Self::Answer,
            Event::Denied { .. } => Self::Denial,
            Event::Explained(verdict) => {
                let search = verdict.rules.iter().find(|rule| rule.rule == LINEARIZABLE);
                return (Self::Call, search.map_or(0, |rule| rule.checked));
            }
            Event::Read { .. } => Self::Read,
            Event::Watched(_) => Self::Watched,
            Event::Audited { .. } => Self::Audit,
            Event::AtRest { .. } => Self::Trip,
            Event::Stands(_) => Self::Standing,
            Event::CameAbout | Event::Stuck(_) => Self::Goal,
        };
        (subject, 1)
    }
}
