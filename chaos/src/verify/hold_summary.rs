//! Summarises all calls on each hold.

use super::call::{Call, Kind, Legs, Outcome};
use super::history::History;

/// Summary of the calls on one hold.
#[derive(Clone, Debug, Default)]
pub struct HoldSummary {
    /// Its calls to hold.
    pub hold: Request,
    /// Its calls to confirm.
    pub confirm: Request,
    /// Its calls to release.
    pub release: Request,
    /// Its calls to cancel.
    pub cancel: Request,
    /// Index of the first call that lists its seats.
    pub named: Option<u32>,
    /// Send time of the first `other` call that may have taken effect.
    pub other_us: Option<u64>,
    /// Send time of the first extension whose resulting deadline is unknown.
    pub maybe_extended_us: Option<u64>,
    /// Indexes of acknowledged extensions.
    pub extensions: Vec<u32>,
}

/// All attempts of one request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Request {
    /// Send time of the first attempt, in microseconds.
    pub asked_us: Option<u64>,
    /// Send time of the first attempt that may have taken effect, in microseconds.
    pub maybe_us: Option<u64>,
    /// Index of the first acknowledged attempt.
    pub ok: Option<u32>,
    /// Whether an answer was lost.
    pub unknown: bool,
}

impl Request {
    fn take(&mut self, place: u32, call: &Call, calls: &[Call]) {
        let earlier =
            |known: Option<u64>| Some(known.map_or(call.invoked_us, |us| us.min(call.invoked_us)));
        self.asked_us = earlier(self.asked_us);
        if call.may_have_happened() {
            self.maybe_us = earlier(self.maybe_us);
        }
        self.unknown |= call.outcome == Outcome::Unknown;
        let first = |ok: u32| calls[ok as usize].completed_us <= call.completed_us;
        if call.outcome == Outcome::Ok && !self.ok.is_some_and(first) {
            self.ok = Some(place);
        }
    }

    /// The first acknowledgement.
    #[must_use]
    pub fn acknowledged<'a>(&self, history: &'a History) -> Option<&'a Call> {
        self.ok.map(|place| &history.calls()[place as usize])
    }

    /// Whether it may have happened.
    #[must_use]
    pub fn may_have_happened(&self) -> bool {
        self.maybe_us.is_some()
    }
}

/// Summaries of all holds, by hold index.
#[must_use]
pub fn summaries(history: &History) -> Vec<HoldSummary> {
    let mut summaries = vec![HoldSummary::default(); history.hold_count()];
    let calls = history.calls();
    for (place, call) in (0..).zip(calls) {
        let summary = &mut summaries[call.hold as usize];
        if summary.named.is_none() && !history.seats(call).is_empty() {
            summary.named = Some(place);
        }
        match call.kind {
            Kind::Hold => summary.hold.take(place, call, calls),
            Kind::Confirm => summary.confirm.take(place, call, calls),
            Kind::Release => summary.release.take(place, call, calls),
            Kind::Cancel => summary.cancel.take(place, call, calls),
            Kind::Extend if call.outcome == Outcome::Ok && call.expires_at_ms.is_some() => {
                summary.extensions.push(place);
            }
            Kind::Extend if call.may_have_happened() => {
                let first = summary.maybe_extended_us.unwrap_or(u64::MAX).min(call.invoked_us);
                summary.maybe_extended_us = Some(first);
            }
            Kind::Other if call.may_have_happened() => {
                let first = summary.other_us.unwrap_or(u64::MAX).min(call.invoked_us);
                summary.other_us = Some(first);
            }
            Kind::Extend | Kind::Other => {}
        }
    }
    summaries
}

impl HoldSummary {
    /// The call that defines its seats: the grant, or else the first that lists them.
    #[must_use]
    pub fn described_by<'a>(&self, history: &'a History) -> Option<&'a Call> {
        let named = || self.named.map(|place| &history.calls()[place as usize]);
        self.hold.acknowledged(history).or_else(named)
    }

    /// Whether the hold certainly existed, because some operation on it was acknowledged.
    #[must_use]
    pub fn existed(&self) -> bool {
        [self.hold, self.confirm, self.release, self.cancel].iter().any(|r| r.ok.is_some())
            || !self.extensions.is_empty()
    }

    /// The confirm, if it succeeded before expiry.
    #[must_use]
    pub fn booked<'a>(&self, history: &'a History) -> Option<&'a Call> {
        self.confirm.acknowledged(history).filter(|call| !call.reacquired)
    }

    /// The confirm, if it reacquired the seats after expiry.
    #[must_use]
    pub fn reacquired<'a>(&self, history: &'a History) -> Option<&'a Call> {
        self.confirm.acknowledged(history).filter(|call| call.reacquired)
    }

    /// Position of the grant, from the fence of the hold or its confirm.
    #[must_use]
    pub fn granted_at(&self, history: &History) -> Option<u64> {
        let held = self.hold.acknowledged(history).and_then(|call| call.fence);
        held.or_else(|| self.booked(history)?.fence).map(std::num::NonZeroU64::get)
    }

    /// Upper bound on the time of the grant, in microseconds.
    #[must_use]
    pub fn granted_by_us(&self, history: &History) -> Option<u64> {
        let requests = [self.hold, self.confirm, self.release, self.cancel];
        let answers = requests.iter().filter_map(|request| request.acknowledged(history));
        let extended = self.extensions.iter().map(|&place| &history.calls()[place as usize]);
        answers.chain(extended).map(|call| call.completed_us).min()
    }

    /// Upper bound on the deadline in log time (Unix ms); `None` if unknown or possibly extended.
    #[must_use]
    pub fn ends_at_most_ms(&self, history: &History) -> Option<u64> {
        if self.other_us.is_some() || self.maybe_extended_us.is_some() {
            return None;
        }
        let grant = self.hold.acknowledged(history)?;
        let postponed = Some(history.postponed_to_ms(grant.hold)).filter(|&ms| ms < u64::MAX)?;
        let held = grant.expires_at_ms?.get().max(postponed);
        let extended = self.extensions.iter().filter_map(|&place| {
            history.calls()[place as usize].expires_at_ms.map(std::num::NonZeroU64::get)
        });
        Some(extended.fold(held, u64::max))
    }

    /// Lower bound on the deadline at `position`, in log time (Unix ms).
    #[must_use]
    pub fn ends_at_least_ms(&self, history: &History, position: u64) -> Option<u64> {
        let held = self.hold.acknowledged(history)?.expires_at_ms?.get();
        let extended = self.extensions.iter().filter_map(|&place| {
            let call = &history.calls()[place as usize];
            call.position.filter(|at| at.get() <= position)?;
            call.expires_at_ms.map(std::num::NonZeroU64::get)
        });
        Some(extended.fold(held, u64::max))
    }

    /// Its legs.
    #[must_use]
    pub fn legs(&self, history: &History) -> Legs {
        self.described_by(history).map_or(Legs::ALL, |call| call.legs)
    }
}
