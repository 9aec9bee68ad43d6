//! `seatgrid rush`: rehearses the first minutes of a popular sale.

mod audit;
mod buyer;
mod crowd;
mod http;
mod report;
mod run;
mod sale;
mod scratch;
mod stats;
mod venue;

use std::path::PathBuf;
use std::time::Duration;

use clap::value_parser;
use client_sdk::Client;
use edge::Config;
use edge::rehearsal::Rehearsal;
use reqwest::Url;
use tokio::time::{Instant, sleep};

use self::buyer::Buyer;
use self::crowd::Crowd;
use self::http::Shop;
use self::report::Report;
use self::sale::Sale;
use self::scratch::Scratch;
use crate::base::failure::{Exit, Failure};
use crate::base::output::progress;
use crate::base::value;
use crate::context::Context;
use crate::process::open_files::raise_open_file_limit;
use crate::shop::edge::{connect, read_config};

const BUYERS_PER_COMMIT: usize = 1024;
/// Tokens outlast the time limit by this, which covers creating them.
const TOKEN_MARGIN: Duration = Duration::from_secs(3600);
const JOB_POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of buyers.
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u32).range(1..=2_000_000))]
    buyers: u32,
    /// Numbered seats of the show.
    #[arg(long, default_value_t = 50_000, value_parser = value_parser!(u32).range(1..=200_000))]
    seats: u32,
    /// Buyers want between one ticket and this many, in equal shares.
    #[arg(long, default_value_t = 4, value_parser = value_parser!(u32).range(1..=10))]
    max_party: u32,
    /// Buyers that join at the same time. As many can poll, and as many can check out.
    #[arg(long, default_value_t = 64, value_parser = value_parser!(u32).range(1..=10_000))]
    concurrency: u32,
    #[command(flatten)]
    crowd: Crowd,
    /// The most buyers that the waiting room admits per minute. Default: no limit.
    #[arg(long, value_name = "BUYERS", value_parser = value_parser!(u32).range(1..))]
    admit_per_minute: Option<u32>,
    /// Download the layout for every admitted buyer instead of once, as without a CDN.
    #[arg(long)]
    no_cdn: bool,
    /// Time allowed for the sale, and again for the jobs that follow it.
    #[arg(long, default_value = "30m", value_parser = value::positive_duration)]
    time_limit: Duration,
    #[command(flatten)]
    scratch: scratch::Args,
    /// An edge of your staging shop. Can be repeated. The show and its buyers stay in that shop.
    #[arg(long, requires = "config", conflicts_with = "scratch")]
    url: Vec<Url>,
    /// File with the settings of the edges at --url, which name their database and cluster.
    #[arg(long, value_name = "FILE", requires = "url")]
    config: Option<PathBuf>,
}

/// A running shop.
struct Target {
    shop: Shop,
    config: Config,
    client: Client,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    args.crowd.validate(args.buyers, args.time_limit)?;
    raise_open_file_limit();
    let mut scratch = Scratch::default();
    let result = tokio::select! {
        // The signal handler comes first, so that the servers are always stopped.
        biased;
        () = node::shutdown_signal(false) => Err(Failure::interrupted()),
        report = rehearse(context, &args, &mut scratch) => report,
    };
    let keep = args.scratch.keep || result.as_ref().is_ok_and(|report| !report.passed());
    let kept = scratch.stop(keep).await;
    let report = Report { kept, ..result? };
    context.print(&report)?;
    if report.passed() { Ok(()) } else { Err(Failure::silent(Exit::Failed)) }
}

async fn rehearse(
    context: &Context,
    args: &Args,
    scratch: &mut Scratch,
) -> Result<Report, Failure> {
    let Target { shop, config, client } = if args.url.is_empty() {
        context.output.status("starting a cluster and a shop");
        scratch.start(&args.scratch).await?
    } else {
        staging(context, args).await?
    };
    let rehearsal = Rehearsal::connect(config, client.clone()).await?;
    let dead_before = rehearsal.dead_jobs().await?;
    let trip = venue::open(&client, args.seats, args.crowd.hold_ttl()).await?;
    let show = rehearsal.publish(&trip, &venue::offer()?, args.admit_per_minute).await?;
    if !args.url.is_empty() {
        context.output.status(&format!("the shop now lists the trip {trip}"));
    }
    let sale = Sale::open(shop, &show, args).await?;
    let buyers = create_buyers(&rehearsal, args).await?;

    context.output.status(&format!("{} buyers arrive for {} seats", args.buyers, args.seats));
    let cpu_before = scratch.cpu();
    let (outcome, purchases) = sale.run(buyers, args.time_limit).await;
    let jobs_s = wait_for_jobs(&rehearsal, args.time_limit).await?.map(|it| it.as_secs_f64());
    let cpu_s = scratch.cpu().zip(cpu_before).map(|(now, before)| now.since(before));

    context.output.status("auditing");
    let audit = audit::run(&rehearsal, &client, &trip, &show, &purchases, dead_before).await?;
    let verdict = report::verdict(&outcome, jobs_s.is_some(), &audit);
    Ok(Report { verdict, trip: trip.to_string(), outcome, jobs_s, cpu_s, audit, kept: Vec::new() })
}

/// Asks the edges first, because opening a database already migrates it.
async fn staging(context: &Context, args: &Args) -> Result<Target, Failure> {
    let config = read_config(args.config.as_deref())?;
    edge::Database::ensure_exists(&config)?;
    let ca = context.connection.tls_ca.as_ref().or(config.cluster.ca_file.as_ref());
    let shop = Shop::new(&args.url, ca.map(PathBuf::as_path))?;
    shop.ensure_sandbox().await?;
    // SEATGRID_ENDPOINTS may name the live cluster, so the file takes precedence.
    let client = connect(&Context { endpoints_given: false, ..context.clone() }, &config).await?;
    Ok(Target { shop, config, client })
}

async fn create_buyers(rehearsal: &Rehearsal, args: &Args) -> Result<Vec<Buyer>, Failure> {
    let bar = progress(args.buyers.into(), "{pos}/{len} accounts  {wide_bar} {eta}");
    let mut buyers = Vec::new();
    let ttl = args.time_limit.saturating_add(TOKEN_MARGIN);
    while let missing @ 1.. = args.buyers as usize - buyers.len() {
        for (id, token) in rehearsal.create_buyers(missing.min(BUYERS_PER_COMMIT), ttl).await? {
            let number = buyers.len();
            buyers.push(Buyer { number, id, token, party: 1 + number % args.max_party as usize });
        }
        bar.set_position(buyers.len() as u64);
    }
    bar.finish_and_clear();
    Ok(buyers)
}

/// The time until no job was left, or `None` if that took longer than `limit`.
async fn wait_for_jobs(
    rehearsal: &Rehearsal,
    limit: Duration,
) -> Result<Option<Duration>, Failure> {
    let started = Instant::now();
    let bar = progress(0, "{spinner} {pos} jobs left");
    while let backlog @ 1.. = rehearsal.job_backlog().await?
        && started.elapsed() < limit
    {
        bar.set_position(backlog.unsigned_abs());
        sleep(JOB_POLL_INTERVAL).await;
    }
    bar.finish_and_clear();
    Ok(Some(started.elapsed()).filter(|&elapsed| elapsed < limit))
}
