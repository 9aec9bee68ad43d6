//! The history id, which every restore and unsafe recovery raises.
//!
//! Nodes append it to the cluster id in their requests, so peers of another history refuse them,
//! even those of releases that know no history.

pub(crate) mod closed;
pub(crate) mod layer;
pub(crate) mod record;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use mutants::ProcessMutant;
use parking_lot::Mutex;
use proto::pb::{Code, History, Problem};
use tokio::sync::watch;
use tracing::info;

/// How long a peer's report counts.
const REPORT_TTL: Duration = Duration::from_secs(10);

/// Reports that are kept: more than a cluster has members.
const MAX_REPORTS: usize = 256;

/// The history of this node, and what its peers last reported.
pub(crate) struct Histories {
    data_dir: PathBuf,
    own: watch::Sender<History>,
    /// Held while the file and `own` are changed.
    writing: Mutex<()>,
    reports: Mutex<BTreeMap<u64, (Instant, History)>>,
}

impl Histories {
    pub(crate) fn open(data_dir: &Path) -> io::Result<Self> {
        let own = watch::Sender::new(record::load(data_dir)?);
        Ok(Self {
            data_dir: data_dir.to_owned(),
            own,
            writing: Mutex::default(),
            reports: Mutex::default(),
        })
    }

    pub(crate) fn own(&self) -> History {
        self.own.borrow().clone()
    }

    pub(crate) fn watch(&self) -> watch::Receiver<History> {
        self.own.subscribe()
    }

    pub(crate) fn id(&self) -> u64 {
        self.own.borrow().id
    }

    /// Whether the history may have lost sales, and has not been reopened.
    pub(crate) fn is_closed(&self) -> bool {
        self.own.borrow().closed
    }

    /// Durably records that history `id` has been reopened, unless the node has left it.
    pub(crate) fn open_sales(&self, id: u64) -> io::Result<()> {
        let _writing = self.writing.lock();
        let opened = History { closed: false, ..self.own() };
        if opened.id == id {
            record::save(&self.data_dir, &opened)?;
            info!(history = id, "the cluster has been reopened");
            self.own.send_replace(opened);
        }
        Ok(())
    }

    /// Refuses a call that is meant for another history.
    pub(crate) fn check(&self, expected: u64) -> Result<(), Problem> {
        if self.waits_for().is_some() {
            let why = "this node was restored and has no history yet";
            return Err(Problem::new(Code::Unavailable, why));
        }
        if expected == self.id() { Ok(()) } else { Err(layer::mismatch(expected, self.id())) }
    }

    pub(crate) fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    /// The node from which this one, newly restored, still has to learn its history.
    pub(crate) fn waits_for(&self) -> Option<u64> {
        Some(self.own.borrow().waits_for).filter(|&node| node != 0)
    }

    /// The id that peers must have. No running replica has that of a waiting node.
    pub(crate) fn peer_id(&self) -> u64 {
        match self.waits_for() {
            Some(_) => u64::MAX,
            None if ProcessMutant::AcceptsOldPeers.is_planted() => 0,
            None => self.id(),
        }
    }

    /// Durably moves this node to `history`.
    pub(crate) fn adopt(&self, history: &History) -> io::Result<()> {
        let _writing = self.writing.lock();
        let next = record::merged(&self.own(), history);
        record::save(&self.data_dir, &next)?;
        info!(history = next.id, "joined the history of a restore or unsafe recovery");
        self.own.send_replace(next);
        Ok(())
    }

    pub(crate) fn note(&self, node: u64, history: History) {
        let mut reports = self.reports.lock();
        if reports.len() < MAX_REPORTS {
            reports.insert(node, (Instant::now(), history));
        }
    }

    /// The peers that recently reported another history.
    pub(crate) fn foreign(&self) -> BTreeMap<u64, History> {
        let own = self.id();
        let mut reports = self.reports.lock();
        reports.retain(|_, (at, _)| at.elapsed() < REPORT_TTL);
        let all = reports.iter().map(|(&node, (_, history))| (node, history.clone()));
        all.filter(|(_, history)| history.id != own && history.waits_for == 0).collect()
    }
}
