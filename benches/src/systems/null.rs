//! A no-op TCP server that grants every request, to measure client and kernel overhead.
//!
//! Each message has a four-byte little-endian length prefix. A request is a four-byte token and a
//! hold-sized payload. A reply is the token and one status byte.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use super::Missing;
use super::ports::Ports;
use super::server::Server;
use crate::lane::{Answer, Lane};
use crate::workload::SeatRequest;

/// The subcommand that runs the server.
const SUBCOMMAND: &str = "bench-null-server";

/// Connections that are served at a time; others wait.
const MAX_CONNECTIONS: usize = 1_100;

/// Read buffer size, enough for hundreds of requests.
const INBOX_BYTES: usize = 64 << 10;

/// Maximum payload size. A larger message closes the connection.
const MAX_MESSAGE_BYTES: usize = 1 << 10;

/// Bytes of a message's length.
const LENGTH_BYTES: usize = 4;

/// Bytes of a token.
const TOKEN_BYTES: usize = 4;

/// Size of a hold id.
const HOLD_ID_BYTES: usize = 16;

/// The status byte of a granted hold.
const GRANTED: u8 = 1;

const _: () = assert!(LENGTH_BYTES + MAX_MESSAGE_BYTES <= INBOX_BYTES, "a message fits");

/// Serves on a loopback port with one thread.
///
/// # Errors
/// If binding or accepting fails.
pub fn serve_forever(port: u16) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    runtime.block_on(async { serve(TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?).await })
}

/// Serves connections from `listener`.
///
/// # Errors
/// If accepting fails.
pub async fn serve(listener: TcpListener) -> io::Result<()> {
    let free = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    loop {
        let place = Arc::clone(&free).acquire_owned().await.expect("it is never closed");
        let (stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            // The client reports connection errors.
            let _ = answer(stream).await;
            drop(place);
        });
    }
}

/// Serves one connection, with one write per read.
async fn answer(mut stream: TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut inbox = vec![0; INBOX_BYTES];
    let mut filled = 0;
    let mut out = Vec::new();
    loop {
        match stream.read(&mut inbox[filled..]).await? {
            0 => return Ok(()),
            count => filled += count,
        }
        let at = grant_all(&inbox[..filled], &mut out)?;
        inbox.copy_within(at..filled, 0);
        filled -= at;
        stream.write_all(&out).await?;
        out.clear();
    }
}

/// Appends a reply to each complete request, and returns where the last one ends.
pub(super) fn grant_all(requests: &[u8], replies: &mut Vec<u8>) -> io::Result<usize> {
    let mut at = 0;
    while let Some((message, end)) = next_message(&requests[at..])? {
        let token = message.first_chunk::<TOKEN_BYTES>();
        let token = token.ok_or_else(|| io::Error::other("the request has no token"))?;
        write_message(replies, &[token, &[GRANTED]]);
        at += end;
    }
    Ok(at)
}

/// Returns the first message and its end offset, or `None` if it is incomplete.
fn next_message(bytes: &[u8]) -> io::Result<Option<(&[u8], usize)>> {
    let Some((length, rest)) = bytes.split_first_chunk::<LENGTH_BYTES>() else { return Ok(None) };
    let length = u32::from_le_bytes(*length) as usize;
    if length > MAX_MESSAGE_BYTES {
        return Err(io::Error::other("a message is too long"));
    }
    Ok(rest.get(..length).map(|message| (message, LENGTH_BYTES + length)))
}

fn write_message(out: &mut Vec<u8>, parts: &[&[u8]]) {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    assert!(length <= MAX_MESSAGE_BYTES, "messages are short");
    out.extend_from_slice(&(length as u32).to_le_bytes());
    for part in parts {
        out.extend_from_slice(part);
    }
}

/// Starts a null server process with extra `options` and waits until it listens.
pub(super) async fn start(
    program: &Path,
    options: &[&str],
) -> io::Result<(Server, SocketAddr, TempDir)> {
    let folder = tempfile::tempdir()?;
    let ports = Ports::take(&[0])?;
    let address = ports.address(0);
    let mut command = Command::new(program);
    command.args([SUBCOMMAND, "--port", &address.port().to_string()]).args(options);
    let mut server = Server::start(&mut command, folder.path(), ports)?;
    server.wait_until_listening(address).await?;
    Ok((server, address, folder))
}

/// A running null server.
#[derive(Debug)]
pub struct Null {
    server: Server,
    address: SocketAddr,
    _folder: TempDir,
}

impl Null {
    /// Starts the null server of a program on a port of its own.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn start(program: &Path) -> Result<Self, Missing> {
        let started = Self::try_start(program).await;
        started.map_err(|why| Missing::NotStarted { program: "null server", why })
    }

    async fn try_start(program: &Path) -> io::Result<Self> {
        let (server, address, folder) = start(program, &[]).await?;
        Ok(Self { server, address, _folder: folder })
    }

    /// The server process ids.
    #[must_use]
    pub fn processes(&self) -> Vec<u32> {
        vec![self.server.id()]
    }

    /// Opens a connection.
    ///
    /// # Errors
    /// If connecting fails.
    pub async fn lane(&self) -> io::Result<NullLane> {
        NullLane::connect(self.address).await
    }
}

/// A connection that keeps requests in flight.
#[derive(Debug)]
pub struct NullLane {
    stream: TcpStream,
    out: Vec<u8>,
    /// Bytes of `out` already sent.
    sent: usize,
    inbox: Vec<u8>,
    /// Number of valid bytes in `inbox`.
    filled: usize,
}

impl NullLane {
    /// Connects to a null server.
    ///
    /// # Errors
    /// When it does not listen.
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Self { stream, out: Vec::new(), sent: 0, inbox: vec![0; INBOX_BYTES], filled: 0 })
    }

    /// Writes the output buffer. Cancel safe.
    async fn flush(&mut self) -> io::Result<()> {
        while self.sent < self.out.len() {
            match self.stream.write(&self.out[self.sent..]).await? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                count => self.sent += count,
            }
        }
        self.out.clear();
        self.sent = 0;
        Ok(())
    }

    /// Consumes all complete replies.
    fn take(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        let mut at = 0;
        while let Some((message, end)) = next_message(&self.inbox[at..self.filled])? {
            let bad = || io::Error::other("unexpected reply from the null server");
            let (token, said) = message.split_first_chunk::<TOKEN_BYTES>().ok_or_else(bad)?;
            let answer = if said == [GRANTED] { Answer::Held } else { return Err(bad()) };
            into.push((u32::from_le_bytes(*token), answer));
            at += end;
        }
        self.inbox.copy_within(at..self.filled, 0);
        self.filled -= at;
        Ok(())
    }
}

impl Lane for NullLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        write_message(
            &mut self.out,
            &[
                &token.to_le_bytes(),
                &ask.trip.to_le_bytes(),
                &ask.first.to_le_bytes(),
                &ask.count.to_le_bytes(),
                &ask.buyer.to_le_bytes(),
                &u64::from(ask.ttl_s).to_le_bytes(),
                &[0; HOLD_ID_BYTES],
            ],
        );
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        self.flush().await?;
        let before = into.len();
        while into.len() == before {
            match self.stream.read(&mut self.inbox[self.filled..]).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => self.filled += count,
            }
            self.take(into)?;
        }
        Ok(())
    }
}
