//! Reports each layer's added cost from criterion's latest estimates.

use std::fs;
use std::path::{Path, PathBuf};

/// The criterion group name.
pub(crate) const GROUP: &str = "ladder";

/// Prints each stage's time per hold and its increase over the previous stage.
pub(crate) fn print(stages: &[&str]) {
    let folder = folder();
    println!("| stage | ns per hold | 95 % CI | added ns |\n|---|---:|---:|---:|");
    let mut below = None;
    for stage in stages {
        let Some([least, median, most]) = medians(&folder.join(stage)) else {
            println!("| {stage} | not measured | | |");
            continue;
        };
        let added = below.map_or(String::new(), |below| format!("{:+.0}", median - below));
        println!("| {stage} | {median:.0} | {least:.0}–{most:.0} | {added} |");
        below = Some(median);
    }
}

/// Criterion's output directory for the group.
fn folder() -> PathBuf {
    let in_target = || Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("criterion");
    std::env::var_os("CRITERION_HOME").map_or_else(in_target, PathBuf::from).join(GROUP)
}

/// A stage's median in nanoseconds, between the bounds of its 95 % confidence interval.
fn medians(stage: &Path) -> Option<[f64; 3]> {
    let text = fs::read(stage.join("new/estimates.json")).ok()?;
    let all: serde_json::Value = serde_json::from_slice(&text).ok()?;
    let median = &all["median"];
    let interval = &median["confidence_interval"];
    let ends = [&interval["lower_bound"], &median["point_estimate"], &interval["upper_bound"]];
    let [least, middle, most] = ends.map(serde_json::Value::as_f64);
    Some([least?, middle?, most?])
}
