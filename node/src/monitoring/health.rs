//! Metrics for the conditions that `seatgrid cluster health` reports.

use metrics::{counter, describe_counter, describe_gauge, gauge};
use proto::pb;

use super::conditions::largest;
use crate::health;
use crate::placement::survey::Survey;

/// Publishes the metrics to the current recorder.
pub(super) fn publish(status: &pb::GetStatusResponse, survey: &Survey) {
    let put = |name: &'static str, help: &'static str, value: u64| {
        describe_gauge!(name, help);
        gauge!(name).set(value as f64);
    };
    let count = |test: &dyn Fn(&pb::ReplicaStatus) -> bool| {
        status.replicas.iter().filter(|replica| test(replica)).count() as u64
    };
    let disk = status.disk.unwrap_or_default();
    // A volume of unknown size reports 0.
    put("seatgrid_disk_total_bytes", "Size of the data volume.", disk.total_bytes);
    put("seatgrid_disk_available_bytes", "Free space on the data volume.", disk.available_bytes);
    // The reserve is `disk.reserve_mib` or its default.
    put("seatgrid_disk_reserve_bytes", "Space that is kept for checkouts.", disk.reserve_bytes);
    // A full disk also counts as low.
    put("seatgrid_disk_low", "1 if free space is close to the reserve.", disk.low.into());
    put("seatgrid_disk_full", "1 if free space is below the reserve.", disk.full.into());
    let shedding = count(&|replica| !replica.full_disks.is_empty());
    // Only shards that lack disk space are counted.
    put("seatgrid_disk_shedding_shards", "Shards led here that reject new holds.", shedding);
    let is_missing = !status.missing_file.is_empty();
    // The node acknowledges nothing until it is restarted.
    put("seatgrid_data_file_missing", "1 if a data file has been deleted.", is_missing.into());

    let damaged = health::damaged_groups(status).count() as u64;
    // A replica of several shards counts once, and so does that of the metadata group.
    put("seatgrid_damaged_replicas", "Local replicas with unrepaired damage.", damaged);
    let scrub = status.scrub.clone().unwrap_or_default();
    let help = "When the scrubber last verified all stored data; 0 if it never has.";
    put("seatgrid_scrub_completed_timestamp_seconds", help, scrub.completed_at_ms / 1_000);

    put("seatgrid_open_files", "File descriptors in use.", status.open_files);
    let limit = status.open_files_limit;
    // The rest of the process's limit is kept for storage and for the peers.
    put("seatgrid_open_files_limit", "Open files at which clients are refused.", limit);
    let total = |name: &'static str, help: &'static str, value: u64| {
        describe_counter!(name, help);
        counter!(name).absolute(value);
    };
    total("seatgrid_scrub_verified_bytes_total", "Bytes that were scrubbed.", scrub.verified_bytes);
    // The scrubber and all other readers are counted.
    total("seatgrid_damage_found_total", "Stores found to be damaged.", scrub.damage_found);
    total("seatgrid_damage_repaired_total", "Damaged stores repaired.", scrub.damage_repaired);
    let refused = crate::net::descriptors::refused();
    total("seatgrid_connections_refused_total", "Connections refused for open files.", refused);
    let dropped = crate::telemetry::log_queue::dropped();
    // Lines are dropped while the reader of standard error does not keep up.
    total("seatgrid_log_dropped_lines_total", "Log lines that were not written.", dropped);

    let short = count(&|replica| {
        // Without a cluster map, the other nodes may be of a release that sends no reports.
        let works = |&&id: &&u64| {
            status.metadata.is_none() || id == status.node_id || survey.votes(id, replica.shard)
        };
        replica.role == "leader"
            && replica.voters.iter().filter(works).count() < status.replication_factor as usize
    });
    // A shard needs as many voters as the replication factor. A node counts as down after 6 s.
    put("seatgrid_under_replicated_shards", "Shards led here with too few working voters.", short);
    let catching_up = count(&|replica| replica.catching_up);
    // Stalled followers also count as catching up.
    put("seatgrid_catching_up_replicas", "Local replicas that cannot vote yet.", catching_up);

    let stalled = count(&|replica| !replica.stall.is_empty());
    put("seatgrid_stalled_replicas", "Local replicas with an overdue fsync or apply.", stalled);
    let seconds = |name: &'static str, help: &'static str, ms: i64| {
        describe_gauge!(name, help);
        gauge!(name).set(ms as f64 / 1e3);
    };
    let age_ms = status.log.unwrap_or_default().write_age_ms.cast_signed();
    seconds("seatgrid_wal_write_age_seconds", "Age of the oldest unfinished write.", age_ms);
    let age_ms = largest(status.replicas.iter().map(|it| it.apply_age_ms.cast_signed()));
    seconds("seatgrid_apply_age_seconds", "Age of the oldest unfinished apply.", age_ms);
    let help = "This node's clock minus that of the majority.";
    // The offset is 0 unless a majority contradicts this node.
    seconds("seatgrid_clock_offset_seconds", help, status.clock_offset_ms);
    let offset_ms = largest(status.replicas.iter().map(|it| it.log_time_offset_ms));
    let help = "Log time minus the clocks, for the local shard that is furthest off.";
    seconds("seatgrid_log_time_offset_seconds", help, offset_ms);

    let metadata = status.metadata.as_ref();
    let factor = metadata.map_or(status.replication_factor, |it| it.replication_factor);
    put("seatgrid_replication_factor", "The configured replicas per shard.", factor.into());
    let is_unsafe =
        metadata.is_some_and(|it| it.members > 1 && !(2..=it.members).contains(&factor));
    let help = "1 if several members have a replication factor of 1 or above their number.";
    put("seatgrid_replication_factor_unsafe", help, is_unsafe.into());
    // See `docs/cluster/recovery.md`.
    put("seatgrid_history_id", "Increases with each restore or unsafe recovery.", status.history);
}

