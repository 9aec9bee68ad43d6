//! `seatgrid certs`: a certificate authority in a directory.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use clap::{Subcommand, ValueEnum};
use serde::Serialize;
use tls::issue::{Authority, CA_FILE};
use tls::{Certificate, Identity, Role};

use super::revocation;
use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::base::value::unix_ms_text;
use crate::context::Context;

pub(crate) const DEFAULT_DAYS: u32 = 365;

/// The client certificates of a new CA.
const FIRST_CLIENTS: [(&str, &[Role]); 3] = [
    ("admin", &[Role::Booking, Role::ReadOnly, Role::InventoryAdmin, Role::Ops]),
    ("edge", &[Role::Booking, Role::InventoryAdmin]),
    ("monitor", &[Role::Monitor]),
];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Directory with the CA and the certificates.
    #[arg(long, global = true, env = "SEATGRID_CERTS_DIR", default_value = "certs")]
    dir: PathBuf,
    /// Lifetime of new node and client certificates.
    #[arg(long, global = true, default_value_t = DEFAULT_DAYS)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=3_650))]
    days: u32,
    #[command(subcommand)]
    command: CertsCommand,
}

#[derive(Debug, Subcommand)]
enum CertsCommand {
    /// Create a CA, node certificates, and the client certificates admin, edge and monitor.
    Init {
        /// A node and the names or addresses by which clients reach it. Repeat for each node.
        /// Default: nodes 1 to 3 on localhost.
        #[arg(long, value_name = "ID=HOST,…", value_parser = node_hosts)]
        node: Vec<(u64, Vec<String>)>,
    },
    /// Issue a certificate for a node.
    Node {
        /// The node's id.
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        id: u64,
        /// Names or addresses by which clients reach it.
        #[arg(long, required = true, value_delimiter = ',')]
        host: Vec<String>,
    },
    /// Issue a certificate for a client.
    Client {
        /// Name of the client and of its files.
        name: String,
        /// booking, read-only, inventory-admin, ops, chaos, monitor or backup. Can be repeated.
        #[arg(long, required = true, value_delimiter = ',')]
        role: Vec<Role>,
        /// Confine the client to this tenant's trips.
        #[arg(long)]
        tenant: Option<String>,
    },
    /// Renew every certificate in the directory with a new key, or replace the CA.
    ///
    /// Nodes and clients load replaced files without a restart. To replace the CA, run the steps
    /// add, switch and retire, and copy the changed files to every node and client after each.
    Rotate {
        /// The step of a CA rotation.
        #[arg(long, value_name = "STEP")]
        ca: Option<CaStep>,
    },
    /// List the certificates in the directory.
    List,
    /// Make the cluster reject a client certificate, and end its open streams.
    ///
    /// This covers every certificate that `certs rotate` has issued or will issue to the same
    /// holder. To admit the holder again, move its files away and run `certs client`.
    ///
    /// Exits with 5 if a node has not confirmed the revocation within --timeout.
    Revoke {
        /// The certificate's file, or its serial number as the audit log shows it.
        #[arg(value_name = "FILE|SERIAL")]
        certificate: PathBuf,
        #[command(flatten)]
        wait: crate::changes::metadata_change::Wait,
    },
    /// List the certificates that the cluster rejects.
    Revoked,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum CaStep {
    /// Add a new CA to ca.crt.
    Add,
    /// Renew every certificate with the new CA.
    Switch,
    /// Remove the old CA from ca.crt.
    Retire,
}

fn node_hosts(text: &str) -> Result<(u64, Vec<String>), String> {
    let parts = text.split_once('=').and_then(|(id, hosts)| Some((id.parse().ok()?, hosts)));
    let (id, hosts) = parts.filter(|(id, _)| *id > 0).ok_or("try 1=node-1.example,10.0.0.1")?;
    Ok((id, hosts.split(',').map(str::to_owned).collect()))
}

impl From<tls::FileError> for Failure {
    fn from(error: tls::FileError) -> Self {
        Self::new(crate::base::escape::inline(&error.to_string()))
    }
}

pub(crate) fn expiry(days: u32) -> SystemTime {
    SystemTime::now() + Duration::from_hours(24) * days
}

pub(crate) fn localhost() -> Vec<String> {
    ["localhost", "127.0.0.1", "::1"].map(str::to_owned).into()
}

/// Creates a CA with certificates for `nodes` and for [`FIRST_CLIENTS`].
pub(crate) fn init(
    dir: &Path,
    nodes: &[(u64, Vec<String>)],
    days: u32,
) -> Result<Authority, Failure> {
    for (at, (id, hosts)) in nodes.iter().enumerate() {
        if nodes[..at].iter().any(|(earlier, _)| earlier == id) {
            return Err(Failure::usage(format!("node {id} is listed twice")));
        }
        tls::issue::check_hosts(hosts).map_err(Failure::usage)?;
    }
    let authority = Authority::create(dir)?;
    for (id, hosts) in nodes {
        authority.issue(&format!("node-{id}"), &Identity::Node(*id), hosts, expiry(days))?;
    }
    for (name, roles) in FIRST_CLIENTS {
        let identity = Identity::Client { roles: roles.to_vec(), tenant: None };
        authority.issue(name, &identity, &[], expiry(days))?;
    }
    Ok(authority)
}

pub(crate) async fn run(
    context: &Context,
    Args { dir, days, command }: Args,
) -> Result<(), Failure> {
    let authority = Authority::at(&dir);
    use CertsCommand::{Init, Revoke, Revoked};
    if !matches!(command, Init { .. } | Revoke { .. } | Revoked)
        && !authority.path(CA_FILE).exists()
    {
        let failure = Failure::usage(format!("{} has no CA", dir.display()));
        return Err(failure.hint("pass --dir, or create one with `seatgrid certs init`"));
    }
    let next = match command {
        CertsCommand::Init { mut node } => {
            if node.is_empty() {
                node.extend((1..=3).map(|id| (id, localhost())));
            }
            init(&dir, &node, days)?;
            "give each node ca.crt and its own two files; keep ca.key away from the nodes"
        }
        CertsCommand::Node { id, host } => {
            let identity = Identity::Node(id);
            return issue(context, &authority, &format!("node-{id}"), &identity, &host, days);
        }
        CertsCommand::Client { name, role, tenant } => {
            if name == "ca" || name.starts_with("node-") {
                return Err(Failure::usage("`ca` and names that start with `node-` are reserved"));
            }
            if tenant.is_some()
                && let Some(wide) = role.iter().find(|role| role.is_cluster_wide())
            {
                return Err(Failure::usage(format!("a tenant cannot have the role {wide}")));
            }
            let identity = Identity::Client { roles: role, tenant };
            return issue(context, &authority, &name, &identity, &[], days);
        }
        CertsCommand::Rotate { ca } => rotate(&authority, ca, expiry(days))?,
        CertsCommand::Revoke { certificate, wait } => {
            return revocation::revoke(context, &certificate, &wait).await;
        }
        CertsCommand::Revoked => return revocation::list(context).await,
        CertsCommand::List => return context.print(&Listing::read(&authority)?),
    };
    context.print(&Listing::read(&authority)?)?;
    context.output.status(next);
    Ok(())
}

/// Returns the operator's next step.
fn rotate(
    authority: &Authority,
    step: Option<CaStep>,
    expires: SystemTime,
) -> Result<&'static str, tls::FileError> {
    match step {
        None => authority.renew_all(expires).map(|()| "copy the new files over the old ones"),
        Some(CaStep::Add) => authority
            .add_ca()
            .map(|()| "copy ca.crt to every node and client, then run `certs rotate --ca switch`"),
        Some(CaStep::Switch) => authority.switch_ca(expires).map(
            |()| "give every node and client its new files, then run `certs rotate --ca retire`",
        ),
        Some(CaStep::Retire) => {
            authority.retire_ca().map(|()| "copy ca.crt to every node and client")
        }
    }
}

