//! The rules for adding, changing and removing members. Each is idempotent, so that calls can be
//! retried. A rule edits a copy of the map, which the caller discards after an error.

use proto::pb::{self, ClusterMap, Code, Member, MemberState, Problem};
use raft::quorum::{assume_linked, keeps_quorum};

use super::map::{self, name_nodes};
use super::survey::Survey;
use crate::config::HostPort;
use crate::config::membership::MAX_REPLICATION_FACTOR;

/// Limits that keep the map within one log entry of the metadata group.
pub(crate) const MAX_MEMBERS: usize = 128;
const MAX_IDS: usize = 4_096;
const MAX_ZONE_BYTES: usize = 64;

const MAX_WEIGHT: u32 = 1_000;

fn refused(message: String) -> Problem {
    Problem::new(Code::MembershipRefused, message)
}

/// The error for any use of a removed id.
pub(crate) fn was_removed(id: u64) -> Problem {
    refused(format!(
        "node {id} was removed from the cluster, and ids are never reused; to add this machine \
         again, give it a new id and an empty data directory"
    ))
}

/// Admits a node that has not connected yet.
pub(crate) fn add(map: &mut ClusterMap, member: &Member) -> Result<(), Problem> {
    match map::state_of(map, member.node_id) {
        MemberState::Removed => Err(was_removed(member.node_id)),
        state if map::is_present(state) => {
            Err(refused(format!("node {} is already a member", member.node_id)))
        }
        _ => store(map, fresh(member, MemberState::Joining)),
    }
}

/// For a preview: activates every admitted node, as if it had connected.
pub(crate) fn assume_joined(map: &mut ClusterMap) {
    for member in map.members.iter_mut().filter(|it| it.state() == MemberState::Joining) {
        *member = fresh(member, MemberState::Active);
    }
}

/// Activates a node that has connected, or records its new addresses.
pub(crate) fn register(
    map: &mut ClusterMap,
    node: &Member,
    may_admit: bool,
    survey: &Survey,
) -> Result<(), Problem> {
    let id = node.node_id;
    if node.client.is_empty() || node.peer.is_empty() {
        return Err(Problem::invalid("member", "a node must state its client and peer addresses"));
    }
    let Some(known) = map::member(map, id).cloned() else {
        if !may_admit {
            return Err(refused(format!(
                "node {id} is not a member; run `seatgrid member add {id}` or start it with --join"
            )));
        }
        return store(map, fresh(node, MemberState::Active));
    };
    let addressed =
        Member { client: node.client.clone(), peer: node.peer.clone(), ..known.clone() };
    match known.state() {
        MemberState::Removed => Err(was_removed(id)),
        MemberState::Joining => {
            let zone = if known.zone.is_empty() { &node.zone } else { &known.zone }.clone();
            let weight = if known.weight == 0 { node.weight } else { known.weight };
            store(map, fresh(&Member { zone, weight, ..addressed }, MemberState::Active))
        }
        _ => match survey.runs_elsewhere(id, &node.peer) {
            Some(peer) => {
                Err(refused(format!("node {id} is running at {peer}; choose another id")))
            }
            None => store(map, addressed),
        },
    }
}

pub(crate) fn update(
    map: &mut ClusterMap,
    request: &pb::UpdateMemberRequest,
) -> Result<(), Problem> {
    let mut member = existing(map, request.node_id)?;
    member.zone = request.zone.clone().unwrap_or(member.zone);
    if request.weight == Some(0) {
        return Err(Problem::invalid("weight", "must be at least 1; drain a member to empty it"));
    }
    member.weight = request.weight.unwrap_or(member.weight);
    match (request.draining, member.state()) {
        (None, _) | (Some(true), MemberState::Leaving) | (Some(false), MemberState::Joining) => {}
        (Some(true), MemberState::Joining) => {
            return Err(refused(format!("node {} has not connected yet", member.node_id)));
        }
        (Some(true), _) => member.set_state(MemberState::Draining),
        (Some(false), _) => {
            member.set_state(MemberState::Active);
            member.replaced_by = 0;
            member.forced = false;
        }
    }
    map.spread_leaders |= request.draining.is_some();
    store(map, member)
}

