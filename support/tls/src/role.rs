//! The roles that a certificate or token can grant.

use std::fmt;
use std::str::FromStr;

/// A set of permitted calls. `docs/cluster/security.md` lists them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Role {
    /// Holds, confirms and cancels seats.
    Booking,
    /// Reads trips, holds, the feed and the cluster's status.
    ReadOnly,
    /// Opens, changes and removes trips.
    InventoryAdmin,
    /// Operates the cluster and manages credentials.
    Ops,
    /// Injects faults.
    Chaos,
    /// Reads metrics and the cluster's status, but no trip or hold.
    Monitor,
    /// Creates backups and archives the log.
    Backup,
}

/// A name that is not a [`Role`].
#[derive(Debug, thiserror::Error)]
#[error("unknown role; use booking, read-only, inventory-admin, ops, chaos, monitor or backup")]
#[non_exhaustive]
pub struct UnknownRole;

impl Role {
    /// Every role.
    pub const ALL: &[Self] = &[
        Self::Booking,
        Self::ReadOnly,
        Self::InventoryAdmin,
        Self::Ops,
        Self::Chaos,
        Self::Monitor,
        Self::Backup,
    ];

    /// The name in certificates, messages and on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Booking => "booking",
            Self::ReadOnly => "read-only",
            Self::InventoryAdmin => "inventory-admin",
            Self::Ops => "ops",
            Self::Chaos => "chaos",
            Self::Monitor => "monitor",
            Self::Backup => "backup",
        }
    }

    /// Whether the role acts on the whole cluster, so that a tenant cannot have it.
    #[must_use]
    pub fn is_cluster_wide(self) -> bool {
        matches!(self, Self::Ops | Self::Chaos | Self::Monitor | Self::Backup)
    }

    /// For a role that release 0.5.0 does not know, the role that includes it.
    pub(crate) fn wider(self) -> Option<Self> {
        match self {
            Self::Monitor => Some(Self::ReadOnly),
            Self::Backup => Some(Self::Ops),
            _ => None,
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Role {
    type Err = UnknownRole;

    fn from_str(name: &str) -> Result<Self, UnknownRole> {
        Self::ALL.iter().copied().find(|role| role.name() == name).ok_or(UnknownRole)
    }
}
