//! The fields of an X.509 certificate that Seatgrid uses.

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;

use crate::holder;
use crate::role::Role;
use crate::store::{FileError, PemFile};

/// Identities are URI subject alternative names, which other tools can issue too.
pub(crate) const NODE_URN: &str = "urn:seatgrid:node:";
const ROLE_URN: &str = "urn:seatgrid:role:";
pub(crate) const TENANT_URN: &str = "urn:seatgrid:tenant:";

/// Narrows a role: `urn:seatgrid:role:read-only` with `urn:seatgrid-only:monitor` is `monitor`.
///
/// A node of release 0.5.0 rejects a certificate with an unknown role, but ignores this name. So
/// scrapes and backups keep working during an upgrade and after a rollback.
const ONLY_URN: &str = "urn:seatgrid-only:";

/// Starts the name of each CA that Seatgrid creates.
pub(crate) const CA_NAME: &str = "Seatgrid CA ";

/// Seatgrid starts a validity this much in the past, for hosts whose clocks are behind.
pub(crate) const BACKDATING: Duration = Duration::from_hours(1);

/// The holder of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Identity {
    /// The node with this id.
    Node(u64),
    /// Any other holder.
    Client {
        /// What it may do.
        roles: Vec<Role>,
        /// The tenant to which it is confined.
        tenant: Option<String>,
    },
}

/// A parsed certificate. Parsing does not verify it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Certificate {
    /// The subject's common name.
    pub name: String,
    /// The serial number in lower-case hexadecimal.
    pub serial: String,
    /// The holder.
    pub identity: Identity,
    /// The DNS names and IP addresses for which it is valid.
    pub hosts: Vec<String>,
    /// When it was issued, in Unix seconds. A renewal for a tenant has the time of the first
    /// certificate, and one from another tool has the start of its validity.
    pub issued_at_s: i64,
    /// The end of its validity, in Unix seconds.
    pub expires_at_s: i64,
    /// Whether it belongs to a certificate authority.
    pub is_ca: bool,
}

impl Certificate {
    /// Reads the certificates of a PEM file, of which there is at least one.
    ///
    /// # Errors
    /// If the file is unreadable or malformed.
    pub fn read_all(path: &Path) -> Result<Vec<Self>, FileError> {
        let all = PemFile::read(path)?.certificates()?;
        all.iter().map(|der| Self::parse(der).map_err(|why| FileError::new(path, why))).collect()
    }

    /// The node's id, for a node certificate.
    #[must_use]
    pub fn node(&self) -> Option<u64> {
        match self.identity {
            Identity::Node(id) => Some(id),
            Identity::Client { .. } => None,
        }
    }

    pub(crate) fn parse(der: &[u8]) -> Result<Self, String> {
        let malformed = |error: &dyn std::fmt::Display| format!("malformed certificate: {error}");
        let (_, parsed) = x509_parser::parse_x509_certificate(der).map_err(|e| malformed(&e))?;
        let names = parsed.subject_alternative_name().map_err(|e| malformed(&e))?;
        let mut uris = Vec::new();
        let mut hosts = Vec::new();
        for name in names.iter().flat_map(|names| &names.value.general_names) {
            match name {
                GeneralName::URI(uri) => uris.push(*uri),
                GeneralName::DNSName(host) => hosts.push((*host).to_owned()),
                GeneralName::IPAddress(bytes) => hosts.extend(ip(bytes).map(|ip| ip.to_string())),
                _ => {}
            }
        }
        let name = parsed.subject().iter_common_name().find_map(|name| name.as_str().ok());
        let backdated_s =
            if is_backdated(&parsed) { BACKDATING.as_secs().cast_signed() } else { 0 };
        Ok(Self {
            name: name.unwrap_or_default().to_owned(),
            serial: hex::encode(parsed.serial.to_bytes_be()),
            identity: identity(&uris)?,
            hosts,
            issued_at_s: parsed.validity().not_before.timestamp() + backdated_s,
            expires_at_s: parsed.validity().not_after.timestamp(),
            is_ca: parsed.is_ca(),
        })
    }
}

/// Whether Seatgrid has issued the certificate. The CA's name does not show that: a tool such as
/// cert-manager can sign with Seatgrid's CA, and Seatgrid with another.
fn is_backdated(certificate: &X509Certificate<'_>) -> bool {
    let serial = certificate.serial.to_bytes_be();
    if holder::is_marked(&serial) {
        return true;
    }
    // Any tool that uses rcgen derives its serial numbers like this, so the CA must be ours too.
    let issuer = certificate.issuer().iter_common_name().find_map(|name| name.as_str().ok());
    let public_key = &certificate.public_key().subject_public_key.data;
    issuer.is_some_and(|issuer| issuer.starts_with(CA_NAME))
        && holder::is_derived_from_key(&serial, public_key)
}

