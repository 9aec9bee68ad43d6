//! Opens trips, streaming large layouts in chunks.

use std::sync::Arc;

use prost::Message as _;
use proto::methods::Method;
use proto::pb;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::open_trip_stream_request::Part;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;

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

/// Maximum encoded size of the rows in one chunk.
const PART_BYTES: usize = 256 << 10;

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
        let opened = if request.encoded_len() <= PIPELINED_BYTES {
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

/// Splits a request into a header and chunks of rows.
fn parts_of(mut request: pb::OpenTripRequest) -> Vec<pb::OpenTripStreamRequest> {
    let layout = request.layout.as_mut();
    let rows = layout.map(|layout| std::mem::take(&mut layout.rows)).unwrap_or_default();
    let part = |part| pb::OpenTripStreamRequest { part: Some(part) };
    let mut parts = vec![part(Part::Header(request))];
    let mut some = Vec::new();
    let mut bytes = 0;
    for row in rows {
        let row_bytes = row.encoded_len();
        if bytes + row_bytes > PART_BYTES && !some.is_empty() {
            parts.push(part(Part::Rows(pb::OpenTripRows { rows: std::mem::take(&mut some) })));
            bytes = 0;
        }
        bytes += row_bytes;
        some.push(row);
    }
    if !some.is_empty() {
        parts.push(part(Part::Rows(pb::OpenTripRows { rows: some })));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stadium_is_cut_into_parts_that_add_up() {
        let row = |n: u32| pb::Row {
            deck: 0,
            places: (0..100)
                .map(|p| pb::Place { seat: format!("{n}-{p}"), ..Default::default() })
                .collect(),
        };
        let rows: Vec<pb::Row> = (0..1_000).map(row).collect();
        let layout = pb::Layout { rows: rows.clone(), ..Default::default() };
        let request = pb::OpenTripRequest {
            trip_id: "final".into(),
            layout: Some(layout),
            ..Default::default()
        };
        let parts = parts_of(request);
        assert!(parts.iter().all(|part| part.encoded_len() < PART_BYTES + 4_096));
        assert!(matches!(&parts[0].part, Some(Part::Header(header)) if header.trip_id == "final"));
        let sent: Vec<pb::Row> = parts[1..]
            .iter()
            .flat_map(|part| match &part.part {
                Some(Part::Rows(rows)) => rows.rows.clone(),
                _ => panic!("one header only"),
            })
            .collect();
        assert_eq!(sent, rows);
    }
}
