//! Loopback ports for the nodes of a test or a chaos run, which no other one takes while a node is down.
//!
//! A port that the system has chosen is not such a port: once it is closed, the system gives it to whoever asks next.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;
use std::sync::atomic::{AtomicU16, Ordering};

/// Ports of all clusters: below those of benchmarks, and below those that the system gives to connections.
const ALL: Range<u16> = 10_240..20_992;

/// Ports of a cluster: three for each of seven nodes, and one to claim them with.
const BLOCK: u16 = 32;

const BLOCKS: u16 = (ALL.end - ALL.start) / BLOCK;

/// Claims of this process. Each begins to look elsewhere: the nodes of a block that was just given up may still call each other.
static CLAIMS: AtomicU16 = AtomicU16::new(0);

/// A block of ports. Others leave it alone as long as this is there: they fail to listen on its first port.
#[derive(Debug)]
pub struct Ports {
    free: Range<u16>,
    _claim: TcpListener,
}

impl Ports {
    /// Claims `count` ports that are free.
    ///
    /// # Errors
    /// When no block has them.
    ///
    /// # Panics
    /// When they are more than 31.
    pub fn claim(count: u16) -> io::Result<Self> {
        let begin = CLAIMS.fetch_add(1, Ordering::Relaxed).wrapping_add(std::process::id() as u16);
        Self::claim_from(begin % BLOCKS, count)
    }

    fn claim_from(block: u16, count: u16) -> io::Result<Self> {
        assert!(count < BLOCK, "a block of {BLOCK} ports has no room for {count}");
        let listen = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok();
        let claim = |block: u16| {
            let first = ALL.start + block * BLOCK;
            let ports = Self { free: first + 1..first + 1 + count, _claim: listen(first)? };
            ports.all().all(|port| listen(port).is_some()).then_some(ports)
        };
        let none =
            || io::Error::other(format!("no {count} ports side by side are free in {ALL:?}"));
        (block..BLOCKS).chain(0..block).find_map(claim).ok_or_else(none)
    }

    /// The ports that nodes may listen on.
    #[must_use]
    pub fn all(&self) -> Range<u16> {
        self.free.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn clusters_at_the_same_time_share_no_port_while_their_nodes_are_down() {
        let clusters = [(); 20].map(|()| Ports::claim_from(BLOCKS - 1, 21).unwrap());
        let ports: BTreeSet<u16> = clusters.iter().flat_map(Ports::all).collect();
        assert_eq!(ports.len(), 20 * 21);
        assert!(ports.iter().all(|port| ALL.contains(port)));
    }
}