/// Marks a member as leaving, unless that would lose a quorum or, without force, a replica.
pub(crate) fn remove(
    map: &mut ClusterMap,
    request: &pb::RemoveMemberRequest,
    survey: &Survey,
    metadata_voters: &[u64],
) -> Result<(), Problem> {
    let pb::RemoveMemberRequest { node_id: id, replacement, force } = *request;
    if map::state_of(map, id) == MemberState::Removed {
        return Ok(());
    }
    let member = existing(map, id)?;
    if replacement == id {
        return Err(Problem::invalid("replacement", "a node cannot replace itself"));
    }
    if replacement != 0 && map::state_of(map, replacement) != MemberState::Active {
        let zone = member.zone.clone();
        let weight = member.weight;
        let inherited = Member { node_id: replacement, zone, weight, ..Member::default() };
        add(map, &map::member(map, replacement).cloned().unwrap_or(inherited))?;
    }
    if member.state() == MemberState::Joining {
        return store(map, removed(id));
    }
    let state = MemberState::Leaving.into();
    let leaving = Member { state, replaced_by: replacement, forced: force, ..member };
    if map::state_of(map, replacement) == MemberState::Joining {
        // The replacement will be up when the replicas move, so the quorums only gain.
        return store(map, leaving);
    }
    let mut without = map.clone();
    store(&mut without, Member { forced: true, ..leaving.clone() })?;
    check_quorums(&without, id, survey, metadata_voters)?;
    if !force {
        check_replicas(&without, id)?;
    }
    store(map, leaving)
}

/// Checks that each group of `id` has a majority up, now and after the removal.
fn check_quorums(
    without: &ClusterMap,
    id: u64,
    survey: &Survey,
    metadata_voters: &[u64],
) -> Result<(), Problem> {
    let shards = without.placements.iter().zip(map::targets(without));
    let shards =
        shards.map(|(now, after)| (format!("shard {}", now.shard), &now.voters[..], after));
    let after = map::metadata_voters(without, metadata_voters.to_vec());
    let groups = shards.chain([("the metadata group".to_owned(), metadata_voters, after)]);
    for (group, now, after) in groups.filter(|(_, now, _)| now.contains(&id)) {
        if after.is_empty() {
            return Err(refused(format!("node {id} has the last replica of {group}")));
        }
        for voters in [&after[..], now] {
            if !keeps_quorum(&[voters], |voter| survey.is_up(voter), assume_linked) {
                let down = survey.down(voters);
                return Err(refused(format!(
                    "removing node {id} would leave {group} without a quorum: {} of its {} voters \
                     would be up; start or replace {} first",
                    voters.len() - down.len(),
                    voters.len(),
                    name_nodes(&down)
                )));
            }
        }
    }
    Ok(())
}

/// Checks that other members can take every replica of `id`.
fn check_replicas(without: &ClusterMap, id: u64) -> Result<(), Problem> {
    let factor = without.replication_factor as usize;
    for (now, after) in without.placements.iter().zip(map::targets(without)) {
        if now.voters.contains(&id) && after.len() < now.voters.len().min(factor) {
            return Err(refused(format!(
                "removing node {id} would leave shard {} with {} of {factor} replicas; add a node \
                 first, use `member replace`, or accept that with --force",
                now.shard,
                after.len()
            )));
        }
    }
    Ok(())
}

/// Sets the replication factor, unless `factor` is 0.
pub(crate) fn set_replication_factor(map: &mut ClusterMap, factor: u32) -> Result<(), Problem> {
    if factor > MAX_REPLICATION_FACTOR {
        let why = format!("must be between 1 and {MAX_REPLICATION_FACTOR}, got {factor}");
        return Err(Problem::invalid("replication_factor", why));
    }
    if factor > 0 {
        map.replication_factor = factor;
    }
    Ok(())
}

/// The record that keeps an id from being used again.
pub(crate) fn removed(node_id: u64) -> Member {
    Member { node_id, state: MemberState::Removed.into(), ..Member::default() }
}

/// The fields of `member` that a caller may choose. A joining member may leave the weight open.
fn fresh(member: &Member, state: MemberState) -> Member {
    let weight = member.weight.max((state != MemberState::Joining).into());
    let state = state.into();
    Member { state, weight, dead: false, replaced_by: 0, forced: false, ..member.clone() }
}

fn existing(map: &ClusterMap, id: u64) -> Result<Member, Problem> {
    match map::member(map, id) {
        Some(member) if member.state() == MemberState::Removed => Err(was_removed(id)),
        Some(member) => Ok(member.clone()),
        None => Err(Problem::invalid("node_id", format!("node {id} is not a member"))),
    }
}

