//! The faults of the shop workload.

use serde::{Deserialize, Serialize};

/// What a fault acts on. A step has at most one fault per part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Cluster,
    Edge,
    Database,
    Provider,
    Money,
    Consumer,
    Archiver,
}

macro_rules! faults {
    ($($variant:ident, $name:literal, $part:ident, $description:literal;)*) => {
        /// A kind of fault. The faults of one step end in this order.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[non_exhaustive]
        pub enum Fault {
            $(#[doc = $description] #[serde(rename = $name)] $variant,)*
        }

        impl Fault {
            pub(super) const ALL: &[Self] = &[$(Self::$variant),*];

            /// Its name in a plan.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// What it does.
            #[must_use]
            pub fn description(self) -> &'static str {
                match self { $(Self::$variant => $description,)* }
            }

            pub(super) fn part(self) -> Part {
                match self { $(Self::$variant => Part::$part,)* }
            }
        }
    };
}

faults! {
    KillNode, "kill-node", Cluster,
        "a node is killed and started again";
    FreezeNode, "freeze-node", Cluster,
        "a node is stopped with SIGSTOP, and continues";
    SilentNode, "silent-node", Cluster,
        "the clients' open connections to a node go silent permanently";
    KillMajority, "kill-majority", Cluster,
        "two of the three nodes are killed and started again";
    RestoreCluster, "restore-cluster", Cluster,
        "the cluster is restored from a backup that lacks trips and sales";
    RestoreArchive, "restore-archive", Cluster,
        "the cluster is restored to the end of its log archive";
    UnsafeRecover, "unsafe-recover", Cluster,
        "two nodes are lost, and the cluster is recovered from a lagging one";
    OldNodesReturn, "old-nodes-return", Cluster,
        "the cluster grows and is restored, and then two old nodes start";
    KillEdge, "kill-edge", Edge,
        "an edge is killed and started again";
    FreezeEdge, "freeze-edge", Edge,
        "an edge is stopped with SIGSTOP, and continues";
    SilentCommit, "silent-commit", Database,
        "an order's database connection goes silent just before COMMIT";
    LostCommitReply, "lost-commit-reply", Database,
        "an order's database connection goes silent just after COMMIT";
    SilentDatabase, "silent-database", Database,
        "all database connections of an edge go silent, including new ones";
    ReadOnlyDatabase, "read-only-database", Database,
        "the database refuses writes, as a demoted primary does";
    RestartDatabase, "restart-database", Database,
        "the database crashes and recovers";
    RestoreDatabase, "restore-database", Database,
        "the database is restored from a backup that lacks trips and sales";
    ProviderErrors, "provider-errors", Provider,
        "the provider answers 429, or 500 before or after it has acted";
    SilentProvider, "silent-provider", Provider,
        "the provider executes requests and never answers them";
    LateEvents, "late-events", Provider,
        "the provider's events arrive late, twice and in reverse order";
    Dispute, "dispute", Money,
        "two payments are disputed; the shop loses one dispute and wins the other";
    FailedRefund, "failed-refund", Money,
        "a refund fails after it had succeeded";
    KillConsumer, "kill-consumer", Consumer,
        "the feed consumer is killed and started again";
    FreezeConsumer, "freeze-consumer", Consumer,
        "the feed consumer is stopped with SIGSTOP, and continues";
    KillArchiver, "kill-archiver", Archiver,
        "the archiver is killed and started again";
    FreezeArchiver, "freeze-archiver", Archiver,
        "the archiver is stopped with SIGSTOP, and continues";
}

impl Fault {
    pub(super) fn needs_postgres(self) -> bool {
        self.part() == Part::Database && self != Self::RestoreDatabase
    }

    /// Whether the cluster has a new history id afterwards.
    pub(super) fn changes_history(self) -> bool {
        matches!(
            self,
            Self::RestoreCluster
                | Self::RestoreArchive
                | Self::UnsafeRecover
                | Self::OldNodesReturn
        )
    }

    pub(super) fn stops_the_cluster(self) -> bool {
        self.changes_history() || self == Self::KillMajority
    }

    /// Whether no edge can reserve while it lasts.
    pub(super) fn stops_all_edges(self) -> bool {
        self.stops_the_cluster()
            || matches!(
                self,
                Self::ReadOnlyDatabase | Self::RestartDatabase | Self::RestoreDatabase
            )
    }

    /// Whether the targeted edge cannot reserve while it lasts.
    pub(super) fn stops_one_edge(self) -> bool {
        self.part() == Part::Edge || self == Self::SilentDatabase
    }

    /// Whether the two cannot be in one step. Restoring the database restarts the edges.
    pub(super) fn conflicts_with(self, other: Self) -> bool {
        let restarts = |a: Self, b: Self| a == Self::RestoreDatabase && b.part() == Part::Edge;
        self.part() == other.part() || restarts(self, other) || restarts(other, self)
    }
}
