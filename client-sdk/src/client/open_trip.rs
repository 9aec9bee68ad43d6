//! Opens trips, streaming large layouts in chunks.

use std::sync::Arc;

use prost::Message as _;
use proto::methods::Method;
use proto::pb;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::trip_stream::parts_of;

use crate::client::Client;
use crate::client::operation::Operation;
use crate::client::unary::Target;
use crate::error::Error;
use crate::reply::outcome::Outcome;
use crate::reply::{Opened, unexpected};
use crate::request::{OpenTrip, OpenTripWith};

/// Larger requests use `OpenTripStream`, so they neither delay other pipelined commands nor hit the
/// message size limit.
const PIPELINED_BYTES: usize = 256 << 10;

impl Client {
    /// Opens a trip for sale. Repeating an identical request returns the original result.
    pub async fn open_trip(&self, request: impl Into<OpenTripWith>) -> Result<Opened, Error> {
        self.open_trip_with(request.into()).await
    }

    /// Opens a trip with optional fields.
    pub async fn open_trip_with(&self, request: OpenTripWith) -> Result<Opened, Error> {
        self.send(request).await?.into_current()
    }
}

impl Operation for OpenTrip {
    type Output = Opened;

    async fn run(self, client: &Client) -> Result<Outcome<Opened>, Error> {
        OpenTripWith::from(self).run(client).await
    }
}

impl Operation for OpenTripWith {
    type Output = Opened;

    async fn run(self, client: &Client) -> Result<Outcome<Opened>, Error> {
        let shard = client.shard_of(&self.trip);
        let request = self.request;
        // A pipeline takes no layout file.
        let has_file = request.layout.as_ref().is_some_and(|layout| layout.file.is_some());
        let opened = if !has_file && request.encoded_len() <= PIPELINED_BYTES {
            let call = client.call_to(Method::OpenTrip, shard);
            match client.shared.execute(call, &Command::OpenTrip(request.into())).await?.0 {
                Reply::Opened(opened) => opened,
                other => return Err(unexpected("open_trip", &other)),
            }
        } else {
            let parts = Arc::new(parts_of(request));
            let call =
                client.call_to(Method::OpenTripStream, shard).slow(client.options().deadline);
            let response = client.shared.unary_as(call, |it| stream(it, parts.clone())).await?;
            response.opened.ok_or_else(|| Error::protocol("empty OpenTripStreamResponse"))?
        };
        Ok(Outcome::new(opened.into(), opened.replayed))
    }
}

async fn stream(
    target: Target,
    parts: Arc<Vec<pb::OpenTripStreamRequest>>,
) -> Result<pb::OpenTripStreamResponse, tonic::Status> {
    let mut inventory = InventoryClient::new(target.channel.clone());
    let parts = (0..parts.len()).map(move |at| parts[at].clone());
    let request = target.request(tokio_stream::iter(parts));
    Ok(inventory.open_trip_stream(request).await?.into_inner())
}
