//! The progress of bundle parts, which only their steps may change.

use proto::ids::HoldId;
use seatgrid_actors::seat_map::*;

use super::scene::Scene;
use super::world::{World, code};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Stage {
    Open,
    Pinned,
    Committed,
    Confirmed,
    Aborted,
}

impl World {
    pub(crate) fn is_pinned(&self, id: HoldId) -> bool {
        matches!(self.parts.get(&id), Some(Stage::Pinned | Stage::Committed))
    }

    pub(crate) fn judge_step(&mut self, body: &CommandBody, outcome: &Outcome, before: &Scene) {
        use BundleAction::{Abort, Begin, Commit, Confirm, End, Pin};
        if code(outcome) == "PINNED" {
            assert!(self.parts.keys().any(|&id| self.is_pinned(id)));
            let is_update = matches!(body.manage(), Some(Manage::Update(_)));
            self.note(
                if is_update { "part: update refused" } else { "part: command refused" },
                true,
            );
        }
        let Some(Manage::Bundle(step)) = body.manage() else { return };
        let Some(&stage) = self.parts.get(&step.bundle) else {
            return assert_eq!(code(outcome), "UNKNOWN_HOLD");
        };
        let is_live = before.records.contains_key(&step.bundle);
        let (expected, next) = match (stage, &step.action) {
            (_, Begin(_) | End(_)) => ("OK", stage),
            (Stage::Committed | Stage::Confirmed, Abort { .. }) => ("HOLD_CONFIRMED", stage),
            (_, Abort { .. }) => ("OK", Stage::Aborted),
            (Stage::Aborted, _) => ("HOLD_RELEASED", stage),
            (Stage::Open, Commit) if is_live => ("HOLD_NOT_CONFIRMED", stage),
            (Stage::Open, _) if !is_live && outcome.is_err() => (code(outcome), stage),
            (Stage::Open, Pin(_)) => ("OK", Stage::Pinned),
            (Stage::Pinned, Commit) => ("OK", Stage::Committed),
            (_, Confirm) => ("OK", Stage::Confirmed),
            _ => ("OK", stage),
        };
        assert_eq!(code(outcome), expected, "at {stage:?}");
        let situation = match (stage, next) {
            (Stage::Open, Stage::Pinned) if !is_live => "part: pinned late",
            (Stage::Open, Stage::Aborted) if !is_live => "part: aborted after expiry",
            (Stage::Pinned, Stage::Aborted) => "part: aborted while pinned",
            (Stage::Committed, Stage::Confirmed) => "part: confirmed",
            (Stage::Committed, _) if outcome.is_err() => "part: abort refused after the commit",
            _ => "",
        };
        self.note(situation, !situation.is_empty());
        self.parts.insert(step.bundle, next);
    }

    pub(crate) fn check_parts(&mut self, after: &Scene) {
        for (id, _) in after.records.iter().filter(|(_, record)| record.options.bundle.is_some()) {
            self.parts.entry(*id).or_insert(Stage::Open);
        }
        for (&id, &stage) in &self.parts {
            let HoldDetails { hold, options, .. } = self.venue.map.hold_details(id).unwrap();
            let is_right = match (stage, hold.state, options.bundle.unwrap().stage()) {
                (Stage::Open, state, mark) => state != HoldState::Sold && mark == BundleStage::Open,
                (Stage::Pinned, HoldState::Paying, BundleStage::Pinned)
                | (Stage::Committed, HoldState::Paying, BundleStage::Committed)
                | (Stage::Confirmed, HoldState::Sold | HoldState::Cancelled, _)
                | (Stage::Aborted, HoldState::Released, _) => true,
                _ => false,
            };
            assert!(is_right, "{hold:?} at {stage:?}");
        }
    }

    /// A sweep reports exactly the parts that are due and pinned, or that outlast an intent's timer.
    pub(crate) fn check_stalled(&self, swept: &SeatMap) {
        // A payment that is displaced occupies nothing, so the scene does not have it.
        let records = self.venue.map.list_holds(&HoldFilter::default(), usize::MAX);
        let holds = records.iter().map(|record| &record.hold);
        let due = holds.filter(|hold| {
            let is_over = hold.state.can_expire() && hold.expires_at <= swept.clock();
            let mark = self.venue.map.view().hold_options(hold.id).bundle;
            let asks =
                mark.is_some_and(|it| (1..=swept.clock().as_unix_ms()).contains(&it.check_at_ms));
            if is_over { self.is_pinned(hold.id) } else { asks }
        });
        let mut reported = swept.stalled_parts().to_vec();
        reported.sort_unstable();
        assert_eq!(reported, due.map(|hold| hold.id).collect::<Vec<_>>());
        self.note("part: stalled", !reported.is_empty());
    }
}
