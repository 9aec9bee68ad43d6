//! The durable change feed: reads, a tail over all shards, and consumer groups.

mod balance;
mod consumer;
mod delivered;
mod groups;
mod lease;
mod read;
mod tail;

use proto::limits::MAX_RESPONSE_BYTES;
use proto::pb::feed_client::FeedClient;

pub use self::consumer::{Consumer, GroupOptions};
pub use self::lease::Delivery;
pub use self::read::{FeedBatch, FeedStart};
pub use self::tail::FeedTail;
use crate::credentials::Channel;

fn service(channel: Channel) -> FeedClient<Channel> {
    FeedClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}
