//! Records client calls for the linearizability check, which is independent of the log replay.

use std::collections::BTreeSet;

use actors::ids::{CommandId, HoldId, Timestamp, TripId};
use actors::seat_map::{
    Command, CommandBody, Grant, Lateness, Part, Refusal, Reply, SeatList, Seats, Span,
};
use proto::ids::SeatNo;

use super::Called;
use crate::invariant::Violation;
use crate::trips::TTL_DEFAULT_MS;
use crate::verify::call::{Call, Kind, Outcome};
use crate::verify::history::{Line, Seat};
use crate::verify::{self, Contradiction, History, RuleReport, Verdict};

/// Maximum history contradictions, and maximum invariant violations, kept for the report.
const MAX_KEPT: usize = 3;

/// A simulation's calls for numbered seats.
#[derive(Debug)]
pub(super) struct Journal {
    history: History,
    /// Recorded holds of numbered seats.
    holds: BTreeSet<HoldId>,
    /// The command of each call.
    commands: Vec<CommandId>,
    /// The first contradictions found.
    found: Vec<Contradiction>,
    /// Results of the history rules.
    rules: Vec<RuleReport>,
}

/// The start and end of a call in virtual time.
#[derive(Clone, Copy)]
pub(super) struct CallTimes {
    pub(super) invoked_us: u64,
    pub(super) completed_us: u64,
    /// The log time at completion.
    pub(super) log_time_ms: u64,
}

/// The history fields that depend on the kind of command.
struct CallFields {
    kind: Kind,
    hold: HoldId,
    seats: Vec<SeatNo>,
    legs: Option<(u16, u16)>,
    ttl_ms: u64,
    expires_at_ms: u64,
    reacquired: bool,
}

impl Default for Journal {
    fn default() -> Self {
        // The history is complete: there are no other clients.
        Self {
            history: History::new(true),
            holds: BTreeSet::new(),
            commands: Vec::new(),
            found: Vec::new(),
            rules: Vec::new(),
        }
    }
}

impl Journal {
    /// Records a call. `fresh` means that no other command uses its id.
    pub(super) fn add(
        &mut self,
        trip: &TripId,
        command: &Command,
        called: &Called,
        CallTimes { invoked_us, completed_us, log_time_ms }: CallTimes,
        fresh: bool,
    ) {
        let outcome = match called {
            Called::Decided(Ok(_)) => Outcome::Ok,
            Called::Decided(Err(_)) => Outcome::Refused,
            Called::Unavailable => Outcome::Failed,
            Called::Unknown => Outcome::Unknown,
        };
        let Some(fields) = self.fields_of(command, called, fresh) else { return };
        self.commands.push(command.id);
        let code = match called {
            Called::Decided(outcome) => outcome.as_ref().err().map_or("", Refusal::code),
            _ => "",
        };
        let line = Line {
            kind: fields.kind,
            outcome,
            trip: trip.as_str(),
            hold: &fields.hold.to_string(),
            seats: fields.seats.iter().map(|seat| Seat::Number(seat.get())).collect(),
            legs: fields.legs,
            invoked_us,
            completed_us,
            again: false,
            reacquired: fields.reacquired,
            code,
            shard: 0,
            ttl_ms: fields.ttl_ms,
            position: 0,
            fence: 0,
            expires_at_ms: fields.expires_at_ms,
            // Lets the checker tell whether the hold may have been evicted.
            at_ms: if code == Refusal::UnknownHold.code() { log_time_ms } else { 0 },
        };
        // Line 1 of a history file is the header.
        self.history.add(1 + self.commands.len() as u32, &line);
    }

    /// Records the deadline that an outage gave a hold.
    pub(super) fn postpone(&mut self, hold: HoldId, until: Timestamp) {
        self.history.postpone(&hold.to_string(), until.as_unix_ms());
    }

    /// Verifies the recorded history.
    pub(super) fn verify(&self) -> Verdict {
        verify::verify(&self.history)
    }

    /// Results of the history rules whose names are not also invariant names.
    pub(super) fn rules(&self, invariants: &[RuleReport]) -> Vec<RuleReport> {
        let is_new = |rule: &&RuleReport| invariants.iter().all(|known| known.rule != rule.rule);
        self.rules.iter().filter(is_new).cloned().collect()
    }

    /// Stores the rule results and the first contradictions.
    pub(super) fn keep(&mut self, verdict: &Verdict) {
        self.rules = verdict.rules.iter().filter(|rule| rule.checked > 0).cloned().collect();
        self.found = verdict.contradictions.iter().take(MAX_KEPT).cloned().collect();
    }

    /// History contradictions, followed by the calls related to the first violations.
    pub(super) fn contradictions(&self, violations: &[Violation]) -> Vec<Contradiction> {
        let mut found = self.found.clone();
        let mut commands = BTreeSet::new();
        // Several invariants often report the same command.
        let first = violations.iter().filter(|violation| commands.insert(violation.command));
        found.extend(first.filter_map(|violation| self.about(violation)).take(MAX_KEPT));
        found
    }

