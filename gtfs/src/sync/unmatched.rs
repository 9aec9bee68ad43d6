//! Decides the status of each trip on sale that has no certain departure.
//!
//! A cancelled trip never gets its places back, so a trip without a departure is cancelled only if
//! nothing else explains it. The first rule that applies decides:
//!
//! 1. Some departures could be it: it is ambiguous, or a conflict if it has another feed's tag.
//! 2. It is cancelled, belongs to another feed, or left before the feed's first day: it is ignored.
//! 3. The feed may have lost its rows: it is unreadable.
//! 4. Nothing shows that it came from this feed: it is unclaimed.
//! 5. The feed does not cover its day: it is uncovered.
//! 6. It has arrived: it is past, and stays as the record of who travelled.
//! 7. Otherwise it has vanished, and a sync cancels it.
//!
//! For example, `17@2030-06-03` has a booking of seat 1A, and the next feed lacks it. If that feed
//! begins on 4 June, the trip is uncovered until it departs. If the feed covers 3 June and is
//! undamaged, the trip has vanished. A sync lists 1A, and cancels the trip only with consent.
//! Until then the trip is off sale, as an ambiguous one is.

use super::changes::Step;
use super::ownership::Owner;
use super::{Importer, Mode, Outcome, Refusal, Status, difference, has_passed};

impl Importer<'_> {
    pub(super) async fn check_unmatched(&self, index: usize) -> Outcome {
        let trip = &self.survey.trips[index];
        let mut outcome = trip.outcome();
        for candidate in self.survey.candidates(index) {
            let start = difference::time(candidate.start.cast_unsigned() * 1000);
            outcome.details.push(format!("could be {}, which leaves at {start}", candidate.key));
            outcome.candidates.push(candidate.key.clone());
        }
        let day = self.import.feed_day(trip.day);
        // Publishers drop past days from their feeds.
        let is_history = self.import.feed.service_span().is_some_and(|(first, _)| day < first)
            && has_passed(trip.departure.start.saturating_mul(1000));
        let has_candidates = !outcome.candidates.is_empty();
        // Only an import with the same tag may change a trip.
        let has_other_tag = trip.tagged && trip.owner.is_foreign();
        if has_candidates && has_other_tag {
            outcome.status = Status::Conflict;
            outcome.refuse(Refusal::OtherFeed);
        } else if has_candidates {
            outcome.status = Status::Ambiguous;
            outcome.refuse(Refusal::Ambiguous);
            if self.import.mode != Mode::Open && !trip.owner.is_foreign() {
                let candidates = outcome.candidates.join(", ");
                let reason = format!("the timetable has changed, and it could be {candidates}");
                let result = self.close_unmatched(trip, reason, &mut outcome).await;
                return outcome.with_result(result);
            }
        } else if trip.cancelled || is_history || trip.owner.is_foreign() {
            outcome.status = Status::Ignored;
        } else if let Some(cause) = self.damage.of_missing(&trip.departure, day) {
            outcome.leave_unreadable(cause);
        } else if self.fragments.contains(&(trip.departure.route, trip.day)) {
            outcome.leave_unreadable("a new trip in stop_times.txt may be its cut-off rest");
        } else if trip.owner == Owner::Unknown {
            outcome.status = Status::Unclaimed;
        } else if !self.damage.covers(day) {
            outcome.status = Status::Uncovered;
        } else if trip.has_arrived {
            trip.leave_as_over(&mut outcome);
        } else if self.import.mode == Mode::Open {
            outcome.status = Status::Vanished;
        } else {
            return self.follow(trip, None, &[], Step::Whole).await;
        }
        outcome
    }
}
