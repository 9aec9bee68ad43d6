//! `[[cluster.nodes]]` in full: DNS names, listen addresses, zones and weights.
//!
//! A [`Member`] holds only IP addresses, so [`StartOptions`] reads the same tables for the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;

use serde::Deserialize;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::options::within;
use super::{Config, HostPort, Member, StartOptions};

/// The keys of a [`Member`] that hold an address.
const ADDRESS_KEYS: [&str; 5] = ["client", "peer", "admin", "client_via", "peer_via"];

const MAX_ZONE_BYTES: usize = 64;

/// A node as the configuration describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeSpec {
    /// Node id.
    pub id: u64,
    /// The address advertised to clients. Never a wildcard.
    pub client: HostPort,
    /// The address advertised to the other nodes. Never a wildcard.
    pub peer: HostPort,
    /// The address at which metrics and health checks are reached. Never a wildcard.
    pub admin: HostPort,
    /// Proxy address that this configuration advertises instead of `client`.
    pub client_via: Option<HostPort>,
    /// Proxy address that this configuration dials instead of `peer`.
    pub peer_via: Option<HostPort>,
    /// The address to bind for clients.
    pub client_listen: HostPort,
    /// The address to bind for the other nodes.
    pub peer_listen: HostPort,
    /// The address to bind for metrics and health checks.
    pub admin_listen: HostPort,
    /// The failure zone, or empty.
    pub zone: String,
    /// The node's share of the replicas, relative to the other nodes.
    pub weight: u32,
}

/// The part of `[cluster]` that [`StartOptions`] reads.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct NodeTables {
    nodes: Vec<NodeTable>,
}

