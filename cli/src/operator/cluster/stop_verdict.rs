//! A node's answer to whether some nodes can stop, as text and JSON.

use std::collections::BTreeSet;
use std::fmt;

use client_sdk::pb;
use serde::Serialize;

use crate::base::output::Show;
use crate::base::{escape, value};
use crate::health::list;

#[derive(Debug, Serialize)]
pub(super) struct Verdict {
    nodes: Vec<u64>,
    pub(super) ok_to_stop: bool,
    pub(super) blockers: Vec<Blocker>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reserved_until_ms: Option<u64>,
    /// The yes is only because the nodes do not work anyway.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    hung: bool,
}

/// Groups that would stop working for the same causes.
#[derive(Debug, Serialize)]
pub(super) struct Blocker {
    shards: Vec<u64>,
    metadata_group: bool,
    causes: Vec<Cause>,
    #[serde(skip)]
    is_permanent: bool,
}

#[derive(Debug, Serialize)]
struct Cause {
    kind: String,
    nodes: Vec<u64>,
    message: String,
}

impl Verdict {
    pub(super) fn new(nodes: &BTreeSet<u64>, blockers: Vec<pb::QuorumBlocker>) -> Self {
        Self {
            nodes: nodes.iter().copied().collect(),
            ok_to_stop: blockers.is_empty(),
            blockers: blockers.into_iter().map(Blocker::from).collect(),
            reserved_until_ms: None,
            hung: false,
        }
    }

    pub(super) fn hung(nodes: &BTreeSet<u64>) -> Self {
        Self { hung: true, ..Self::new(nodes, Vec::new()) }
    }

    pub(super) fn reserved(nodes: &BTreeSet<u64>, until_ms: u64) -> Self {
        Self { reserved_until_ms: Some(until_ms), ..Self::new(nodes, Vec::new()) }
    }

    /// The answer would be yes, but the metadata group has not confirmed the reservation.
    pub(super) fn not_reserved(nodes: &BTreeSet<u64>, why: &str) -> Self {
        let message = format!("the stop is not reserved: {why}");
        let causes = vec![Cause { kind: "not_reserved".to_owned(), nodes: Vec::new(), message }];
        let blocker =
            Blocker { shards: Vec::new(), metadata_group: true, causes, is_permanent: false };
        Self { ok_to_stop: false, blockers: vec![blocker], ..Self::new(nodes, Vec::new()) }
    }

    /// Whether this is a no that waiting can change.
    pub(super) fn is_worth_waiting(&self) -> bool {
        self.blockers.iter().any(|blocker| !blocker.is_permanent)
    }

    /// The blockers on one line.
    pub(super) fn reasons(&self) -> String {
        Vec::from_iter(self.blockers.iter().map(ToString::to_string)).join(". ")
    }
}

impl Show for Verdict {
    fn text(&self) -> String {
        let nodes = list("node", &self.nodes);
        if self.hung {
            return format!("ok to stop {nodes}: no answer to this command or to any peer");
        }
        if self.ok_to_stop {
            let until = self.reserved_until_ms.map(value::unix_ms_text);
            let lease = until.map(|time| format!("; reserved until {time}")).unwrap_or_default();
            return format!("ok to stop {nodes}: every group keeps a working majority{lease}");
        }
        let lines =
            self.blockers.iter().map(|it| format!("\n  {}", escape::inline(&it.to_string())));
        format!("not ok to stop {nodes}:{}", String::from_iter(lines))
    }
}

impl From<pb::QuorumBlocker> for Blocker {
    fn from(blocker: pb::QuorumBlocker) -> Self {
        let cause = |cause: pb::QuorumCause| Cause {
            kind: cause
                .kind()
                .as_str_name()
                .trim_start_matches("QUORUM_CAUSE_KIND_")
                .to_lowercase(),
            nodes: cause.nodes,
            message: cause.message,
        };
        Self {
            shards: blocker.shards.into_iter().map(u64::from).collect(),
            metadata_group: blocker.metadata_group,
            causes: blocker.causes.into_iter().map(cause).collect(),
            is_permanent: blocker.permanent,
        }
    }
}

impl fmt::Display for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shards = (!self.shards.is_empty()).then(|| list("shard", &self.shards));
        let metadata = self.metadata_group.then(|| "the metadata group".to_owned());
        let groups = Vec::from_iter(shards.into_iter().chain(metadata)).join(" and ");
        let causes = Vec::from_iter(self.causes.iter().map(|cause| cause.message.as_str()));
        write!(f, "{groups}: {}", causes.join("; "))
    }
}
