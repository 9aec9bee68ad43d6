//! How far the shop has followed each shard's change feed.

use base::error::Result;
use base::store::{Store, sql};

pub(crate) async fn get(store: &Store, shard: u32) -> Result<Option<u64>> {
    let select = sql!("SELECT next_offset FROM catalog_offsets WHERE shard = $1", shard);
    Ok(select.optional(&store.reader).await?.map(|(offset,): (i64,)| offset.cast_unsigned()))
}

pub(crate) async fn save(store: &Store, shard: u32, offset: u64) -> Result<()> {
    let upsert = "INSERT INTO catalog_offsets (shard, next_offset) VALUES ($1, $2)
        ON CONFLICT (shard) DO UPDATE SET next_offset = $2";
    sql!(upsert, shard, offset.cast_signed()).execute(&store.writer).await.map(drop)
}

pub(crate) async fn clear(store: &Store) -> Result<()> {
    sql!("DELETE FROM catalog_offsets").execute(&store.writer).await.map(drop)
}