impl NodeTables {
    pub(super) fn is_from_file(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Whether a node sets a key that a [`Member`] lacks.
    pub(super) fn has_optional_keys(&self) -> bool {
        self.nodes.iter().any(|node| {
            node.client_listen.is_some()
                || node.peer_listen.is_some()
                || !node.zone.is_empty()
                || node.weight != default_weight()
        })
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct NodeTable {
    id: u64,
    client: HostPort,
    peer: HostPort,
    admin: HostPort,
    #[serde(default, deserialize_with = "dialable")]
    client_via: Option<HostPort>,
    #[serde(default, deserialize_with = "dialable")]
    peer_via: Option<HostPort>,
    client_listen: Option<HostPort>,
    peer_listen: Option<HostPort>,
    #[serde(default, deserialize_with = "zone")]
    zone: String,
    #[serde(default = "default_weight", deserialize_with = "within::<_, 1, 1_000>")]
    weight: u32,
}

fn default_weight() -> u32 {
    1
}

fn dialable<'de, D: serde::Deserializer<'de>>(value: D) -> Result<Option<HostPort>, D::Error> {
    let address = HostPort::deserialize(value)?;
    if address.is_wildcard() {
        let why = format!("{address} is a wildcard and cannot be dialled; use an IP or a DNS name");
        return Err(serde::de::Error::custom(why));
    }
    Ok(Some(address))
}

pub(crate) fn zone<'de, D: serde::Deserializer<'de>>(value: D) -> Result<String, D::Error> {
    let zone = String::deserialize(value)?;
    if zone.len() > MAX_ZONE_BYTES || !zone.bytes().all(|byte| byte.is_ascii_graphic()) {
        let why = format!("a zone is at most {MAX_ZONE_BYTES} ASCII characters, without spaces");
        return Err(serde::de::Error::custom(why));
    }
    Ok(zone)
}

impl StartOptions {
    /// The configured nodes by id. `config` decides which nodes exist and may override addresses.
    ///
    /// # Errors
    /// If `config` was read from a file with DNS names and these options were not.
    pub fn nodes(&self, config: &Config) -> Result<BTreeMap<u64, NodeSpec>, String> {
        let spec = |member| {
            let spec = self.node(member);
            let vias = spec.client_via.iter().chain(&spec.peer_via);
            if vias.chain([&spec.client, &spec.peer, &spec.admin]).any(HostPort::is_unresolved) {
                return Err(format!(
                    "node {} has a DNS name; pass `StartOptions::read` to `Node::start_with`",
                    spec.id
                ));
            }
            Ok((spec.id, spec))
        };
        config.cluster.nodes.iter().map(spec).collect()
    }

    fn node(&self, member: &Member) -> NodeSpec {
        let id = *member.id.get_ref();
        let table = self.cluster.nodes.iter().find(|table| table.id == id);
        let written = |address: SocketAddr, of: fn(&NodeTable) -> Option<&HostPort>| {
            let name = table.and_then(of).filter(|name| name.placeholder() == address);
            name.cloned().unwrap_or_else(|| address.into())
        };
        let client = written(*member.client.get_ref(), |table| Some(&table.client));
        let peer = written(*member.peer.get_ref(), |table| Some(&table.peer));
        let admin = written(*member.admin.get_ref(), |table| Some(&table.admin));
        let client_via = member.client_via.map(|via| written(via, |it| it.client_via.as_ref()));
        let peer_via = member.peer_via.map(|via| written(via, |it| it.peer_via.as_ref()));

        // A wildcard is advertised as its proxy, or else with the host of another address.
        let loopback = HostPort::from(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)));
        let hosts = [Some(&peer), Some(&client), peer_via.as_ref(), client_via.as_ref()];
        let host = hosts.into_iter().flatten().find(|it| !it.is_wildcard()).unwrap_or(&loopback);
        let advertised = |address: &HostPort, via: Option<&HostPort>| {
            if !address.is_wildcard() {
                return address.clone();
            }
            via.cloned().unwrap_or_else(|| host.with_port(address.port()))
        };
        NodeSpec {
            id,
            client: advertised(&client, client_via.as_ref()),
            peer: advertised(&peer, peer_via.as_ref()),
            admin: advertised(&admin, None),
            client_listen: table.and_then(|table| table.client_listen.clone()).unwrap_or(client),
            peer_listen: table.and_then(|table| table.peer_listen.clone()).unwrap_or(peer),
            admin_listen: admin,
            client_via,
            peer_via,
            zone: table.map(|table| table.zone.clone()).unwrap_or_default(),
            weight: table.map_or_else(default_weight, |table| table.weight),
        }
    }

    /// Checks that no two ports of the cluster have the same address.
    pub(super) fn check_addresses(&self, config: &Config) -> Result<(), (Range<usize>, String)> {
        let mut seen = BTreeSet::new();
        for member in &config.cluster.nodes {
            let NodeSpec { client, peer, mut admin, .. } = self.node(member);
            // Nodes on different hosts may each keep the admin port on loopback.
            if admin.is_loopback() && !peer.is_loopback() {
                admin = peer.with_port(admin.port());
            }
            let keys = [&member.client, &member.peer, &member.admin];
            for (address, key) in [client, peer, admin].into_iter().zip(keys) {
                if seen.insert(address.clone()) {
                    continue;
                }
                let mut reason = format!("address {address} is used twice");
                if key.get_ref().ip().is_unspecified() {
                    reason += "; give each node its own IP or DNS name in `client` and `peer`, \
                               and move wildcards to `client_listen` and `peer_listen`";
                }
                return Err((key.span(), reason));
            }
        }
        Ok(())
    }
}

impl NodeSpec {
    /// The URL that clients are given.
    #[must_use]
    pub fn endpoint(&self) -> String {
        self.client_via.as_ref().unwrap_or(&self.client).url()
    }

