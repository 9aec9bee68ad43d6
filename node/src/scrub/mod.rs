//! The scrubber: reads all that the node stores, so that damage is found while other copies exist.
//!
//! A pass has one part for each shard and each shared store, and one for the small files. The
//! scrubber only reads. What it finds is repaired like the damage that any other reader finds.

mod files;
mod schedule;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use actors::machine::ShardMachine;
use parking_lot::Mutex;
use proto::pb;
use raft::RaftNode;
use raft::node::StorePart;
use tokio::sync::Notify;
use tokio::time::Instant;
use tracing::{info, warn};

pub(crate) use self::files::NodeFiles;
use self::schedule::Progress;
use crate::config::options::ScrubOptions;
use crate::data_dir::durable_file;
use crate::metadata::machine::MetadataMachine;

/// The file with the [`Progress`].
const FILE: &str = "SCRUB";

/// A longer wait saves the start of its pass, or frequent restarts would put it off for ever.
const FIRST_SAVE_DELAY: Duration = Duration::from_mins(1);

/// The time that a node gets to finish a late pass, after an outage or a jump of its clock.
const CATCH_UP_TIME: Duration = Duration::from_hours(1);

#[derive(Clone, Copy, Debug)]
enum Part {
    Shards(StorePart),
    Metadata(StorePart),
    Files,
}

/// What the scrubber reads.
pub(crate) struct Stores {
    pub(crate) shards: RaftNode<ShardMachine>,
    pub(crate) metadata: RaftNode<MetadataMachine>,
    pub(crate) files: Arc<NodeFiles>,
}

pub(crate) struct Scrubber {
    stores: Stores,
    clock: Arc<dyn Clock>,
    interval_ms: u64,
    /// In the order of this node.
    parts: Vec<Part>,
    state: Mutex<State>,
    requested: Notify,
}

struct State {
    progress: Progress,
    /// The number of the current pass.
    pass: u64,
    /// Whether an operator waits for it.
    is_requested: bool,
    /// The last pass that has ended, and its error.
    ended: (u64, String),
    /// Since when this process has seen the progress being late.
    late_since: Option<Instant>,
    verified_bytes: u64,
    repaired_files: u64,
}

impl Scrubber {
    /// Continues the pass that the data directory records. `rank` is the node's position among
    /// `nodes`.
    pub(crate) fn new(
        stores: Stores,
        clock: Arc<dyn Clock>,
        options: &ScrubOptions,
        (rank, nodes): (usize, usize),
    ) -> Self {
        let metadata = stores.metadata.store_parts().into_iter().map(Part::Metadata);
        let shards = stores.shards.store_parts().into_iter().map(Part::Shards);
        let parts = shards.chain(metadata).chain([Part::Files]).collect();
        let stored = durable_file::read_message(&stores.files.data_dir().join(FILE));
        let stored = stored.unwrap_or_else(|error| {
            warn!(%error, "cannot read the progress of the scrubber; it begins a new pass");
            None
        });
        let state = State {
            progress: stored.unwrap_or_else(|| Progress::first(clock.wall_ms())),
            pass: 1,
            is_requested: false,
            ended: (0, String::new()),
            late_since: None,
            verified_bytes: 0,
            repaired_files: 0,
        };
        Self {
            stores,
            clock,
            interval_ms: u64::from(options.interval_s) * 1_000,
            parts: schedule::order(parts, rank, nodes),
            state: Mutex::new(state),
            requested: Notify::new(),
        }
    }

    /// Begins a new pass at once, and returns its number.
    pub(crate) fn request(&self) -> u64 {
        let mut state = self.state.lock();
        state.progress.restart(self.clock.wall_ms());
        state.pass += 1;
        state.is_requested = true;
        self.requested.notify_one();
        state.pass
    }

