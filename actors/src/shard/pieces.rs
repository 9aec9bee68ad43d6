//! The shard's part in the repair of its snapshot.
//!
//! The replica copies the records that mean the same on every replica. The shard replaces those
//! that it has in memory, and rebuilds the [pages of its feed](crate::feed::repair) from its peers.

use std::ops::Range;

use bytes::Bytes;
use prost::Message as _;
use raft::machine::{Peers, Repair};
use raft::runtime;
use tracing::{error, info, warn};

use super::Shard;
use super::machine::ShardMachine;
use crate::feed::repair::{Changes, Wanted, decode_request};
use crate::storage::key_prefix;
use crate::trips::directory::Slot;
use crate::trips::record;

/// Bytes of pages that one repair fetches. They stay in memory until the snapshot that follows.
const MAX_FETCHED_BYTES: usize = 16 << 20;

impl ShardMachine {
    /// See [`raft::Machine::repair`].
    pub(super) async fn replace_damaged(&self, repair: Repair<'_>) -> bool {
        let damaged = repair.damaged.to_vec();
        let survey = self.run(move |shard| {
            let rewrites_any = damaged.iter().any(|key| shard.rewrites(key));
            (shard.changes.feed.wanted_pages(&damaged), rewrites_any)
        });
        let Some((pages, mut has_replacement)) = survey.await else { return false };
        let mut responsive = repair.peers.ids();
        let mut fetched_bytes = 0;
        for page in pages {
            // The remaining pages wait for the next call.
            if fetched_bytes >= MAX_FETCHED_BYTES {
                responsive.clear();
            }
            if let Some(bytes) = self.repair_page(page, repair, &mut responsive).await {
                fetched_bytes += bytes;
                has_replacement = true;
            }
        }
        self.run(|shard| shard.note_lacking_pieces()).await;
        has_replacement
    }

    /// See [`raft::Machine::serve_piece`].
    pub(super) async fn serve_changes(&self, request: &[u8]) -> Option<Bytes> {
        let changes = self.read_changes(decode_request(request)?).await?;
        Some(changes.encode_to_vec().into())
    }

    /// Returns the size of the new page, if the old one was replaced.
    async fn repair_page(
        &self,
        page: Wanted,
        repair: Repair<'_>,
        responsive: &mut Vec<u64>,
    ) -> Option<usize> {
        let mut found = Changes::default();
        if !page.is_damaged {
            found = self.read_changes(page.offsets()).await.filter(|own| !own.is_partial)?;
        }
        let own_count = found.count();
        gather(&page, &mut found, repair.peers, responsive).await;

        let missing = page.missing(&found);
        let is_partial = found.is_partial;
        // Another snapshot of the shard may still have the whole page.
        if page.is_damaged && missing > 0 && !repair.is_last_resort {
            return None;
        }
        let has_news = found.count() > own_count || !is_partial;
        if !page.is_damaged && !has_news {
            return None;
        }
        let rebuilt = page.rebuild(&found);
        let bytes = rebuilt.bytes();
        let replace =
            self.run(|shard| shard.changes.feed.replace_page(rebuilt).then_some(shard.id));
        let shard = replace.await??;
        let offset = page.offsets().start;
        if missing == 0 {
            info!(%shard, offset, "rebuilt a page of the feed from the peers");
        } else if is_partial {
            warn!(%shard, offset, missing, "damaged changes of the feed wait for a peer");
        } else {
            error!(%shard, offset, missing, "changes of the feed are damaged on every replica");
        }
        Some(bytes)
    }

    /// `None` unless the replica's feed has reached these offsets and follows the log.
    async fn read_changes(&self, offsets: Range<u64>) -> Option<Changes> {
        let wanted = offsets.clone();
        let selected = self.run(move |shard| {
            let store = shard.directory.snapshots().clone();
            let follows_log = !store.is_behind() && !store.needs_reload();
            if !follows_log {
                return None;
            }
            Some((shard.changes.feed.select_offsets(&wanted)?, store))
        });
        let (pages, store) = selected.await??;
        runtime::blocking(move || pages.changes(&store, &offsets)).await.ok()
    }
}

/// Asks the peers in turn until `found` has the whole page. One that does not answer is not asked
/// about further pages, because each request could wait for a timeout.
async fn gather(page: &Wanted, found: &mut Changes, peers: &dyn Peers, responsive: &mut Vec<u64>) {
    for peer in peers.ids() {
        if page.missing(found) == 0 {
            return;
        }
        let answer = match responsive.contains(&peer) {
            true => peers.ask(peer, page.request()).await,
            false => None,
        };
        match answer {
            Some(answer) => page.add_answer(found, &answer),
            None => {
                found.is_partial = true;
                responsive.retain(|&other| other != peer);
            }
        }
    }
}

impl Shard {
    /// Tells the replica whether to keep asking its peers.
    pub(super) fn note_lacking_pieces(&self) {
        self.directory.snapshots().set_lacks_pieces(self.changes.feed.awaits_changes());
    }

    /// Whether the next snapshot of a damaged shard writes or removes the record with this key.
    fn rewrites(&mut self, key: &[u8]) -> bool {
        match key {
            [key_prefix::SHARD] => true,
            [key_prefix::FEED_PAGE, ..] => self.changes.feed.rewrites(key),
            [key_prefix::LAYOUT, ..] => {
                let mut layouts = self.directory.layouts.in_memory();
                layouts.any(|(layout, _)| record::layout_key(layout.digest()) == key)
            }
            [key_prefix::TRIP, id @ ..] => {
                let number = std::str::from_utf8(id).ok().and_then(|id| self.directory.find(id));
                let slot = number.map(|number| &self.directory.cells()[number as usize].slot);
                matches!(slot, None | Some(Slot::Active(_)))
            }
            _ => false,
        }
    }
}
