//! The cluster's copy of each shop's counter.
//!
//! A mark is a consumer group named `_shop.ID.COUNTER`, such as `_shop.sg_5d41402abc4b2a76.812`.
//! Groups are in the shard's log, so backups and archives have them. They never expire, and hold
//! back no retention. The counter is in the name, because a restore changes all other fields.
//!
//! A shop's highest mark counts. A write that arrives late or twice therefore does no harm.

use base::error::{Error, Result};
use client_sdk::pb::{self, GroupAction};
use client_sdk::{Client, FeedStart, SHOP_GROUP_PREFIX};

pub(super) const SHARD: u32 = 0;

pub(super) struct Mark {
    pub(super) shop: String,
    pub(super) counter: i64,
}

/// The marks of all shops. Only the shard's leader is sure to have the newest.
pub(super) async fn list(client: &Client) -> Result<Vec<Mark>> {
    let feeds = Box::pin(client.describe_feed()).await?;
    let feed = feeds.into_iter().find(|feed| feed.shard == SHARD);
    let feed = feed.ok_or_else(|| Error::unavailable("the cluster", "shard 0 does not answer"))?;
    Ok(feed.groups.iter().filter_map(|group| Mark::of_group(&group.name)).collect())
}

impl Mark {
    fn of_group(name: &str) -> Option<Self> {
        let (shop, counter) = name.strip_prefix(SHOP_GROUP_PREFIX)?.split_once('.')?;
        Some(Self { shop: shop.to_owned(), counter: counter.parse().ok()? })
    }

    /// A claim creates the group, and unlike a reset it can be retried.
    pub(super) async fn write(&self, client: &Client) -> Result<()> {
        self.send(client, GroupAction::Claim).await
    }

    pub(super) async fn delete(&self, client: &Client) -> Result<()> {
        self.send(client, GroupAction::Delete).await
    }

    async fn send(&self, client: &Client, action: GroupAction) -> Result<()> {
        let request = pb::UpdateGroupRequest {
            shard: SHARD,
            group: format!("{SHOP_GROUP_PREFIX}{}.{}", self.shop, self.counter),
            action: action.into(),
            consumer: "edge".into(),
            // The end of the feed is not known while the shard skips a damaged trip.
            cursor: Some(FeedStart::Offset(0).into()),
            ..Default::default()
        };
        Box::pin(client.update_group(request)).await?;
        Ok(())
    }
}