/// Validates a member and inserts or replaces it.
fn store(map: &mut ClusterMap, member: Member) -> Result<(), Problem> {
    validate(&member)?;
    let id = member.node_id;
    let known = map.members.binary_search_by_key(&id, |member| member.node_id);
    // Members may swap addresses, and a replacement may take over the address of the old member.
    let is_new = !map::is_present(map::state_of(map, id)) && !member.peer.is_empty();
    let owner =
        map::present(map).find(|other| other.peer == member.peer && other.replaced_by != id);
    if let Some(other) = owner.filter(|_| is_new) {
        let peer = &other.peer;
        let other = other.node_id;
        return Err(refused(format!(
            "{peer} is the peer address of node {other}; if node {id} takes its place, run \
             `seatgrid member replace {other} --with {id}` first"
        )));
    }
    let count = map.members.iter().filter(|other| other.state() != MemberState::Removed).count();
    match known {
        Ok(at) => map.members[at] = member,
        Err(_) if count >= MAX_MEMBERS || map.members.len() >= MAX_IDS => {
            return Err(refused(format!(
                "a cluster has at most {MAX_MEMBERS} members, and {MAX_IDS} including removed ones"
            )));
        }
        Err(at) => map.members.insert(at, member),
    }
    Ok(())
}

fn validate(member: &Member) -> Result<(), Problem> {
    if member.node_id == 0 {
        return Err(Problem::invalid("node_id", "a node id must be at least 1"));
    }
    if member.weight > MAX_WEIGHT {
        let why = format!("must be between 1 and {MAX_WEIGHT}, got {}", member.weight);
        return Err(Problem::invalid("weight", why));
    }
    if member.zone.len() > MAX_ZONE_BYTES || !member.zone.bytes().all(|b| b.is_ascii_graphic()) {
        let why = format!("must be at most {MAX_ZONE_BYTES} ASCII characters, without spaces");
        return Err(Problem::invalid("zone", why));
    }
    for (field, url) in [("client", &member.client), ("peer", &member.peer)] {
        let address = url.strip_prefix("http://").map(str::parse::<HostPort>);
        if !url.is_empty() && !matches!(address, Some(Ok(address)) if !address.is_wildcard()) {
            return Err(Problem::invalid(field, "must be http://HOST:PORT, and not a wildcard"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::map::tests::{active, cluster};
    use crate::placement::survey::tests::survey;

    fn removal(nodes: u64, up: &[u64], node_id: u64, force: bool) -> Result<(), String> {
        let mut map = cluster(nodes);
        let survey = survey(&map, up);
        let voters = Vec::from_iter(1..=nodes.min(3));
        let request = pb::RemoveMemberRequest { node_id, replacement: 0, force };
        remove(&mut map, &request, &survey, &voters).map_err(|problem| problem.message)
    }

    #[test]
    fn force_accepts_fewer_replicas_but_never_a_lost_quorum() {
        removal(4, &[1, 2, 3, 4], 2, false).unwrap();
        removal(4, &[1, 3, 4], 2, false).unwrap();
        assert!(removal(3, &[1, 2, 3], 2, false).unwrap_err().contains("2 of 3 replicas"));
        removal(3, &[1, 3], 2, true).unwrap();
        assert!(removal(3, &[1, 2], 2, true).unwrap_err().contains("start or replace node 3"));
        assert!(removal(1, &[1], 1, true).unwrap_err().contains("the last replica"));
    }

    #[test]
    fn an_id_belongs_to_one_node_for_good() {
        let mut map = cluster(3);
        let survey = survey(&map, &[1, 2]);
        let elsewhere = |id| Member { peer: "http://other:2".into(), ..active(id) };
        let mut join = |node| register(&mut map, &node, true, &survey).map_err(|p| p.message);
        assert!(join(elsewhere(2)).unwrap_err().contains("is running at http://n2:2"));
        assert!(
            join(Member { node_id: 4, ..active(2) }).unwrap_err().contains("address of node 2")
        );
        join(elsewhere(3)).unwrap();

        map.members[2] = removed(3);
        assert_eq!(register(&mut map, &active(3), true, &survey), Err(was_removed(3)));
        assert_eq!(add(&mut map, &active(3)), Err(was_removed(3)));
        assert!(register(&mut map, &active(4), false, &survey).is_err());
    }

    #[test]
    fn invalid_members_name_their_field() {
        for (member, field) in [
            (Member { node_id: 0, ..active(4) }, "node_id"),
            (Member { weight: 1_001, ..active(4) }, "weight"),
            (Member { zone: "a\nb".into(), ..active(4) }, "zone"),
            (Member { peer: "n4".into(), ..active(4) }, "peer"),
        ] {
            assert_eq!(add(&mut cluster(3), &member).unwrap_err().field, field);
        }
    }
}
