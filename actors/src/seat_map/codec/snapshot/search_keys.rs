//! Reads the search keys of an encoded trip, without building its state.

use super::idempotency::{PAGE_VERSION, PageStore};
use super::state;
use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::encoding::finished;
use crate::seat_map::encoding::record::skim_record;
use crate::seat_map::encoding::wire::Reader;
use crate::seat_map::state::SearchKeys;

/// Follows the format of [`state::put`].
pub(crate) fn get(
    reader: &mut Reader<'_>,
    pages: PageStore<'_>,
) -> Result<SearchKeys, DecodeError> {
    let mut keys = SearchKeys::default();
    let (_, has_ext) = state::skip_header(reader)?;
    if has_ext {
        reader.delimited("message length")?;
    }
    for _ in 0..reader.number()? {
        keys.add(skim_record(reader)?);
    }
    add_idempotency_log(&mut keys, reader, pages)?;
    Ok(keys.sorted())
}

/// Follows the format of [`put`](super::idempotency::put).
fn add_idempotency_log(
    keys: &mut SearchKeys,
    reader: &mut Reader<'_>,
    pages: PageStore<'_>,
) -> Result<(), DecodeError> {
    let inline = reader.flag("pages")?;
    let first = reader.number()?;
    let sealed = reader.number()?;
    for number in first..first.saturating_add(sealed) {
        let left = reader.small("entries of a page")?;
        let _digest = reader.take(size_of::<u64>())?;
        if inline {
            add_page(keys, reader.delimited("length of a page")?, left)?;
        } else {
            add_page(keys, &pages(number).ok_or(DecodeError::MissingPage(number))?, left)?;
        }
    }
    let _filled = reader.number()?;
    for _ in 0..reader.number()? {
        add_entry(keys, reader.delimited("length of an entry")?)?;
    }
    Ok(())
}

/// A stored page still has its evicted entries. Only the last `left` count.
fn add_page(keys: &mut SearchKeys, content: &[u8], left: usize) -> Result<(), DecodeError> {
    let mut reader = Reader::new(content);
    reader.version(PAGE_VERSION)?;
    let mut entries = Vec::new();
    while !reader.is_at_end() {
        entries.push(reader.delimited("length of an entry")?);
    }
    entries.into_iter().rev().take(left).try_for_each(|entry| add_entry(keys, entry))
}

fn add_entry(keys: &mut SearchKeys, entry: &[u8]) -> Result<(), DecodeError> {
    if let Some(record) = finished::skim(entry)? {
        keys.add(record);
    }
    Ok(())
}
