//! The nodes that have been told that they may stop, and are expected to do so soon.
//!
//! They are one value in the key-value space of the metadata group. A stop is judged against one
//! state of that group: the reservations, and the map with its running moves. [`store`] then writes
//! twice, each time on the condition that its part of that state is unchanged:
//!
//! 1. It adds the reservation. Of two stops that were judged side by side, one fails here.
//! 2. It raises the revision of the map, which decides between this stop and any move. A move that
//!    began meanwhile makes the write fail. One that was only planned fails instead, and the next
//!    plan sees the reservation.
//!
//! Only the second write makes the answer a yes. Every release applies both kinds of writes, so
//! this also holds during a rolling upgrade.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use proto::pb::{self, ClusterMap, Problem};
use raft::quorum::{assume_linked, keeps_quorum};

use crate::health::MAX_STOP_LEASE;
use crate::metadata::{Metadata, ProposeError, State, Transaction};
use crate::placement::map;
use crate::placement::members::MAX_MEMBERS;
use crate::placement::survey::Survey;

pub(super) const KEY: &str = "stop/reservations";

/// The reservations whose lease has not ended at `now_ms`.
pub(crate) fn read(state: &State, now_ms: u64) -> pb::StopReservations {
    let Some(value) = state.get(KEY) else { return pb::StopReservations::default() };
    let mut stops = pb::StopReservations::decode(&value[..])
        .expect("the metadata group holds only values that decode");
    stops.reservations.retain(|it| is_current(it.until_ms, now_ms));
    stops
}

fn is_current(until_ms: u64, now_ms: u64) -> bool {
    let left = Duration::from_millis(until_ms.saturating_sub(now_ms));
    // A lease from before the clocks were set back must not block every stop until then.
    let is_plausible = left <= 2 * MAX_STOP_LEASE;
    !left.is_zero() && is_plausible
}

/// The reserved nodes that are not known to have restarted since, and the ends of their leases.
/// `running` gives a node's process id, if it responds.
#[must_use]
pub fn awaited(
    stops: &pb::StopReservations,
    running: impl Fn(u64) -> Option<u64>,
) -> BTreeMap<u64, u64> {
    let awaited = stops.reservations.iter().filter(|it| !has_restarted(it, running(it.node_id)));
    awaited.map(|it| (it.node_id, it.until_ms)).collect()
}

fn has_restarted(reservation: &pb::StopReservation, running: Option<u64>) -> bool {
    match (reservation.process_id, running) {
        (Some(reserved), Some(running)) => reserved != running,
        // A node that did not respond may have been paused, and still be about to stop.
        _ => false,
    }
}

/// Refuses a change after which a group has no majority once the `reserved` nodes stop. Its moves
/// would wait for them anyway, but the caller should know that before the change is made.
pub(crate) fn check_change(
    before: &ClusterMap,
    after: &ClusterMap,
    metadata_voters: &[u64],
    reserved: &[u64],
    survey: &Survey,
) -> Result<(), Problem> {
    let planned = |cluster: &ClusterMap| {
        let mut groups = map::targets(cluster);
        groups.push(map::metadata_voters(cluster, metadata_voters.to_vec()));
        groups
    };
    for (index, (old, new)) in planned(before).into_iter().zip(planned(after)).enumerate() {
        let stopping = Vec::from_iter(new.iter().copied().filter(|id| reserved.contains(id)));
        if old == new || stopping.is_empty() {
            continue;
        }
        let stays_up = |id: u64| survey.is_up(id) && !stopping.contains(&id);
        if keeps_quorum(&[&new], stays_up, assume_linked) {
            continue;
        }
        let group = match after.placements.get(index) {
            Some(placement) => format!("shard {}", placement.shard),
            None => "the metadata group".to_owned(),
        };
        let message = format!(
            "the stop of {} is reserved, and after this change it would leave {group} without a \
             quorum; try again after the restart, or when the reservation has ended",
            map::name_nodes(&stopping)
        );
        return Err(Problem::new(pb::Code::MembershipRefused, message));
    }
    Ok(())
}

