//! Replaces a small file so that a crash leaves either the old or the new contents.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use prost::Message;
use raft::disk::{Disk as _, RealDisk, evict_all, read_unless_bad};

pub(crate) fn replace(path: &Path, contents: &[u8]) -> io::Result<()> {
    let staged = path.with_extension("new");
    let mut file =
        File::options().write(true).create(true).truncate(true).mode(0o600).open(&staged)?;
    file.write_all(contents)?;
    file.sync_all()?;
    fs::rename(&staged, path)?;
    path.parent().map_or(Ok(()), |dir| File::open(dir)?.sync_all())
}

/// Stores a protobuf message, followed by its little-endian CRC-32.
pub(crate) fn write_message(path: &Path, message: &impl Message) -> io::Result<()> {
    let mut bytes = message.encode_to_vec();
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    replace(path, &bytes)
}

/// Whether a file that [`write_message`] has written fails its checksum on the device.
pub(crate) fn is_damaged(path: &Path) -> io::Result<bool> {
    Ok(read_uncached(path)?.is_some_and(|bytes| checked(&bytes).is_none()))
}

/// Reads a file from the device instead of the page cache. `None` if there is no such file. A file
/// with a bad block is read as empty, so that it counts as damaged.
pub(crate) fn read_uncached(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let disk = RealDisk::new();
    match disk.open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => evict_all(&*file?)?,
    }
    let dir = path.parent().unwrap_or(Path::new("."));
    Ok(Some(read_unless_bad(&disk, dir, || fs::read(path))?.unwrap_or_default()))
}

/// The message before the checksum, if that matches.
fn checked(bytes: &[u8]) -> Option<&[u8]> {
    let (message, &crc) = bytes.split_last_chunk()?;
    (crc32fast::hash(message) == u32::from_le_bytes(crc)).then_some(message)
}

/// `None` if there is no such file.
pub(crate) fn read_message<M: Message + Default>(path: &Path) -> io::Result<Option<M>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read?,
    };
    let message = checked(&bytes).ok_or_else(|| io::Error::other("checksum mismatch"))?;
    Ok(Some(M::decode(message)?))
}

/// Fails if the file has a valid checksum and cannot be decoded. For a file that may be ignored
/// when it is damaged: this one is not, but comes from another release or a bug.
pub(crate) fn ensure_decodable<M: Message + Default>(path: &Path) -> Result<(), String> {
    let Err(error) = read_message::<M>(path) else { return Ok(()) };
    if error.get_ref().is_some_and(|cause| cause.is::<prost::DecodeError>()) {
        let path = path.display();
        return Err(format!("{path} has a valid checksum, but cannot be decoded: {error}"));
    }
    Ok(())
}