/// Publishes what is about to expire or run out to the current recorder. A series has a name only
/// if it needs one, because the debug bundle drops those that do.
pub(super) fn publish_warnings(status: &pb::GetStatusResponse) {
    const WARNING: &str = "seatgrid_health_warning";
    const USED: &str = "seatgrid_resource_used_ratio";
    // The `kind` is that of the finding. `name` is a tenant, consumer group, credential or archive,
    // or describes a dependency on a zone. See `docs/cluster/warnings.md`.
    describe_gauge!(WARNING, "1 if `seatgrid cluster health` has this early warning.");
    for health::Check { kind, name, warns } in health::checks(status) {
        let series = match name.is_empty() {
            true => gauge!(WARNING, "kind" => kind),
            false => gauge!(WARNING, "kind" => kind, "name" => name),
        };
        series.set(f64::from(u8::from(warns)));
    }
    // A limit that each shard has is shown for the shard that is closest to it.
    describe_gauge!(USED, "The used share of a limit; 0 if there is none.");
    for usage in &status.resources {
        let resource = health::resource_name(usage.resource());
        let series = match usage.name.is_empty() {
            true => gauge!(USED, "resource" => resource),
            false => gauge!(USED, "resource" => resource, "name" => usage.name.clone()),
        };
        series.set(health::used_ratio(usage));
    }
    let seconds = |name: &'static str, help: &'static str, ms: u64| {
        describe_gauge!(name, help);
        gauge!(name).set(ms as f64 / 1e3);
    };
    let expiry_ms = status.credentials.first().map_or(0, |it| it.expires_at_ms);
    let help = "Earliest expiry of a caller's token or certificate; 0 if none is known.";
    seconds("seatgrid_credential_expiry_timestamp_seconds", help, expiry_ms);
    seconds("seatgrid_clock_timestamp_seconds", "This node's clock.", status.wall_clock_ms);
    let help = "How far a majority of the clocks has jumped ahead in the last hour.";
    seconds("seatgrid_clock_jump_seconds", help, status.clock_jump_ms);
    let help = "Time for which no trip is archived, after a jump or a long outage.";
    seconds("seatgrid_archiving_paused_seconds", help, status.archiving_paused_ms);
}
