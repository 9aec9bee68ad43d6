//! `seatgrid trip price-changes`: the stored prices that an upgrade takes off sale or replaces.

use edge::PriceChange;
use serde::Serialize;

use super::edge::ConfigArg;
use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Let the shop start with these changes.
    #[arg(long)]
    accept: bool,
    #[command(flatten)]
    config: ConfigArg,
}

#[derive(Serialize)]
struct Changes {
    changes: Vec<PriceChange>,
    accepted: bool,
}

impl Show for Changes {
    fn text(&self) -> String {
        if self.changes.is_empty() {
            return "no stored price changes".to_owned();
        }
        let mut rows =
            table(["ORGANISATION", "TITLE", "TRIPS", "ZONE", "EFFECT", "RIDES", "CAUSE"]);
        for change in &self.changes {
            let rides =
                if change.rides.is_empty() { "all".into() } else { change.rides.join(", ") };
            let cells = [
                change.organisation.clone(),
                change.title.clone(),
                change.trips.to_string(),
                change.zone.clone(),
                change.effect.replace('_', " "),
                rides,
                change.message.clone(),
            ];
            rows.add_row(cells);
        }
        table_text(&rows)
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let operator = args.config.operator(context).await?.0;
    let changes = operator.price_changes().await?;
    let has_changes = !changes.is_empty();
    if args.accept {
        operator.accept_price_changes().await?;
    }
    context.print(&Changes { changes, accepted: args.accept })?;
    if args.accept {
        context.output.status("accepted; the console shows these changes on each trip's page");
    } else if has_changes {
        context.output.status("hint: correct the prices, or accept the changes with --accept");
    }
    Ok(())
}
