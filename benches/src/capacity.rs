//! Estimates the cluster size for a target load from single-machine measurements.
//!
//! A hold costs CPU time on three replicas regardless of cluster size, so total throughput grows
//! with the node count. One trip's throughput does not: a single leader runs its commands in order.

use serde::Serialize;

/// Replicas per shard: the minimum that tolerates one node failure.
pub const REPLICAS: u32 = 3;

/// Single-machine measurements.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Unit {
    /// Durable hold throughput over many trips, with all replicas and clients on one machine.
    pub holds_per_second: f64,
    /// CPU time per hold, summed over replicas.
    pub hold_us: f64,
    /// Throughput of durable holds and releases on one trip.
    pub trip_changes_per_second: f64,
    /// Throughput of durable holds and releases on one shard.
    pub shard_changes_per_second: f64,
    /// Refusal throughput of one sold-out trip.
    pub trip_refusals_per_second: f64,
    /// CPU time per refusal, summed over replicas.
    pub refusal_us: f64,
}

/// The target load and node size.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Goal {
    /// Hold request rate over all trips.
    pub requests_per_second: f64,
    /// Request rate of the busiest trip.
    pub one_trip_per_second: f64,
    /// Fraction of requests refused because the seat is taken.
    pub refused: f64,
    /// CPU cores per node.
    pub cores: u32,
    /// Target CPU utilization, 0 to 1. The rest is headroom for bursts and failover.
    pub busy: f64,
    /// Node failures to tolerate at peak load.
    pub spare: u32,
}

/// The estimated cluster size.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Plan {
    /// CPU time per request, summed over replicas.
    pub request_us: f64,
    /// Requests per second that each node adds.
    pub per_node: f64,
    /// Required nodes, including spares.
    pub nodes: u32,
    /// Required shards, at the measured per-shard throughput.
    pub shards: u32,
    /// Maximum requests per second on one trip, at the goal's refusal rate.
    pub trip_ceiling: f64,
    /// Requests per second by which the busiest trip exceeds `trip_ceiling`, or 0.
    pub trip_excess: f64,
}

/// Estimates the cluster size for `goal`.
#[must_use]
pub fn plan(unit: &Unit, goal: &Goal) -> Plan {
    let refused = goal.refused.clamp(0.0, 1.0);
    let mixed = |granted: f64, refusal: f64| granted * (1.0 - refused) + refusal * refused;
    let request_us = mixed(unit.hold_us, unit.refusal_us);
    let per_node = f64::from(goal.cores) * goal.busy * 1e6 / request_us;
    let busy = (goal.requests_per_second / per_node).ceil();
    let shard_us = mixed(1.0 / unit.shard_changes_per_second, 1.0 / unit.trip_refusals_per_second);
    // Average the service times, which are the reciprocals of the rates.
    let trip_ceiling =
        1.0 / mixed(1.0 / unit.trip_changes_per_second, 1.0 / unit.trip_refusals_per_second);
    Plan {
        request_us,
        per_node,
        nodes: (busy as u32).max(REPLICAS).saturating_add(goal.spare),
        shards: ((goal.requests_per_second * shard_us / goal.busy).ceil() as u32).max(1),
        trip_ceiling,
        trip_excess: (goal.one_trip_per_second - trip_ceiling).max(0.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNIT: Unit = Unit {
        holds_per_second: 100_000.0,
        hold_us: 10.0,
        trip_changes_per_second: 50_000.0,
        shard_changes_per_second: 80_000.0,
        trip_refusals_per_second: 1_000_000.0,
        refusal_us: 1.0,
    };

    const GOAL: Goal = Goal {
        requests_per_second: 1_000_000.0,
        one_trip_per_second: 60_000.0,
        refused: 0.0,
        cores: 8,
        busy: 0.5,
        spare: 1,
    };

    #[test]
    fn the_node_count_follows_from_the_cpu_time_per_request() {
        // Four busy cores serve 400,000 holds/s at 10 us each: three nodes and one spare.
        let plan = plan(&UNIT, &GOAL);
        assert_eq!((plan.per_node, plan.nodes), (400_000.0, 4));
        // Each shard serves 40,000/s at 50 % utilization.
        assert_eq!(plan.shards, 25);
        assert_eq!((plan.trip_ceiling.round(), plan.trip_excess.round()), (50_000.0, 10_000.0));
    }

    #[test]
    fn refusals_lower_the_average_cost() {
        let plan = plan(&UNIT, &Goal { refused: 0.9, requests_per_second: 10_000_000.0, ..GOAL });
        // 0.1 x 10 + 0.9 x 1 us per request: four cores serve 2,105,263/s.
        assert_eq!(plan.nodes, 5 + 1);
        assert!((plan.request_us - 1.9).abs() < 1e-9);
        // 0.1 x 20 us + 0.9 x 1 us for a request of the trip.
        assert!((plan.trip_ceiling - 1e6 / 2.9).abs() < 1.0 && plan.trip_excess == 0.0);
    }

    #[test]
    fn the_minimum_is_three_nodes() {
        let plan = plan(&UNIT, &Goal { requests_per_second: 10.0, spare: 0, ..GOAL });
        assert_eq!(plan.nodes, REPLICAS);
    }
}
