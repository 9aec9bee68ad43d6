//! A bundle that a client was told is confirmed ends up so. One that was refused or released never
//! has a confirmed part.

use std::collections::BTreeSet;

use actors::ids::HoldId;

use super::bundles::Bundles;
use super::{Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct BundleAnswers {
    bundles: Bundles,
    /// Each bundle, and whether an answer said that it is confirmed.
    answers: BTreeSet<(HoldId, bool)>,
}

impl Invariant for BundleAnswers {
    fn name(&self) -> &'static str {
        "bundle_answers"
    }

    fn demands(&self) -> &'static str {
        "a bundle ends confirmed or not, as every client was told"
    }

    fn subject(&self) -> Subject {
        Subject::Answer
    }

    fn unit(&self) -> &'static str {
        Observation::BUNDLE_ANSWERS
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.bundles.observe(observation);
        if let Observation::BundleAnswered { bundle, is_confirmed } = *observation {
            self.answers.insert((bundle, is_confirmed));
        }
        let Observation::Settled = observation else { return Ok(()) };
        for &(id, is_confirmed) in &self.answers {
            let bundle = self.bundles.0.get(&id);
            let (is_kept, told) = match is_confirmed {
                true => (bundle.is_some_and(|it| it.confirmed_on == it.trips), "confirmed"),
                false => (bundle.is_none_or(|it| it.confirmed_on.is_empty()), "ended"),
            };
            if !is_kept {
                return Err(format!("bundle {id} was reported as {told}, but is {bundle:?}"));
            }
        }
        Ok(())
    }
}
