//! A connection on which answers that are ready together leave in one write.
//!
//! Each call is a task that wakes the task of its connection when it has its answer, and tokio runs who was woken last
//! first. So the answers to one log entry would be written one by one, which costs more than to decide them. While other
//! calls are open, a write therefore lets everybody go first who is ready to run, once. grpc-go's writer yields for the same
//! reason. It never waits for an answer that is still to come.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tonic::Request;
use tonic::transport::server::Connected;

/// The socket of a caller.
pub(crate) struct Connection<S> {
    socket: S,
    calls: OpenCalls,
    /// Others have gone first since the last write.
    has_yielded: bool,
}

/// How many calls of a connection wait for their answers. Each of its requests has this among its extensions.
#[derive(Clone, Default)]
pub(crate) struct OpenCalls(Arc<AtomicUsize>);

/// A call that counts as open until this is dropped.
pub(crate) struct OpenCall(OpenCalls);

impl OpenCall {
    /// That of a request; none where it has not come over a [`Connection`].
    pub(crate) fn of<T>(request: &mut Request<T>) -> Option<Self> {
        let calls: OpenCalls = request.extensions_mut().remove()?;
        calls.0.fetch_add(1, Ordering::Relaxed);
        Some(Self(calls))
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl<S> Connection<S> {
    pub(crate) fn new(socket: S) -> Self {
        Self { socket, calls: OpenCalls::default(), has_yielded: false }
    }

    /// Ready when it is time to write.
    fn poll_turn(&mut self, cx: &Context<'_>) -> Poll<()> {
        if self.has_yielded || self.calls.0.load(Ordering::Relaxed) == 0 {
            return Poll::Ready(());
        }
        self.has_yielded = true;
        // Who wakes himself goes to the end of the queue.
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

impl<S> Connected for Connection<S> {
    type ConnectInfo = OpenCalls;

    fn connect_info(&self) -> OpenCalls {
        self.calls.clone()
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Connection<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(cx, into)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Connection<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_turn(cx));
        let written = ready!(Pin::new(&mut self.socket).poll_write_vectored(cx, pieces));
        // Not before: who yields again while the socket is full never sleeps.
        self.has_yielded = false;
        Poll::Ready(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Wake, Waker};

    use parking_lot::Mutex;
    use tokio::io::{AsyncWriteExt as _, duplex, sink};
    use tokio::sync::Notify;

    use super::*;

    #[derive(Default)]
    struct Wakes(AtomicUsize);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn call<S>(connection: &Connection<S>) -> OpenCall {
        let mut request = Request::new(());
        request.extensions_mut().insert(connection.connect_info());
        OpenCall::of(&mut request).unwrap()
    }

    /// Tries to write a byte: whether it did, and whether it asked for another turn by itself.
    fn try_write<S: AsyncWrite + Unpin>(connection: &mut Connection<S>) -> (bool, bool) {
        let wakes = Arc::new(Wakes::default());
        let waker = Waker::from(Arc::clone(&wakes));
        let written = Pin::new(connection).poll_write(&mut Context::from_waker(&waker), b"x");
        (written.is_ready(), wakes.0.load(Ordering::Relaxed) > 0)
    }

    const WRITES: (bool, bool) = (true, false);
    const YIELDS: (bool, bool) = (false, true);
    const SLEEPS: (bool, bool) = (false, false);

    #[test]
    fn a_write_yields_once_and_only_while_a_call_is_open() {
        let mut connection = Connection::new(sink());
        assert_eq!(try_write(&mut connection), WRITES);
        let open = call(&connection);
        assert_eq!([(); 4].map(|()| try_write(&mut connection)), [YIELDS, WRITES, YIELDS, WRITES]);
        drop(open);
        assert_eq!(try_write(&mut connection), WRITES);
    }

    #[test]
    fn a_caller_who_does_not_read_keeps_no_processor_busy() {
        let (socket, _caller) = duplex(1);
        let mut connection = Connection::new(socket);
        assert_eq!(try_write(&mut connection), WRITES);
        let _open = call(&connection);
        assert_eq!([(); 4].map(|()| try_write(&mut connection)), [YIELDS, SLEEPS, SLEEPS, SLEEPS]);
    }

    /// The sizes of the writes when so many answers are ready at once. As in h2, a write takes all that is there by then.
    async fn writes_of(answers: usize, are_counted: bool) -> Vec<usize> {
        let mut connection = Connection::new(sink());
        let shared = Arc::new((Mutex::new(Vec::new()), Notify::new()));
        for _ in 0..answers {
            let (open, shared) = (are_counted.then(|| call(&connection)), Arc::clone(&shared));
            tokio::spawn(async move {
                drop(open);
                shared.0.lock().push(b'x');
                shared.1.notify_one();
            });
        }
        let mut writes = Vec::new();
        while writes.iter().sum::<usize>() < answers {
            shared.1.notified().await;
            let write =
                |cx: &mut Context<'_>| Pin::new(&mut connection).poll_write(cx, &shared.0.lock());
            writes.push(std::future::poll_fn(write).await.unwrap());
            shared.0.lock().clear();
        }
        connection.shutdown().await.unwrap();
        writes
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn answers_that_are_ready_together_leave_together() {
        let alone = tokio::spawn(writes_of(20, false)).await.unwrap();
        assert!(alone.len() >= 10, "tokio gathers them by itself now: {alone:?}");
        let together = tokio::spawn(writes_of(20, true)).await.unwrap();
        assert!(together.len() <= 2, "{together:?}");
    }
}
