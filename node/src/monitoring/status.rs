//! The reports that the `Cluster` service and the admin server give.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use actors::clock::Clock;
use actors::shard::Counts;
use actors::telemetry::metrics::ShardMetrics;
use parking_lot::Mutex;
use proto::ids::ShardId;
use proto::pb;
use raft::ShardLog as _;
use raft::wal::Wal;

use super::metrics::Reading;
use super::recent_flushes::RecentFlushes;
use super::resources::Resources;
use super::{Readiness, conditions};
use crate::audit::periodic::SharedOutcomes;
use crate::backup::ArchiveRetention;
use crate::bundle::stuck::StuckParts;
use crate::call_memory::CallMemory;
use crate::control::{Control, stop_reservations};
use crate::data_dir::disk::DiskSpace;
use crate::faults::Faults;
use crate::net::descriptors;
use crate::net::node_tls::NodeTls;
use crate::placement::map;
use crate::placement::redundancy::Voters;
use crate::scrub::Scrubber;
use crate::shards::{LocalShard, ShardTable};
use crate::telemetry::traffic::Traffic;

/// Reads the components that appear in the node's status and metrics.
pub(crate) struct Monitor {
    pub(crate) readiness: Readiness,
    pub(crate) shards: ShardTable,
    pub(crate) call_memory: CallMemory,
    pub(crate) control: Arc<Control>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) wal: Wal,
    pub(crate) recent_flushes: Arc<RecentFlushes>,
    pub(crate) disk: Arc<DiskSpace>,
    pub(crate) tls: NodeTls,
    pub(crate) audits: Arc<SharedOutcomes>,
    pub(crate) scrubber: Arc<Scrubber>,
    pub(crate) stuck_parts: Arc<StuckParts>,
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) faults: Arc<Faults>,
    pub(crate) started: Instant,
    /// Set once the node has reached the leaders of its shards.
    pub(crate) has_caught_up: AtomicBool,
    pub(crate) retention: Arc<ArchiveRetention>,
    /// The latest result of [`super::clock_jump`].
    pub(crate) clock_jump_ms: AtomicU64,
    /// The latest result of [`super::tenants`].
    pub(crate) tenants: Mutex<Vec<pb::ResourceUse>>,
}

impl Monitor {
    /// This node's view of all shards. With `selected`, only what its own replicas of those know.
    pub(crate) fn topology(&self, selected: Option<Vec<ShardId>>) -> pb::GetTopologyResponse {
        let table = &self.shards;
        let directory = &self.control.directory;
        let node = |(&node_id, endpoint): (&u64, &String)| pb::NodeInfo {
            node_id,
            endpoint: endpoint.clone(),
        };
        let first_hand = |shard| Some(table.serving(shard)?.live_info());
        pb::GetTopologyResponse {
            // The service knows the caller.
            tenant_prefix: String::new(),
            cluster_id: directory.cluster_id.clone(),
            history: directory.history.id(),
            drill: directory.history.own().drill,
            closed: directory.history.is_closed(),
            cluster_uid: directory.cluster_name().uid,
            origin_uid: directory.origin_uid(),
            shard_count: table.count(),
            nodes: table.routing().endpoints.iter().map(node).collect(),
            shards: match selected {
                Some(shards) => shards.into_iter().filter_map(first_hand).collect(),
                None => table.ids().map(|shard| table.info(shard)).collect(),
            },
        }
    }

