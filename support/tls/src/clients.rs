//! Remembers the certificates of recent clients, so that a server can warn before they expire.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::certificate::Certificate;

/// How long a certificate counts as in use after its last connection. It covers a daily job.
const RECENT: Duration = Duration::from_hours(26);

const MAX_CERTIFICATES: usize = 4_096;

/// By serial number.
#[derive(Default)]
pub(crate) struct RecentClients(Mutex<BTreeMap<String, Use>>);

struct Use {
    /// Shared with the open connections.
    certificate: Arc<Certificate>,
    last_at: Instant,
}

impl RecentClients {
    /// Records a handshake. The connection must keep the result while it is open.
    pub(crate) fn connected(&self, certificate: Certificate) -> Arc<Certificate> {
        let mut all = self.0.lock();
        if let Some(known) = all.get_mut(&certificate.serial)
            && *known.certificate == certificate
        {
            known.last_at = Instant::now();
            return Arc::clone(&known.certificate);
        }
        let certificate = Arc::new(certificate);
        if certificate.node().is_none() && all.len() < MAX_CERTIFICATES {
            let new = Use { certificate: Arc::clone(&certificate), last_at: Instant::now() };
            all.insert(certificate.serial.clone(), new);
        }
        certificate
    }

    /// Leaves out a certificate without a connection once its renewal has been used after it.
    pub(crate) fn in_use(&self) -> Vec<Certificate> {
        let mut all = self.0.lock();
        let now = Instant::now();
        for open in all.values_mut().filter(|it| Arc::strong_count(&it.certificate) > 1) {
            open.last_at = now;
        }
        // By name, the latest expiry and the last use of that certificate.
        let mut newest = BTreeMap::new();
        for Use { certificate, last_at } in all.values() {
            let own = (certificate.expires_at_s, *last_at);
            let found = newest.entry(certificate.name.clone()).or_insert(own);
            *found = own.max(*found);
        }
        all.retain(|_, Use { certificate, last_at }| {
            let (expires_at_s, used_at) = newest[&certificate.name];
            let is_renewed = expires_at_s > certificate.expires_at_s && used_at > *last_at;
            !is_renewed && now - *last_at < RECENT
        });
        all.values().map(|it| Certificate::clone(&it.certificate)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Identity;

    fn certificate(name: &str, expires_at_s: i64) -> Certificate {
        Certificate {
            name: name.to_owned(),
            serial: format!("{name}{expires_at_s}"),
            identity: Identity::Client { roles: Vec::new(), tenant: None },
            hosts: Vec::new(),
            issued_at_s: 0,
            expires_at_s,
            is_ca: false,
        }
    }

    #[test]
    fn a_renewed_certificate_is_in_use_until_its_last_connection_closes() {
        let clients = RecentClients::default();
        let serials = || Vec::from_iter(clients.in_use().into_iter().map(|it| it.serial));
        clients.connected(Certificate { identity: Identity::Node(1), ..certificate("node", 1) });
        clients.connected(certificate("backup", 1));
        let old = clients.connected(certificate("edge", 1));
        let _renewed = clients.connected(certificate("edge", 2));
        assert_eq!(serials(), ["backup1", "edge1", "edge2"]);
        drop(old);
        assert_eq!(serials(), ["backup1", "edge2"]);
    }
}
