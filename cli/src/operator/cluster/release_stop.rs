//! `seatgrid member release-stop`: ends the reservations of nodes that will not stop after all.

use client_sdk::{Client, pb};
use serde_json::json;

use crate::base::failure::Failure;
use crate::context::Context;
use crate::health::{Health, list};

/// Calls to one node. Another caller's reservation in between takes a further one.
const ATTEMPTS: u32 = 5;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Ids of the nodes.
    #[arg(required = true, value_name = "ID", value_delimiter = ',')]
    ids: Vec<u64>,
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let released = release(context, client, &args.ids).await?;
    let message = match &released[..] {
        [] => format!("no stop of {} is reserved", list("node", &args.ids)),
        nodes => format!("released the reserved stop of {}", list("node", nodes)),
    };
    context.output.done(&message, &json!({ "nodes": args.ids, "released": released }))
}

/// Returns the nodes whose stop was reserved.
async fn release(context: &Context, client: &Client, ids: &[u64]) -> Result<Vec<u64>, Failure> {
    let health = Health::read_statuses(client, context.timeout).await?;
    let statuses = health.statuses.values().flatten();
    let revisions = statuses.filter_map(|it| Some(it.metadata.as_ref()?.stops.as_ref()?.revision));
    let mut revision = revisions.max().unwrap_or(0);
    let endpoints = health.endpoints_to_ask();
    if endpoints.is_empty() {
        let message = "no node reports its status".into();
        return Err(client_sdk::Error::Unavailable { message }.into());
    }
    'nodes: for endpoint in endpoints {
        for _ in 0..ATTEMPTS {
            let request = pb::ReleaseStopRequest { node_ids: ids.to_vec(), revision };
            let Some(reply) = client.release_stop(endpoint, request, context.timeout).await? else {
                continue 'nodes;
            };
            match reply.current_revision {
                Some(current) => revision = current,
                None => return Ok(reply.released_node_ids),
            }
        }
        let busy = Failure::new("nothing was released, because other callers keep reserving stops");
        return Err(busy.hint("run the command again"));
    }
    let too_old = "no node that this command reaches can release a stop; that needs release 0.6.0";
    Err(Failure::new(too_old).hint("a reservation ends by itself within 10 minutes"))
}
