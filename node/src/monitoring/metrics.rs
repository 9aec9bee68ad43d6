//! Prometheus metrics, collected at scrape time.
//!
//! `docs/reference/metrics.md` is generated from each help text and the comment above it. A test
//! compares that page with a scrape.

use actors::feed::Group;
use actors::shard::{Counts, TripBudget};
use actors::telemetry::metrics::ShardMetrics;
use metrics::{counter, describe_counter, describe_gauge, gauge};
use proto::limits::SHOP_GROUP_PREFIX;
use proto::pb;
use raft::wal::WalStats;

use super::histogram::{Description, HistogramText};
use crate::audit::periodic::Outcomes;
use crate::memory;
use crate::shards::Totals;
use crate::telemetry::traffic::Traffic;

/// Microseconds per second.
const MICROS: f64 = 1e6;

/// The values collected for one scrape.
pub(crate) struct Reading {
    /// The node's `GetStatus` response.
    pub(crate) status: pb::GetStatusResponse,
    pub(crate) ready: bool,
    pub(crate) can_serve: bool,
    pub(crate) audits: Outcomes,
    pub(crate) wal: WalStats,
    /// Covers all shards that this node has hosted since it started.
    pub(crate) totals: Totals,
    /// Number of active injected faults.
    pub(crate) faults: usize,
    pub(crate) trip_budget: TripBudget,
    pub(crate) call_memory: crate::call_memory::CallMemory,
    /// Metrics by shard id.
    pub(crate) shards: Vec<(u32, Counts, Box<ShardMetrics>)>,
}

impl Reading {
    /// Publishes counters and gauges to the current recorder.
    pub(crate) fn publish(&self, traffic: &Traffic) {
        self.node(traffic);
        self.replicas();
        self.shards();
        self.answers();
        self.audits();
        let wal = &self.wal;
        counter!("seatgrid_wal_records_total").absolute(wal.records);
        counter!("seatgrid_wal_appended_bytes_total").absolute(wal.bytes_appended);
        gauge!("seatgrid_wal_flush_seconds_max").set(wal.flush_time_max.as_secs_f64());
        gauge!("seatgrid_wal_queued_bytes").set(wal.queued_bytes as f64);
        gauge!("seatgrid_wal_segments").set(wal.segments as f64);
        counter!("seatgrid_wal_purged_segments_total").absolute(wal.segments_recycled);
    }

    fn node(&self, traffic: &Traffic) {
        let version = self.status.version.clone();
        gauge!("seatgrid_build_info", "version" => version).set(1.0);
        gauge!("seatgrid_resident_bytes").set(self.status.resident_bytes as f64);
        gauge!("seatgrid_memory_limit_bytes").set(memory::limit_bytes().unwrap_or(0) as f64);
        let budget = &self.trip_budget;
        gauge!("seatgrid_trip_memory_bytes").set(budget.used_bytes() as f64);
        gauge!("seatgrid_trip_memory_budget_bytes").set(budget.limit_bytes() as f64);
        counter!("seatgrid_trip_memory_evictions_total").absolute(budget.unloaded_early());
        counter!("seatgrid_trip_memory_shed_reads_total").absolute(budget.shed_reads());
        let calls = &self.call_memory;
        gauge!("seatgrid_call_memory_bytes").set(calls.used_bytes() as f64);
        gauge!("seatgrid_call_memory_budget_bytes").set(calls.limit_bytes() as f64);
        counter!("seatgrid_call_memory_shed_calls_total").absolute(calls.shed_calls());
        gauge!("seatgrid_ready").set(f64::from(u8::from(self.ready)));
        gauge!("seatgrid_node_ready").set(f64::from(u8::from(self.can_serve)));
        gauge!("seatgrid_faults_ordered").set(self.faults as f64);
        counter!("seatgrid_forwarded_calls_total").absolute(traffic.forwarded_calls());
        counter!("seatgrid_bundles_recovered_total").absolute(traffic.recovered_bundles());
        let stuck = self.status.stuck_bundles.as_ref().map_or(0, |stuck| stuck.count);
        gauge!("seatgrid_bundles_stuck").set(stuck as f64);
        gauge!("seatgrid_pipelines_open").set(traffic.pipelines() as f64);
        counter!("seatgrid_snapshots_written_total").absolute(self.totals.snapshots);
    }