/// Reserves stops that were found safe in the state `judged`. Returns the time until which all are
/// reserved, or `None` if the reservations or the map have changed since.
pub(crate) async fn store(
    metadata: &Metadata,
    judged: &State,
    nodes: &[pb::StopReservation],
    now_ms: u64,
    until_ms: u64,
) -> Result<Option<u64>, ProposeError> {
    let Some(cluster) = &judged.map else { return Ok(None) };
    let before = read(judged, now_ms);
    let mut stops = before.clone();
    let until_ms = add(&mut stops, cluster, nodes, until_ms);
    let Some(stored) = replace(metadata, judged.get(KEY).cloned(), &stops).await? else {
        return Ok(None);
    };
    match metadata.raise_revision(cluster).await {
        Ok(()) => Ok(Some(until_ms)),
        Err(ProposeError::Conflict) => {
            // If another caller has built on the reservation, it stays until its lease ends.
            let withdrawn = pb::StopReservations { revision: stops.revision + 1, ..before };
            replace(metadata, Some(stored), &withdrawn).await?;
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// Ends the reservations of the request's nodes, if its revision is the current one.
pub(crate) async fn release(
    metadata: &Metadata,
    request: &pb::ReleaseStopRequest,
    now_ms: u64,
) -> Result<pb::ReleaseStopResponse, Problem> {
    let outdated = |revision: u64| pb::ReleaseStopResponse {
        released_node_ids: Vec::new(),
        current_revision: Some(revision),
    };
    let state = metadata.current_state().await?;
    let mut stops = read(&state, now_ms);
    if stops.revision != request.revision {
        return Ok(outdated(stops.revision));
    }
    // The revision rises even if nothing is reserved, which stops a reservation that is on its way.
    stops.revision += 1;
    let released = stops.reservations.extract_if(.., |it| request.node_ids.contains(&it.node_id));
    let mut released_node_ids = Vec::from_iter(released.map(|it| it.node_id));
    released_node_ids.sort_unstable();
    match replace(metadata, state.get(KEY).cloned(), &stops).await? {
        Some(_) => Ok(pb::ReleaseStopResponse { released_node_ids, current_revision: None }),
        None => Ok(outdated(read(&metadata.state(), now_ms).revision)),
    }
}

/// Writes `stops` if the stored value is `old`. Returns the new value, or `None` after a conflict.
async fn replace(
    metadata: &Metadata,
    old: Option<Bytes>,
    stops: &pb::StopReservations,
) -> Result<Option<Bytes>, ProposeError> {
    let new = Bytes::from(stops.encode_to_vec());
    match metadata.transact(Transaction::default().expect(KEY, old).put(KEY, new.clone())).await {
        Ok(()) => Ok(Some(new)),
        Err(ProposeError::Conflict) => Ok(None),
        Err(error) => Err(error),
    }
}

pub(crate) fn validate(request: &pb::ReserveStopRequest) -> Result<(), Problem> {
    if !(1..=MAX_MEMBERS).contains(&request.nodes.len()) {
        return Err(Problem::invalid("nodes", format!("expected 1 to {MAX_MEMBERS} nodes")));
    }
    let lease = Duration::from_millis(request.lease_ms);
    if lease.is_zero() || lease > MAX_STOP_LEASE {
        let why = format!("must be between 1 and {}", MAX_STOP_LEASE.as_millis());
        return Err(Problem::invalid("lease_ms", why));
    }
    Ok(())
}

/// Returns the earliest end among the leases of `nodes`.
fn add(
    stops: &mut pb::StopReservations,
    cluster: &ClusterMap,
    nodes: &[pb::StopReservation],
    until_ms: u64,
) -> u64 {
    stops.revision += 1;
    let mut ends_ms = Vec::new();
    for node in nodes.iter().filter(|it| map::is_present(map::state_of(cluster, it.node_id))) {
        let mut new = pb::StopReservation { until_ms, ..*node };
        for old in stops.reservations.extract_if(.., |old| old.node_id == node.node_id) {
            // The first caller still relies on its lease, unless the node has restarted since.
            if !has_restarted(&old, node.process_id) {
                new.until_ms = new.until_ms.max(old.until_ms);
            }
        }
        ends_ms.push(new.until_ms);
        stops.reservations.push(new);
    }
    ends_ms.into_iter().min().unwrap_or(until_ms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::map::tests::cluster;

    fn node(node_id: u64, process_id: u64, until_ms: u64) -> pb::StopReservation {
        pb::StopReservation { node_id, process_id: Some(process_id), until_ms }
    }

    #[test]
    fn a_second_reservation_shortens_a_lease_only_after_a_restart() {
        let mut stops = pb::StopReservations::default();
        add(&mut stops, &cluster(3), &[node(1, 10, 0), node(2, 20, 0), node(9, 90, 0)], 500);
        assert_eq!(add(&mut stops, &cluster(3), &[node(1, 10, 0), node(2, 21, 0)], 300), 300);
        assert_eq!(stops.revision, 2);
        assert_eq!(stops.reservations, [node(1, 10, 500), node(2, 21, 300)]);

        let silent = pb::StopReservation { process_id: None, ..node(1, 0, 0) };
        assert_eq!(add(&mut stops, &cluster(3), &[silent], 100), 500);
        assert_eq!(add(&mut stops, &cluster(3), &[node(1, 10, 0)], 100), 500);
    }

    #[test]
    fn a_reserved_node_counts_again_once_it_is_known_to_have_restarted() {
        let is_awaited = |process_id, running| {
            let reservation = pb::StopReservation { node_id: 3, process_id, until_ms: 1_000 };
            let stops = pb::StopReservations { revision: 1, reservations: vec![reservation] };
            awaited(&stops, |_| running).contains_key(&3)
        };
        assert!(is_awaited(Some(7), Some(7)));
        assert!(is_awaited(None, Some(7)) && is_awaited(Some(7), None));
        assert!(!is_awaited(Some(7), Some(8)) && !is_awaited(Some(0), Some(8)));
    }

    #[test]
    fn a_lease_ends_on_time_or_when_the_clocks_are_set_far_back() {
        let until_ms = 5_000_000;
        let found = [1_000, 4_400_000, 4_999_999, 5_000_000].map(|now| is_current(until_ms, now));
        assert_eq!(found, [false, true, true, false]);
    }

    #[test]
    fn a_malformed_request_names_its_field() {
        let field = |count, lease_ms| {
            let nodes = vec![node(1, 1, 0); count];
            let request = pb::ReserveStopRequest { nodes, lease_ms, revision: 0 };
            validate(&request).err().map(|problem| problem.field).unwrap_or_default()
        };
        assert_eq!([field(0, 1), field(129, 1)], ["nodes", "nodes"]);
        assert_eq!(
            [field(1, 0), field(1, 600_001), field(128, 600_000)],
            ["lease_ms", "lease_ms", ""]
        );
    }
}
