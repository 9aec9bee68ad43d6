//! The certificates of `seatgrid dev --secure`.

use std::fs;
use std::path::{Path, PathBuf};

use tls::issue::{Authority, CA_FILE};
use tls::{Identity, Role};

use crate::base::failure::Failure;
use crate::operator::security::certs;
use crate::operator::security::certs::{DEFAULT_DAYS, expiry, localhost};

/// A shell script that points other commands at the cluster.
pub(super) const ENV_FILE: &str = "client.env";

pub(super) fn certs_dir(dir: &Path) -> PathBuf {
    dir.join("certs")
}

/// Creates the certificates, or renews them so that an old directory keeps working.
pub(super) fn prepare(dir: &Path, nodes: u16, endpoints: &[String]) -> Result<(), Failure> {
    let certs = certs_dir(&fs::canonicalize(dir)?);
    if certs.join(CA_FILE).exists() {
        Authority::at(&certs).renew_all(expiry(DEFAULT_DAYS))?;
    } else {
        let nodes = Vec::from_iter((1..=nodes.into()).map(|id| (id, localhost())));
        let authority = certs::init(&certs, &nodes, DEFAULT_DAYS)?;
        let no_access = Identity::Client { roles: Vec::new(), tenant: None };
        authority.issue("shop", &no_access, &localhost(), expiry(DEFAULT_DAYS))?;
    }
    // The edge manages its tenants with this one. A directory of an earlier release lacks it.
    if !certs.join("edge-ops.crt").exists() {
        let ops = Identity::Client { roles: vec![Role::Ops], tenant: None };
        Authority::at(&certs).issue("edge-ops", &ops, &[], expiry(DEFAULT_DAYS))?;
    }
    let certs = certs.to_string_lossy().replace('\'', r"'\''");
    let text = format!(
        "export SEATGRID_ENDPOINTS={}\nexport SEATGRID_TLS_CA='{certs}/ca.crt'\n\
         export SEATGRID_TLS_CERT='{certs}/admin.crt'\n",
        endpoints.join(",")
    );
    Ok(fs::write(dir.join(ENV_FILE), text)?)
}