    fn audits(&self) {
        let Outcomes { completed, alarms, passed_at_ms, .. } = &self.audits;
        counter!("seatgrid_audits_total").absolute(*completed);
        let hosted = self.status.replicas.iter().map(|replica| &replica.shard);
        for shard in hosted.chain(alarms.keys()) {
            let put = |name: &'static str, value: f64| {
                gauge!(name, "shard" => shard.to_string()).set(value);
            };
            put("seatgrid_audit_alarm", f64::from(u8::from(alarms.contains_key(shard))));
            let passed_at_s = passed_at_ms.get(shard).map_or(0, |at_ms| at_ms / 1_000);
            put("seatgrid_audit_last_success_timestamp_seconds", passed_at_s as f64);
        }
    }

    fn replicas(&self) {
        for replica in &self.status.replicas {
            let shard = replica.shard.to_string();
            let put = |name: &'static str, value: u64| {
                gauge!(name, "shard" => shard.clone()).set(value as f64);
            };
            put("seatgrid_shard_leads", u64::from(replica.role == "leader"));
            put("seatgrid_shard_has_leader", replica.has_live_leader().into());
            put("seatgrid_shard_cluster_version", replica.cluster_version.into());
            put("seatgrid_shard_term", replica.term);
            put("seatgrid_shard_last_log_index", replica.last_log_index);
            put("seatgrid_shard_applied_index", replica.applied_index);
            put("seatgrid_shard_snapshot_index", replica.snapshot_index);
        }
    }

    fn shards(&self) {
        for (shard, counts, measures) in &self.shards {
            let shard = shard.to_string();
            let put = |name: &'static str, value: usize| {
                gauge!(name, "shard" => shard.clone()).set(value as f64);
            };
            put("seatgrid_shard_trips", counts.trips);
            put("seatgrid_shard_active_trips", counts.active);
            put("seatgrid_shard_passive_trips", counts.trips - counts.active - counts.fenced);
            put("seatgrid_shard_fenced_trips", counts.fenced);
            put("seatgrid_shard_live_holds", counts.live_holds);
            put("seatgrid_shard_remembered_bytes", counts.remembered_bytes);
            put("seatgrid_shard_remember_seconds", counts.remember_ms as usize / 1_000);
            put("seatgrid_shard_spilled_bytes", measures.spilled_bytes);
            put("seatgrid_feed_bytes", measures.feed.bytes);
            put("seatgrid_feed_first_offset", measures.feed.first_offset as usize);
            put("seatgrid_feed_end_offset", measures.feed.end_offset as usize);
            put("seatgrid_shard_watchers", counts.watchers);
            put("seatgrid_shard_mailbox_commands", counts.mailbox);
            put("seatgrid_shard_waiting_commands", counts.waiting);
            put("seatgrid_shard_waiting_reads", counts.waiting_reads);
            put("seatgrid_shard_entries_in_flight", counts.in_flight);
            let count = |name: &'static str, value: u64| {
                counter!(name, "shard" => shard.clone()).absolute(value);
            };
            count("seatgrid_shard_shed_commands_total", measures.shed_commands);
            count("seatgrid_shard_expired_holds_total", measures.expired_holds);
            count("seatgrid_shard_leader_changes_total", measures.leader_changes);
        }
    }

    fn answers(&self) {
        let all = &self.totals.metrics;
        for (command, outcome, count) in all.answers() {
            let answers = counter!(
                "seatgrid_commands_total",
                "command" => command,
                "outcome" => outcome
            );
            answers.absolute(count);
        }
        let way = |way: &'static str, count: u64| {
            counter!("seatgrid_answers_total", "way" => way).absolute(count);
        };
        way("before_log", all.before_log);
        way("through_log", all.through_log);
        counter!("seatgrid_enquiries_total").absolute(all.enquiries);
    }

    /// Publishes the overload rejections of each queue to the current recorder.
    pub(crate) fn overloads(&self, traffic: &Traffic) {
        let queue = |queue: &'static str, count: u64| {
            counter!("seatgrid_overload_refusals_total", "queue" => queue).absolute(count);
        };
        queue("stream", traffic.window_refusals());
        queue("mailbox", self.totals.mailbox_refused);
        let overloaded = |(_, outcome, _): &(&str, &str, u64)| *outcome == "OVERLOADED";
        queue("reads", self.totals.refused_reads);
        queue(
            "entry",
            self.totals.metrics.answers().filter(overloaded).map(|(.., count)| count).sum(),
        );
    }

    /// Appends the lag of each consumer group.
    pub(crate) fn write_group_lag(&self, text: &mut String) {
        let name = "seatgrid_feed_group_lag";
        *text += &format!("# HELP {name} Changes not yet committed.\n# TYPE {name} gauge\n");
        for (shard, _, measures) in &self.shards {
            for Group { name: group, offset, .. } in &measures.feed.groups {
                if group.starts_with(SHOP_GROUP_PREFIX) {
                    continue;
                }
                let passed = offset + measures.feed.skipped_after(*offset);
                let lag = measures.feed.end_offset.saturating_sub(passed);
                *text += &format!("{name}{{shard=\"{shard}\",group=\"{group}\"}} {lag}\n");
            }
        }
    }

    /// Appends the histograms in Prometheus text format.
    pub(crate) fn write_histograms(&self, traffic: &Traffic, text: &mut String) {
        let all = &self.totals.metrics;
        let answer_micros = traffic.answer_micros();
        let answer = Description {
            // Latency is sampled once per unary call or pipeline message.
            name: "seatgrid_answer_seconds",
            help: "Command latency from arrival to reply.",
        };
        HistogramText::of(answer, &answer_micros, MICROS).write(text);
        let commit = Description {
            // Only the leader measures commit latency.
            name: "seatgrid_commit_seconds",
            help: "Time from proposing an entry to applying it.",
        };
        HistogramText::of(commit, &all.commit_micros, MICROS).write(text);
        let entry =
            Description { name: "seatgrid_entry_commands", help: "Commands per log entry." };
        HistogramText::of(entry, &all.entry_commands, 1.0).write(text);
        HistogramText {
            name: "seatgrid_wal_flush_seconds",
            help: "WAL write latency, including fsync.",
            counts: &self.wal.flush_time_steps,
            sum: self.wal.flush_time_sum.as_secs_f64(),
            per: MICROS,
        }
        .write(text);
    }
}