    pub(crate) async fn status(&self) -> pb::GetStatusResponse {
        let [certificate_expires_at_ms, ca_expires_at_ms] = self.tls.expiries_ms();
        let resident_bytes = crate::memory::resident_bytes();
        let mut resources = self.node_resources(resident_bytes);
        let mut replicas = Vec::new();
        let mut archiving_paused_ms = 0;
        let mut restoring_trip_ids = Vec::new();
        let mut damaged_trip_ids = Vec::new();
        for shard in self.shards.local() {
            let (counts, metrics) = shard.measure().await.unwrap_or_default();
            replicas.push(self.replica(&shard, &counts, &metrics));
            resources.add_shard(shard.handle.shard().get(), &counts, &metrics);
            archiving_paused_ms = metrics.archiving_paused_ms.max(archiving_paused_ms);
            damaged_trip_ids.extend_from_slice(&metrics.damaged_trips);
            if shard.replica.leadership().leads {
                restoring_trip_ids.extend_from_slice(&metrics.restoring_trips);
            }
        }
        let backups = crate::backup::Records::read(&self.control.metadata.state());
        pb::GetStatusResponse {
            last_backup_at_ms: backups.last_backup_ms(),
            last_archive_at_ms: backups.last_archive_ms(),
            archive_needs_backup: backups.archive_needs_backup(),
            archives: backups.current_archives(),
            process_id: self.control.process_id,
            history: self.control.directory.history.id(),
            node_id: self.shards.node(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            uptime_ms: millis(self.started.elapsed()),
            clock_offset_ms: conditions::clock_offset_ms(&self.shards, &*self.clock),
            stuck_bundles: self.stuck_parts.status(),
            draining: *self.readiness.draining.borrow(),
            replicas,
            log: Some(self.log()),
            disk: self.disk.status(),
            open_files: descriptors::open(),
            open_files_limit: descriptors::client_limit(),
            missing_file: self
                .readiness
                .data_files
                .missing()
                .map(|it| it.display().to_string())
                .unwrap_or_default(),
            metadata: self.metadata_status(),
            certificate_expires_at_ms,
            ca_expires_at_ms,
            resident_bytes,
            quorum: Some(self.quorum()),
            resources: resources.into_vec(),
            credentials: self.readiness.access.expiries(self.tls.client_certificates()),
            clock_jump_ms: self.clock_jump_ms.load(Ordering::Relaxed),
            archiving_paused_ms,
            restoring_trip_ids,
            damaged_trip_ids,
            scrub: Some(self.scrubber.status()),
            wall_clock_ms: self.clock.wall_ms(),
            replication_factor: self.shards.routing().replication_factor,
            non_members: self.shards.non_members().into_iter().collect(),
            audit_alarms: self.audits.lock().alarms.values().cloned().collect(),
        }
    }

    fn replica(
        &self,
        shard: &LocalShard,
        counts: &Counts,
        metrics: &ShardMetrics,
    ) -> pb::ReplicaStatus {
        let status = shard.replica.status();
        pb::ReplicaStatus {
            shard: shard.handle.shard().get(),
            group: Some(shard.replica.group()),
            role: status.role.to_owned(),
            leader: status.leadership.leader.unwrap_or(0),
            term: status.leadership.term,
            last_log_index: status.last_log_index,
            applied_index: status.applied_index,
            snapshot_index: status.snapshot_index,
            purged_index: status.purged_index,
            trips: counts.trips as u64,
            active_trips: counts.active as u64,
            live_holds: counts.live_holds as u64,
            fenced_trips: counts.fenced as u64,
            cluster_version: metrics.cluster_version.get(),
            has_live_leader: Some(shard.replica.has_live_leader()),
            voters: status.voters.into_keys().collect(),
            catching_up: !shard.is_serving(),
            closed: shard.handle.is_closed(),
            log_time_offset_ms: conditions::log_time_offset_ms(shard, &*self.clock),
            apply_age_ms: millis(shard.replica.apply_age()),
            stall: shard.replica.stall().map(|it| it.to_string()).unwrap_or_default(),
            full_disks: if status.leadership.leads { shard.full_disks() } else { Vec::new() },
        }
    }

    /// What can run out outside the shards.
    fn node_resources(&self, resident_bytes: u64) -> Resources {
        let mut resources = Resources::default();
        resources.add(pb::ResourceUse {
            resource: pb::Resource::Memory.into(),
            used: resident_bytes,
            limit: crate::memory::limit_bytes().unwrap_or(0),
            ..Default::default()
        });
        let trips = self.shards.trip_budget();
        resources.add(pb::ResourceUse {
            resource: pb::Resource::TripMemory.into(),
            used: trips.used_bytes() as u64,
            limit: trips.limit_bytes() as u64,
            ..Default::default()
        });
        resources.add(self.call_memory.resource_use());
        let tenants = self.tenants.lock().clone();
        self.retention.resources().chain(tenants).for_each(|usage| resources.add(usage));
        resources
    }

    fn quorum(&self) -> pb::QuorumStatus {
        pb::QuorumStatus {
            groups: self.shards.groups().iter().map(|it| it.replica.quorum_status()).collect(),
            metadata: self.control.metadata.replica().map(raft::Replica::quorum_status),
        }
    }

    /// Collects the values for a metrics scrape, skipping stopped shards.
    pub(super) async fn reading(&self) -> Reading {
        let mut shards = Vec::new();
        let mut totals = self.shards.removed_totals();
        for shard in self.shards.local() {
            if let Some((counts, measures)) = shard.measure().await {
                totals.add(&counts, &measures, shard.replica.status().snapshots_written);
                shards.push((shard.handle.shard().get(), counts, measures));
            }
        }
        let status = self.status().await;
        Reading {
            status,
            ready: self.readiness.is_ready(),
            can_serve: self.readiness.can_serve(),
            wal: self.wal.stats(),
            totals,
            faults: self.faults.list().len(),
            trip_budget: self.shards.trip_budget().clone(),
            call_memory: self.call_memory.clone(),
            audits: self.audits.lock().clone(),
            shards,
        }
    }

    /// This node's clock, corrected if a majority contradicts it. Unix milliseconds.
    pub(crate) fn majority_time_ms(&self) -> u64 {
        let offset_ms = conditions::clock_offset_ms(&self.shards, &*self.clock);
        self.clock.wall_ms().saturating_add_signed(offset_ms.saturating_neg())
    }

    pub(crate) fn stop_reservations(&self) -> pb::StopReservations {
        stop_reservations::read(&self.control.metadata.state(), self.majority_time_ms())
    }

    /// The nodes whose stop is reserved, unless their reports show that they have restarted.
    pub(crate) fn reserved_nodes(&self) -> BTreeSet<u64> {
        let survey = self.control.survey();
        let running = |id: u64| survey.reports.get(&id).map(|report| report.process_id);
        stop_reservations::awaited(&self.stop_reservations(), running).into_keys().collect()
    }

    fn metadata_status(&self) -> Option<pb::MetadataStatus> {
        let known = self.control.directory.map();
        let voters = self.control.metadata.voters();
        map::is_adopted(&known).then(|| pb::MetadataStatus {
            leader: self.control.metadata.live_leader().unwrap_or(0),
            zone_dependencies: Voters::current(&known, &voters).zone_dependencies(),
            stops: Some(self.stop_reservations()),
            voters,
            catching_up: self.control.metadata.replica().is_none_or(|replica| !replica.may_vote()),
            revision: known.revision,
            paused: known.paused,
            replication_factor: known.replication_factor,
            members: map::staying(&known) as u32,
        })
    }

    fn log(&self) -> pb::LogStatus {
        let stats = self.wal.stats();
        let recent = self.recent_flushes.until(&stats);
        let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        pb::LogStatus {
            flushes: stats.flushes,
            appended_bytes: stats.bytes_appended,
            segments: stats.segments as u64,
            flush_us_mean: micros(stats.flush_time_sum).checked_div(stats.flushes).unwrap_or(0),
            flush_us_max: micros(stats.flush_time_max),
            recent_flushes: recent.flushes,
            recent_flush_us_mean: recent.mean_us,
            recent_flush_us_p99: recent.p99_us,
            write_age_ms: millis(self.wal.write_age()),
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
