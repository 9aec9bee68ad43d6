//! What a machine gets to replace damaged data with that of its peers.

use bytes::Bytes;
use futures::future::BoxFuture;

use super::adapter::Machines;

/// The other voters of a shard.
pub trait Peers: Send + Sync {
    /// Their node ids.
    fn ids(&self) -> Vec<u64>;

    /// Passes `request` to the peer's [`Machine::serve_piece`](super::Machine::serve_piece). `None`
    /// if the peer is unreachable or has no answer, or if the answer does not fit on the disk.
    fn ask(&self, peer: u64, request: Bytes) -> BoxFuture<'_, Option<Bytes>>;
}

/// One call of [`Machine::repair`](super::Machine::repair).
#[derive(Clone, Copy)]
pub struct Repair<'a> {
    /// The keys of damaged records. Empty if the machine only lacks pieces.
    pub damaged: &'a [Vec<u8>],
    /// Where the pieces are.
    pub peers: &'a dyn Peers,
    /// Every other repair has failed, so the machine may leave out what it can do without.
    pub is_last_resort: bool,
}

impl Machines {
    pub(crate) async fn repair(&self, shard: u32, repair: Repair<'_>) -> bool {
        self.get(shard).repair(repair).await
    }

    pub(crate) async fn serve_piece(&self, shard: u32, request: Bytes) -> Option<Bytes> {
        self.get(shard).serve_piece(request).await
    }
}
