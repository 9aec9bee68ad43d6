//! Consumer groups: a replicated offset per group and shard, leased to one consumer at a time.

use std::collections::BTreeMap;

use super::gaps::Gaps;
use crate::ids::Timestamp;
use crate::request::Failure;

/// Maximum groups per shard. Each is part of every snapshot and has a metric.
pub const MAX_GROUPS: usize = 256;

/// Longest lease. A crashed consumer blocks its shards for this long.
pub const MAX_LEASE_MS: u32 = 600_000;

const MAX_NAME_BYTES: usize = 64;

/// A group's state on one shard.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Group {
    /// Its name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The next change to deliver.
    #[prost(uint64, tag = "2")]
    pub offset: u64,
    /// Fences commits. It grows with every new consumer and every reset.
    #[prost(uint64, tag = "3")]
    pub epoch: u64,
    /// The last consumer to claim the shard.
    #[prost(string, tag = "4")]
    pub consumer: String,
    /// The end of its lease, in log time.
    #[prost(uint64, tag = "5")]
    pub lease_until_ms: u64,
}

/// What a [`GroupCommand`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[non_exhaustive]
pub enum GroupAction {
    /// Take the lease. A new group starts at the offset.
    Claim = 0,
    /// Advance the offset and renew the lease.
    Commit = 1,
    /// Set the offset and revoke the lease.
    Reset = 2,
    /// Remove the group.
    Delete = 3,
}

/// A change to a consumer group.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct GroupCommand {
    /// The group.
    #[prost(string, tag = "1")]
    pub group: String,
    /// A [`GroupAction`].
    #[prost(enumeration = "GroupAction", tag = "2")]
    pub action: i32,
    /// For a claim, the consumer.
    #[prost(string, tag = "3")]
    pub consumer: String,
    /// The length of the lease.
    #[prost(uint32, tag = "4")]
    pub lease_ms: u32,
    /// For a commit, the epoch of the claim.
    #[prost(uint64, tag = "5")]
    pub epoch: u64,
    /// The offset.
    #[prost(uint64, tag = "6")]
    pub offset: u64,
    /// Identifies the waiting caller on the leader.
    #[prost(fixed64, tag = "7")]
    pub(crate) token: u64,
}

/// Why a [`GroupCommand`] failed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupError {
    /// A field, and the rule that it violates.
    Invalid(&'static str, String),
    /// The caller does not have the lease. Holds the group, unless it was deleted.
    Fenced(Option<Group>),
    /// The command was not applied, or its outcome is unknown.
    Failed(Failure),
}

impl GroupCommand {
    pub(crate) fn check(&self) -> Result<(), GroupError> {
        let has_consumer = self.action() == GroupAction::Claim || !self.consumer.is_empty();
        for (field, name) in [("group", &self.group)]
            .into_iter()
            .chain(has_consumer.then_some(("consumer", &self.consumer)))
        {
            if !(1..=MAX_NAME_BYTES).contains(&name.len())
                || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
            {
                return Err(GroupError::Invalid(
                    field,
                    format!("must be 1 to {MAX_NAME_BYTES} letters, digits, '.', '_' or '-'"),
                ));
            }
        }
        if self.lease_ms > MAX_LEASE_MS {
            return Err(GroupError::Invalid("lease_ms", format!("must be at most {MAX_LEASE_MS}")));
        }
        Ok(())
    }
}

#[derive(Default)]
pub(crate) struct Groups(BTreeMap<String, Group>);

impl Groups {
    pub(crate) fn restored(groups: Vec<Group>) -> Self {
        Self(groups.into_iter().map(|group| (group.name.clone(), group)).collect())
    }

    pub(crate) fn to_vec(&self) -> Vec<Group> {
        self.0.values().cloned().collect()
    }

    /// Ends every lease. A group that has read all changes moves past the newest gap.
    pub(crate) fn revoke_all(&mut self, epoch: u64, gaps: &Gaps) {
        for group in self.0.values_mut() {
            group.offset = gaps.pass(group.offset);
            group.epoch = epoch;
            group.lease_until_ms = 0;
            group.consumer.clear();
        }
    }

    /// Applies a committed command. `epoch` must be greater than for any earlier command.
    pub(crate) fn apply(
        &mut self,
        command: &GroupCommand,
        at: Timestamp,
        epoch: u64,
        end_offset: u64,
    ) -> Result<Option<Group>, GroupError> {
        if command.offset > end_offset {
            return Err(GroupError::Invalid(
                "cursor",
                format!("the feed ends at offset {end_offset}"),
            ));
        }
        let lease_until_ms = at.plus_ms(command.lease_ms.into()).as_unix_ms();
        let new = Group {
            name: command.group.clone(),
            offset: command.offset,
            epoch,
            ..Group::default()
        };
        let consumer = command.consumer.clone();
        let group = match (command.action(), self.0.get(&command.group).cloned()) {
            (GroupAction::Delete, _) => return Ok(self.0.remove(&command.group)),
            (GroupAction::Commit, Some(old)) if old.epoch == command.epoch => {
                Group { offset: old.offset.max(command.offset), lease_until_ms, ..old }
            }
            (GroupAction::Commit, old) => return Err(GroupError::Fenced(old)),
            (_, None) if self.0.len() >= MAX_GROUPS => {
                return Err(GroupError::Invalid(
                    "group",
                    format!("a shard has at most {MAX_GROUPS} groups"),
                ));
            }
            (GroupAction::Reset, _) => new,
            (GroupAction::Claim, None) => Group { consumer, lease_until_ms, ..new },
            (GroupAction::Claim, Some(old)) if old.consumer == consumer => {
                Group { lease_until_ms, ..old }
            }
            (GroupAction::Claim, Some(old)) if old.lease_until_ms <= at.as_unix_ms() => {
                Group { consumer, lease_until_ms, epoch, ..old }
            }
            (GroupAction::Claim, old) => return Err(GroupError::Fenced(old)),
        };
        self.0.insert(command.group.clone(), group.clone());
        Ok(Some(group))
    }
}
