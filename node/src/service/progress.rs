//! Progress marks, which let a client tell an idle watch from a dead one.

use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt as _};
use proto::pb;
use tokio::time::timeout;
use tonic::Status;

/// Bounds the work that one watch can ask for.
const MIN_INTERVAL_MS: u32 = 100;

type Item = Result<pb::WatchResponse, Status>;

/// Adds a mark at the start, and after each idle interval at whose end `is_current` holds. An
/// interval of 0 adds none.
pub(super) fn with_marks(
    events: BoxStream<'static, Item>,
    interval_ms: u32,
    is_current: impl Fn() -> bool + Send + 'static,
) -> BoxStream<'static, Item> {
    if interval_ms == 0 {
        return events;
    }
    let interval = Duration::from_millis(interval_ms.max(MIN_INTERVAL_MS).into());
    stream::iter([mark()]).chain(fill_gaps(events, interval, is_current)).boxed()
}

fn fill_gaps(
    events: BoxStream<'static, Item>,
    interval: Duration,
    is_current: impl Fn() -> bool,
) -> impl Stream<Item = Item> {
    stream::unfold((events, is_current), move |(mut events, is_current)| async move {
        loop {
            match timeout(interval, events.next()).await {
                Ok(event) => return Some((event?, (events, is_current))),
                Err(_) if is_current() => return Some((mark(), (events, is_current))),
                Err(_) => {}
            }
        }
    })
}

fn mark() -> Item {
    Ok(pb::WatchResponse { event: None, progress: true })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn marks_come_only_while_the_replica_is_current() {
        let is_current = Arc::new(AtomicBool::new(true));
        let start = Instant::now();
        let read = Arc::clone(&is_current);
        let mut marks =
            with_marks(stream::pending().boxed(), 1, move || read.load(Ordering::Relaxed));
        for expected_ms in [0, 100, 200] {
            assert!(marks.next().await.unwrap().unwrap().progress);
            assert_eq!(start.elapsed(), Duration::from_millis(expected_ms));
        }
        is_current.store(false, Ordering::Relaxed);
        assert!(timeout(Duration::from_secs(60), marks.next()).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_did_not_ask_gets_no_mark() {
        let mut events = with_marks(stream::pending().boxed(), 0, || true);
        assert!(timeout(Duration::from_secs(60), events.next()).await.is_err());
    }
}
