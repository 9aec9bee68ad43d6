//! Batch encoding. A batch is the unit of one write and one fsync.

use super::limits::{BATCH_HEADER_BYTES, RECORD_HEADER_BYTES, whole_sectors};
use super::record::Record;
use crate::disk::{PAGE_BYTES, SECTOR_BYTES};
use bytes::{Buf, BufMut};

/// First bytes of a batch.
const MAGIC: [u8; 4] = *b"SGBT";

// The stored codes of the batch kinds.
const RECORDS: u8 = 1;
const MARK: u8 = 2;

/// Whether a batch contains records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BatchKind {
    Records,
    /// An empty batch proving that all earlier batches were synced. The next batch overwrites it
    /// and reuses its number.
    Mark,
}

/// A batch's header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct BatchHeader {
    pub(super) sequence: u64,
    /// Batches of a log are numbered without a gap, across segments.
    pub(super) number: u64,
    /// Where in the segment it begins, so that a misdirected write is noticed.
    pub(super) offset: u32,
    pub(super) body_bytes: u32,
    pub(super) records: u32,
    body_crc: u32,
    pub(super) kind: BatchKind,
}

impl BatchHeader {
    fn encode(&self, seed: u32) -> [u8; BATCH_HEADER_BYTES] {
        let mut header = [0_u8; BATCH_HEADER_BYTES];
        let mut put = &mut header[..];
        put.put_slice(&MAGIC);
        put.put_u32_le(0);
        put.put_u64_le(self.sequence);
        put.put_u64_le(self.number);
        put.put_u32_le(self.offset);
        put.put_u32_le(self.body_bytes);
        put.put_u32_le(self.records);
        put.put_u32_le(self.body_crc);
        put.put_u8(match self.kind {
            BatchKind::Records => RECORDS,
            BatchKind::Mark => MARK,
        });
        let crc = crc(seed, &header[8..]);
        header[4..8].copy_from_slice(&crc.to_le_bytes());
        header
    }

    /// Decodes a header of this segment, without checking its offset.
    pub(super) fn decode(seed: u32, sequence: u64, bytes: &[u8]) -> Option<Self> {
        Self::read(bytes, |_| seed).filter(|header| header.sequence == sequence)
    }

    /// Decodes a header of any segment, using the checksum seed of the segment it names.
    pub(super) fn read(bytes: &[u8], seed_of: impl FnOnce(u64) -> u32) -> Option<Self> {
        let bytes = bytes.get(..BATCH_HEADER_BYTES)?;
        if !bytes.starts_with(&MAGIC) {
            return None;
        }
        let mut fields = &bytes[MAGIC.len()..];
        let checksum = fields.get_u32_le();
        let sequence = fields.get_u64_le();
        if checksum != crc(seed_of(sequence), &bytes[8..]) {
            return None;
        }
        Some(Self {
            sequence,
            number: fields.get_u64_le(),
            offset: fields.get_u32_le(),
            body_bytes: fields.get_u32_le(),
            records: fields.get_u32_le(),
            body_crc: fields.get_u32_le(),
            kind: match fields.get_u8() {
                RECORDS => BatchKind::Records,
                MARK => BatchKind::Mark,
                _ => return None,
            },
        })
    }

    /// The sector-aligned end offset.
    pub(super) fn end(&self) -> usize {
        self.offset as usize + whole_sectors(BATCH_HEADER_BYTES + self.body_bytes as usize)
    }

    /// The verified body, or the offset of the first bad record.
    pub(super) fn body<'a>(&self, seed: u32, segment: &'a [u8]) -> Result<&'a [u8], usize> {
        let from = self.offset as usize + BATCH_HEADER_BYTES;
        let body = segment.get(from..from + self.body_bytes as usize).ok_or(from)?;
        if crc(seed, body) == self.body_crc {
            return Ok(body);
        }
        let mut at = 0;
        while let Some(record) = Record::decode(seed, &body[at..]) {
            let padding = at + RECORD_HEADER_BYTES + record.payload.len();
            let end = at + record.disk_bytes();
            if body[padding..end].iter().any(|byte| *byte != 0) {
                break;
            }
            at = end;
        }
        Err(if at < body.len() { from + at } else { from })
    }
}

/// A reusable buffer for building batches.
#[derive(Debug, Default)]
pub(super) struct BatchBuffer {
    /// The bytes before `head` are padding that page-aligns the batch for direct I/O.
    bytes: Vec<u8>,
    head: usize,
    records: u32,
}

