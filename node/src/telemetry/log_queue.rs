//! Writes log lines on a thread of their own, so that a reader who stops cannot block a node.
//!
//! `tracing-appender` does the same, but reports a blocked flush on standard output, which is often
//! the same pipe.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, SyncSender};
use std::time::Duration;

/// Lines that can wait for the reader.
const CAPACITY: usize = 4_096;

static DROPPED: AtomicU64 = AtomicU64::new(0);

/// The number of lines that found the queue full.
pub(crate) fn dropped() -> u64 {
    DROPPED.load(Ordering::Relaxed)
}

enum Message {
    Line(Vec<u8>),
    Flush(mpsc::Sender<()>),
}

/// The queue of log lines that have not been written yet.
#[derive(Clone)]
pub struct LogQueue(SyncSender<Message>);

impl LogQueue {
    pub(super) fn start(mut output: impl Write + Send + 'static) -> io::Result<Self> {
        let (queue, messages) = mpsc::sync_channel(CAPACITY);
        let write_all = move || {
            let mut reported = dropped();
            let next = || {
                messages.try_recv().ok().or_else(|| {
                    // The queue is empty, and has room for the report.
                    let lines = dropped() - reported;
                    reported += lines;
                    if lines > 0 {
                        tracing::warn!(
                            lines,
                            "log lines were dropped, because their reader stalled"
                        );
                    }
                    messages.recv().ok()
                })
            };
            for message in std::iter::from_fn(next) {
                match message {
                    // There is nowhere to report a failure.
                    Message::Line(line) => drop(output.write_all(&line)),
                    Message::Flush(done) => drop(done),
                }
            }
        };
        std::thread::Builder::new().name("log".to_owned()).spawn(write_all)?;
        Ok(Self(queue))
    }

    /// Waits until the queued lines are written. Returns `false` if they are not within `timeout`.
    #[must_use]
    pub fn flush(&self, timeout: Duration) -> bool {
        let (done, dropped) = mpsc::channel();
        self.0.try_send(Message::Flush(done)).is_ok()
            && dropped.recv_timeout(timeout) != Err(mpsc::RecvTimeoutError::Timeout)
    }

    pub(super) fn writer(&self) -> impl Write + use<> {
        Writer(self.0.clone())
    }
}

/// Takes each write as one line.
struct Writer(SyncSender<Message>);

impl Write for Writer {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if self.0.try_send(Message::Line(line.to_vec())).is_err() {
            DROPPED.fetch_add(1, Ordering::Relaxed);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn log_lines_are_dropped_and_counted_while_the_output_is_blocked() {
        let (mut reader, pipe) = io::pipe().unwrap();
        let queue = LogQueue::start(pipe).unwrap();
        let lines = 3 * CAPACITY;
        (0..lines).for_each(|_| queue.writer().write_all(&[b'x'; 100]).unwrap());
        assert!(dropped() > 0 && !queue.flush(Duration::from_millis(10)));
        drop(queue);
        let written = reader.read_to_end(&mut Vec::new()).unwrap() / 100;
        assert_eq!(written + dropped() as usize, lines);
    }
}
