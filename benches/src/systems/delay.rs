//! A TCP proxy that delays both directions, as a network between the servers of a system would.
//!
//! It uses threads, because tokio's timers have a resolution of 1 ms.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The size of a read, and the reads that are on their way in one direction.
const CHUNK_BYTES: usize = 64 << 10;
const MAX_CHUNKS: usize = 4_096;

/// Round trips that [`measure_round_trip`] takes.
const PROBES: usize = 31;

/// The way to one server. Its open connections end with the server.
#[derive(Debug)]
pub(super) struct Link {
    address: SocketAddr,
    /// Stops the proxy from accepting. Without a delay there is no proxy.
    is_closed: Option<Arc<AtomicBool>>,
}

impl Link {
    /// Adds `round_trip` to every exchange with `server`, which need not listen yet.
    pub(super) fn to(server: SocketAddr, round_trip: Duration) -> io::Result<Self> {
        if round_trip.is_zero() {
            return Ok(Self { address: server, is_closed: None });
        }
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = listener.local_addr()?;
        let is_closed = Arc::new(AtomicBool::new(false));
        let stops = Arc::clone(&is_closed);
        spawn(move || {
            for client in listener.incoming().take_while(|_| !stops.load(Ordering::Relaxed)) {
                // The client sees a closed connection, and tries again.
                let _ = client.and_then(|client| connect(client, server, round_trip / 2));
            }
        })?;
        Ok(Self { address, is_closed: Some(is_closed) })
    }

    /// The address at which the other servers reach this one.
    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        if let Some(is_closed) = &self.is_closed {
            is_closed.store(true, Ordering::Relaxed);
            // Wakes the accepting thread.
            let _ = TcpStream::connect(self.address);
        }
    }
}

fn spawn(work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    thread::Builder::new().name("delay".to_owned()).spawn(work).map(drop)
}

fn connect(client: TcpStream, server: SocketAddr, delay: Duration) -> io::Result<()> {
    let server = TcpStream::connect(server)?;
    forward(client.try_clone()?, server.try_clone()?, delay)?;
    forward(server, client, delay)
}

/// Reading goes on while earlier bytes wait, so the delay does not limit the throughput.
fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (read, delayed) = mpsc::sync_channel::<(Instant, Vec<u8>)>(MAX_CHUNKS);
    spawn(move || {
        for (due, bytes) in delayed {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if to.write_all(&bytes).is_err() {
                break;
            }
        }
        // Fails if the receiver has gone.
        let _ = to.shutdown(Shutdown::Write);
    })?;
    spawn(move || {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let Ok(count @ 1..) = from.read(&mut buffer)
            && read.send((Instant::now() + delay, buffer[..count].to_vec())).is_ok()
        {}
    })
}

/// The median round trip between servers that `added` results in. The proxy's own latency makes it
/// a little longer. Blocks for about 30 round trips.
///
/// # Errors
/// If a loopback connection fails.
pub fn measure_round_trip(added: Duration) -> io::Result<Duration> {
    let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let link = Link::to(server.local_addr()?, added)?;
    let mut near = TcpStream::connect(link.address())?;
    let (mut far, _) = server.accept()?;
    let mut times = Vec::new();
    for _ in 0..PROBES {
        let sent_at = Instant::now();
        let mut byte = [0];
        near.write_all(&byte)?;
        far.read_exact(&mut byte)?;
        far.write_all(&byte)?;
        near.read_exact(&mut byte)?;
        times.push(sent_at.elapsed());
    }
    times.sort_unstable();
    Ok(times[PROBES / 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_trip_takes_at_least_the_added_time() {
        let added = Duration::from_millis(4);
        assert!(measure_round_trip(added).unwrap() >= added);
    }

    #[test]
    fn all_bytes_arrive_in_order_before_the_end_of_the_stream() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let link = Link::to(server.local_addr().unwrap(), Duration::from_millis(20)).unwrap();
        let sent = Vec::from_iter((0..1_000_000_u32).flat_map(u32::to_le_bytes));
        TcpStream::connect(link.address()).unwrap().write_all(&sent).unwrap();
        let mut received = Vec::new();
        server.accept().unwrap().0.read_to_end(&mut received).unwrap();
        assert!(received == sent);
    }
}
