//! Turns two readings of the nodes' counters into rates and latency.

use std::collections::BTreeMap;

use client_sdk::pb;
use serde::Serialize;

/// Hot trips shown for the whole cluster.
const HOT_TRIPS: usize = 10;

/// The responses of all nodes at one time.
#[derive(Default)]
pub(super) struct Counters {
    pub(super) topology: pb::GetTopologyResponse,
    pub(super) nodes: BTreeMap<u64, Result<pb::GetActivityResponse, String>>,
}

/// The cluster's activity during one interval.
#[derive(Debug, Default, Serialize)]
pub(super) struct Sample {
    pub(super) cluster: String,
    #[serde(flatten)]
    pub(super) rates: Rates,
    pub(super) reply: Latency,
    pub(super) nodes: Vec<NodeRow>,
    pub(super) shards: Vec<ShardRow>,
    pub(super) hot_trips: Vec<HotTrip>,
}

/// Commands per second, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct Rates {
    pub(super) succeeded_per_s: f64,
    pub(super) refused_per_s: f64,
    pub(super) failed_per_s: f64,
}

/// Estimates from buckets that double in width. `None` if nothing was measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct Latency {
    pub(super) p50_ms: Option<f64>,
    pub(super) p99_ms: Option<f64>,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct NodeRow {
    pub(super) node: u64,
    pub(super) endpoint: String,
    /// `up`, `draining` or `down`.
    pub(super) state: &'static str,
    pub(super) error: Option<String>,
    pub(super) leads: usize,
    pub(super) replicas: usize,
    #[serde(flatten)]
    pub(super) rates: Rates,
    pub(super) reply: Latency,
    pub(super) fsync: Latency,
    pub(super) resident_bytes: u64,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct ShardRow {
    pub(super) shard: u32,
    pub(super) leader: Option<u64>,
    pub(super) term: u64,
    /// Replicas on the nodes that responded.
    pub(super) replicas_up: usize,
    pub(super) trips: u64,
    pub(super) live_holds: u64,
    pub(super) queued: u64,
    #[serde(flatten)]
    pub(super) rates: Rates,
    pub(super) commit: Latency,
}

#[derive(Debug, Serialize)]
pub(super) struct HotTrip {
    pub(super) trip: String,
    pub(super) shard: u32,
    pub(super) commands_per_s: f64,
}

impl Rates {
    pub(super) fn total(self) -> f64 {
        self.succeeded_per_s + self.refused_per_s + self.failed_per_s
    }

    fn add(&mut self, other: Self) {
        self.succeeded_per_s += other.succeeded_per_s;
        self.refused_per_s += other.refused_per_s;
        self.failed_per_s += other.failed_per_s;
    }
}

/// Counts by bucket. Bucket `n` ends at `2^n` microseconds.
#[derive(Clone, Default)]
struct Histogram(Vec<u64>);

impl Histogram {
    /// Adds what was counted between two readings.
    fn add(&mut self, before: &[u64], after: &[u64]) -> &Self {
        self.0.resize(self.0.len().max(after.len()), 0);
        for ((sum, before), after) in self.0.iter_mut().zip(before).zip(after) {
            *sum += after.saturating_sub(*before);
        }
        self
    }

    fn latency(&self) -> Latency {
        Latency { p50_ms: self.quantile_ms(0.5), p99_ms: self.quantile_ms(0.99) }
    }

    /// Interpolates linearly within a bucket, as Prometheus does.
    fn quantile_ms(&self, quantile: f64) -> Option<f64> {
        let mut rank = self.0.iter().sum::<u64>() as f64 * quantile;
        for (bucket, &count) in (0..).zip(&self.0).filter(|(_, count)| **count > 0) {
            if rank <= count as f64 {
                return Some(2_f64.powi(bucket - 1) * (1.0 + rank / count as f64) / 1e3);
            }
            rank -= count as f64;
        }
        None
    }
}

/// A sample, and the histograms that are summed over nodes.
struct Builder {
    sample: Sample,
    reply: Histogram,
    /// By shard.
    commit: Vec<Histogram>,
}

impl Sample {
    pub(super) fn between(before: &Counters, after: &Counters) -> Self {
        let shards = 0..after.topology.shard_count;
        let sample = Self {
            cluster: after.topology.cluster_id.clone(),
            shards: shards.map(|shard| ShardRow { shard, ..ShardRow::default() }).collect(),
            ..Self::default()
        };
        let commit = vec![Histogram::default(); sample.shards.len()];
        let mut builder = Builder { sample, reply: Histogram::default(), commit };
        for pb::NodeInfo { node_id, endpoint, .. } in &after.topology.nodes {
            let mut row =
                NodeRow { node: *node_id, endpoint: endpoint.clone(), ..Default::default() };
            match after.nodes.get(node_id) {
                Some(Ok(now)) => {
                    builder.add_state(&mut row, now);
                    if let Some(Ok(then)) = before.nodes.get(node_id) {
                        builder.add_rates(&mut row, then, now);
                    }
                }
                failed => {
                    row.state = "down";
                    row.error = failed.cloned().and_then(Result::err);
                }
            }
            builder.sample.nodes.push(row);
        }
        builder.finish()
    }
}

impl Builder {
    fn add_state(&mut self, node: &mut NodeRow, now: &pb::GetActivityResponse) {
        let Some(status) = &now.status else { return };
        node.state = if status.draining { "draining" } else { "up" };
        node.replicas = status.replicas.len();
        node.resident_bytes = status.resident_bytes;
        for replica in &status.replicas {
            let Some(shard) = self.sample.shards.get_mut(replica.shard as usize) else { continue };
            shard.replicas_up += 1;
            let leads = replica.role == "leader" && replica.has_live_leader != Some(false);
            node.leads += usize::from(leads);
            if replica.term > shard.term || replica.term == shard.term && shard.leader.is_none() {
                shard.leader = leads.then_some(node.node);
                shard.term = replica.term;
                shard.trips = replica.trips;
                shard.live_holds = replica.live_holds;
            }
        }
        for activity in &now.shards {
            if let Some(shard) = self.sample.shards.get_mut(activity.shard as usize) {
                shard.queued += activity.queued;
            }
            self.sample.hot_trips.extend(activity.hot_trips.iter().map(|hot| HotTrip {
                trip: hot.trip_id.clone(),
                shard: activity.shard,
                commands_per_s: hot.commands_per_second,
            }));
        }
    }

    fn add_rates(
        &mut self,
        node: &mut NodeRow,
        then: &pb::GetActivityResponse,
        now: &pb::GetActivityResponse,
    ) {
        let uptime_ms =
            |of: &pb::GetActivityResponse| of.status.as_ref().map_or(0, |s| s.uptime_ms);
        // After a restart the counters cannot be compared.
        let Some(elapsed_ms @ 1..) = uptime_ms(now).checked_sub(uptime_ms(then)) else { return };
        let rate = |then: u64, now: u64| now.saturating_sub(then) as f64 * 1e3 / elapsed_ms as f64;
        self.reply.add(&then.reply_histogram, &now.reply_histogram);
        node.reply =
            Histogram::default().add(&then.reply_histogram, &now.reply_histogram).latency();
        node.fsync =
            Histogram::default().add(&then.fsync_histogram, &now.fsync_histogram).latency();
        let earlier = BTreeMap::from_iter(then.shards.iter().map(|shard| (shard.shard, shard)));
        for now in &now.shards {
            let index = now.shard as usize;
            let found = earlier.get(&now.shard).zip(self.sample.shards.get_mut(index));
            let Some((then, shard)) = found else { continue };
            let rates = Rates {
                succeeded_per_s: rate(then.succeeded, now.succeeded),
                refused_per_s: rate(then.refused, now.refused),
                failed_per_s: rate(then.failed, now.failed),
            };
            shard.rates.add(rates);
            node.rates.add(rates);
            self.commit[index].add(&then.commit_histogram, &now.commit_histogram);
        }
        self.sample.rates.add(node.rates);
    }

    fn finish(self) -> Sample {
        let Self { mut sample, reply, commit } = self;
        sample.reply = reply.latency();
        for (shard, commit) in sample.shards.iter_mut().zip(commit) {
            shard.commit = commit.latency();
        }
        sample.hot_trips.sort_by(|a, b| b.commands_per_s.total_cmp(&a.commands_per_s));
        sample.hot_trips.truncate(HOT_TRIPS);
        sample
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Node 1 leads shard 0 and has answered `commands`, each within 1,024 µs. Node 2 is down.
    pub(in crate::operator::top) fn counters(uptime_ms: u64, commands: u64) -> Counters {
        let node = |node_id| pb::NodeInfo { node_id, ..Default::default() };
        let nodes = vec![node(1), node(2)];
        let topology = pb::GetTopologyResponse { shard_count: 2, nodes, ..Default::default() };
        let replicas = vec![pb::ReplicaStatus { role: "leader".into(), ..Default::default() }];
        let hot_trips = vec![pb::HotTrip { trip_id: "a\x1b[2J".into(), commands_per_second: 9.0 }];
        let activity = pb::GetActivityResponse {
            status: Some(pb::GetStatusResponse { uptime_ms, replicas, ..Default::default() }),
            shards: vec![pb::ShardActivity {
                succeeded: commands,
                hot_trips,
                ..Default::default()
            }],
            reply_histogram: [&[0; 10][..], &[commands]].concat(),
            fsync_histogram: Vec::new(),
            metrics: String::new(),
        };
        Counters { topology, nodes: [(1, Ok(activity)), (2, Err("refused".into()))].into() }
    }

    #[test]
    fn rates_and_latency_cover_only_the_interval() {
        let sample = Sample::between(&counters(1_000, 500), &counters(3_000, 700));
        assert_eq!(sample.rates, Rates { succeeded_per_s: 100.0, ..Rates::default() });
        assert_eq!(sample.reply.p50_ms, Some(0.768));
        assert_eq!(sample.nodes[0].fsync, Latency::default());
        assert_eq!((sample.nodes[0].state, sample.nodes[1].state), ("up", "down"));
        assert_eq!((sample.shards[0].leader, sample.shards[1].leader), (Some(1), None));
    }

    #[test]
    fn a_restart_gives_no_rate() {
        let sample = Sample::between(&counters(9_000, 5), &counters(1_000, 700));
        assert_eq!((sample.rates.total(), sample.reply.p99_ms), (0.0, None));
    }
}
