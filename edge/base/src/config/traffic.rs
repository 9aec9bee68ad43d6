//! Keeps traffic that leaves the machine encrypted.
//!
//! A connection to another host uses TLS and verifies the certificate. Where a protocol can add TLS
//! by itself, its client asks [`Config::needs_tls`]. Where the URL decides, `http://` is refused.

use reqwest::Url;
use secrecy::ExposeSecret as _;

use super::{Config, ProviderName};
use crate::error::{Error, Result};

const LOCAL_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
const USE_HTTPS: &str = "use https://";

#[doc(hidden)]
impl Config {
    /// Whether a connection to `host` must be encrypted and verified.
    pub fn needs_tls(&self, host: &str) -> bool {
        let brackets = ['[', ']'];
        let host = host.trim_matches(brackets);
        let listed = self.insecure_hosts.iter().map(|listed| listed.trim_matches(brackets));
        !LOCAL_HOSTS.into_iter().chain(listed).any(|exempt| exempt.eq_ignore_ascii_case(host))
    }

    /// Refuses an `http://` URL whose host needs TLS. The error names `key` and offers `remedy`.
    pub fn refuse_plaintext(&self, key: &str, url: &str, remedy: &str) -> Result<()> {
        // The user of the URL says what is wrong with an invalid one.
        let Ok(url) = Url::parse(url) else { return Ok(()) };
        match url.host_str() {
            Some(host) if url.scheme() == "http" && self.needs_tls(host) => {
                let reason = format!(
                    "traffic to {host} would not be encrypted; {remedy}, or accept that by listing \
                    the host in edge.insecure_hosts"
                );
                Err(Error::invalid(key, reason))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn check_urls(&self) -> Result<()> {
        for (key, url) in [
            ("edge.public_url", self.public_url.as_ref()),
            ("edge.oidc.jwks_url", self.oidc.as_ref().map(|oidc| &oidc.jwks_url)),
            (
                "edge.stripe.api_url",
                self.stripe.as_ref().and_then(|stripe| stripe.api_url.as_ref()),
            ),
            ("edge.external.url", self.external.as_ref().map(|external| &external.url)),
            ("edge.sms.api_url", self.sms.as_ref().and_then(|sms| sms.api_url.as_ref())),
        ] {
            if let Some(url) = url {
                crate::http_client::parse_url(key, url)?;
                self.refuse_plaintext(key, url, USE_HTTPS)?;
            }
        }
        self.check_receivers()
    }

    fn check_receivers(&self) -> Result<()> {
        if let Some(push) = &self.push {
            self.refuse_plaintext("edge.push.url", push.url.expose_secret(), USE_HTTPS)?;
        }
        if let Some(url) = &self.fraud.hook_url {
            self.refuse_plaintext("edge.fraud.hook_url", url.expose_secret(), USE_HTTPS)?;
        }
        for (name, sink) in &self.sinks {
            if let Some(webhook) = &sink.webhook {
                let key = format!("edge.sinks.{name}.webhook.url");
                self.refuse_plaintext(&key, webhook.url.expose_secret(), USE_HTTPS)?;
            }
        }
        Ok(())
    }

    /// An edge that other machines can reach serves HTTPS, or knows the proxy that does.
    pub fn check_listener(&self) -> Result<()> {
        if self.listens_on_loopback() || self.tls.is_some() || self.http.trusted_proxies.is_some() {
            return Ok(());
        }
        let reason = format!(
            "{} is not a loopback address, and passwords and keys would reach it unencrypted; set \
            [edge.tls], or list the proxy that terminates TLS in edge.http.trusted_proxies",
            self.listen
        );
        Err(Error::invalid("edge.listen", reason))
    }

    /// Links may name the listen address only if nobody on another machine follows them.
    pub fn check_public_url(&self) -> Result<()> {
        let email = self.email.as_ref();
        let sends_messages = email.is_some_and(|email| email.smtp_url.is_some())
            || self.sms.is_some()
            || self.push.is_some();
        // The provider's page sends the buyer back to the shop.
        let redirects_buyers = self.payments.provider == Some(ProviderName::External);
        let has_remote_buyers = !self.listens_on_loopback() || self.http.trusted_proxies.is_some();
        let writes_mail_for_them = email.is_some() && has_remote_buyers;
        let links_leave_the_machine = sends_messages || redirects_buyers || writes_mail_for_them;
        if self.public_url.is_some() || !links_leave_the_machine {
            return Ok(());
        }
        let reason = format!(
            "is not set, so links for buyers would lead to {}; set it to the shop's address, such \
            as https://tickets.example.com",
            self.listen_url()
        );
        Err(Error::invalid("edge.public_url", reason))
    }

    fn listens_on_loopback(&self) -> bool {
        self.listen.ip().to_canonical().is_loopback()
    }
}
