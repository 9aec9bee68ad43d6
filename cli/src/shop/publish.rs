//! `seatgrid trip publish`: prices trips and puts them on sale in the shop.

use edge::{Offer, Price, money};
use proto::ids::TripId;
use serde::Serialize;

use super::edge::ConfigArg;
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, progress};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trips to publish.
    #[arg(required_unless_present_any = ["prefix", "all"], conflicts_with_all = ["prefix", "all"])]
    trips: Vec<TripId>,
    /// Publish every trip whose id starts with this.
    #[arg(long, conflicts_with = "all")]
    prefix: Option<String>,
    /// Publish every trip.
    #[arg(long)]
    all: bool,
    /// ISO 4217 code, such as EUR.
    #[arg(long)]
    currency: String,
    /// Ticket price in zones without a --zone-price, such as 19.90.
    #[arg(long, value_name = "AMOUNT", required_unless_present = "zone_price")]
    price: Option<String>,
    /// Ticket price in one zone. Can be repeated.
    #[arg(long, value_name = "ZONE=AMOUNT")]
    zone_price: Vec<String>,
    /// Added to every price for each leg travelled.
    #[arg(long, value_name = "AMOUNT", default_value = "0")]
    per_leg: String,
    /// Time zone of the stops, such as Europe/Berlin. Default: the GTFS feed's, or else
    /// `edge.time_zone`.
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Make buyers queue before they can reserve.
    #[arg(long)]
    waiting_room: bool,
    /// Do not switch on the rule that closes each stop at its departure.
    #[arg(long)]
    keep_rules: bool,
    #[command(flatten)]
    config: ConfigArg,
}

impl Args {
    fn offer(&self) -> Result<Offer, Failure> {
        let per_leg = money::parse(&self.per_leg, &self.currency)?;
        let price =
            |zone, text| money::parse(text, &self.currency).map(|n| Price::new(zone, n, per_leg));
        let mut prices =
            Vec::from_iter(self.price.as_deref().map(|text| price(None, text)).transpose()?);
        for entry in &self.zone_price {
            let invalid = || Failure::usage(format!("--zone-price {entry:?} is not ZONE=AMOUNT"));
            let (zone, amount) = entry.rsplit_once('=').ok_or_else(invalid)?;
            prices.push(price(Some(zone), amount)?);
        }
        let mut offer = Offer::new(&self.currency, prices, self.waiting_room)?;
        if let Some(zone) = &self.time_zone {
            offer = offer.time_zone(zone)?;
        }
        Ok(offer.close_at_departure(!self.keep_rules))
    }
}

#[derive(Default, Serialize)]
struct Published {
    published: u64,
    already_on_sale: u64,
    cancelled: u64,
}

impl Show for Published {
    fn text(&self) -> String {
        let mut text = format!("trips published: {}", self.published);
        for (label, count) in [
            ("already on sale and unchanged", self.already_on_sale),
            ("cancelled and skipped", self.cancelled),
        ] {
            if count > 0 {
                text += &format!("; {label}: {count}");
            }
        }
        text
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let offer = args.offer()?;
    let (operator, client) = args.config.operator(context).await?;
    let mut trips = args.trips;
    let by_prefix = trips.is_empty();
    if by_prefix {
        let listed = client.list_trips(&args.prefix.unwrap_or_default(), usize::MAX).await?;
        trips.extend(listed.iter().filter_map(|trip| TripId::new(&trip.trip_id).ok()));
    }
    if trips.is_empty() {
        return Err(
            Failure::with_exit(Exit::NotFound, "no trip matches").hint("see `seatgrid trip list`")
        );
    }
    let bar = progress(trips.len() as u64, "{pos}/{len} trips  {wide_bar} {eta}");
    let mut result = Published::default();
    for trip in bar.wrap_iter(trips.iter()) {
        match operator.publish(trip, &offer, None).await {
            Ok(true) => result.published += 1,
            Ok(false) => result.already_on_sale += 1,
            Err(error) if by_prefix && error.status() == 410 => result.cancelled += 1,
            Err(error) => {
                let hint = format!("stopped at {trip}; {}; it is safe to run again", result.text());
                let lacks_zone = error.message.starts_with("time_zone");
                let hint = if lacks_zone { format!("pass --time-zone; {hint}") } else { hint };
                return Err(Failure::from(error).about(&format!("trip {trip}")).hint(hint));
            }
        }
    }
    bar.finish_and_clear();
    context.print(&result)?;
    if result.already_on_sale > 0 {
        context
            .output
            .status("hint: change prices with PUT /api/v1/shows/{id}; see docs/shop/api.md");
    }
    Ok(())
}
