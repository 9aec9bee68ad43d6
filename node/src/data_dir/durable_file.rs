//! Replaces a small file so that a crash leaves either the old or the new contents.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use prost::Message;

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

/// `None` if there is no such file.
pub(crate) fn read_message<M: Message + Default>(path: &Path) -> io::Result<Option<M>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read?,
    };
    match bytes.split_last_chunk() {
        Some((message, &crc)) if crc32fast::hash(message) == u32::from_le_bytes(crc) => {
            Ok(Some(M::decode(message)?))
        }
        _ => Err(io::Error::other("checksum mismatch")),
    }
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
