//! Comparison of a shard's replicas at one log index, on demand and periodically.

pub(crate) mod alarm_file;
pub(crate) mod periodic;
pub(crate) mod results;

use proto::pb::GetAuditResponse;

/// Describes every violated invariant and every difference in the results of one audit entry.
/// `results` pairs node ids with their replicas' results.
#[must_use]
pub fn violations(results: &[(u64, GetAuditResponse)]) -> Vec<String> {
    // The reference is the first replica with the most common digest, so that the others are named.
    let votes = |digest| results.iter().filter(|(_, result)| result.digest == digest).count();
    let reference = results.iter().rev().max_by_key(|(_, result)| votes(result.digest));
    let Some((reference_node, reference)) = reference else { return Vec::new() };
    let mut found = Vec::new();
    for (node, result) in results {
        let [_, capacity, free, held, sold, blocked] = totals(result);
        let parts = free + held + sold + blocked;
        if parts != capacity {
            found.push(format!(
                "node {node}: {free} free + {held} held + {sold} sold + {blocked} blocked = {parts}, \
                 not the capacity of {capacity}"
            ));
        }
        if result.fenced_trips > 0 {
            found.push(format!("node {node}: {} trips are fenced", result.fenced_trips));
        }
        found.extend(result.violations.iter().map(|what| format!("node {node}: {what}")));
        if result.digest != reference.digest {
            found.push(format!(
                "node {node} has digest {:016x}, node {reference_node} has {:016x}",
                result.digest, reference.digest
            ));
        } else if totals(result) != totals(reference) {
            found.push(format!("nodes {reference_node} and {node} report different seat totals"));
        }
    }
    found
}

fn totals(result: &GetAuditResponse) -> [u64; 6] {
    [
        result.trips,
        result.capacity_seat_legs,
        result.free_seat_legs,
        result.held_seat_legs,
        result.sold_seat_legs,
        result.blocked_seat_legs,
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(digest: u64, sold: u64) -> GetAuditResponse {
        GetAuditResponse {
            digest,
            capacity_seat_legs: 100,
            free_seat_legs: 60,
            sold_seat_legs: sold,
            ..Default::default()
        }
    }

    #[test]
    fn the_replica_that_differs_from_the_majority_is_named() {
        assert_eq!(
            violations(&[(1, result(8, 40)), (2, result(7, 40)), (3, result(7, 40))]),
            ["node 1 has digest 0000000000000008, node 2 has 0000000000000007"]
        );
    }
}
