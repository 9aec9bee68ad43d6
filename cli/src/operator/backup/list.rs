//! `seatgrid backup list`: the backups and archives below a prefix.

use std::path::PathBuf;

use backup::listing::Listing;

use super::location::StoreArg;
use super::{size_text, time_text};
use crate::base::escape;
use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A directory or s3://BUCKET/PREFIX, which is searched three levels deep.
    prefix: PathBuf,
    #[command(flatten)]
    store: StoreArg,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    context.print(&Listing::read(args.store.open(&args.prefix).await?).await?)
}

impl Show for Listing {
    fn text(&self) -> String {
        let mut rows = table([
            "LOCATION",
            "KIND",
            "STATE",
            "TIME",
            "CLUSTER",
            "IDENTITY",
            "HISTORY",
            "ENCRYPTED",
            "SIZE",
        ]);
        let mut warnings = self.skipped.clone();
        for (kind, entries) in [("backup", &self.backups), ("archive", &self.archives)] {
            for entry in entries {
                let details = [
                    entry.time_ms.map(time_text),
                    entry.cluster_id.clone(),
                    entry.cluster_uid.clone(),
                    entry.history.map(|history| history.to_string()),
                    entry.encrypted.map(|yes| if yes { "yes" } else { "no" }.to_owned()),
                    entry.bytes.map(size_text),
                ];
                let details = details.iter().map(|cell| cell.as_deref().unwrap_or("-"));
                rows.add_row(
                    [entry.location.as_str(), kind, entry.state.into()].into_iter().chain(details),
                );
                warnings.extend(entry.problem.iter().map(|it| format!("{}: {it}", entry.location)));
                let lacks = |trip| format!("{}: it lacks the damaged trip {trip}", entry.location);
                warnings.extend(entry.damaged_trips.iter().map(lacks));
            }
        }
        let rows =
            if rows.is_empty() { "no backups or archives".to_owned() } else { table_text(&rows) };
        warnings.iter().fold(rows, |text, it| format!("{text}\nwarning: {}", escape::inline(it)))
    }
}
