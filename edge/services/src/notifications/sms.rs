//! Sends SMS through Twilio's Messages API or a compatible one.

use base::error::Result;
use base::{config, http_client};
use secrecy::ExposeSecret as _;
use serde::de::IgnoredAny;

const DEFAULT_URL: &str = "https://api.twilio.com";

pub(super) struct SmsSender {
    config: config::Sms,
    http: reqwest::Client,
}

impl SmsSender {
    pub(super) fn new(config: &config::Sms) -> Result<Self> {
        Ok(Self { config: config.clone(), http: http_client::new()? })
    }

    pub(super) async fn send(&self, to: &str, body: &str) -> Result<()> {
        let config::Sms { account_sid, auth_token, from, api_url, .. } = &self.config;
        let base = api_url.as_deref().unwrap_or(DEFAULT_URL).trim_end_matches('/');
        let request = self
            .http
            .post(format!("{base}/2010-04-01/Accounts/{account_sid}/Messages.json"))
            .basic_auth(account_sid, Some(auth_token.expose_secret()))
            .form(&[("To", to), ("From", from), ("Body", body)]);
        http_client::fetch::<IgnoredAny>("the SMS provider", request).await.map(drop)
    }
}
