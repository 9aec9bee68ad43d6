//! A line-oriented file shared by many workers, written by one thread with bounded memory.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;

use super::failure::Failure;

/// Buffer size at which a chunk is sent to the writer thread.
const CHUNK_BYTES: usize = 256 << 10;

/// Queue limit, 16 MiB in total. Workers block when it is reached.
const MAX_QUEUED_CHUNKS: usize = 64;

/// One worker's buffer. Its lines are written in order.
#[derive(Debug)]
pub(crate) struct LineBuffer {
    text: String,
    to: SyncSender<String>,
}

impl LineBuffer {
    /// The buffer to append to. Call [`LineBuffer::end_line`] after each complete line.
    pub(crate) fn text(&mut self) -> &mut String {
        &mut self.text
    }

    /// Marks a line boundary and flushes the buffer if it is full.
    pub(crate) fn end_line(&mut self) {
        if self.text.len() >= CHUNK_BYTES {
            self.flush();
        }
    }

    fn flush(&mut self) {
        let text = std::mem::replace(&mut self.text, String::with_capacity(CHUNK_BYTES + 1_024));
        // If the writer thread failed, `finish` reports its error.
        let _ = self.to.send(text);
    }
}

impl Drop for LineBuffer {
    fn drop(&mut self) {
        self.flush();
    }
}

/// The file, and the thread that writes it.
#[derive(Debug)]
pub(crate) struct LineFile {
    to: SyncSender<String>,
    writer: JoinHandle<std::io::Result<()>>,
}

impl LineFile {
    /// Creates or truncates the file.
    pub(crate) fn create(path: &Path) -> Result<Self, Failure> {
        let file = File::create(path)
            .map_err(|error| Failure::new(format!("{}: {error}", path.display())))?;
        let (to, from) = sync_channel(MAX_QUEUED_CHUNKS);
        let writer = std::thread::spawn(move || write_all(file, &from));
        Ok(Self { to, writer })
    }

    /// Creates a buffer for one worker.
    pub(crate) fn buffer(&self) -> LineBuffer {
        LineBuffer { text: String::new(), to: self.to.clone() }
    }

    /// Waits until the file is written and synced. All buffers must be dropped first.
    pub(crate) fn finish(self) -> Result<(), Failure> {
        drop(self.to);
        match self.writer.join() {
            Ok(written) => Ok(written?),
            Err(_) => Err(Failure::new("the file writer thread panicked")),
        }
    }
}

fn write_all(mut file: File, from: &Receiver<String>) -> std::io::Result<()> {
    for buffer in from {
        file.write_all(buffer.as_bytes())?;
    }
    file.sync_all()
}

/// Appends a JSON-escaped id. Ids have no control characters, so only `"` and `\` need escaping.
pub(crate) fn push_name(text: &mut String, name: &str) {
    for c in name.chars() {
        if matches!(c, '"' | '\\') {
            text.push('\\');
        }
        text.push(c);
    }
}
