//! The `FORMAT` file, which records a log's format version, owner and segment size.
//!
//! It is written after the first segment is synced, so a directory with `FORMAT` but no segments
//! has lost data.

use super::error::{Damage, WalError};
use super::limits::{FORMAT_VERSION, SegmentLayout};
use crate::disk::{Disk, read_unless_bad};
use std::path::{Path, PathBuf};

/// Maximum bytes read from the file.
const MAX_BYTES: u64 = 4096;

/// The path of the file.
pub(super) fn path(dir: &Path) -> PathBuf {
    dir.join("FORMAT")
}

/// Writes the file atomically and durably.
pub(super) fn write(
    disk: &dyn Disk,
    dir: &Path,
    owner: u64,
    layout: SegmentLayout,
) -> Result<(), WalError> {
    let path = path(dir);
    let draft = dir.join("FORMAT.new");
    let text = text(FORMAT_VERSION, owner, layout);
    let file = disk.create(&draft).map_err(WalError::io("create", &draft))?;
    file.write_at(text.as_bytes(), 0).map_err(WalError::io("write", &draft))?;
    file.sync_all().map_err(WalError::io("flush", &draft))?;
    disk.rename(&draft, &path).map_err(WalError::io("rename", &draft))?;
    disk.sync_dir(dir).map_err(WalError::io("flush", dir))
}

/// Checks the version and owner, and returns the segment layout.
pub(super) fn read(disk: &dyn Disk, dir: &Path, owner: u64) -> Result<SegmentLayout, WalError> {
    let path = path(dir);
    let file = disk.open(&path).map_err(WalError::io("open", &path))?;
    let size = file.size().map_err(WalError::io("stat", &path))?;
    let mut bytes = vec![0; size.min(MAX_BYTES) as usize];
    let read = read_unless_bad(disk, dir, || file.read_at(&mut bytes, 0));
    if read.map_err(WalError::io("read", &path))?.is_none() {
        let damage = Damage::BadBlock { bytes: bytes.len() };
        return Err(WalError::Damaged { file: path, offset: 0, damage });
    }
    if let Some(found) = parse_version(&bytes).filter(|found| *found != FORMAT_VERSION) {
        return Err(WalError::UnsupportedFormat { file: path, found, expected: FORMAT_VERSION });
    }
    let Some((_, found_owner, layout)) = parse(&bytes) else {
        return Err(WalError::Damaged { file: path, offset: 0, damage: Damage::Format });
    };
    if found_owner != owner {
        return Err(WalError::WrongOwner { file: path, found: found_owner, expected: owner });
    }
    if !layout.is_valid() {
        return Err(WalError::BadSegmentBytes { segment_bytes: layout.segment_bytes });
    }
    Ok(layout)
}

pub(super) fn text(version: u32, owner: u64, layout: SegmentLayout) -> String {
    let body = format!(
        "seatgrid write-ahead log\nformat {version}\nowner {owner}\nsegment_bytes {}\n",
        layout.segment_bytes
    );
    let crc = crc32fast::hash(body.as_bytes());
    format!("{body}crc32 {crc:08x}\n")
}

/// Reads only the version, so that a newer file with other fields is not mistaken for damage.
/// Every format must keep the version on the second line and the checksum on the last.
fn parse_version(bytes: &[u8]) -> Option<u32> {
    let (body, crc) = std::str::from_utf8(bytes).ok()?.rsplit_once("crc32 ")?;
    let version = body.lines().nth(1)?.strip_prefix("format ")?.parse().ok()?;
    (crc == format!("{:08x}\n", crc32fast::hash(body.as_bytes()))).then_some(version)
}

/// Parses the file, accepting only the canonical encoding.
pub(super) fn parse(bytes: &[u8]) -> Option<(u32, u64, SegmentLayout)> {
    let found = std::str::from_utf8(bytes).ok()?;
    let mut fields = found.lines().skip(1).map(|line| line.split_once(' '));
    let mut field = |name| match fields.next() {
        Some(Some((found, value))) if found == name => Some(value),
        _ => None,
    };
    let version = field("format")?.parse().ok()?;
    let owner = field("owner")?.parse().ok()?;
    let layout = SegmentLayout { segment_bytes: field("segment_bytes")?.parse().ok()? };
    (text(version, owner, layout) == found).then_some((version, owner, layout))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::MemDisk;
    use crate::wal::{Drive, Options, Wal};
    use std::sync::Arc;

    #[test]
    fn a_newer_version_with_unknown_fields_is_refused_without_quarantine() {
        let disk = Arc::new(MemDisk::new());
        let dir = Path::new("/wal");
        let options = Options {
            segment_bytes: 4096,
            drive: Drive::ByHand,
            put_damage_aside: true,
            ..Options::default()
        };
        Wal::open(disk.clone(), dir, options.clone()).unwrap().0.close();
        let body = "seatgrid write-ahead log\nformat 2\ncompression lz4\n";
        let newer = format!("{body}crc32 {:08x}\n", crc32fast::hash(body.as_bytes()));
        disk.damage(&path(dir), |bytes| *bytes = newer.into_bytes());
        let before = disk.list(dir).unwrap();
        let error = Wal::open(disk.clone(), dir, options).unwrap_err();
        assert!(matches!(error, WalError::UnsupportedFormat { found: 2, .. }), "{error}");
        assert_eq!(disk.list(dir).unwrap(), before);
    }

    #[test]
    fn a_description_is_refused_for_any_flipped_bit_or_missing_end() {
        let layout = SegmentLayout { segment_bytes: 4096 };
        let good = text(1, 7, layout).into_bytes();
        assert_eq!(parse(&good), Some((1, 7, layout)));
        for bit in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert_eq!((parse(&bad), parse_version(&bad)), (None, None), "bit {bit}");
        }
        for len in 0..good.len() {
            assert_eq!(parse(&good[..len]), None, "{len} bytes");
        }
    }
}