impl BatchBuffer {
    pub(super) fn is_empty(&self) -> bool {
        self.records == 0
    }

    pub(super) fn records(&self) -> u32 {
        self.records
    }

    /// Bytes so far, with the header.
    pub(super) fn len(&self) -> usize {
        (self.bytes.len() - self.head).max(BATCH_HEADER_BYTES)
    }

    /// Appends a record and returns its offset in the batch.
    pub(super) fn push(&mut self, seed: u32, record: &Record<'_>) -> usize {
        if self.is_empty() {
            self.head = self.bytes.as_ptr().align_offset(PAGE_BYTES);
            self.bytes.resize(self.head + BATCH_HEADER_BYTES, 0);
        }
        let at = self.bytes.len() - self.head;
        record.encode(seed, &mut self.bytes);
        self.records += 1;
        at
    }

    /// Completes the batch: fills in its header and pads it to whole sectors.
    pub(super) fn seal(&mut self, seed: u32, sequence: u64, number: u64, offset: u32) -> &[u8] {
        debug_assert!(!self.is_empty(), "a batch has records; a mark is made by `mark`");
        let end = self.len();
        self.bytes.resize(self.head + whole_sectors(end), 0);
        if self.bytes.as_ptr().align_offset(PAGE_BYTES) != self.head {
            self.begin_on_a_page();
        }
        let batch = &mut self.bytes[self.head..];
        let body = &batch[BATCH_HEADER_BYTES..end];
        let header = BatchHeader {
            sequence,
            number,
            offset,
            body_bytes: body.len() as u32,
            records: self.records,
            body_crc: crc(seed, body),
            kind: BatchKind::Records,
        };
        batch[..BATCH_HEADER_BYTES].copy_from_slice(&header.encode(seed));
        batch
    }

    /// Restores page alignment after the buffer was reallocated.
    fn begin_on_a_page(&mut self) {
        let mut bytes: Vec<u8> = Vec::with_capacity(self.bytes.capacity() + PAGE_BYTES);
        let head = bytes.as_ptr().align_offset(PAGE_BYTES);
        bytes.resize(head, 0);
        bytes.extend_from_slice(&self.bytes[self.head..]);
        self.bytes = bytes;
        self.head = head;
    }

    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.head = 0;
        self.records = 0;
    }
}

/// An encoded mark: one page-aligned sector.
#[derive(Debug)]
#[repr(align(4096))]
pub(super) struct Mark(pub(super) [u8; SECTOR_BYTES]);

const _: () = assert!(align_of::<Mark>() == PAGE_BYTES);

/// Encodes the mark for this position.
pub(super) fn mark(seed: u32, sequence: u64, number: u64, offset: u32) -> Mark {
    let body_bytes = 0;
    let records = 0;
    let body_crc = crc(seed, &[]);
    let kind = BatchKind::Mark;
    let header = BatchHeader { sequence, number, offset, body_bytes, records, body_crc, kind };
    let mut sector = [0; SECTOR_BYTES];
    sector[..BATCH_HEADER_BYTES].copy_from_slice(&header.encode(seed));
    Mark(sector)
}

fn crc(seed: u32, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(seed);
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::super::record::Kind;
    use super::*;

    #[test]
    fn a_sealed_batch_begins_on_a_page_however_large_it_has_grown() {
        let mut batch = BatchBuffer::default();
        for (number, size) in (0_u64..).zip([10, 100_000, 5_000, 3 << 20, 1]) {
            let payload = vec![number as u8; size];
            let record = Record { payload: &payload, ..Record::bare(Kind::Remove, 7, number) };
            let at = batch.push(3, &record);
            assert_eq!(at, BATCH_HEADER_BYTES);
            assert_eq!(batch.len(), BATCH_HEADER_BYTES + record.disk_bytes());
            let sealed = batch.seal(3, 1, number, 512);
            assert_eq!(sealed.as_ptr().align_offset(PAGE_BYTES), 0);
            assert_eq!(sealed.len(), whole_sectors(BATCH_HEADER_BYTES + record.disk_bytes()));
            let header = BatchHeader::decode(3, 1, sealed).expect("it was sealed here");
            let body = &sealed[BATCH_HEADER_BYTES..][..header.body_bytes as usize];
            assert_eq!(Record::decode(3, body).expect("it is whole").payload, payload);
            batch.clear();
        }
    }
}
