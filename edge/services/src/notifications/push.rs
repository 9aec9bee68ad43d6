//! Hands push messages to the seller's push service, as signed webhooks.

use base::config::{self, Config};
use base::error::Result;
use base::jobs::Job;
use base::outside::{self, CallFailure, Peer};
use base::time::Time;
use gateway::sinks::webhook::{self, Endpoint};
use identity::message::Message;
use serde_json::json;

pub(super) struct PushSender {
    endpoint: Endpoint,
}

impl PushSender {
    pub(super) fn new(push: &config::Push, edge: &Config) -> Result<Self> {
        let peer = Peer::new(outside::PUSH, push.timeout_ms);
        let origins = webhook::allowed_origins(edge)?;
        let endpoint = Endpoint::new("edge.push", &push.url, &push.secrets, &origins, peer)?;
        Ok(Self { endpoint })
    }

    /// The first line of `rendered` is the title. Every attempt has the job's id, by which the
    /// receiver drops repeats.
    pub(super) async fn send(
        &self,
        job: &Job,
        message: &Message,
        rendered: &str,
        link: Option<&str>,
    ) -> Result<(), CallFailure> {
        let rendered = rendered.trim();
        let (title, text) = rendered.split_once('\n').unwrap_or((rendered, ""));
        let data = json!({
            "id": job.id,
            "user_id": message.user,
            "template": message.template,
            "title": title.trim(),
            "text": text.trim(),
            "link": link,
            "booking_id": message.booking,
            "expires_at": message.expires_at,
        });
        let body = json!({"type": "seatgrid.push", "timestamp": Time::now(), "data": data});
        let posted = self.endpoint.post(&job.id, body.to_string()).await;
        posted.map_err(|undelivered| undelivered.failure)
    }
}
