//! `seatgrid top` reports what the cluster is doing.

use testkit::blocking::retry;

use crate::scratch::Scratch;

#[test]
fn top_finds_the_hot_trip_and_prints_one_sample_without_a_terminal() {
    let scratch = Scratch::new();
    let _node = scratch.start_node(1, 1);
    for trip in ["busy", "quiet"] {
        scratch.json(&format!("trip open {trip} --layout samples/layouts/minibus.txt"), 0);
    }
    scratch.json("hold busy 1A", 0);

    let sample = retry("a sample with refusals", || {
        let sample = std::thread::scope(|scope| {
            let top = scope.spawn(|| scratch.json("top --interval 500ms", 0));
            while !top.is_finished() {
                let refused = scratch.command("hold busy 1A --timeout 30s").output().unwrap();
                assert_eq!(refused.status.code(), Some(4), "{refused:?}");
            }
            top.join().unwrap()
        });
        // Hot trips are those of the last complete period, which can still be that of the openings.
        let hot = sample["hot_trips"].as_array().unwrap();
        let is_recent = !hot.is_empty() && hot.iter().all(|trip| trip["trip"] != "quiet");
        if sample["refused_per_s"].as_f64() > Some(0.0) && is_recent {
            return Ok(sample);
        }
        Err(sample)
    });
    assert_eq!(sample["hot_trips"].as_array().unwrap().len(), 1, "{sample}");
    assert_eq!(sample["hot_trips"][0]["trip"], "busy");
    assert_eq!((&sample["succeeded_per_s"], &sample["failed_per_s"]), (&0.0.into(), &0.0.into()));
    let shard = &sample["shards"][0];
    assert_eq!([&shard["leader"], &shard["trips"], &shard["live_holds"]], [1, 2, 1]);

    let text = scratch.command("top --interval 10ms --timeout 30s").output().unwrap();
    let text = String::from_utf8(text.stdout).unwrap();
    assert!(text.starts_with("test: 0 ok/s") && text.contains("COMMIT P99"), "{text}");
}
