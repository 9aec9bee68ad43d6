//! Measures what can run out in the shards of this node. [`crate::health`] has the thresholds.

use std::collections::BTreeMap;

use actors::feed::MAX_GROUPS;
use actors::shard::Counts;
use actors::telemetry::metrics::ShardMetrics;
use proto::limits::SHOP_GROUP_PREFIX;
use proto::pb::{Resource, ResourceUse};

use crate::health::used_ratio;

/// For each limit, the measurement that is closest to it.
#[derive(Default)]
pub(super) struct Resources(BTreeMap<(i32, String), ResourceUse>);

impl Resources {
    pub(super) fn add(&mut self, usage: ResourceUse) {
        let key = (usage.resource, usage.name.clone());
        if self.0.get(&key).is_none_or(|worst| used_ratio(worst) < used_ratio(&usage)) {
            self.0.insert(key, usage);
        }
    }

    pub(super) fn add_shard(&mut self, shard: u32, counts: &Counts, metrics: &ShardMetrics) {
        let of_shard = |resource: Resource| ResourceUse {
            resource: resource.into(),
            shard: Some(shard),
            ..Default::default()
        };
        self.add(ResourceUse {
            used: counts.remembered_bytes as u64,
            limit: metrics.remember_limit_bytes as u64,
            ..of_shard(Resource::IdempotencyMemory)
        });
        self.add(ResourceUse {
            used: metrics.feed.groups.len() as u64,
            limit: MAX_GROUPS as u64,
            ..of_shard(Resource::ConsumerGroups)
        });
        for (group, &used) in metrics.feed.groups.iter().zip(&metrics.feed_backlog_percent) {
            if group.name.starts_with(SHOP_GROUP_PREFIX) {
                continue;
            }
            let name = group.name.clone();
            self.add(ResourceUse { name, used, limit: 100, ..of_shard(Resource::FeedRetention) });
        }
    }

    pub(super) fn into_vec(self) -> Vec<ResourceUse> {
        self.0.into_values().collect()
    }
}