    /// Whether the node listens for other machines but gives them an address they cannot use.
    pub(crate) fn advertises_only_loopback(&self) -> bool {
        self.client_listen.is_wildcard()
            && self.client_via.as_ref().unwrap_or(&self.client).is_loopback()
    }
}

/// Rewrites the node tables of a validated file so that they deserialize as [`Member`]s.
pub(super) fn reduce_to_members(file: &mut DeTable<'_>) {
    let Some(DeValue::Table(cluster)) = file.get_mut("cluster").map(Spanned::get_mut) else {
        return;
    };
    let Some(DeValue::Array(nodes)) = cluster.get_mut("nodes").map(Spanned::get_mut) else {
        return;
    };
    let is_member_key = |key: &str| key == "id" || ADDRESS_KEYS.contains(&key);
    for node in nodes.iter_mut() {
        let DeValue::Table(node) = node.get_mut() else { continue };
        *node = std::mem::take(node)
            .into_iter()
            .filter(|(key, _)| is_member_key(key.get_ref()))
            .collect();
        for key in ADDRESS_KEYS {
            if let Some(DeValue::String(text)) = node.get_mut(key).map(Spanned::get_mut)
                && let Ok(address) = text.parse::<HostPort>()
            {
                *text = address.placeholder().to_string().into();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn text(nodes: &[&str]) -> String {
        let table = |(id, keys): (u64, &&str)| {
            format!("[[cluster.nodes]]\nid = {id}\n{}\n", keys.replace("; ", "\n"))
        };
        format!("[cluster]\nid = 'a'\n{}", (1..).zip(nodes).map(table).collect::<String>())
    }

    fn parse(nodes: &[&str]) -> Result<BTreeMap<u64, NodeSpec>, String> {
        let path = Path::new("c.toml");
        let text = text(nodes);
        let config = Config::parse(path, &text).map_err(|error| error.to_string())?;
        StartOptions::parse(path, &text).unwrap().nodes(&config)
    }

    fn advertised(node: &NodeSpec) -> String {
        format!("{} {} {}", node.endpoint(), node.peer, node.admin)
    }

    #[test]
    fn names_are_advertised_and_listen_addresses_are_bound() {
        let node = |host: &str| {
            format!(
                "client = '{host}:1'; peer = '{host}:2'; admin = '0.0.0.0:3'; zone = 'eu-1a'; \
                 weight = 2; client_listen = '0.0.0.0:11'; peer_listen = '[::]:12'"
            )
        };
        let nodes = parse(&[&node("a.test"), &node("b.test")]).unwrap();
        assert_eq!(advertised(&nodes[&2]), "http://b.test:1 b.test:2 b.test:3");
        let NodeSpec { client_listen, peer_listen, admin_listen, zone, weight, .. } = &nodes[&2];
        assert_eq!(
            format!("{client_listen} {peer_listen} {admin_listen} {zone} {weight}"),
            "0.0.0.0:11 [::]:12 0.0.0.0:3 eu-1a 2"
        );
    }

    #[test]
    fn a_wildcard_is_never_advertised() {
        let all = "client = '0.0.0.0:1'; peer = '[::]:2'; admin = '0.0.0.0:3'";
        for (keys, expected) in [
            (
                "client = '0.0.0.0:1'; peer = '10.0.0.1:2'; admin = '127.0.0.1:3'",
                "http://10.0.0.1:1 10.0.0.1:2 127.0.0.1:3",
            ),
            (&format!("{all}; client_via = 'a:8'; peer_via = 'b:9'"), "http://a:8 b:9 b:3"),
            (all, "http://127.0.0.1:1 127.0.0.1:2 127.0.0.1:3"),
        ] {
            let node = &parse(&[keys]).unwrap()[&1];
            assert_eq!(advertised(node), expected);
            assert_eq!(node.client_listen.to_string(), "0.0.0.0:1");
            assert_eq!(node.advertises_only_loopback(), keys == all);
        }
        let error = parse(&[all, all]).unwrap_err();
        assert!(error.starts_with("c.toml:10: ") && error.contains("`client_listen`"), "{error}");
    }

    #[test]
    fn errors_report_their_line() {
        for (key, why) in [
            ("client_via = '0.0.0.0:1'", "is a wildcard"),
            ("peer_listen = 'a'", "the port is missing"),
            ("weight = 0", "between 1 and 1000"),
            ("zone = 'a b'", "without spaces"),
            ("listen = 'a:1'", "unknown field `listen`"),
        ] {
            let keys = format!("client = 'a:1'; peer = 'a:2'; admin = 'a:3'; {key}");
            let error = parse(&[&keys]).unwrap_err();
            assert!(error.starts_with("c.toml:8: ") && error.contains(why), "{error}");
        }
    }

    #[test]
    fn default_options_know_no_name_but_localhost() {
        let nodes = |host: &str| {
            let keys = format!("client = '{host}:1'; peer = '{host}:2'; admin = '{host}:3'");
            let config = Config::parse(Path::new("c.toml"), &text(&[&keys])).unwrap();
            StartOptions::default().nodes(&config)
        };
        assert_eq!(nodes("localhost").unwrap()[&1].endpoint(), "http://127.0.0.1:1");
        assert!(nodes("a.test").unwrap_err().contains("StartOptions::read"));
    }
}