/// Registers the help text of each metric.
pub(crate) fn describe() {
    describe_gauge!("seatgrid_build_info", "Seatgrid version.");
    // A node that cannot read its memory use reports 0.
    describe_gauge!("seatgrid_resident_bytes", "Resident memory of the process.");
    // A node reports the lowest memory limit that applies, or 0 if it cannot read any.
    describe_gauge!("seatgrid_memory_limit_bytes", "Memory limit of the cgroup or the machine.");
    // It is an estimate, and includes their idempotency records.
    describe_gauge!("seatgrid_trip_memory_bytes", "Memory used by the trips in memory.");
    // The budget is `memory.trips_mib` or its default.
    describe_gauge!("seatgrid_trip_memory_budget_bytes", "Budget of the trips in memory.");
    // Early eviction starts at 70% of the budget.
    describe_counter!("seatgrid_trip_memory_evictions_total", "Trips evicted before their time.");
    // From 85% of the budget, a search that needs an evicted trip gets `OVERLOADED`.
    describe_counter!("seatgrid_trip_memory_shed_reads_total", "Reads shed for the budget.");
    // It is an estimate, and leaves out calls of up to 16 KiB.
    describe_gauge!("seatgrid_call_memory_bytes", "Memory of the calls in progress.");
    // The budget is `memory.calls_mib` or its default.
    describe_gauge!("seatgrid_call_memory_budget_bytes", "Budget of the calls in progress.");
    // They got `OVERLOADED`.
    describe_counter!("seatgrid_call_memory_shed_calls_total", "Calls shed for that budget.");
    // A stalled node reports 0.
    describe_gauge!(
        "seatgrid_ready",
        "1 if every shard has a leader and the node is not draining."
    );
    // A node is ready when `/readyz/node` succeeds.
    describe_gauge!("seatgrid_node_ready", "1 if this node can serve.");
    describe_counter!("seatgrid_audits_total", "Periodic audits that this node has run.");
    // The alarm stays on until an audit passes.
    describe_gauge!("seatgrid_audit_alarm", "1 if this node's audit of the shard failed.");
    describe_gauge!(
        "seatgrid_audit_last_success_timestamp_seconds",
        "When this node last found all replicas of the shard equal, or 0."
    );
    describe_counter!("seatgrid_forwarded_calls_total", "Attempts to forward a unary call.");
    // A node counts the commands that it has completed or undone. See `docs/booking/bundles.md`.
    describe_counter!("seatgrid_bundles_recovered_total", "Interrupted bundle commands settled.");
    describe_gauge!("seatgrid_bundles_stuck", "Bundles that wait for an unavailable trip.");
    describe_gauge!("seatgrid_faults_ordered", "Active injected faults.");
    describe_gauge!("seatgrid_pipelines_open", "Open pipeline streams.");
    // The outcome is `OK` or an error code. Requests that never reach a shard are not counted.
    describe_counter!("seatgrid_commands_total", "Commands by type and outcome.");
    // `before_log` counts replays and refusals from committed state, and `through_log` the rest.
    describe_counter!("seatgrid_answers_total", "Replies by path: before or through the log.");
    // Each item counts once, on the node whose replica has counted its places.
    describe_counter!("seatgrid_enquiries_total", "Items of enquiries that were answered.");
    // Rejected requests get `OVERLOADED`. The queue is `stream`, `mailbox`, `entry` or `reads`.
    describe_counter!(
        "seatgrid_overload_refusals_total",
        "Commands and reads rejected because a queue was full."
    );
    describe_gauge!("seatgrid_shard_leads", "1 if this replica is the leader.");
    // A follower must have heard from its leader recently, and a leader from a majority.
    describe_gauge!("seatgrid_shard_has_leader", "1 if the replica has a live leader.");
    describe_gauge!("seatgrid_shard_cluster_version", "Active cluster version of the shard.");
    describe_gauge!("seatgrid_shard_term", "Raft term of the shard.");
    describe_gauge!("seatgrid_shard_last_log_index", "Index of the last log entry.");
    describe_gauge!("seatgrid_shard_applied_index", "Index of the last applied entry.");
    describe_gauge!("seatgrid_shard_snapshot_index", "Log index of the newest snapshot.");
    describe_gauge!("seatgrid_shard_trips", "Trips in the shard.");
    describe_gauge!("seatgrid_shard_active_trips", "Trips in memory.");
    describe_gauge!("seatgrid_shard_passive_trips", "Trips evicted to disk.");
    // Alert if any trip is fenced.
    describe_gauge!("seatgrid_shard_fenced_trips", "Trips disabled after an internal error.");
    // Every replica reports its shard's holds.
    describe_gauge!("seatgrid_shard_live_holds", "Live holds.");
    describe_gauge!("seatgrid_shard_remembered_bytes", "Memory used by idempotency records.");
    describe_gauge!("seatgrid_shard_remember_seconds", "Guaranteed idempotency window.");
    // Spilled records have moved to disk, or are about to.
    describe_gauge!("seatgrid_shard_spilled_bytes", "Size of spilled idempotency records.");
    // Shedding starts at `memory.remember_mib` and `disk.reserve_mib`.
    describe_counter!("seatgrid_shard_shed_commands_total", "Commands shed for memory or disk.");
    describe_gauge!("seatgrid_feed_bytes", "Size of the retained changes.");
    describe_gauge!("seatgrid_feed_first_offset", "Offset of the oldest retained change.");
    describe_gauge!("seatgrid_feed_end_offset", "Offset of the next change.");
    describe_gauge!("seatgrid_shard_watchers", "Watchers of the shard's trips on this node.");
    describe_gauge!("seatgrid_shard_mailbox_commands", "Commands queued for the shard.");
    describe_gauge!("seatgrid_shard_waiting_commands", "Commands waiting for a log entry.");
    // Lists and new watches count as reads.
    describe_gauge!("seatgrid_shard_waiting_reads", "Reads queued for the shard.");
    describe_gauge!("seatgrid_shard_entries_in_flight", "Entries proposed but not applied.");
    describe_counter!("seatgrid_shard_expired_holds_total", "Holds expired under this leader.");
    describe_counter!("seatgrid_shard_leader_changes_total", "Leader changes observed.");
    describe_counter!("seatgrid_wal_records_total", "Records written to the write-ahead log.");
    // The byte count includes headers and padding.
    describe_counter!("seatgrid_wal_appended_bytes_total", "Bytes written to the log.");
    describe_gauge!("seatgrid_wal_flush_seconds_max", "Highest WAL write latency since startup.");
    describe_gauge!("seatgrid_wal_queued_bytes", "Bytes waiting to be flushed.");
    describe_gauge!("seatgrid_wal_segments", "WAL segment files in use.");
    describe_counter!("seatgrid_wal_purged_segments_total", "WAL segments freed after snapshots.");
    // Each shard writes a snapshot per `storage.snapshot_after_mib` of WAL, and more to store feed
    // pages and spilled records.
    describe_counter!("seatgrid_snapshots_written_total", "Shard snapshots written.");
}
