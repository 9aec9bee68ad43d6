//! Translates network faults into per-flow proxy rules.

use super::fault::Fault;
use super::network::{CLIENTS, Flow, Rule};
use super::plan::Step;

/// Rules for a fault that targets `nodes` in a cluster of `all`.
pub(super) fn rules(step: &Step, nodes: &[u64], all: &[u64]) -> Vec<(Flow, Rule)> {
    let bent = Rule { held: false, delay_ms: step.delay_ms, bytes_per_s: step.bytes_per_s };
    let mut rules = Vec::new();
    for &node in nodes {
        let others = || all.iter().copied().filter(move |&id| id != node);
        let both = |id| [(node, id), (id, node)];
        match step.fault {
            Fault::Isolate => rules.extend(others().chain([CLIENTS]).flat_map(both).map(held)),
            Fault::Clog => rules.extend(others().chain([CLIENTS]).map(|id| held((id, node)))),
            Fault::Mute => rules.extend(others().map(|id| held((node, id)))),
            Fault::Deafen => rules.extend(others().map(|id| held((id, node)))),
            Fault::Bridge => rules.extend(
                others().flat_map(|a| others().filter(move |&b| b != a).map(move |b| held((a, b)))),
            ),
            Fault::Ring => {
                let far = others().filter(|&id| !is_beside(all, node, id));
                rules.extend(far.flat_map(both).map(held));
            }
            Fault::Delay | Fault::Slow => {
                rules.extend(others().flat_map(both).map(|flow| (flow, bent)));
            }
            _ => rules.extend(others().flat_map(both).map(held)),
        }
    }
    rules
}

fn held(flow: Flow) -> (Flow, Rule) {
    (flow, Rule::HELD)
}

/// Whether two nodes are neighbours in the ring.
fn is_beside(ring: &[u64], a: u64, b: u64) -> bool {
    let place = |node| ring.iter().position(|&id| id == node).unwrap_or_default();
    let apart = place(a).abs_diff(place(b));
    apart.min(ring.len() - apart) <= 1
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::fault::Target;
    use super::*;

    /// The flows that a fault blocks.
    fn cut(fault: Fault, nodes: &[u64], count: u64) -> BTreeSet<Flow> {
        let step = Step {
            at_ms: 0,
            fault,
            target: Target::All,
            for_ms: 0,
            every_ms: 0,
            delay_ms: 0,
            bytes_per_s: 0,
            per_mille: 0,
            jump_ms: 0,
            rate_percent: 0,
        };
        let all: Vec<u64> = (1..=count).collect();
        let held = rules(&step, nodes, &all).into_iter().filter(|(_, rule)| rule.held);
        held.map(|(flow, _)| flow).collect()
    }

    fn both(pairs: &[Flow]) -> BTreeSet<Flow> {
        pairs.iter().flat_map(|&(a, b)| [(a, b), (b, a)]).collect()
    }

    #[test]
    fn faults_block_the_expected_flows() {
        assert_eq!(cut(Fault::Mute, &[1], 3), [(1, 2), (1, 3)].into());
        assert_eq!(cut(Fault::Deafen, &[1], 3), [(2, 1), (3, 1)].into());
        assert_eq!(cut(Fault::CutPeers, &[1], 3), both(&[(1, 2), (1, 3)]));
        assert_eq!(cut(Fault::Isolate, &[1], 3), both(&[(1, 2), (1, 3), (1, CLIENTS)]));
        assert_eq!(cut(Fault::Clog, &[1], 3), [(2, 1), (3, 1), (CLIENTS, 1)].into());
        assert_eq!(cut(Fault::Bridge, &[1], 3), both(&[(2, 3)]));
        assert_eq!(cut(Fault::Delay, &[1], 3), BTreeSet::new());
    }

    #[test]
    fn ring_connects_only_neighbours() {
        let ring = cut(Fault::Ring, &[1, 2, 3, 4, 5], 5);
        assert_eq!(ring, both(&[(1, 3), (1, 4), (2, 4), (2, 5), (3, 5)]));
        assert_eq!(cut(Fault::Ring, &[1], 5), both(&[(1, 3), (1, 4)]));
        assert_eq!(cut(Fault::Ring, &[1, 2, 3, 4], 4), both(&[(1, 3), (2, 4)]));
    }
}
