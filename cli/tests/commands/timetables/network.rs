//! Feeds with any routes and stops, written as one line.

use std::collections::BTreeSet;

use serde_json::Value;

use super::import::{Cluster, feed};
use crate::gtfs_support::Files;

/// Trips such as `t R 1=Aach@8:00 Bern@9:00; u Q`: an id, a route, and stops with optional ids.
pub(crate) fn network(trips: &str) -> Files {
    let mut files = feed()
        .with("trips.txt", "trip_id,route_id,service_id\n")
        .with("stop_times.txt", "trip_id,departure_time,stop_id,stop_sequence\n");
    let mut routes = BTreeSet::new();
    let mut stops = BTreeSet::new();
    for mut words in trips.split(';').map(str::split_whitespace) {
        let trip = words.next().unwrap();
        let route = words.next().unwrap();
        routes.insert(format!("{route},{route}\n"));
        files = files.plus("trips.txt", &format!("{trip},{route},daily\n"));
        for (index, (stop, time)) in words.map(|it| it.split_once('@').unwrap()).enumerate() {
            let (id, name) = stop.split_once('=').unwrap_or((stop, stop));
            stops.insert(format!("{id},{name}\n"));
            files = files.plus("stop_times.txt", &format!("{trip},{time},{id},{index}\n"));
        }
    }
    files
        .with("routes.txt", format!("route_id,route_short_name\n{}", String::from_iter(routes)))
        .with("stops.txt", format!("stop_id,stop_name\n{}", String::from_iter(stops)))
}

impl Cluster {
    /// The live trips and their stops, such as `t=A,B u=B,C`.
    pub(crate) fn routes(&self) -> String {
        let texts = self.live_trips("").into_iter().map(|trip| {
            let names = Vec::from_iter(trip.stops.into_iter().map(|stop| stop.name));
            format!("{}={}", trip.trip_id.replace("@2090-06-01", ""), names.join(","))
        });
        Vec::from_iter(texts).join(" ")
    }

    /// Syncs a [`network`], and checks that a second sync changes nothing.
    pub(crate) fn sync_twice(&self, trips: &str, options: &str, code: i32) -> Value {
        let [first, second] = [(); 2].map(|()| self.sync(&network(trips), options, code));
        let listed = second["trips"].as_array().unwrap();
        assert!(second["new"] == 0 && listed.iter().all(|it| it["applied"] == false), "{second}");
        first
    }
}
