//! An address whose host is an IP address or a DNS name.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use serde::Deserialize;

/// The longest DNS name.
const MAX_NAME_BYTES: usize = 253;

/// Stands for a DNS name where only an IP address fits. It is in the discard prefix of RFC 6666.
const UNRESOLVED: IpAddr = IpAddr::V6(Ipv6Addr::new(0x100, 0, 0, 0, 0, 0, 0, 0));

/// `host:port`. A name is kept as written, so that each new connection resolves it again.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(try_from = "String")]
pub struct HostPort {
    /// A lower-case name, an IPv4 address, or an IPv6 address in brackets.
    host: String,
    port: u16,
}

impl HostPort {
    /// The name or IP address. An IPv6 address is in brackets.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The port.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The address as a gRPC endpoint.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://{self}")
    }

    /// The socket address, unless the host is a name.
    #[must_use]
    pub fn socket_addr(&self) -> Option<SocketAddr> {
        self.to_string().parse().ok()
    }

    /// Whether the host is `0.0.0.0` or `[::]`, which can be listened on but not dialled.
    #[must_use]
    pub fn is_wildcard(&self) -> bool {
        self.socket_addr().is_some_and(|address| address.ip().is_unspecified())
    }

    pub(super) fn is_loopback(&self) -> bool {
        self.placeholder().ip().is_loopback()
    }

    pub(super) fn with_port(&self, port: u16) -> Self {
        Self { host: self.host.clone(), port }
    }

    /// The value for a [`Member`](super::Member), which cannot hold a name.
    pub(super) fn placeholder(&self) -> SocketAddr {
        let ip = if self.host == "localhost" { Ipv4Addr::LOCALHOST.into() } else { UNRESOLVED };
        self.socket_addr().unwrap_or(SocketAddr::new(ip, self.port))
    }

    /// Whether this is the placeholder of a name.
    pub(super) fn is_unresolved(&self) -> bool {
        self.socket_addr().is_some_and(|address| address.ip() == UNRESOLVED)
    }
}

impl From<SocketAddr> for HostPort {
    fn from(address: SocketAddr) -> Self {
        let text = address.to_string();
        let (host, _) = text.rsplit_once(':').expect("a socket address ends with its port");
        Self { host: host.to_owned(), port: address.port() }
    }
}

impl FromStr for HostPort {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Ok(address.into());
        }
        let invalid = |why: &str| format!("invalid address {text:?}: {why}");
        if text.contains("://") {
            return Err(invalid("write host:port, without a scheme"));
        }
        let (host, port) = text.rsplit_once(':').ok_or_else(|| invalid("the port is missing"))?;
        let port = port.parse().map_err(|_| invalid("the port must be a number up to 65535"))?;
        if !is_dns_name(host) {
            return Err(invalid(
                "the host must be a DNS name, an IPv4 address or an IPv6 address in brackets",
            ));
        }
        Ok(Self { host: host.to_ascii_lowercase(), port })
    }
}

impl TryFrom<String> for HostPort {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

/// Allows underscores, which container names have. A numeric last label is a mistyped IP address.
fn is_dns_name(host: &str) -> bool {
    let mut labels = host.strip_suffix('.').unwrap_or(host).split('.');
    let is_label = |label: &str| {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        (1..=63).contains(&label.len()) && label.bytes().all(is_allowed)
    };
    host.len() <= MAX_NAME_BYTES
        && labels.clone().all(is_label)
        && labels.next_back().is_some_and(|last| !last.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_ip_addresses_are_accepted() {
        for text in ["localhost:1", "seatgrid-0.nodes.svc.:7001", "a_b:1", "10.0.0.1:1", "[::1]:1"]
        {
            assert_eq!(text.parse::<HostPort>().unwrap().to_string(), text);
        }
        assert_eq!("Node-1:7".parse::<HostPort>().unwrap().url(), "http://node-1:7");
    }

    #[test]
    fn errors_name_the_cause() {
        for (text, why) in [
            ("node-1", "the port is missing"),
            ("node-1:70000", "up to 65535"),
            ("http://node-1:7001", "without a scheme"),
            ("10.0.0.256:1", "must be a DNS name"),
            ("::1:7001", "in brackets"),
            (":7001", "must be a DNS name"),
            ("a b:7001", "must be a DNS name"),
        ] {
            let error = text.parse::<HostPort>().unwrap_err();
            assert!(error.contains(why), "{error}");
        }
    }
}
