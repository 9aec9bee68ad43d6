//! A proxy in front of PostgreSQL whose connections can go silent at a commit.
//!
//! A silent connection stays open on both sides and never carries another byte, so only a timeout
//! ends it.

use std::io;
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

const CHUNK_BYTES: usize = 64 << 10;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::shop) enum Mode {
    Forward,
    /// Open and new connections go silent.
    Silent,
    /// The next transaction that mentions `marker` goes silent at its COMMIT, which the server
    /// receives only if `delivered`. The mode then returns to `Forward`.
    SilentCommit {
        marker: String,
        delivered: bool,
    },
}

pub(in crate::shop) struct Proxy {
    pub(super) address: SocketAddr,
    mode: watch::Sender<Mode>,
    _listener: JoinSet<()>,
}

impl Proxy {
    pub(super) async fn start(target: SocketAddr) -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let mode = watch::Sender::new(Mode::Forward);
        let _listener = JoinSet::from_iter([accept(listener, target, mode.clone())]);
        Ok(Self { address, mode, _listener })
    }

    pub(in crate::shop) fn set(&self, mode: Mode) {
        self.mode.send_replace(mode);
    }

    pub(in crate::shop) fn forwards(&self) -> bool {
        *self.mode.borrow() == Mode::Forward
    }
}

async fn accept(listener: TcpListener, target: SocketAddr, mode: watch::Sender<Mode>) {
    let mut connections = JoinSet::new();
    loop {
        match listener.accept().await {
            Ok((client, _)) => drop(connections.spawn(carry(client, target, mode.clone()))),
            // Out of file descriptors: wait for connections to close.
            Err(_) => tokio::time::sleep(crate::shop::wait::POLL).await,
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn carry(
    mut client: TcpStream,
    target: SocketAddr,
    mode: watch::Sender<Mode>,
) -> io::Result<()> {
    let mut server = TcpStream::connect(target).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let mut changes = mode.subscribe();
    tokio::select! {
        biased;
        _ = changes.wait_for(|mode| *mode == Mode::Silent) => {}
        result = forward(&mut client, &mut server, &mode) => result?,
    }
    // Each socket is closed only after its own peer has closed it.
    let discard = |mut socket: TcpStream| async move {
        tokio::io::copy(&mut socket, &mut tokio::io::sink()).await
    };
    let _ = tokio::join!(discard(client), discard(server));
    Ok(())
}

/// Returns `Ok` when the connection is to go silent, and an error when it has closed.
async fn forward(
    client: &mut TcpStream,
    server: &mut TcpStream,
    mode: &watch::Sender<Mode>,
) -> io::Result<()> {
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let requests = async {
        let mut buffer = vec![0; CHUNK_BYTES];
        let mut is_marked = false;
        while let length @ 1.. = from_client.read(&mut buffer).await? {
            let chunk = &buffer[..length];
            let outcome = inspect(chunk, &mut is_marked, mode);
            if outcome != Some(false) {
                to_server.write_all(chunk).await?;
            }
            if outcome.is_some() {
                return Ok(());
            }
        }
        Err(io::ErrorKind::UnexpectedEof.into())
    };
    tokio::select! {
        result = requests => result,
        _ = tokio::io::copy(&mut from_server, &mut to_client) => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

/// If the chunk has the awaited COMMIT, returns whether to deliver it. Text that is split over two
/// chunks is missed, and a later transaction is taken instead.
fn inspect(chunk: &[u8], is_marked: &mut bool, mode: &watch::Sender<Mode>) -> Option<bool> {
    let Mode::SilentCommit { marker, delivered } = mode.borrow().clone() else {
        *is_marked = false;
        return None;
    };
    let text = String::from_utf8_lossy(chunk);
    *is_marked = text.contains(&marker) || *is_marked && !text.contains("BEGIN");
    (*is_marked && text.contains("COMMIT\0")).then(|| {
        mode.send_replace(Mode::Forward);
        delivered
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_marked_transaction_goes_silent() {
        let mode =
            watch::Sender::new(Mode::SilentCommit { marker: "ann".into(), delivered: false });
        let mut is_marked = false;
        let mut send = |text: &str| inspect(text.as_bytes(), &mut is_marked, &mode);
        for text in ["SELECT ann", "BEGIN\0", "INSERT bob", "COMMIT\0", "BEGIN\0", "INSERT ann"] {
            assert_eq!(send(text), None, "{text}");
        }
        assert_eq!(send("COMMIT\0"), Some(false));
        assert_eq!(["BEGIN\0", "INSERT ann", "COMMIT\0"].map(send), [None; 3]);
    }
}
