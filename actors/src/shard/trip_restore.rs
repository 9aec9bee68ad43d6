//! What the restore of a trip needs from its shard, apart from reads and commands.

use super::{ReadFailure, ShardHandle};
use crate::seat_map::codec::{self, DecodeError};
use crate::seat_map::{Command, gate};

#[doc(hidden)]
impl ShardHandle {
    /// Whether the state, as replayed from a backup, has reached the version of trip restores.
    pub async fn can_restore_trips(&self) -> Result<bool, ReadFailure> {
        self.inspect(|shard| shard.progress.version.has(gate::TRIP_RESTORE)).await
    }

    /// Decodes a command that may name a layout of the shard by its digest.
    pub async fn decode_command(
        &self,
        bytes: &[u8],
    ) -> Result<Result<Command, DecodeError>, ReadFailure> {
        let layouts = self.inspect(|shard| shard.directory.layouts.clone()).await?;
        Ok(codec::decode_command(bytes, &|digest| layouts.get(digest)))
    }
}
