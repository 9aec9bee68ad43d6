//! Network faults.

use super::super::fault::Fault;
use super::{Nemesis, Task};
use crate::devices::network::Conditions;

/// Both directions between two nodes.
pub(super) fn both(a: u64, b: u64) -> [(u64, u64); 2] {
    [(a, b), (b, a)]
}

impl Nemesis {
    pub(super) fn inject_link_fault(&mut self, fault: Fault, ms: u64) -> Option<String> {
        let nodes = self.cluster.world.nodes;
        match fault {
            Fault::BadWeather => {
                let conditions = Conditions {
                    delay_min_ms: self.rng.between(0, 3),
                    delay_max_ms: 3 + self.rng.skewed(200),
                    lost: self.rng.below(300),
                    repeated: self.rng.below(500),
                };
                self.cluster.world.network.set_conditions(conditions);
                self.plan(ms, Task::HealNetwork);
                Some(format!("{conditions:?}"))
            }
            Fault::OneWayCut => {
                let (from, to) = self.two();
                self.cut(vec![(from, to)], ms);
                Some(format!("{from} to {to}"))
            }
            Fault::OneWayLoss => {
                let (from, to) = self.two();
                let lost = self.rng.between(100, 900);
                self.cluster.world.network.lose(from, to, lost);
                self.plan(ms, Task::HealLinks(vec![(from, to)]));
                Some(format!("{from} to {to}: {lost} per mille"))
            }
            Fault::Partition => {
                let apart: Vec<u64> = (1..=nodes).filter(|_| self.rng.per_mille(500)).collect();
                let links = self.links_between(&apart);
                if links.is_empty() {
                    return None;
                }
                self.cut(links, ms);
                Some(format!("{apart:?} from the others"))
            }
            Fault::IsolatedLeader => {
                let leader = self.leader()?;
                let links = self.links_between(&[leader]);
                self.cut(links, ms);
                Some(format!("{leader}"))
            }
            Fault::Bridge => {
                let (a, b) = self.two();
                self.cut(both(a, b).into(), ms);
                Some(format!("{a} and {b} partitioned"))
            }
            Fault::Clog => {
                let (from, to) = self.two();
                let slow = 1 + self.rng.skewed(2_000);
                self.cluster.world.network.clog(from, to, slow);
                self.plan(ms, Task::HealLinks(vec![(from, to)]));
                Some(format!("{from} to {to}: {slow} ms"))
            }
            Fault::Trickle => {
                let (from, to) = self.two();
                let each = self.rng.between(5, 300);
                self.cluster.world.network.trickle(from, to, each);
                self.plan(ms, Task::HealLinks(vec![(from, to)]));
                Some(format!("{from} to {to}: {each} ms each"))
            }
            Fault::Reset => {
                let (a, b) = self.two();
                self.cluster.world.network.reset(a, b);
                Some(format!("{a} and {b}"))
            }
            _ => None,
        }
    }

    /// All links between `apart` and the other nodes, in both directions.
    pub(in crate::sim) fn links_between(&self, apart: &[u64]) -> Vec<(u64, u64)> {
        let nodes = self.cluster.world.nodes;
        let all = (1..=nodes).flat_map(|a| (1..=nodes).map(move |b| (a, b)));
        all.filter(|(a, b)| apart.contains(a) != apart.contains(b)).collect()
    }

    /// Cuts links for `ms` milliseconds.
    pub(super) fn cut(&mut self, links: Vec<(u64, u64)>, ms: u64) {
        for &(from, to) in &links {
            self.cluster.world.network.cut(from, to);
        }
        self.cluster.notice_cut_leaders();
        self.plan(ms, Task::HealLinks(links));
    }

    fn two(&mut self) -> (u64, u64) {
        let nodes = self.cluster.world.nodes;
        let a = self.rng.between(1, nodes);
        (a, (a + self.rng.below(nodes - 1)) % nodes + 1)
    }
}