fn issue(
    context: &Context,
    authority: &Authority,
    name: &str,
    identity: &Identity,
    hosts: &[String],
    days: u32,
) -> Result<(), Failure> {
    let file = authority.path(&format!("{name}.crt"));
    // The old certificate would stay valid, and its serial number is needed to revoke it.
    if file.exists() {
        let failure = Failure::usage(format!("{} already exists", file.display()));
        return Err(failure.hint("renew it with `seatgrid certs rotate`, or move it away"));
    }
    let issued = authority.issue(name, identity, hosts, expiry(days))?;
    context.print(&Listing { certificates: vec![Row::new(&file, issued)] })
}

#[derive(Serialize)]
struct Listing {
    certificates: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    file: String,
    name: String,
    kind: &'static str,
    serial: String,
    node: Option<u64>,
    hosts: Vec<String>,
    roles: Vec<&'static str>,
    tenant: Option<String>,
    expires_at: String,
}

impl Row {
    fn new(file: &Path, certificate: Certificate) -> Self {
        let node = certificate.node();
        let (kind, roles, tenant) = match certificate.identity {
            _ if certificate.is_ca => ("ca", Vec::new(), None),
            Identity::Client { roles, tenant } => ("client", roles, tenant),
            _ => ("node", Vec::new(), None),
        };
        Self {
            file: file.display().to_string(),
            name: certificate.name,
            kind,
            serial: certificate.serial,
            node,
            hosts: certificate.hosts,
            roles: roles.into_iter().map(Role::name).collect(),
            tenant,
            expires_at: unix_ms_text(u64::try_from(certificate.expires_at_s).unwrap_or(0) * 1_000),
        }
    }
}

impl Listing {
    fn read(authority: &Authority) -> Result<Self, Failure> {
        let bundle = authority.path(CA_FILE);
        let cas = Certificate::read_all(&bundle)?.into_iter().map(|ca| Row::new(&bundle, ca));
        let row = |(name, issued)| Row::new(&authority.path(&format!("{name}.crt")), issued);
        Ok(Self { certificates: cas.chain(authority.issued()?.into_iter().map(row)).collect() })
    }
}

impl Show for Listing {
    fn text(&self) -> String {
        let mut table = table(["FILE", "KIND", "EXPIRES", "TENANT", "HOSTS OR ROLES"]);
        for row in &self.certificates {
            let all = row.hosts.iter().map(String::as_str).chain(row.roles.iter().copied());
            let tenant = row.tenant.as_deref().unwrap_or("-");
            let all = Vec::from_iter(all);
            table.add_row([row.file.as_str(), row.kind, &row.expires_at, tenant, &all.join(",")]);
        }
        table_text(&table)
    }
}
