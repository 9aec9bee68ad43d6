//! Finds the client's address behind trusted proxies.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::num::NonZeroU32;

use axum::http::HeaderMap;
use base::error::{Error, Result};
use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use ipnet::IpNet;

const FORWARDED_FOR: &str = "x-forwarded-for";
const THIS_MACHINE: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];

pub(super) struct Proxies {
    trusted: Vec<IpNet>,
    /// Any client can send the header, so warnings about it are limited.
    warnings: DefaultDirectRateLimiter,
}

impl Proxies {
    /// Without a list, only a proxy on this machine is trusted.
    pub(super) fn new(entries: Option<&[String]>) -> Result<Self> {
        let trusted = match entries {
            Some(entries) => parse_proxies(entries)?,
            None => THIS_MACHINE.map(IpNet::from).into(),
        };
        let warnings = RateLimiter::direct(Quota::per_hour(NonZeroU32::MIN));
        Ok(Self { trusted, warnings })
    }

    pub(super) fn client_address(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        if headers.contains_key(FORWARDED_FOR)
            && !self.trusted.iter().any(|net| net.contains(&peer.to_canonical()))
        {
            metrics::counter!("http_untrusted_forwarded_total").increment(1);
            if self.warnings.check().is_ok() {
                tracing::warn!(
                    %peer,
                    "ignoring X-Forwarded-For; if this peer is your proxy, add it to \
                    edge.http.trusted_proxies, or all its clients share one rate limit"
                );
            }
        }
        let forwarded = headers.get_all(FORWARDED_FOR).into_iter();
        resolve(peer, forwarded.map(|it| it.to_str().unwrap_or("")), &self.trusted)
    }
}

fn parse_proxies(entries: &[String]) -> Result<Vec<IpNet>> {
    let parse = |entry: &String| {
        entry.parse().or_else(|_| entry.parse::<IpAddr>().map(IpNet::from)).map_err(|_| {
            let reason = format!("{entry:?} is neither an address nor a CIDR range");
            Error::invalid("edge.http.trusted_proxies", reason)
        })
    };
    entries.iter().map(parse).collect()
}

/// Walks `X-Forwarded-For` from the right while the sender is trusted. Entries further left come
/// from the client and may be forged.
pub(crate) fn resolve<'a>(
    peer: IpAddr,
    forwarded: impl DoubleEndedIterator<Item = &'a str>,
    trusted: &[IpNet],
) -> IpAddr {
    let mut client = peer.to_canonical();
    for hop in forwarded.flat_map(|line| line.split(',')).rev().map(str::trim) {
        match hop.parse().or_else(|_| hop.parse().map(|socket: SocketAddr| socket.ip())) {
            Ok(hop) if trusted.iter().any(|net| net.contains(&client)) => {
                client = hop.to_canonical()
            }
            _ => break,
        }
    }
    client
}
