//! What an entry says when its first command deletes a trip that the leader cannot read.

use crate::feed::Group;

/// Makes every replica remove the trip without reading it.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Discard {
    /// The packed position up to which the leader had applied the log. A trip that has had a later
    /// command may be intact again, and stays.
    #[prost(uint64, tag = "1")]
    pub(crate) seen_position: u64,
    /// Set if the leader has skipped commands of the trip.
    #[prost(message, optional, tag = "2")]
    pub(crate) loss: Option<Loss>,
}

/// Replaces the parts of a shard that depend on the outcomes of skipped commands.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Loss {
    /// Identifies the commands that the leader has skipped.
    #[prost(fixed64, tag = "1")]
    pub(crate) skipped_digest: u64,
    /// The offset at which the feed continues.
    #[prost(uint64, tag = "2")]
    pub(crate) feed_offset: u64,
    /// All consumer groups.
    #[prost(message, repeated, tag = "3")]
    pub(crate) groups: Vec<Group>,
}
