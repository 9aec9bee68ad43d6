//! The shop of `seatgrid dev`, with sandbox payments and e-mail as files.

use edge::{Offer, Price, Server};
use proto::ids::TripId;

use super::Credentials;
use crate::base::failure::Failure;
use crate::developer::dev::samples::SAMPLES;

pub(super) fn settings(dir: &str) -> toml::Table {
    let directory = format!("{dir}/mail");
    toml::toml! {
        new_shop = true
        payments.provider = "sandbox"
        email.from = "Seatgrid <shop@seatgrid.test>"
        email.directory = directory
    }
}

/// Puts the sample trips on sale.
pub(super) async fn offer(
    server: Server,
    credentials: &Credentials,
    trips: &[TripId],
) -> Result<Server, Failure> {
    let operator = server.operator();
    let owner = &credentials.admin;
    for (sample, trip) in SAMPLES.iter().zip(trips) {
        if let Some(venue) = sample.venue {
            operator.ensure_event(owner, sample.id, sample.title, venue).await?;
        }
        let prices =
            sample.prices.iter().map(|&(zone, base, leg)| Price::new(Some(zone), base, leg));
        let offer = Offer::new("EUR", prices.collect(), sample.waiting_room)?;
        // The samples run in no real place, so they need no time zone to be chosen.
        let offer = offer.time_zone(&operator.time_zone()?)?;
        match operator.publish(trip, &offer, sample.venue.map(|_| sample.id)).await {
            // The directory was restored, and only a running edge reconciles it.
            Err(error) if error.code.name == "RECONCILING" => break,
            published => published?,
        };
    }
    Ok(server)
}
