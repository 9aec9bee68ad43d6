//! The parts of a bundle that come from the running nodes. None of the calls needs a quorum.

use client_sdk::pb;
use futures::future::{join_all, join3};
use node::telemetry::redact;
use serde_json::{Value, json};

use super::Bundle;
use crate::base::failure::Failure;
use crate::context::Context;
use crate::health::finding::Limits;
use crate::health::{Health, list};

/// A JSON object with the named fields of a message.
macro_rules! pick {
    ($message:expr; $($field:ident)+) => {
        Value::from_iter([$((stringify!($field), json!($message.$field))),+])
    };
}

pub(super) async fn collect(
    context: &Context,
    limits: Limits,
    bundle: &mut Bundle,
) -> Result<(), Failure> {
    let client = &context.client().await?;
    let mut health = Health::read(client, context.timeout).await?;
    // A violation may name a trip, a hold or a buyer.
    for alarm in health.statuses.values_mut().flatten().flat_map(|it| &mut it.audit_alarms) {
        alarm.violations = vec![format!("{} violations", alarm.violations.len())];
    }
    // The cause of a lost quorum may repeat the description of damage.
    let blockers = health.quorum.iter_mut().flat_map(|it| &mut it.blockers);
    for cause in blockers.flat_map(|blocker| &mut blocker.causes) {
        if cause.kind() == pb::QuorumCauseKind::Damaged {
            cause.message = format!("{} has damaged data", list("node", &cause.nodes));
        }
    }
    // Users choose the names of trips, tenants, consumer groups and credentials.
    for status in health.statuses.values_mut().flatten() {
        let names = status.resources.iter_mut().map(|it| &mut it.name);
        let names = names.chain(&mut status.restoring_trip_ids).chain(&mut status.damaged_trip_ids);
        for name in names.chain(status.credentials.iter_mut().map(|it| &mut it.name)) {
            *name = "[name]".to_owned();
        }
        // The description of damage names a record or a file.
        let groups =
            status.quorum.iter_mut().flat_map(|it| it.groups.iter_mut().chain(&mut it.metadata));
        let errors = status.scrub.iter_mut().map(|scrub| &mut scrub.error);
        for text in groups.map(|it| &mut it.damage).chain(errors).filter(|it| !it.is_empty()) {
            *text = "[omitted]".to_owned();
        }
    }
    bundle.add("health.json", &json!({ "findings": health.findings(limits) }));
    bundle.add("topology.json", &topology(&health.topology));
    let mut scrapes = Vec::new();
    for pb::NodeInfo { node_id, endpoint } in &health.topology.nodes {
        match &health.statuses[node_id] {
            Ok(found) => {
                bundle.add(&format!("nodes/{node_id}/status.json"), &status(found));
                scrapes.push(async move { (node_id, client.node_metrics(endpoint).await) });
            }
            Err(_) => bundle.missing.push(format!("node {node_id}")),
        }
    }
    let plan = client.rebalance_status(pb::GetRebalanceRequest::default());
    let (scrapes, listed, plan) = join3(join_all(scrapes), client.members(), plan).await;
    for (node, text) in scrapes {
        let name = format!("nodes/{node}/metrics.txt");
        match text {
            Ok(text) if !text.is_empty() => drop(bundle.files.insert(name, redact::metrics(&text))),
            _ => bundle.missing.push(name),
        }
    }
    for (name, value) in [("members.json", listed.map(members)), ("moves.json", plan.map(moves))] {
        match value {
            Ok(value) => bundle.add(name, &value),
            Err(_) => bundle.missing.push(name.to_owned()),
        }
    }
    Ok(())
}

fn topology(topology: &pb::GetTopologyResponse) -> Value {
    let mut value = pick!(topology; cluster_id shard_count history);
    value["nodes"] = topology.nodes.iter().map(|it| pick!(it; node_id endpoint)).collect();
    value["shards"] =
        topology.shards.iter().map(|it| pick!(it; shard leader term voters)).collect();
    value
}

fn status(status: &pb::GetStatusResponse) -> Value {
    let mut value = pick!(status; node_id version history uptime_ms draining resident_bytes
        wall_clock_ms replication_factor non_members certificate_expires_at_ms ca_expires_at_ms
        last_backup_at_ms last_archive_at_ms archive_needs_backup clock_offset_ms);
    let replicas = status.replicas.iter().map(|it| {
        pick!(it; shard role leader term last_log_index applied_index snapshot_index purged_index
            trips active_trips live_holds fenced_trips cluster_version has_live_leader voters
            catching_up full_disks log_time_offset_ms apply_age_ms stall)
    });
    let log = status.log.map(|it| {
        pick!(it; flushes appended_bytes segments flush_us_mean flush_us_max recent_flushes
            recent_flush_us_mean recent_flush_us_p99 write_age_ms)
    });
    let disk = status.disk.map(|it| pick!(it; total_bytes available_bytes reserve_bytes low full));
    let metadata = status.metadata.as_ref().map(|it| pick!(it; leader voters catching_up revision));
    let alarms = status.audit_alarms.iter().map(|it| pick!(it; shard index since_ms));
    value["replicas"] = replicas.collect();
    value["log"] = log.into();
    value["disk"] = disk.into();
    value["metadata"] = metadata.into();
    value["audit_alarms"] = alarms.collect();
    value
}

fn members(listed: pb::ListMembersResponse) -> Value {
    let mut value = pick!(listed; revision replication_factor paused metadata_leader);
    let members = listed.members.into_iter().map(|status| {
        let member = status.member.unwrap_or_default();
        let mut value = pick!(member; node_id client peer zone weight dead replaced_by forced);
        value["state"] = member.state().as_str_name().into();
        value["up"] = status.up.into();
        value
    });
    value["members"] = members.collect();
    value
}

fn moves(plan: pb::GetRebalanceResponse) -> Value {
    let mut value = pick!(plan; settled leaving blockers);
    let moves = plan.moves.iter().map(|it| pick!(it; shard from to running blocked detail));
    value["moves"] = moves.collect();
    value
}
