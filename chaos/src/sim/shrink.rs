//! Minimises a failing plan while it still violates the same invariant.
//!
//! Uses delta debugging: removes large chunks first, then smaller ones. Removing parts changes
//! later random choices, so each candidate is tried with several seeds.

use super::fault::Event;
use super::plan::Plan;
use super::report::Report;
use super::run::{RunMode, simulate};

/// Seeds tried before a candidate counts as passing.
const SEEDS_TRIED: u64 = 3;

/// Warm-up kept before the first fault.
const CALM_MS: u64 = 2_000;

/// Result of shrinking.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The smallest plan that was found.
    pub plan: Plan,
    /// That plan's report.
    pub report: Report,
    /// Number of simulations used.
    pub simulations: u64,
}

/// Shrinks a failing plan within a budget of simulations. Returns `None` if the plan passes.
#[must_use]
pub fn shrink(plan: &Plan, most_simulations: u64) -> Option<Shrunk> {
    shrink_by(plan, most_simulations, |plan| simulate(plan, RunMode::UntilViolated))
}

fn shrink_by(
    plan: &Plan,
    most_simulations: u64,
    simulate: impl Fn(&Plan) -> Report,
) -> Option<Shrunk> {
    let report = simulate(plan);
    let violated = report.violations.first()?.invariant;
    let best = Shrunk { plan: plan.clone(), report, simulations: 1 };
    let mut search = Search { best, violated, most_simulations, simulate };
    search.end_with_the_violation();
    loop {
        let before = search.best.plan.clone();
        search.leave_out(|plan| &plan.events, |plan, events| plan.events = events);
        search.leave_out(|plan| &plan.buyers, |plan, buyers| plan.buyers = buyers);
        search.simplify();
        search.begin_with_the_first_event();
        search.end_with_the_violation();
        if search.best.plan == before || search.is_over() {
            return Some(search.best);
        }
    }
}

struct Search<S> {
    best: Shrunk,
    violated: &'static str,
    most_simulations: u64,
    simulate: S,
}

impl<S: Fn(&Plan) -> Report> Search<S> {
    fn is_over(&self) -> bool {
        self.best.simulations >= self.most_simulations
    }

    /// Accepts a candidate if it violates the same invariant with one of the seeds tried.
    fn take(&mut self, plan: &Plan) -> bool {
        for nth in 0..SEEDS_TRIED {
            if self.is_over() {
                return false;
            }
            let plan = Plan { seed: plan.seed + nth, ..plan.clone() };
            self.best.simulations += 1;
            let report = (self.simulate)(&plan);
            if report.violations_by_invariant.contains_key(self.violated) {
                self.best.plan = plan;
                self.best.report = report;
                return true;
            }
        }
        false
    }

    /// Removes events after the violation.
    fn end_with_the_violation(&mut self) {
        let first = self.best.report.violations.first().map_or(0, |violation| violation.at_ms);
        let plan = &self.best.plan;
        let faults_ms = plan.faults_ms.min(first + 1);
        let events = plan.events.iter().filter(|event| event.at_ms < faults_ms).copied();
        let shorter = Plan { faults_ms, events: events.collect::<Vec<Event>>(), ..plan.clone() };
        if shorter != *plan {
            self.take(&shorter);
        }
    }

    /// Shortens the time before the first fault.
    fn begin_with_the_first_event(&mut self) {
        let mut plan = self.best.plan.clone();
        let first = plan.events.first().map_or(plan.faults_ms, |event| event.at_ms);
        let spared = first.saturating_sub(CALM_MS);
        plan.events.iter_mut().for_each(|event| event.at_ms -= spared);
        plan.faults_ms -= spared;
        if spared > 0 {
            self.take(&plan);
        }
    }

    /// Removes as many elements as possible from one of the plan's lists.
    fn leave_out<T: Clone>(
        &mut self,
        all: impl Fn(&Plan) -> &Vec<T>,
        put: impl Fn(&mut Plan, Vec<T>),
    ) {
        let mut size = all(&self.best.plan).len().div_ceil(2);
        while size > 0 {
            let mut from = 0;
            while from < all(&self.best.plan).len() {
                let mut fewer = self.best.plan.clone();
                let mut parts = all(&fewer).clone();
                parts.drain(from..(from + size).min(parts.len()));
                put(&mut fewer, parts);
                if !self.take(&fewer) {
                    from += size;
                }
            }
            size /= 2;
        }
    }

    /// Tries simpler settings, one after the other.
    fn simplify(&mut self) {
        let simpler: [fn(&mut Plan); 5] = [
            |plan| plan.copied = 0,
            |plan| plan.shards = 1,
            |plan| plan.trips = 1,
            |plan| plan.trips = plan.trips.div_ceil(2),
            |plan| plan.nodes = 3,
        ];
        for simplify in simpler {
            let mut plan = self.best.plan.clone();
            simplify(&mut plan);
            if plan != self.best.plan {
                self.take(&plan);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::fault::Fault;
    use super::*;
    use crate::invariant::Violation;
    use crate::workload::Persona;

    /// A fake simulation that fails at the second kill if there is a group buyer.
    fn fragile(plan: &Plan) -> Report {
        let kills = plan.events.iter().filter(|event| event.fault == Fault::Kill);
        let at_ms = kills.map(|event| event.at_ms).nth(1);
        let at_ms = at_ms.filter(|_| plan.buyers.contains(&Persona::Group));
        let invariant = "no_second_kill";
        let violation = |at_ms| Violation { invariant, what: String::new(), at_ms, command: None };
        Report {
            violations: at_ms.map(violation).into_iter().collect(),
            violations_by_invariant: at_ms.map(|_| (invariant, 1)).into_iter().collect(),
            ..Report::of(plan.seed)
        }
    }

    #[test]
    fn shrinking_removes_faults_that_the_violation_does_not_need() {
        let faults = [Fault::Kill, Fault::Reset, Fault::Pause, Fault::ClockJump];
        let mut plan = Plan::with(1, 60_000, &faults);
        plan.events.retain(|event| event.at_ms > 10_000);
        plan.buyers.push(Persona::Group);
        let small = shrink_by(&plan, 1_000, fragile).expect("it violates something");
        let faults: Vec<_> = small.plan.events.iter().map(|event| event.fault).collect();
        assert_eq!(faults, [Fault::Kill, Fault::Kill]);
        assert_eq!(small.plan.buyers, [Persona::Group]);
        assert_eq!((small.plan.trips, small.plan.shards, small.plan.nodes), (1, 1, 3));
        assert_eq!(small.plan.events[0].at_ms, CALM_MS);
        assert!(!small.report.violations.is_empty());
    }

    #[test]
    fn a_plan_that_violates_nothing_stays_as_it_is() {
        assert!(shrink_by(&Plan::of(1).without_faults(), 10, fragile).is_none());
    }
}