    /// The calls related to a violation, with one of their seats.
    fn about(&self, violation: &Violation) -> Option<Contradiction> {
        let history = &self.history;
        let command = violation.command?;
        let calls = || history.calls().iter();
        let own = calls().zip(&self.commands).filter(|(_, id)| **id == command);
        let own: Vec<&Call> = own.map(|(call, _)| call).collect();
        let hold = own.first()?.hold;
        let named = |call: &&Call| call.hold == hold && !history.seats(call).is_empty();
        let seat = history.seats(calls().find(named)?).first()?;
        Some(Contradiction {
            rule: violation.invariant,
            trip: history.trip(own.first()?.trip).to_owned(),
            seat: Some(history.seat(*seat)),
            leg: None,
            holds: vec![history.hold(hold).to_owned()],
            lines: own.iter().map(|call| call.line).collect(),
            text: violation.what.clone(),
        })
    }

    /// All calls.
    pub(super) fn into_history(self) -> History {
        self.history
    }

    /// Converts a call to history fields; `None` if it involves no numbered seat.
    fn fields_of(&mut self, command: &Command, called: &Called, fresh: bool) -> Option<CallFields> {
        let reply = match called {
            Called::Decided(Ok(reply)) => Some(reply),
            _ => None,
        };
        let is_no = matches!(called, Called::Decided(Err(_)) | Called::Unavailable);
        let about = |kind, hold| CallFields {
            kind,
            hold,
            seats: Vec::new(),
            legs: None,
            ttl_ms: 0,
            expires_at_ms: 0,
            reacquired: false,
        };
        let fields = match command.body.base() {
            // The different uses of a reused id are not tracked.
            _ if !fresh => about(Kind::Other, command.id.into()),
            CommandBody::Hold(hold) => {
                let seats = numbers(&hold.seats)?.to_vec();
                let legs = span(hold.legs);
                let ttl_ms = effective_ttl(hold.ttl_ms);
                let fields = about(Kind::Hold, command.id.into());
                let expires_at_ms = granted(reply).map_or(0, |grant| grant.expires_at.as_unix_ms());
                CallFields { seats, legs, ttl_ms, expires_at_ms, ..fields }
            }
            CommandBody::HoldBest(best) => match granted(reply) {
                Some(grant) => CallFields {
                    seats: grant.places.seats().to_vec(),
                    legs: Some((grant.legs.from(), grant.legs.to())),
                    ttl_ms: effective_ttl(best.ttl_ms),
                    expires_at_ms: grant.expires_at.as_unix_ms(),
                    ..about(Kind::Hold, grant.hold)
                },
                None if is_no => return None,
                // The seats it may have been granted are unknown.
                None => about(Kind::Other, command.id.into()),
            },
            CommandBody::Confirm(confirm) => {
                let reacquired =
                    matches!(reply, Some(Reply::Confirmed { late: Lateness::Reacquired, .. }));
                CallFields { reacquired, ..about(Kind::Confirm, confirm.hold) }
            }
            CommandBody::Release(release) => about(Kind::Release, release.hold),
            CommandBody::Extend(extend) => {
                let expires_at_ms = match reply {
                    Some(Reply::Extended { expires_at, .. }) => expires_at.as_unix_ms(),
                    _ => 0,
                };
                CallFields {
                    ttl_ms: effective_ttl(extend.ttl_ms),
                    expires_at_ms,
                    ..about(Kind::Extend, extend.hold)
                }
            }
            CommandBody::Cancel(cancel) if cancel.part == Part::All => {
                about(Kind::Cancel, cancel.hold)
            }
            CommandBody::BeginPayment(begin) => {
                CallFields { expires_at_ms: end(reply), ..about(Kind::Extend, begin.hold) }
            }
            CommandBody::Swap(swap) => about(Kind::Other, swap.hold),
            CommandBody::Open(_) | CommandBody::HoldQuantity(_) => return None,
            _ => about(Kind::Other, command.id.into()),
        };
        let first = match fields.kind {
            Kind::Hold => self.holds.insert(fields.hold),
            Kind::Other => true,
            _ => self.holds.contains(&fields.hold),
        };
        first.then_some(fields)
    }
}

fn granted(reply: Option<&Reply>) -> Option<&Grant> {
    match reply {
        Some(Reply::Held(grant)) => Some(grant),
        _ => None,
    }
}

/// The hold's new deadline in log time (Unix ms), or 0.
fn end(reply: Option<&Reply>) -> u64 {
    match reply {
        Some(Reply::Extended { expires_at, .. } | Reply::Paying { expires_at, .. }) => {
            expires_at.as_unix_ms()
        }
        _ => 0,
    }
}

fn numbers(seats: &Seats) -> Option<&SeatList> {
    match seats {
        Seats::Numbers(numbers) => Some(numbers),
        Seats::Names(_) => None,
    }
}

fn span(legs: Span) -> Option<(u16, u16)> {
    match legs {
        Span::Whole => None,
        Span::Legs(legs) => Some((legs.from(), legs.to())),
    }
}

/// The effective TTL; 0 selects the default.
fn effective_ttl(ttl_ms: u64) -> u64 {
    if ttl_ms == 0 { TTL_DEFAULT_MS } else { ttl_ms }
}