fn ip(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// The names that give a certificate these roles.
pub(crate) fn role_uris(roles: &[Role]) -> Vec<String> {
    let mut uris = Vec::new();
    for role in roles {
        match role.wider() {
            None => uris.push(format!("{ROLE_URN}{role}")),
            // The holder also has the wider role, which must stay whole.
            Some(wider) if roles.contains(&wider) => {}
            Some(wider) => uris.extend([format!("{ROLE_URN}{wider}"), format!("{ONLY_URN}{role}")]),
        }
    }
    uris
}

/// Replaces the wider role of the one that `uri` names.
fn narrow(roles: &mut [Role], uri: &str) -> Result<(), String> {
    let unknown = || format!("the certificate has the unknown name {uri:?}");
    let name = uri.strip_prefix(ONLY_URN).ok_or_else(unknown)?;
    let narrow = name.parse::<Role>().map_err(|_| unknown())?;
    let wider = narrow.wider().ok_or_else(unknown)?;
    for role in roles.iter_mut().filter(|role| **role == wider) {
        *role = narrow;
    }
    Ok(())
}

/// Rejects anything unclear: ignoring a misspelt tenant would grant access to all trips.
fn identity(uris: &[&str]) -> Result<Identity, String> {
    let mut nodes = Vec::new();
    let mut roles = Vec::<Role>::new();
    let mut tenants = Vec::new();
    for uri in uris.iter().filter(|uri| uri.to_ascii_lowercase().starts_with("urn:seatgrid:")) {
        if let Some(id) = uri.strip_prefix(NODE_URN).and_then(|id| id.parse::<u64>().ok()) {
            nodes.push(id);
        } else if let Some(role) = uri.strip_prefix(ROLE_URN).and_then(|role| role.parse().ok()) {
            roles.push(role);
        } else if let Some(tenant) = uri.strip_prefix(TENANT_URN).filter(|name| !name.is_empty()) {
            tenants.push(tenant.to_owned());
        } else {
            return Err(format!("the certificate has the unknown name {uri:?}"));
        }
    }
    for uri in uris.iter().filter(|uri| uri.to_ascii_lowercase().starts_with(ONLY_URN)) {
        narrow(&mut roles, uri)?;
    }
    match nodes[..] {
        [id] if roles.is_empty() && tenants.is_empty() => Ok(Identity::Node(id)),
        [] if tenants.len() <= 1 => Ok(Identity::Client { roles, tenant: tenants.pop() }),
        _ => Err("a certificate must name either one node, or roles and at most one tenant".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ambiguous_or_misspelt_identity_is_rejected() {
        assert_eq!(identity(&["spiffe://a/b", "urn:seatgrid:node:3"]), Ok(Identity::Node(3)));
        assert_eq!(
            identity(&["urn:seatgrid:role:booking", "urn:seatgrid:tenant:a"]),
            Ok(Identity::Client { roles: vec![Role::Booking], tenant: Some("a".into()) })
        );
        for uris in [
            &["urn:seatgrid:node:1", "urn:seatgrid:node:2"][..],
            &["urn:seatgrid:node:1", "urn:seatgrid:tenant:a"],
            &["urn:seatgrid:tenant:a", "urn:seatgrid:tenant:b"],
            &["urn:seatgrid:role:booking", "urn:seatgrid:tennant:a"],
            &["URN:seatgrid:tenant:a"],
            &["urn:seatgrid:role:root"],
            &["urn:seatgrid:tenant:"],
            &["urn:seatgrid:role:read-only", "urn:seatgrid-only:monitr"],
            &["urn:seatgrid:role:ops", "urn:seatgrid-only:booking"],
        ] {
            assert!(identity(uris).is_err(), "{uris:?}");
        }
    }

    #[test]
    fn a_narrow_role_is_written_as_one_that_the_previous_release_knows() {
        assert_eq!(
            role_uris(&[Role::Monitor]),
            ["urn:seatgrid:role:read-only", "urn:seatgrid-only:monitor"]
        );
        for (written, read) in [
            (vec![Role::Monitor], vec![Role::Monitor]),
            (vec![Role::Booking, Role::Backup], vec![Role::Booking, Role::Backup]),
            (vec![Role::Monitor, Role::ReadOnly], vec![Role::ReadOnly]),
        ] {
            let uris = role_uris(&written);
            let uris = Vec::from_iter(uris.iter().map(String::as_str));
            assert_eq!(identity(&uris), Ok(Identity::Client { roles: read, tenant: None }));
        }
    }
}
