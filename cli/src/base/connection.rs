//! The global options for TLS and credentials.

use std::path::{Path, PathBuf};

use client_sdk::Credentials;

use super::failure::Failure;

/// The help's heading for the options that every command accepts.
pub(crate) const GLOBAL_HEADING: &str = "Global options";

const MAX_TOKEN_FILE_BYTES: u64 = 4 << 10;

/// The token itself has no flag, because other users can see a process's arguments.
const TOKEN_VARIABLE: &str = "SEATGRID_AUTH_TOKEN";

#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ConnectionArgs {
    /// Connect with TLS and trust the CA certificates in this file.
    #[arg(long, global = true, env = "SEATGRID_TLS_CA", value_name = "FILE")]
    #[arg(help_heading = GLOBAL_HEADING)]
    pub(crate) tls_ca: Option<PathBuf>,
    /// Client certificate.
    #[arg(long, global = true, env = "SEATGRID_TLS_CERT", value_name = "FILE")]
    #[arg(help_heading = GLOBAL_HEADING)]
    pub(crate) tls_cert: Option<PathBuf>,
    /// Key of the client certificate. Default: the certificate's path, ending in .key.
    #[arg(long, global = true, env = "SEATGRID_TLS_KEY", value_name = "FILE")]
    #[arg(help_heading = GLOBAL_HEADING)]
    pub(crate) tls_key: Option<PathBuf>,
    /// File with a bearer token. SEATGRID_AUTH_TOKEN can hold the token instead.
    #[arg(long, global = true, env = "SEATGRID_AUTH_TOKEN_FILE", value_name = "FILE")]
    #[arg(help_heading = GLOBAL_HEADING)]
    pub(crate) auth_token_file: Option<PathBuf>,
}

impl ConnectionArgs {
    /// The options for the client `name` of a directory that `certs init` has written.
    pub(crate) fn of(dir: &Path, name: &str) -> Self {
        let tls_ca = dir.join(tls::issue::CA_FILE);
        let tls_cert = dir.join(format!("{name}.crt"));
        Self { tls_ca: Some(tls_ca), tls_cert: Some(tls_cert), ..Self::default() }
    }

    pub(crate) fn credentials(&self) -> Result<Credentials, Failure> {
        let token = self.token()?;
        let Some(ca) = &self.tls_ca else {
            if self.tls_cert.is_some() || self.tls_key.is_some() || token.is_some() {
                let failure = Failure::usage("a certificate or token is only sent over TLS");
                return Err(failure.hint("pass the cluster's CA certificate with --tls-ca"));
            }
            return Ok(Credentials::default());
        };
        let credentials = match (&self.tls_cert, self.tls_key.clone()) {
            (Some(cert), key) => Credentials::tls(ca)
                .certificate(cert, key.unwrap_or_else(|| cert.with_extension("key"))),
            (None, Some(_)) => return Err(Failure::usage("--tls-key needs --tls-cert")),
            (None, None) => Credentials::tls(ca),
        };
        Ok(token.into_iter().fold(credentials, Credentials::token))
    }

    pub(crate) fn has_credential(&self) -> bool {
        self.tls_cert.is_some() || !matches!(self.token(), Ok(None))
    }

    fn token(&self) -> Result<Option<String>, Failure> {
        let Some(path) = &self.auth_token_file else {
            return Ok(std::env::var(TOKEN_VARIABLE).ok().filter(|token| !token.is_empty()));
        };
        // The path is not shown, because it may be a token that was passed by mistake.
        node::text_file::read(path, MAX_TOKEN_FILE_BYTES)
            .map(Some)
            .map_err(|error| Failure::usage(format!("cannot read the token file: {error}")))
    }

    /// What to try after `error` has prevented a connection.
    pub(crate) fn hint(&self, error: &client_sdk::Error, endpoints: &[String]) -> String {
        let text = error.to_string();
        let tried = endpoints.join(", ");
        if matches!(error, client_sdk::Error::Invalid(_)) || text.contains("TLS handshake") {
            "check --tls-ca, and --tls-cert or --auth-token-file".to_owned()
        } else if self.tls_ca.is_some() || text.contains("refused") {
            format!("tried {tried}; is a cluster running? see --endpoints")
        } else {
            format!("tried {tried}; is a cluster running? see --endpoints, and --tls-ca for TLS")
        }
    }
}

/// Makes the files and directories that this process creates private to its user.
pub(crate) fn create_private_files() {
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o077));
}