    pub(crate) fn status(&self) -> pb::ScrubStatus {
        let shards = self.stores.shards.damage_counts();
        let metadata = self.stores.metadata.damage_counts();
        let mut state = self.state.lock();
        pb::ScrubStatus {
            pass: state.pass,
            parts_done: state.progress.parts_done,
            parts: self.parts.len() as u32,
            ended_pass: state.ended.0,
            error: state.ended.1.clone(),
            completed_at_ms: state.progress.completed_at_ms,
            overdue: self.is_overdue(&mut state),
            verified_bytes: state.verified_bytes,
            damage_found: shards.found + metadata.found + state.repaired_files,
            damage_repaired: shards.repaired + metadata.repaired + state.repaired_files,
        }
    }

    fn is_overdue(&self, state: &mut State) -> bool {
        if !state.progress.is_late(self.interval_ms, self.clock.wall_ms()) {
            state.late_since = None;
            return false;
        }
        let late_for = state.late_since.get_or_insert_with(Instant::now).elapsed();
        late_for >= CATCH_UP_TIME.min(Duration::from_millis(self.interval_ms))
    }

    /// Never returns.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            tokio::select! {
                biased;
                // The part that is being read may have changed before the request.
                () = self.requested.notified() => continue,
                () = self.advance() => {}
            }
            self.save().await;
        }
    }

    /// Waits for the next part and verifies it.
    async fn advance(&self) {
        let (pass, is_requested, progress) = {
            let mut state = self.state.lock();
            self.is_overdue(&mut state);
            (state.pass, state.is_requested, state.progress.clone())
        };
        if !is_requested {
            if self.interval_ms == 0 {
                return std::future::pending().await;
            }
            let parts = self.parts.len() as u32;
            let wait = progress.wait(parts, self.interval_ms, self.clock.wall_ms());
            tokio::time::sleep(wait.min(FIRST_SAVE_DELAY)).await;
            if wait > FIRST_SAVE_DELAY {
                self.save().await;
                tokio::time::sleep(wait - FIRST_SAVE_DELAY).await;
            }
        }
        // The stored progress may be from a start with other parts.
        let part = self.parts[progress.parts_done as usize % self.parts.len()];
        let result = self.verify(part, is_requested).await;
        self.finish_part(pass, part, result);
    }

    async fn verify(&self, part: Part, is_requested: bool) -> io::Result<()> {
        let pace = |bytes, took| {
            self.state.lock().verified_bytes += bytes;
            schedule::pause(is_requested, bytes, took)
        };
        match part {
            Part::Shards(part) => self.stores.shards.scrub(part, &pace).await,
            Part::Metadata(part) => self.stores.metadata.scrub(part, &pace).await,
            Part::Files => {
                let files = Arc::clone(&self.stores.files);
                let repaired = raft::runtime::blocking(move || files.repair()).await??;
                self.state.lock().repaired_files += repaired;
                Ok(())
            }
        }
    }

    fn finish_part(&self, pass: u64, part: Part, result: io::Result<()>) {
        let mut state = self.state.lock();
        if state.pass != pass {
            return;
        }
        if let Err(error) = result {
            warn!(?part, %error, "the scrubber cannot read a store");
            state.progress.error = error.to_string();
        }
        state.progress.parts_done += 1;
        if state.progress.parts_done as usize >= self.parts.len() {
            let error = state.progress.end_pass(self.clock.wall_ms());
            info!(pass, is_complete = error.is_empty(), "a pass of the scrubber has ended");
            state.ended = (pass, error);
            state.pass += 1;
            state.is_requested = false;
        }
    }

    /// A requested pass is not continued after a restart, so it is saved only at its end.
    async fn save(&self) {
        let progress = {
            let state = self.state.lock();
            if state.is_requested {
                return;
            }
            state.progress.clone()
        };
        let path = self.stores.files.data_dir().join(FILE);
        let write = move || durable_file::write_message(&path, &progress);
        if let Ok(Err(error)) = raft::runtime::blocking(write).await {
            warn!(%error, "cannot save the progress of the scrubber");
        }
    }
}
