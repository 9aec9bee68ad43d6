//! Write coalescing for gRPC connections.
//!
//! Each call wakes the connection task when its reply is ready, and tokio's LIFO slot runs that
//! task next. The replies to one log entry would then be written one by one, which costs more than
//! applying them. So while other calls are open, a write first yields once to all runnable tasks,
//! as grpc-go's writer does. It never waits for a reply that is not ready.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use raft::network::grpc::Sender;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;
use tonic::Request;
use tonic::transport::server::Connected;

use super::preface::Preface;
use crate::share::Taken;

/// A socket that coalesces writes. With TLS it wraps the encrypting stream, so that coalesced
/// replies also share a record.
pub(crate) struct Connection<S, I> {
    socket: S,
    calls: OpenCalls,
    /// The extension that each request gets.
    info: I,
    /// Whether the task has yielded since the last write.
    has_yielded: bool,
    /// `None` once it has arrived.
    preface: Option<Preface>,
}

/// The number of in-flight calls on a connection.
#[derive(Clone, Default)]
struct OpenCalls(Arc<AtomicUsize>);

/// The request extension of the client and admin ports.
#[derive(Clone)]
pub(crate) struct ClientInfo {
    calls: OpenCalls,
    tenancy: Arc<Tenancy>,
    pub(crate) certificate: Option<Arc<tls::Certificate>>,
}

#[derive(Default)]
struct Tenancy {
    /// The connection's part of a tenant's share.
    slot: Mutex<Option<Taken>>,
    close: Notify,
}

impl ClientInfo {
    pub(super) fn of(socket: &tls::Stream) -> Self {
        let certificate = socket.certificate().cloned();
        Self { calls: OpenCalls::default(), tenancy: Arc::default(), certificate }
    }

    /// Keeps the result of `take` while the connection is open, unless it has a slot already.
    /// Returns whether it has one now.
    pub(crate) fn occupy(&self, take: impl FnOnce() -> Option<Taken>) -> bool {
        let mut slot = self.tenancy.slot.lock();
        if slot.is_none() {
            *slot = take();
        }
        slot.is_some()
    }

    /// Makes the client port close the connection once its open calls have ended.
    pub(crate) fn close(&self) {
        self.tenancy.close.notify_one();
    }

    pub(super) async fn closing(&self) {
        self.tenancy.close.notified().await;
    }
}

/// Guard that counts a call as in flight.
pub(crate) struct OpenCall(OpenCalls);

impl OpenCall {
    /// Registers the request. Returns `None` if it did not arrive over a [`Connection`].
    pub(crate) fn of<T>(request: &mut Request<T>) -> Option<Self> {
        let ClientInfo { calls, .. } = request.extensions_mut().remove()?;
        calls.0.fetch_add(1, Ordering::Relaxed);
        Some(Self(calls))
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Connection<tls::Stream, ClientInfo> {
    pub(crate) fn new(socket: tls::Stream) -> Self {
        let info = ClientInfo::of(&socket);
        let preface = Some(Preface::new());
        Self { socket, calls: info.calls.clone(), info, has_yielded: false, preface }
    }
}

impl Connection<tls::Stream, Sender> {
    pub(crate) fn from_peer(socket: tls::Stream) -> Self {
        let info = Sender::new(socket.certificate().and_then(|it| it.node()));
        let preface = Some(Preface::new());
        Self { socket, calls: OpenCalls::default(), info, has_yielded: false, preface }
    }
}

impl<S, I> Connection<S, I> {
    /// Yields once per write while calls are in flight.
    fn poll_yield(&mut self, cx: &Context<'_>) -> Poll<()> {
        if self.has_yielded || self.calls.0.load(Ordering::Relaxed) == 0 {
            return Poll::Ready(());
        }
        self.has_yielded = true;
        // A task that wakes itself goes to the back of the run queue.
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

impl<S, I: Clone + Send + Sync + 'static> Connected for Connection<S, I> {
    type ConnectInfo = I;

    fn connect_info(&self) -> I {
        self.info.clone()
    }
}

impl<S: AsyncRead + Unpin, I: Unpin> AsyncRead for Connection<S, I> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { socket, preface, .. } = &mut *self;
        let filled_before = into.filled().len();
        let read = Pin::new(socket).poll_read(cx, into);
        let Some(awaited) = preface else { return read };
        if read.is_pending() {
            return awaited.poll_deadline(cx);
        }
        awaited.count(into.filled().len() - filled_before);
        if awaited.is_complete() {
            *preface = None;
        }
        read
    }
}

impl<S: AsyncWrite + Unpin, I: Unpin> AsyncWrite for Connection<S, I> {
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
        ready!(self.poll_yield(cx));
        let written = ready!(Pin::new(&mut self.socket).poll_write_vectored(cx, pieces));
        // Reset only after the write: yielding again on a full socket would busy-loop.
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

    use tokio::io::{AsyncWriteExt as _, duplex, sink};

    use super::*;

    #[derive(Default)]
    struct Wakes(AtomicUsize);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn connect<S>(socket: S) -> Connection<S, ClientInfo> {
        let info =
            ClientInfo { calls: OpenCalls::default(), tenancy: Arc::default(), certificate: None };
        Connection { socket, calls: info.calls.clone(), info, has_yielded: false, preface: None }
    }

    fn call<S>(connection: &Connection<S, ClientInfo>) -> OpenCall {
        let mut request = Request::new(());
        request.extensions_mut().insert(connection.connect_info());
        OpenCall::of(&mut request).unwrap()
    }

    /// Polls a one-byte write. Returns whether it completed and whether the task woke itself.
    fn try_write<S: AsyncWrite + Unpin>(
        connection: &mut Connection<S, ClientInfo>,
    ) -> (bool, bool) {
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
        let mut connection = connect(sink());
        assert_eq!(try_write(&mut connection), WRITES);
        let open = call(&connection);
        assert_eq!([(); 4].map(|()| try_write(&mut connection)), [YIELDS, WRITES, YIELDS, WRITES]);
        drop(open);
        assert_eq!(try_write(&mut connection), WRITES);
    }

    #[test]
    fn a_full_socket_does_not_busy_loop() {
        let (socket, _caller) = duplex(1);
        let mut connection = connect(socket);
        assert_eq!(try_write(&mut connection), WRITES);
        let _open = call(&connection);
        assert_eq!([(); 4].map(|()| try_write(&mut connection)), [YIELDS, SLEEPS, SLEEPS, SLEEPS]);
    }

    /// Returns the write sizes when `answers` replies become ready at once. As in h2, each write
    /// drains the buffer.
    async fn writes_of(answers: usize, are_counted: bool) -> Vec<usize> {
        let mut connection = connect(sink());
        let shared = Arc::new((Mutex::new(Vec::new()), Notify::new()));
        for _ in 0..answers {
            let open = are_counted.then(|| call(&connection));
            let shared = Arc::clone(&shared);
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
    async fn replies_that_are_ready_together_are_coalesced() {
        let alone = tokio::spawn(writes_of(20, false)).await.unwrap();
        assert!(alone.len() >= 10, "tokio now coalesces these writes itself: {alone:?}");
        let together = tokio::spawn(writes_of(20, true)).await.unwrap();
        assert!(together.len() <= 2, "{together:?}");
    }
}
