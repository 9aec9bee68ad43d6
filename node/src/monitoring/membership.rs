//! Metrics of the control plane. Each node reports its own view of the whole cluster.

use std::sync::atomic::Ordering;

use metrics::{counter, describe_counter, describe_gauge, gauge};
use proto::pb::MemberState;

use crate::control::Control;
use crate::placement::map;

const STATES: [(MemberState, &str); 4] = [
    (MemberState::Joining, "joining"),
    (MemberState::Active, "active"),
    (MemberState::Draining, "draining"),
    (MemberState::Leaving, "leaving"),
];

/// Publishes the metrics to the current recorder. `targets` belongs to a recent map.
pub(crate) fn publish(control: &Control, targets: &[Vec<u64>]) {
    let put = |name: &'static str, help: &'static str, value: usize| {
        describe_gauge!(name, help);
        gauge!(name).set(value as f64);
    };
    let history = &control.directory.history;
    // A peer is counted for 10 s after it reports another history id.
    put("seatgrid_foreign_history_peers", "Peers with another history.", history.foreign().len());
    let known = control.directory.map();
    let survey = control.survey();
    // The states are `joining`, `active`, `draining` and `leaving`.
    describe_gauge!("seatgrid_members", "Members by state.");
    for (state, name) in STATES {
        let count = known.members.iter().filter(|member| member.state() == state).count();
        gauge!("seatgrid_members", "state" => name).set(count as f64);
    }
    let adopted = || map::present(&known).filter(|_| map::is_adopted(&known));
    let down = adopted().filter(|member| !survey.is_up(member.node_id)).count();
    put("seatgrid_members_down", "Members that send no reports.", down);
    let dead = adopted().filter(|member| member.dead).count();
    // A member is dead once it has been down for `membership.rebuild_after_s`.
    put("seatgrid_members_dead", "Members whose replicas are rebuilt elsewhere.", dead);

    let running = known.placements.iter().filter(|it| !it.target.is_empty()).count();
    put("seatgrid_moves_running", "Shards that are moving.", running);
    let shards = known.placements.iter().zip(targets);
    let waiting = shards.filter(|(it, target)| it.target.is_empty() && it.voters != **target);
    put("seatgrid_moves_waiting", "Shards whose move has not started.", waiting.count());
    // A node counts moves only while it leads the metadata group.
    describe_counter!("seatgrid_moves_completed_total", "Moves completed by this rebalancer.");
    counter!("seatgrid_moves_completed_total")
        .absolute(control.moves_completed.load(Ordering::Relaxed));
    // A pause also holds back repairs.
    put("seatgrid_rebalance_paused", "1 if the rebalancer is paused.", known.paused.into());

    let has_leader = control.metadata.live_leader().is_some();
    // A leader counts only while this node is in contact with it.
    put("seatgrid_metadata_has_leader", "1 if the metadata group has a leader.", has_leader.into());
    // Each node reports its own revision, which is 0 until the cluster has a metadata group.
    put("seatgrid_cluster_map_revision", "Revision of the cluster map.", known.revision as usize);
    put("seatgrid_control_links", "Other nodes with a control link.", control.links.count());
}
