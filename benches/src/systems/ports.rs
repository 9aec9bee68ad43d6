//! Reserves port ranges for benchmark servers across processes.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::atomic::{AtomicU16, Ordering};

/// The first port. It is below the ephemeral range, so an outgoing connection cannot take a port
/// before its server listens.
const FIRST: u16 = 21_000;

/// Size of each server's range.
const STEP: u16 = 300;

/// Maximum number of concurrent servers.
const SERVERS: u16 = 36;

/// Rotates the start of the search.
static SEARCHES: AtomicU16 = AtomicU16::new(0);

/// A port range, locked by listening on its last port until this value is dropped.
#[derive(Debug)]
pub(super) struct Ports {
    first: u16,
    _claim: TcpListener,
}

impl Ports {
    /// Reserves a range in which the given offsets are free.
    pub(super) fn take(offsets: &[u16]) -> io::Result<Self> {
        let listen = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok();
        let take = |first: u16| {
            let _claim = listen(first + STEP - 1)?;
            let free = offsets.iter().all(|offset| listen(first + offset).is_some());
            free.then_some(Self { first, _claim })
        };
        let begin = SEARCHES.fetch_add(1, Ordering::Relaxed) % SERVERS;
        let mut all = (0..SERVERS).map(|number| FIRST + STEP * ((begin + number) % SERVERS));
        let none = || io::Error::other(format!("cannot find {} free ports", offsets.len()));
        all.find_map(take).ok_or_else(none)
    }

    /// The loopback address at `offset`.
    pub(super) fn address(&self, offset: u16) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.first + offset).into()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ranges_do_not_overlap() {
        let taken: Vec<Ports> = (0..4).map(|_| Ports::take(&[0, 1]).expect("free")).collect();
        let first: BTreeSet<u16> = taken.iter().map(|ports| ports.address(0).port()).collect();
        assert_eq!(first.len(), taken.len());
        // A search that starts at a locked range skips it.
        SEARCHES.store((first.first().expect("four") - FIRST) / STEP, Ordering::Relaxed);
        let next = Ports::take(&[0]).expect("free").address(0).port();
        assert!(!first.contains(&next), "{next} of {first:?}");
    }
}
