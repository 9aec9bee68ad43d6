//! Both ends of an HTTP/2 connection on which many calls are cancelled.
//!
//! The frames are written by hand, because a library does not let a test choose their order.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::poll::{DEADLINE, until};

/// By default, a server of `h2` tolerates 20 calls that are cancelled before it has started them.
const BURST_CALLS: usize = 1_000;

/// By default, a client of `h2` remembers 8,192 cancelled calls. It tolerates 1,024 frames for
/// those that it has forgotten.
const CANCELLED_CALLS: usize = 10_000;

const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;

const ACK: u8 = 1;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

const CANCEL: [u8; 4] = [0, 0, 0, 8];

/// `POST`, `http` and `/`, from HPACK's static table.
const REQUEST: &[u8] = b"\x83\x86\x84";

/// `200`, and gRPC's `NOT_FOUND`.
const RESPONSE: &[u8] = b"\x88\x00\x0bgrpc-status\x015";

struct Frame {
    kind: u8,
    flags: u8,
    stream: u32,
    payload: Vec<u8>,
}

fn encode(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

fn read(socket: &mut TcpStream) -> io::Result<Frame> {
    let mut header = [0; 9];
    socket.read_exact(&mut header)?;
    let mut payload = vec![0; u32::from_be_bytes([0, header[0], header[1], header[2]]) as usize];
    socket.read_exact(&mut payload)?;
    let stream = u32::from_be_bytes([header[5], header[6], header[7], header[8]]);
    Ok(Frame { kind: header[3], flags: header[4], stream, payload })
}

/// Starts and cancels many calls in one write.
///
/// # Errors
/// Unless the server at `address` then answers a ping on the same connection.
pub fn cancel_calls_at_once(address: &str) -> io::Result<()> {
    let mut burst = [PREFACE.to_vec(), encode(SETTINGS, 0, 0, &[])].concat();
    for stream in (1..).step_by(2).take(BURST_CALLS) {
        burst.extend(encode(HEADERS, END_HEADERS, stream, REQUEST));
        burst.extend(encode(RST_STREAM, 0, stream, &CANCEL));
    }
    burst.extend(encode(PING, 0, 0, &[0; 8]));
    let mut socket = TcpStream::connect(address)?;
    socket.set_read_timeout(Some(DEADLINE))?;
    socket.write_all(&burst)?;
    loop {
        let frame = read(&mut socket)?;
        match frame.kind {
            PING if frame.flags == ACK => return Ok(()),
            GOAWAY => return Err(io::Error::other(frame.payload.escape_ascii().to_string())),
            _ => {}
        }
    }
}

/// A server for one connection, whose responses cross the client's cancellations.
pub struct LateServer {
    /// Its URL.
    pub url: String,
    calls: Arc<AtomicUsize>,
}

impl LateServer {
    /// Listens on a free loopback port.
    ///
    /// # Errors
    /// If there is none.
    pub fn start() -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let url = format!("http://{}", listener.local_addr()?);
        let calls = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&calls);
        std::thread::spawn(move || answer_late(listener.accept()?.0, &counter));
        Ok(Self { url, calls })
    }

    /// Makes one call, cancels many others meanwhile, and returns the result of the first. The
    /// server answers that one last, with `NOT_FOUND`.
    ///
    /// # Panics
    /// If the calls do not arrive.
    pub async fn call_beside_cancelled_ones<F>(&self, call: impl Fn() -> F) -> F::Output
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        let calls = || self.calls.load(Ordering::Acquire);
        let first = tokio::spawn(call());
        until("the first call arrives", async || calls() == 1).await;
        let others = Vec::from_iter((0..CANCELLED_CALLS).map(|_| tokio::spawn(call())));
        until("the other calls arrive", async || calls() == 1 + CANCELLED_CALLS).await;
        others.iter().for_each(tokio::task::JoinHandle::abort);
        first.await.expect("the call does not panic")
    }
}

fn answer_late(mut socket: TcpStream, calls: &AtomicUsize) -> io::Result<()> {
    let response = |stream| encode(HEADERS, END_HEADERS | END_STREAM, stream, RESPONSE);
    socket.read_exact(&mut [0; PREFACE.len()])?;
    socket.write_all(&encode(SETTINGS, 0, 0, &[]))?;
    let mut cancelled = Vec::new();
    loop {
        let frame = read(&mut socket)?;
        match frame.kind {
            SETTINGS | PING if frame.flags != ACK => {
                let payload: &[u8] = if frame.kind == PING { &frame.payload } else { &[] };
                socket.write_all(&encode(frame.kind, ACK, 0, payload))?;
            }
            HEADERS => {
                calls.fetch_add(1, Ordering::Release);
            }
            RST_STREAM if frame.payload == CANCEL => cancelled.push(frame.stream),
            _ => {}
        }
        if cancelled.len() == CANCELLED_CALLS {
            let responses = Vec::from_iter(cancelled.drain(..).chain([1]).flat_map(response));
            socket.write_all(&responses)?;
        }
    }
}
