//! Synthetic results for tests.

use crate::comparison::{Load, Trial};
use crate::results::{Results, Row, Run};

/// A trial with the given throughput.
pub(super) fn trial(per_second: f64) -> Trial {
    Trial {
        per_second,
        held: 1,
        failed: 0,
        p50_us: 800.0,
        p99_us: 2_000.0,
        p999_us: 9_000.0,
        server_us: 4.0,
        client_us: 2.0,
        server_bytes: 64 << 20,
        ..Trial::default()
    }
}

/// A row with one trial per throughput in `rates`.
pub(super) fn row(system: &str, outstanding: u32, rates: &[f64]) -> Row {
    Row {
        run: 0,
        workload: "spread".to_owned(),
        per_hold: 1,
        legs: 1,
        size: None,
        system: system.to_owned(),
        caller: "pipeline".to_owned(),
        rate: None,
        load: Load { lanes: 1, depth: outstanding },
        awake: false,
        reserved: false,
        turns: rounds(rates.iter().copied().map(trial)),
    }
}

/// Assigns consecutive round numbers.
fn rounds(turns: impl IntoIterator<Item = Trial>) -> Vec<Trial> {
    (0..).zip(turns).map(|(round, trial)| Trial { round, ..trial }).collect()
}

/// A row with a 99th percentile.
pub(super) fn slow(system: &str, outstanding: u32, rates: &[f64], p99_us: f64) -> Row {
    let mut row = row(system, outstanding, rates);
    row.turns.iter_mut().for_each(|trial| trial.p99_us = p99_us);
    row
}

/// Name, caller, peak throughput, unloaded latency, server CPU and client CPU.
const SYSTEMS: [(&str, &str, f64, f64, f64, f64); 10] = [
    ("Seatgrid, 3 nodes, 3 shards", "pipeline", 310_000.0, 900.0, 5.2, 1.9),
    ("Seatgrid, 3 nodes, 3 shards", "unary", 62_000.0, 1_000.0, 21.0, 14.0),
    ("Redis Lua, no persistence", "pipeline", 190_000.0, 60.0, 5.1, 1.2),
    ("Redis Lua, AOF everysec", "pipeline", 150_000.0, 70.0, 6.4, 1.2),
    ("Redis Lua, AOF always", "pipeline", 96_000.0, 700.0, 9.4, 1.3),
    ("Redis Lua + WAIT 1, AOF always", "pipeline", 21_000.0, 1_500.0, 23.0, 4.0),
    ("PostgreSQL, FOR UPDATE", "unary", 2_900.0, 2_100.0, 410.0, 38.0),
    ("null server", "pipeline", 900_000.0, 40.0, 0.9, 0.8),
    ("null server, gRPC", "unary", 71_000.0, 110.0, 14.0, 14.0),
    ("PostgreSQL, one UPDATE", "pipeline", 7_400.0, 1_600.0, 260.0, 22.0),
];

/// Plausible results of several workloads.
pub(super) fn example() -> Results {
    let mut results = Results::default();
    for (workload, per_hold, legs, scale) in
        [("spread", 1, 1, 1.0), ("spread", 4, 1, 0.7), ("spread", 1, 3, 0.55), ("hot", 1, 1, 1.1)]
    {
        for (number, (system, caller, most, first_us, server_us, client_us)) in
            (1_u32..).zip(SYSTEMS)
        {
            // Redis is fastest when nearly all requests are refused.
            let bonus = if workload == "hot" && system.starts_with("Redis") { 1.9 } else { 1.0 };
            let most = most * scale * bonus;
            for (lanes, depth) in [(1, 1), (4, 4), (8, 32), (16, 128), (32, 256)] {
                let outstanding = f64::from(lanes * depth);
                let per_second = most / (1.0 + most * first_us / 1e6 / outstanding);
                let p50_us = outstanding / per_second * 1e6;
                let turns = [0.97, 1.0, 1.0 + f64::from(number) / 90.0].map(|noise| Trial {
                    p50_us: p50_us / noise,
                    p99_us: p50_us * 2.2 / noise + 300.0,
                    p999_us: p50_us * 3.5 / noise + 4_000.0,
                    server_us,
                    client_us,
                    server_bytes: (40 + u64::from(number) * 31) << 20,
                    ..trial(per_second * noise)
                });
                results.record(Row {
                    workload: workload.to_owned(),
                    per_hold,
                    legs,
                    caller: caller.to_owned(),
                    load: Load { lanes, depth },
                    turns: rounds(turns),
                    ..row(system, 1, &[])
                });
            }
            for share in [0.25, 0.5, 0.75] {
                let rate = (most * share / 100.0).round() * 100.0;
                let p50_us = first_us / (1.0 - share);
                let turns = [0.99, 1.0, 1.0].map(|noise| Trial {
                    p50_us: p50_us * noise,
                    p99_us: p50_us * 3.0,
                    p999_us: p50_us * 8.0,
                    ..trial(rate * noise)
                });
                results.record(Row {
                    workload: workload.to_owned(),
                    per_hold,
                    legs,
                    caller: caller.to_owned(),
                    rate: Some(rate),
                    turns: rounds(turns),
                    ..row(system, 64, &[])
                });
            }
        }
    }
    results.runs.push(Run {
        command: "seatgrid bench --rounds 3 --loads 1x1,4x4,8x32,16x128,32x256".to_owned(),
        commit: "0123abc".to_owned(),
        date: "2026-11-22 09:00 UTC".to_owned(),
        machine: "8 cores, 32 GiB, Linux 6.12".to_owned(),
    });
    results.absent.push("FoundationDB: not installed".to_owned());
    for (system, ..) in SYSTEMS {
        let lines = vec!["on one machine, over loopback".to_owned(), "sync = <on>".to_owned()];
        results.configurations.insert(system.to_owned(), lines);
    }
    results
}
