//! Sends SMS through Twilio's Messages API or a compatible one.

use base::error::Result;
use base::outside::{self, CallFailure, Class, Peer};
use base::{config, http_client};
use secrecy::ExposeSecret as _;
use serde_json::Value;

const DEFAULT_URL: &str = "https://api.twilio.com";
const MAX_ANSWER_BYTES: usize = 64 << 10;
/// The account may not send to the recipient's region. Some regions cannot be enabled.
const REGION_DISABLED: u64 = 21408;
/// Twilio's other error codes that concern one recipient or message.
const REJECTIONS: [u64; 9] = [
    21211, // invalid number
    21265, // short code
    21266, // the sender's own number
    21268, // premium number
    21610, // the recipient has replied STOP
    21612, // no route to the number
    21614, // not a mobile number
    21617, // text too long
    21635, // landline
];

pub(super) struct SmsSender {
    config: config::Sms,
    http: reqwest::Client,
    peer: Peer,
}

impl SmsSender {
    pub(super) fn new(config: &config::Sms) -> Result<Self> {
        let peer = Peer::new(outside::SMS, config.timeout_ms);
        Ok(Self { config: config.clone(), http: http_client::for_peer()?, peer })
    }

    pub(super) async fn send(&self, to: &str, body: &str) -> Result<(), CallFailure> {
        self.peer.call(self.post(to, body)).await
    }

    async fn post(&self, to: &str, body: &str) -> Result<(), CallFailure> {
        let config::Sms { account_sid, auth_token, from, api_url, .. } = &self.config;
        let base = api_url.as_deref().unwrap_or(DEFAULT_URL).trim_end_matches('/');
        let request = self
            .http
            .post(format!("{base}/2010-04-01/Accounts/{account_sid}/Messages.json"))
            .basic_auth(account_sid, Some(auth_token.expose_secret()))
            .form(&[("To", to), ("From", from), ("Body", body)]);
        let response = request.send().await?;
        let status = response.status();
        if status.is_success() {
            return Ok(());
        }
        let answer: Value =
            http_client::read_json(response, MAX_ANSWER_BYTES).await.unwrap_or_default();
        let class = match answer["code"].as_u64() {
            Some(REGION_DISABLED) => {
                // The operator may want to enable it. Twilio's own message quotes the number.
                tracing::warn!("the SMS provider's geo permissions exclude a recipient's region");
                Class::Rejected
            }
            Some(code) if REJECTIONS.contains(&code) => Class::Rejected,
            _ => http_client::classify(status),
        };
        let message = answer["message"].as_str().unwrap_or_default();
        Err(class.because(format!("HTTP {status} {message}")))
    }
}
