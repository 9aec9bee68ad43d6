//! The enquiries of `seatgrid load`, alone or beside its buyers.

use std::sync::Arc;

use benches::enquiries::{self, ClusterEnquiries, Measured, Plan, read_leg_counts};
use client_sdk::Client;
use client_sdk::ids::TripId;
use serde::Serialize;

use super::enquiry_args::Options;
use super::report::{counts, us_text};
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, pairs};

/// Enquirers that are ready to start.
pub(super) struct Enquirers {
    target: ClusterEnquiries,
    leg_counts: Vec<u16>,
}

impl Enquirers {
    /// For the trip with the id `prefix`, or else at most `max_trips` that start with it.
    pub(super) async fn prepare(
        client: Client,
        options: &Options,
        prefix: &str,
        max_trips: usize,
    ) -> Result<Self, Failure> {
        let listed = client.list_trips(prefix, max_trips).await?;
        let mut trips =
            Vec::from_iter(listed.iter().filter_map(|it| TripId::new(&it.trip_id).ok()));
        if trips.first().is_some_and(|first| first.as_str() == prefix) {
            trips.truncate(1);
        }
        let (trips, leg_counts) = read_leg_counts(&client, &trips).await?;
        if trips.is_empty() {
            let failure = Failure::with_exit(Exit::NotFound, "no trip is open");
            return Err(
                failure.hint("open some with `seatgrid trip open` or `seatgrid trip import`")
            );
        }
        let max_staleness = options.max_staleness.unwrap_or_default();
        let party_size = options.party.unwrap_or(0);
        Ok(Self {
            target: ClusterEnquiries { client, trips, max_staleness, party_size },
            leg_counts,
        })
    }

    pub(super) async fn run(self, plan: Plan) -> EnquiryReport {
        let enquiries = enquiries::run(Arc::new(self.target), self.leg_counts.into(), plan).await;
        EnquiryReport { enquiries }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct EnquiryReport {
    pub(super) enquiries: Measured,
}

impl Show for EnquiryReport {
    fn text(&self) -> String {
        let Measured { trips_per_second, trips_per_call, not_sent, .. } = self.enquiries;
        let Measured { p50_us, p99_us, p999_us, max_us, .. } = self.enquiries;
        let [p50, p99, p999, max] = [p50_us, p99_us, p999_us, max_us].map(us_text);
        pairs(&[
            ("enquiries", format!("{trips_per_second:.0} trips/s, in calls of {trips_per_call}")),
            ("latency", format!("p50 {p50}, p99 {p99}, p99.9 {p999}, max {max}")),
            ("refused", counts(&self.enquiries.refused)),
            ("failed", counts(&self.enquiries.failed)),
            ("not sent", if not_sent > 0 { not_sent.to_string() } else { String::new() }),
        ])
    }
}

/// The report of the buyers, with that of the enquiries beside them.
#[derive(Debug, Serialize)]
pub(super) struct Both<'a> {
    #[serde(flatten)]
    pub(super) buyers: &'a super::report::Report,
    #[serde(flatten)]
    pub(super) enquiries: EnquiryReport,
}

impl Show for Both<'_> {
    fn text(&self) -> String {
        format!("{}\n\n{}", self.buyers.text(), self.enquiries.text())
    }
}
