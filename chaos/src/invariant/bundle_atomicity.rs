//! In the end, a bundle was confirmed on all of its trips or on none.

use super::bundles::Bundles;
use super::{Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct BundleAtomicity {
    bundles: Bundles,
}

impl Invariant for BundleAtomicity {
    fn name(&self) -> &'static str {
        "bundle_atomicity"
    }

    fn demands(&self) -> &'static str {
        "no bundle ends partly confirmed"
    }

    fn subject(&self) -> Subject {
        Subject::Trip
    }

    fn unit(&self) -> &'static str {
        Observation::BUNDLES
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.bundles.observe(observation);
        let Observation::Settled = observation else { return Ok(()) };
        for (id, bundle) in &self.bundles.0 {
            if !bundle.confirmed_on.is_empty() && bundle.confirmed_on != bundle.trips {
                return Err(format!("bundle {id} is partly confirmed: {bundle:?}"));
            }
        }
        Ok(())
    }
}
