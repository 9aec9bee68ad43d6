//! Reads the layout files of requests: one at a time, on a blocking thread.
//!
//! The files that are arriving, waiting or being read count towards the
//! [memory of their calls](crate::call_memory).

use std::sync::Arc;

use futures::StreamExt as _;
use proto::pb::{self, Code, Problem};
use tokio::sync::Mutex;
use tonic::{Status, Streaming};

use crate::call_memory::{self, Charge};
use crate::wire::layout_file::FileChunks;
use crate::wire::{self, malformed};

/// Charged for a file of any size, which bounds the number of waiting calls.
const WAITING_BYTES: usize = 64 << 10;

/// The reader of this node's layout files. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct LayoutFiles {
    reader: Arc<Mutex<()>>,
}

impl LayoutFiles {
    /// Runs `convert`, which reads a file if the request has one. Otherwise it runs at once.
    ///
    /// The caller's role and trip must have been checked.
    pub(super) async fn convert<T: Send + 'static>(
        &self,
        has_file: bool,
        convert: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        if !has_file {
            return Ok(convert());
        }
        call_memory::reserve(WAITING_BYTES)?;
        let charge = Charge::current();
        let turn = Arc::clone(&self.reader).lock_owned().await;
        let reading = tokio::task::spawn_blocking(move || {
            // A cancelled call does not stop this thread, so the thread keeps both.
            let _turn = turn;
            match charge {
                Some(charge) => charge.sync_scope(convert),
                None => convert(),
            }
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
        while let Some(request) = stream.next().await.transpose()? {
            let chunk = request.file.ok_or_else(required)?.content;
            chunks.push(&chunk).map_err(Problem::into_status)?;
        }
        let file = chunks.whole();
        let read = self.convert(true, move || wire::read_layout(&file)).await;
        read.flatten().map_err(Problem::into_status)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use futures::FutureExt as _;

    use super::*;
    use crate::call_memory::CallMemory;

    #[tokio::test]
    async fn a_full_budget_refuses_files_and_no_other_request() {
        let files = LayoutFiles::default();
        let memory = CallMemory::new(1, 8 * WAITING_BYTES);
        let waiting = [memory.charge(), memory.charge()];
        waiting.iter().for_each(|charge| charge.add(WAITING_BYTES).unwrap());
        let convert = |has_file| memory.charge().scope(files.convert(has_file, || ()));
        assert_eq!(convert(true).await.unwrap_err().code(), Code::Overloaded);
        convert(false).await.unwrap();
        drop(waiting);
        convert(true).await.unwrap();
    }

    #[tokio::test]
    async fn a_cancelled_call_keeps_the_reader_and_its_memory_until_its_file_is_read() {
        let files = LayoutFiles::default();
        let memory = CallMemory::new(1, 1 << 20);
        let (finish, finished) = mpsc::channel();
        let cancelled = memory.charge().scope(files.convert(true, move || finished.recv()));
        assert!(cancelled.now_or_never().is_none());
        assert!(files.reader.try_lock().is_err());
        assert_eq!(memory.used_bytes(), WAITING_BYTES);
        finish.send(()).unwrap();
        files.convert(true, || ()).await.unwrap();
        assert_eq!(memory.used_bytes(), 0);
    }
}
