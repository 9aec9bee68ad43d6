//! Bounds what the layout files of requests can take from a node that is selling.
//!
//! One file is read at a time, on a blocking thread. The files that are arriving, waiting or being
//! read share a budget of memory, and a call that finds it full gets `OVERLOADED`.

use std::sync::Arc;

use actors::limits::OVERLOAD_RETRY_MS;
use futures::StreamExt as _;
use layout::limits::MAX_FILE_BYTES;
use proto::pb::{self, Code, Problem};
use tokio::sync::Mutex;
use tonic::{Status, Streaming};

use crate::security::scope;
use crate::share::{Pool, Taken};
use crate::wire::layout_file::FileChunks;
use crate::wire::{self, malformed};

/// A tenant's quarter of it fits the largest file.
const BUDGET_BYTES: usize = 4 * MAX_FILE_BYTES as usize;

/// Memory is reserved in multiples of this, which also bounds the number of waiting calls.
const STEP_BYTES: usize = 64 << 10;

/// The reader of this node's layout files, and their memory. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct LayoutFiles {
    memory: Pool,
    reader: Arc<Mutex<()>>,
}

/// The memory of one file, which is returned on drop.
#[derive(Default)]
pub(super) struct Reservation {
    bytes: usize,
    taken: Vec<Taken>,
}

impl LayoutFiles {
    /// Grows the reservation to cover a file of `size` bytes.
    pub(super) fn reserve(
        &self,
        reservation: &mut Reservation,
        size: usize,
    ) -> Result<(), Problem> {
        if size <= reservation.bytes {
            return Ok(());
        }
        let more = (size - reservation.bytes).next_multiple_of(STEP_BYTES);
        let Some(taken) = self.memory.take(BUDGET_BYTES, scope::tenant_name(), more) else {
            let problem = Problem::new(Code::Overloaded, "too many layout files are being read");
            return Err(Problem { retry_after_ms: OVERLOAD_RETRY_MS, ..problem });
        };
        reservation.bytes += more;
        reservation.taken.push(taken);
        Ok(())
    }

    /// Runs `convert`, which reads a file of `file_size` bytes. Without a file, it runs at once.
    ///
    /// The caller's role and trip must have been checked.
    pub(super) async fn convert<T: Send + 'static>(
        &self,
        file_size: Option<usize>,
        convert: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let Some(size) = file_size else { return Ok(convert()) };
        let mut reservation = Reservation::default();
        self.reserve(&mut reservation, size.max(1))?;
        let turn = Arc::clone(&self.reader).lock_owned().await;
        let reading = tokio::task::spawn_blocking(move || {
            // A cancelled call does not stop this thread, so the thread keeps both.
            let _held = (turn, reservation);
            convert()
        });
        reading.await.map_err(|_| Problem::new(Code::Internal, "reading the layout file failed"))
    }

    /// Serves `ReadLayout`.
    pub(super) async fn read_layout(
        &self,
        mut stream: Streaming<pb::ReadLayoutRequest>,
    ) -> Result<pb::ReadLayoutResponse, Status> {
        let required = || malformed(Problem::invalid("file", "a file is required")).into_status();
        let first = stream.next().await.transpose()?;
        let mut chunks = FileChunks::new(first.and_then(|it| it.file).ok_or_else(required)?);
        let mut reservation = Reservation::default();
        self.reserve(&mut reservation, chunks.size()).map_err(Problem::into_status)?;
        while let Some(request) = stream.next().await.transpose()? {
            let chunk = request.file.ok_or_else(required)?.content;
            chunks.push(&chunk).map_err(Problem::into_status)?;
            self.reserve(&mut reservation, chunks.size()).map_err(Problem::into_status)?;
        }
        // `convert` makes its own.
        drop(reservation);
        let file = chunks.whole();
        let read = self.convert(Some(file.content.len()), move || wire::read_layout(&file)).await;
        read.flatten().map_err(Problem::into_status)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn a_full_budget_refuses_files_and_no_other_request() {
        let files = LayoutFiles::default();
        let mut reservation = Reservation::default();
        for size in [1, 2, STEP_BYTES + 1, BUDGET_BYTES] {
            files.reserve(&mut reservation, size).unwrap();
        }
        assert_eq!(files.convert(Some(0), || ()).await.unwrap_err().code(), Code::Overloaded);
        files.convert(None, || ()).await.unwrap();
        drop(reservation);
        files.convert(Some(BUDGET_BYTES), || ()).await.unwrap();
    }

    #[tokio::test]
    async fn a_cancelled_call_keeps_the_reader_and_its_memory_until_its_file_is_read() {
        let files = LayoutFiles::default();
        let (finish, finished) = mpsc::channel();
        let cancelled = files.convert(Some(STEP_BYTES), move || finished.recv());
        assert!(cancelled.now_or_never().is_none());
        assert!(files.reader.try_lock().is_err());
        assert!(files.reserve(&mut Reservation::default(), BUDGET_BYTES).is_err());
        finish.send(()).unwrap();
        files.convert(Some(1), || ()).await.unwrap();
    }
}
