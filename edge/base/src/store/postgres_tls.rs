//! Makes connections to PostgreSQL on another machine encrypted and verified.

use reqwest::Url;
use sqlx::ConnectOptions as _;
use sqlx::postgres::{PgConnectOptions, PgSslMode};

use crate::config::Config;

/// Raises the URL's `sslmode` to `verify-full` if its server needs TLS. Only `disable` is kept:
/// `prefer` and `require` look safe, but accept any server.
pub fn require(config: &Config, url: &mut Url) -> sqlx::Result<()> {
    let options = PgConnectOptions::from_url(url)?;
    // The driver dials this address instead of the host, and has no getter for it.
    let in_url = url.query_pairs().filter(|(key, _)| key == "hostaddr").last();
    let address = in_url.map(|(_, address)| address.into_owned());
    let needs_tls = match address.or_else(|| std::env::var("PGHOSTADDR").ok()) {
        Some(address) => config.needs_tls(&address),
        None => {
            let is_socket = options.get_socket().is_some() || options.get_host().starts_with('/');
            !is_socket && config.needs_tls(options.get_host())
        }
    };
    if needs_tls && !matches!(options.get_ssl_mode(), PgSslMode::Disable) {
        url.query_pairs_mut().append_pair("sslmode", "verify-full");
    }
    Ok(())
}

/// Adds the way forward to the cause of a failed connection, if that is TLS.
pub(super) fn explain(cause: String) -> String {
    if !cause.contains("TLS") && !cause.contains("certificate") {
        return cause;
    }
    format!(
        "{cause}; a server on another machine needs a certificate for its name. Add \
        sslrootcert=FILE to the URL for a private CA, or list the host in edge.insecure_hosts"
    )
}
