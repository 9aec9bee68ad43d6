//! Sends a command with its idempotency key, and prints what it did.

use client_sdk::ids::CommandId;
use client_sdk::pb::{self, Code};
use client_sdk::{Client, Operation, Position, new_command_id};
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::{Show, optional, pairs};
use crate::base::places::PlacesView;
use crate::base::value::{state_text, unix_ms_text};

#[derive(Debug, clap::Args)]
pub(crate) struct Key {
    /// Idempotency key, a UUID. A command that is repeated with the same key runs only once.
    #[arg(long)]
    pub(crate) id: Option<CommandId>,
}

impl Key {
    pub(crate) fn or_new(&self) -> CommandId {
        self.id.unwrap_or_else(new_command_id)
    }
}

/// Sends a request that has the key `id`, or a derived key. Fails if its places are gone.
pub(crate) async fn send<R: Operation>(
    client: &Client,
    id: Option<CommandId>,
    request: R,
) -> Result<(R::Output, Status), Failure> {
    let outcome = send_checked(client, id, request).await?;
    let status = Status::of(&outcome);
    Ok((outcome.value, status))
}

/// Like [`send`], but returns the SDK's outcome.
pub(crate) async fn send_checked<R: Operation>(
    client: &Client,
    id: Option<CommandId>,
    request: R,
) -> Result<client_sdk::Outcome<R::Output>, Failure> {
    let outcome = client.send(request).await.map_err(|error| match (error.code(), id) {
        (Code::UnknownOutcome, Some(id)) => {
            Failure::from(error).hint(format!("retry with --id {id}"))
        }
        (Code::UnknownOutcome, None) => Failure::from(error).hint("repeating the command is safe"),
        _ => error.into(),
    })?;
    Ok(outcome.check()?)
}

/// Whether a result was replayed, and the present state and places of its hold.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Status {
    replayed: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<String>,
    superseded: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) places: Option<PlacesView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fare_class: Option<String>,
}

impl Status {
    pub(crate) fn of<T>(outcome: &client_sdk::Outcome<T>) -> Self {
        Self {
            replayed: outcome.replayed,
            state: outcome.state.map(state_text),
            superseded: outcome.superseded,
            places: outcome.places.as_deref().map(PlacesView::from),
            fare_class: outcome.fare_class.clone(),
        }
    }

    /// Renders a result's lines, followed by the status if it was replayed.
    pub(crate) fn after(&self, lines: &[(&str, String)]) -> String {
        let mut lines = lines.to_vec();
        lines.push(("class", optional(self.fare_class.as_ref())));
        lines.extend(self.places.iter().flat_map(PlacesView::lines));
        if self.replayed {
            let since = if self.superseded { "; the places have changed since" } else { "" };
            lines.push(("replayed", format!("result of an earlier attempt{since}")));
            lines.push(("state", optional(self.state.as_ref())));
        }
        pairs(&lines)
    }
}

/// Output of a successful command.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Outcome {
    pub(crate) done: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) until_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) fence: Option<u64>,
    /// Of the second party of a trade.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) other_fence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reacquired: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) left: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) moved: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ended: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) shortened: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rides_over: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) displaced: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seated: Option<u32>,
    pub(crate) shard: u32,
    pub(crate) position: u64,
    #[serde(flatten)]
    pub(crate) status: Status,
}

impl Outcome {
    pub(crate) fn new(done: &'static str, position: Position, status: Status) -> Self {
        let shard = position.shard.get();
        let position = position.log.packed();
        Self { done, shard, position, status, ..Self::default() }
    }

    pub(crate) fn managed(done: &'static str, (receipt, status): (pb::Receipt, Status)) -> Self {
        Self {
            id: receipt.block_id.map(|id| id.to_string()),
            version: Some(receipt.version),
            moved: Some(receipt.moved),
            ended: Some(receipt.ended),
            shortened: Some(receipt.shortened).filter(|&count| count > 0),
            rides_over: Some(receipt.rides_over).filter(|&count| count > 0),
            displaced: Some(receipt.displaced).filter(|&count| count > 0),
            seated: Some(receipt.seated).filter(|&count| count > 0),
            ..Self::new(done, receipt.position.into(), status)
        }
    }
}

impl Show for Outcome {
    fn text(&self) -> String {
        let reacquired = self.reacquired == Some(true);
        let done = if reacquired { "confirmed (seats reacquired)" } else { self.done };
        self.status.after(&[
            ("done", done.to_owned()),
            ("id", optional(self.id.as_ref())),
            ("until", optional(self.until_ms.map(unix_ms_text))),
            ("fence", optional(self.fence)),
            ("other fence", optional(self.other_fence)),
            ("left", optional(self.left)),
            ("version", optional(self.version)),
            ("moved", optional(self.moved.filter(|&count| count > 0))),
            ("ended", optional(self.ended.filter(|&count| count > 0))),
            ("displaced", optional(self.displaced)),
            ("seated", optional(self.seated)),
            ("shortened", optional(self.shortened)),
            ("rides over", optional(self.rides_over)),
        ])
    }
}
