//! Loopback ports for test and chaos clusters that stay reserved while a node is down.
//!
//! An OS-assigned port would not work: once closed, it can be given to any other process.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;
use std::sync::atomic::{AtomicU16, Ordering};

/// The port range, below the benchmark ports and the ephemeral range.
const ALL: Range<u16> = 10_240..20_992;

/// Ports per cluster: enough for seven nodes with three ports each, plus the lock port.
const BLOCK: u16 = 32;

const BLOCKS: u16 = (ALL.end - ALL.start) / BLOCK;

/// Rotates the search start, because nodes of a just-released block may still dial each other.
static CLAIMS: AtomicU16 = AtomicU16::new(0);

/// A block of ports, locked by listening on its first port until this value is dropped.
#[derive(Debug)]
pub struct Ports {
    free: Range<u16>,
    _claim: TcpListener,
}

impl Ports {
    /// Claims `count` free ports.
    ///
    /// # Errors
    /// If no block has enough free ports.
    ///
    /// # Panics
    /// If `count` exceeds 31.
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
        let none = || io::Error::other(format!("no {count} consecutive ports are free in {ALL:?}"));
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
