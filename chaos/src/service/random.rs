//! Mixes the phases on shared trips. A seed and the file determine the scripts.

use super::config::Config;
use super::phase::{Kind, PHASES, Phase, Script};
use super::step::{Action, Step};
use crate::devices::rng::SeededRng;

/// The trips of a seed. They run at once, so that a kill or a pause hits the others at any point.
pub(super) const TRIPS: usize = 3;
/// The phases that follow each other on a trip.
const PHASES_PER_TRIP: usize = 3;

pub(super) fn scripts(config: &Config, seed: u64) -> Vec<Script> {
    let mut rng = SeededRng::new(seed);
    let script = |number| {
        let mut mixer = Mixer::new(config, rng.fork("trip"));
        Script {
            phase: "random",
            means: "a random mix of the phases",
            kind: mixer.kind,
            label: format!("seed-{seed}-{number}"),
            seed: Some(seed),
            steps: mixer.steps(),
        }
    };
    (1..=TRIPS).map(script).collect()
}

fn allows(config: &Config, name: &str) -> bool {
    PHASES.iter().any(|phase| phase.name == name && config.skips(phase).is_none())
}

struct Mixer {
    rng: SeededRng,
    kind: Kind,
    phases: Vec<&'static Phase>,
    /// What may replace a plain purchase or refund.
    actions: Vec<Action>,
}

impl Mixer {
    fn new(config: &Config, mut rng: SeededRng) -> Self {
        // Both can cause a surplus order. A trip has only one, so that its finding names the cause.
        let excluded = if rng.per_mille(500) { Action::Decline } else { Action::BuyRepeatedly };
        let kind = if rng.per_mille(250) && allows(config, "journey") {
            Kind::Journey
        } else if allows(config, "exchange") && rng.per_mille(250) {
            Kind::Exchange
        } else {
            Kind::Optional
        };
        // On a shared trip, any change can affect an earlier booking.
        let follows_feed = allows(config, "swap-after-sale");
        let is_usable = |phase: &&Phase| {
            let mut changes = phase.steps.iter().filter_map(|step| step.change());
            phase.kind != Kind::Journey
                && (phase.kind == Kind::Exchange) == (kind == Kind::Exchange)
                && !phase.restores()
                && config.skips(phase).is_none()
                && !phase.has_action(|action| action == excluded)
                && (follows_feed || !changes.any(|change| change.affects_bookings()))
        };
        let phases = Vec::from_iter(PHASES.iter().filter(is_usable));
        let mut actions = Vec::new();
        for action in phases.iter().flat_map(|phase| phase.steps).filter_map(|step| step.action) {
            if !matches!(action, Action::Decline | Action::Exchange) && !actions.contains(&action) {
                actions.push(action);
            }
        }
        Self { rng, kind, phases, actions }
    }

    fn steps(&mut self) -> Vec<Step> {
        let mut steps = vec![Step::of(Action::Buy)];
        for left in (0..PHASES_PER_TRIP).rev() {
            let fits = |phase: &&Phase| {
                let mut changes = phase.steps.iter().filter_map(|step| step.change());
                left == 0 || !changes.any(|change| change.ends_sale())
            };
            let fitting = Vec::from_iter(self.phases.iter().copied().filter(fits));
            let phase = self.rng.pick(&fitting).expect("`buy` or `exchange` always fits");
            steps.extend(phase.steps.iter().map(|step| self.vary(*step)));
        }
        steps
    }

    /// Gives a fault other requests of the same kind, and either length.
    fn vary(&mut self, step: Step) -> Step {
        let is_brief = self.rng.per_mille(500) && step.can_be_brief();
        let action = match step.action {
            Some(plain @ (Action::Buy | Action::Refund(_))) if self.rng.per_mille(600) => {
                let is_alike = |other: &Action| other.is_refund() == plain.is_refund();
                let alike = Vec::from_iter(self.actions.iter().copied().filter(is_alike));
                self.rng.pick(&alike).copied()
            }
            other => other,
        };
        Step { action, is_brief, ..step }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::service::step::Strike;

    fn steps(extra: &str, seeds: std::ops::Range<u64>) -> Vec<Step> {
        let text = format!("start = 'a'\nbuy = 'b'\norders = 'c'\n{extra}");
        let config = Config::parse(Path::new("s.toml"), &text).unwrap();
        seeds.flat_map(|seed| scripts(&config, seed)).flat_map(|script| script.steps).collect()
    }

    #[test]
    fn a_seed_repeats_its_steps() {
        assert_eq!(steps("", 7..8), steps("", 7..8));
        assert_ne!(steps("", 7..8), steps("", 8..9));
    }

    #[test]
    fn seeds_reach_every_fault() {
        let mixed = steps("refund = 'd'\nbuy_declined = 'e'\nexchange = 'f'", 0..500);
        for step in PHASES.iter().filter(|phase| !phase.restores()).flat_map(|phase| phase.steps) {
            assert!(mixed.iter().any(|it| (it.gate, it.strike) == (step.gate, step.strike)));
        }
    }

    #[test]
    fn seeds_leave_out_what_the_file_excludes() {
        let skip = "skip = ['swap-after-sale', 'kill-after-hold', 'kill-after-confirm']";
        for step in steps(skip, 0..200) {
            assert!(!step.action.is_some_and(|it| !it.is_purchase() || it == Action::Decline));
            assert!(!step.change().is_some_and(|change| change.affects_bookings()));
            assert_ne!(step.strike, Some(Strike::KillService));
        }
    }
}
