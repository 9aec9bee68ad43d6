//! Encoding of the idempotency log: sealed page digests, the open page and standalone pages.

use mutants::hook;
use proto::ids::{CommandId, Timestamp};

use super::state::{check_new, check_record};
use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::encoding::finished;
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::encoding::wire::{Reader, invalid, put_number};
use crate::seat_map::model::limits::{MAX_PAGES, MAX_REMEMBERED, PAGE_ENTRIES};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::registry::Registry;

/// The version of pages.
pub(super) const PAGE_VERSION: u8 = 2;

/// Loads a sealed idempotency page by number.
pub type PageStore<'a> = &'a mut dyn FnMut(u64) -> Option<Vec<u8>>;

/// Where sealed pages are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pages {
    /// Inside the encoded state, which makes it self-contained.
    Inline,
    /// Separately; see [`encode_page`](crate::seat_map::codec::encode_page).
    Apart,
}

/// Writes the idempotency log, with or without the content of sealed pages.
pub(crate) fn put(out: &mut Vec<u8>, registry: &Registry, pages: Pages) {
    out.push(u8::from(pages == Pages::Inline));
    hook!(return super::planted::put_no_entries(out));
    let idempotency = registry.idempotency();
    let sealed = idempotency.sealed();
    put_number(out, sealed.start);
    put_number(out, sealed.end - sealed.start);
    for (number, page) in sealed.clone().zip(idempotency.pages()) {
        put_number(out, page.left.into());
        out.extend_from_slice(&page.digest.to_le_bytes());
        if pages == Pages::Inline {
            let content = encode_page(registry, number);
            put_number(out, content.len() as u64);
            out.extend_from_slice(&content);
        }
    }
    let open = idempotency.pages().last();
    put_number(out, open.map_or(0, |page| page.filled.into()));
    put_number(out, open.map_or(0, |page| page.left.into()));
    put_entries(out, registry, sealed.end);
}

/// Reads the idempotency log.
pub(crate) fn get(
    reader: &mut Reader<'_>,
    map: &mut SeatMap,
    pages: PageStore<'_>,
) -> Result<(), DecodeError> {
    let inline = reader.flag("pages")?;
    let first = reader.number()?;
    // The limit includes the open page.
    let sealed = reader.count(MAX_PAGES - 1, "number of pages")? as u64;
    let Some(end) = first.checked_add(sealed) else { return invalid("number of a page") };
    map.registry.idempotency_mut().begin_at(first);
    let mut earlier = Timestamp::default();
    for number in first..end {
        let left: u32 = reader.small("entries of a page")?;
        let digest = u64::from_le_bytes(reader.take(8)?.try_into().expect("8 bytes were taken"));
        if number == first && left == 0 {
            return invalid("empty first page");
        }
        map.registry.idempotency_mut().begin_page();
        if inline {
            let length = reader.count(usize::MAX, "length of a page")?;
            restore_page(reader.take(length)?, map, left, &mut earlier)?;
        } else {
            let content = pages(number).ok_or(DecodeError::MissingPage(number))?;
            restore_page(&content, map, left, &mut earlier)?;
        }
        if map.registry.idempotency().pages().last().map(|page| page.digest) != Some(digest) {
            return invalid("digest of a page");
        }
    }
    let filled: u32 = reader.small("entries of a page")?;
    let left: u32 = reader.small("entries of a page")?;
    if filled as usize > PAGE_ENTRIES || left > filled || filled == 0 && sealed > 0 {
        return invalid("entries of a page");
    }
    if filled > 0 {
        map.registry.idempotency_mut().begin_page();
    }
    for _ in 0..left {
        let entry = get_entry(reader, map)?;
        restore(map, entry, &mut earlier)?;
    }
    map.registry.idempotency_mut().filled(filled);
    Ok(())
}

/// Encodes a standalone page.
pub(crate) fn encode_page(registry: &Registry, number: u64) -> Vec<u8> {
    let mut out = vec![PAGE_VERSION];
    put_entries(&mut out, registry, number);
    out
}

/// Writes a page's retained entries.
fn put_entries(out: &mut Vec<u8>, registry: &Registry, page: u64) {
    for (_, entry) in registry.idempotency().page(page) {
        put_number(out, entry.0.len() as u64);
        out.extend_from_slice(entry.0);
    }
}

/// An entry that has been validated against the trip.
struct ValidatedEntry<'a> {
    at: Timestamp,
    id: CommandId,
    bytes: &'a [u8],
}

/// Restores what is left of a page: its last entries.
fn restore_page(
    content: &[u8],
    map: &mut SeatMap,
    left: u32,
    earlier: &mut Timestamp,
) -> Result<(), DecodeError> {
    let mut reader = Reader::new(content);
    reader.version(PAGE_VERSION)?;
    let mut entries = Vec::new();
    while !reader.is_at_end() {
        if entries.len() == PAGE_ENTRIES {
            return invalid("entries of a page");
        }
        entries.push(get_entry(&mut reader, map)?);
    }
    let Some(forgotten) = entries.len().checked_sub(left as usize) else {
        return invalid("entries of a page");
    };
    entries.into_iter().skip(forgotten).try_for_each(|entry| restore(map, entry, earlier))
}

/// Reads and validates a length-prefixed entry.
fn get_entry<'a>(
    reader: &mut Reader<'a>,
    map: &SeatMap,
) -> Result<ValidatedEntry<'a>, DecodeError> {
    let length = reader.count(usize::MAX, "length of an entry")?;
    let bytes = reader.take(length)?;
    let mut reader = Reader::new(bytes);
    let (at, what) = finished::get(&mut reader)?;
    reader.end()?;
    if at > map.clock {
        return invalid("time of an entry");
    }
    let id = match what {
        Finished::Record(record) => {
            check_record(map, &record)?;
            if record.state.class().is_some() {
                return invalid("finished record");
            }
            record.id.into()
        }
        Finished::Command { position, .. } if position > map.position => {
            return invalid("position of an answer");
        }
        Finished::Command { id, .. } => id,
    };
    Ok(ValidatedEntry { at, id, bytes })
}

/// Appends a restored entry to the idempotency log.
fn restore(
    map: &mut SeatMap,
    ValidatedEntry { at, id, bytes }: ValidatedEntry<'_>,
    earlier: &mut Timestamp,
) -> Result<(), DecodeError> {
    if at < *earlier {
        return invalid("time of an entry");
    }
    if map.registry.idempotency().len() >= MAX_REMEMBERED {
        return invalid("number of entries");
    }
    *earlier = at;
    check_new(map, id)?;
    map.registry.restore(at, id, bytes);
    Ok(())
}
