//! Findings about clocks that are wrong on all nodes, which comparing the nodes cannot reveal.

use std::time::Duration;

use indicatif::HumanDuration;
use node::health::{MAX_CLOCK_ERROR, has_clock_jump};

use super::Health;
use super::finding::medians;
use super::finding::{Finding, Kind};

impl Health {
    pub(super) fn clock_jump(&self) -> Option<Finding> {
        let jumped = || self.responses().filter(|(_, status)| has_clock_jump(status));
        let by = human(jumped().map(|(_, status)| status.clock_jump_ms).max()?);
        let problem = format!(
            "the clocks have jumped {by} ahead, and log time with them{}",
            self.archiving()
        );
        let hint = "if the new time is wrong, correct the clocks now; see \"Clocks\" in \
                    docs/OPERATIONS.md";
        let nodes = jumped().map(|(node, _)| node).collect();
        Some(Finding { nodes, ..Finding::new(Kind::ClockJump, problem, hint) })
    }

    /// Compares the nodes' clocks with that of the machine which runs the command. This also finds
    /// clocks that were set while the nodes were down.
    pub(super) fn local_clock(&self) -> Option<Finding> {
        let mut clocks = Vec::from_iter(self.clocks.values());
        clocks.sort_by_key(|clock| clock.unix_ms);
        let nearest = medians(&clocks).min_by_key(|it| it.unix_ms.abs_diff(self.local_ms))?;
        let offset_ms = nearest.unix_ms.abs_diff(self.local_ms);
        let direction = if nearest.unix_ms > self.local_ms { "ahead of" } else { "behind" };
        let by = human(offset_ms);
        let archiving = self.archiving();
        let problem = format!("the nodes' clocks are {by} {direction} this machine's{archiving}");
        let hint = "if this machine's clock is right, correct the nodes' now; see \"Clocks\" in \
                    docs/OPERATIONS.md";
        let certain = Duration::from_millis(offset_ms.saturating_sub(nearest.uncertainty_ms));
        (certain > MAX_CLOCK_ERROR).then(|| Finding::new(Kind::LocalClock, problem, hint))
    }

    /// Says how long the operator has before trips are archived by the new time.
    fn archiving(&self) -> String {
        let pauses = self.responses().map(|(_, status)| status.archiving_paused_ms);
        let shortest = pauses.filter(|&ms| ms > 0).min();
        shortest
            .map_or(String::new(), |ms| format!("; no trip is archived for {} min", ms / 60_000))
    }
}

fn human(ms: u64) -> String {
    const DAY_MS: u64 = 86_400_000;
    match (ms + DAY_MS / 2) / DAY_MS {
        days @ 2.. => format!("{days} days"),
        _ => HumanDuration(Duration::from_millis(ms)).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Clock;
    use super::super::fixture::{health, messages};

    #[test]
    fn only_a_majority_of_clocks_is_compared_with_this_machine() {
        let differences = |clocks: [u64; 3], uncertainty_ms| {
            let mut health = health(|_| {});
            health.local_ms = 1_000_000;
            health.clocks =
                (1..).zip(clocks.map(|unix_ms| Clock { unix_ms, uncertainty_ms })).collect();
            Vec::from_iter(messages(&health).into_iter().filter(|it| it.contains("this machine")))
        };
        assert!(differences([1_060_000; 3], 0).is_empty());
        assert!(differences([1_000_000, 1_000_000, 9_000_000], 0).is_empty());
        assert!(differences([1_100_000; 3], 50_000).is_empty(), "the responses were slow");
        let behind = "the nodes' clocks are 10 minutes behind this machine's";
        assert_eq!(differences([400_000; 3], 0), [behind]);
    }
}
