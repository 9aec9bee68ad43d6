//! Repairs that no single intact replica can supply, bad blocks, and repairs without disk space.

use std::fs;
use std::ops::Range;

use client_sdk::pb::feed_client::FeedClient;
use client_sdk::pb::{self, feed_cursor::At};
use testkit::blocking::{retry, until};
use tonic::transport::Endpoint;

use super::repair::{Idle, Place, change_byte, places};
use super::{Hosts, contents};

/// The start of the Bloom filter in the header of a feed page.
const FILTER: [u8; 3] = [0x22, 0x80, 0x08];

/// A place in each feed page of shard 0 that a node has written, oldest first.
fn pages(hosts: &Hosts, id: u16) -> Vec<Place> {
    let mut found = Vec::new();
    for (path, bytes) in contents(&hosts.data_dir(id).join("snapshots/long/0")) {
        let filters = bytes.windows(FILTER.len()).enumerate().filter(|(_, it)| *it == FILTER);
        found.extend(filters.map(|(at, _)| (path.clone(), at as u64 + 500)));
    }
    found
}

/// One read of the feed of shard 0 from one node.
fn read_feed(hosts: &Hosts, id: u16, offset: u64) -> Result<pb::ReadFeedResponse, tonic::Status> {
    hosts.runtime.block_on(async {
        let endpoint = Endpoint::from_shared(format!("http://{}", hosts.endpoint(id))).unwrap();
        let mut client = FeedClient::new(endpoint.connect_lazy());
        let from = Some(pb::FeedCursor { at: Some(At::Offset(offset)) });
        let request = pb::ReadFeedRequest { from, max_changes: 1_000, ..Default::default() };
        Ok(client.read_feed(request).await?.into_inner())
    })
}

/// Waits until a node serves the changes from `offset` to `end` in one read.
fn changes(hosts: &Hosts, id: u16, Range { start, end }: Range<u64>) -> Vec<pb::FeedChange> {
    retry("the node serves the changes", || match read_feed(hosts, id, start) {
        Ok(batch) if batch.next_offset == end => Ok(batch.changes),
        other => Err(format!("{other:?}")),
    })
}

/// The end of the feed, once every node has reached it.
fn feed_end(hosts: &Hosts) -> u64 {
    let shards = hosts.runtime.block_on(hosts.client().describe_feed()).unwrap();
    let end = shards[0].end_offset;
    for id in hosts.nodes.keys() {
        let has_reached = || read_feed(hosts, *id, end).is_ok_and(|it| it.end_offset == end);
        until("the node has all changes", has_reached);
    }
    end
}

/// Ends the open page of these nodes after one more booking. Returns the offset of the next page.
fn book_and_snapshot(idle: &mut Idle, ids: &[u16]) -> u64 {
    idle.book(&idle.trip(0));
    let end = feed_end(&idle.hosts);
    for id in ids {
        let client = idle.hosts.client();
        idle.hosts.runtime.block_on(client.snapshot_now(&idle.hosts.endpoint(*id))).unwrap();
    }
    end
}

/// Waits until a node reports that the changes `lost` are lost.
fn assert_gap(hosts: &Hosts, id: u16, lost: &Range<u64>) {
    let gap = format!("damaged on every replica; its feed continues at offset {}", lost.end);
    let is_gap = |status: tonic::Status| status.message().ends_with(&gap);
    until("the node reports the gap", || read_feed(hosts, id, lost.start).is_err_and(is_gap));
}

fn assert_nothing_else_is_lost(idle: &Idle) {
    idle.hosts.wait_until_healthy("");
    idle.hosts.wait_for_replicas();
    assert_eq!(idle.hosts.missing(&idle.bookings), []);
}

#[test]
fn damaged_pages_of_the_feed_are_combined_or_reported_and_block_no_rebuild_or_backup() {
    let mut idle = Idle::start(3, "");
    // The pages of node 1 are a..c and c..e. Those of node 2 are a..b, b..d and d..e.
    let [b, c, _, e] = [&[2][..], &[1], &[2], &[1, 2]].map(|ids| book_and_snapshot(&mut idle, ids));
    let end = book_and_snapshot(&mut idle, &[1, 2]);
    let expected = changes(&idle.hosts, 3, 0..end);
    assert!(b < c && c < e && expected.len() as u64 == end);

    // Both lose b..c, and each has what the other lacks besides.
    change_byte(&pages(&idle.hosts, 1)[3], 1);
    change_byte(&pages(&idle.hosts, 2)[4], 1);
    // Different old pages.
    change_byte(&pages(&idle.hosts, 1)[0], 1);
    change_byte(&pages(&idle.hosts, 2)[1], 1);
    idle.hosts.nodes.remove(&3);
    fs::remove_dir_all(idle.hosts.data_dir(3)).unwrap();
    idle.hosts.text("backup create copy", 0);
    idle.hosts.text("backup verify copy", 0);
    // Node 3 may still have b..c, so they are not reported as lost.
    let waiting = read_feed(&idle.hosts, 1, b).unwrap_err();
    assert_eq!(waiting.code(), tonic::Code::Unavailable, "{waiting}");

    idle.hosts.start(3);
    for id in 1..=3 {
        assert_gap(&idle.hosts, id, &(b..c));
        assert_eq!(changes(&idle.hosts, id, 0..b), expected[..b as usize], "node {id}");
        assert_eq!(changes(&idle.hosts, id, c..end), expected[c as usize..], "node {id}");
    }
    assert_nothing_else_is_lost(&idle);
}

#[test]
fn a_replica_with_bad_blocks_takes_its_trips_and_its_feed_from_peers_that_are_damaged_too() {
    let mut idle = Idle::start(3, "");
    idle.hosts.elect(2, "");
    let long = idle.hosts.data_dir(1).join("snapshots/long");
    let [changing, unchanged] = [0, 1].map(|trip| places(&long, &idle.bookings[trip]).remove(0));
    // No replica can read trip 2, so no snapshot is intact.
    let lost = Vec::from_iter((1..=3).map(|id| idle.damage(id, 2, 2)));

    // Trip 1 has not changed, so it is fetched alone.
    let mut bad = vec![unchanged, pages(&idle.hosts, 1).remove(0)];
    idle.hosts.preload.set_bad_blocks(&bad);
    idle.hosts.text("cluster scrub --wait 1s", 1);
    let has_logged = |idle: &Idle, message: &str| idle.hosts.log(1).contains(message);
    until("the page is back", || has_logged(&idle, "rebuilt a page of the feed"));
    assert!(has_logged(&idle, "replaced damaged records with those of the peers"));
    assert!(!has_logged(&idle, "rebuilt a shard"));

    // Trip 0 changes while node 1 is down. The node starts without it and without a page.
    idle.hosts.nodes.remove(&1);
    bad.extend([changing, pages(&idle.hosts, 1).remove(1)]);
    idle.hosts.preload.set_bad_blocks(&bad);
    let end = book_and_snapshot(&mut idle, &[2, 3]);
    idle.hosts.start(1);
    until("the shard is back", || has_logged(&idle, "rebuilt a shard from a peer's snapshot"));
    assert_eq!(changes(&idle.hosts, 1, 0..end), changes(&idle.hosts, 2, 0..end));
    assert!(!idle.hosts.data_dir(1).join("retained-1").exists(), "it has kept its vote");

    lost[2].iter().for_each(|place| change_byte(place, 1));
    (1..=3).for_each(|id| idle.wait_for_repair(id));
    assert_nothing_else_is_lost(&idle);
}

#[test]
fn a_single_node_repairs_bad_blocks_and_waits_for_the_space_that_a_repair_needs() {
    let mut idle = Idle::start(1, "");
    let dir = idle.hosts.data_dir(1);
    let lost = feed_end(&idle.hosts)..book_and_snapshot(&mut idle, &[1]);
    let end = book_and_snapshot(&mut idle, &[1]);
    let mut segments = contents(&dir.join("wal")).into_keys();
    let segment = segments.find(|path| path.to_string_lossy().contains("seg-")).unwrap();
    let bad = [
        pages(&idle.hosts, 1).remove(3),
        (segment, 520),
        (dir.join("snapshots/db"), 30),
        (dir.join("CLUSTER_MAP"), 5),
    ];
    idle.hosts.preload.set_bad_blocks(&bad);
    let report = idle.hosts.json("cluster scrub --wait 100s", 0);
    assert_eq!(report["nodes"][0]["repaired"], bad.len(), "{report}");
    assert_gap(&idle.hosts, 1, &lost);
    assert_eq!(changes(&idle.hosts, 1, lost.end..end).len() as u64, end - lost.end);

    // With a reserve of a petabyte, the copy of the older snapshot does not fit.
    book_and_snapshot(&mut idle, &[1]);
    let settings = idle.hosts.path("cluster.toml");
    let original = fs::read_to_string(&settings).unwrap();
    fs::write(&settings, format!("{original}[disk]\nreserve_mib = 1_000_000_000\n")).unwrap();
    idle.hosts.start(1);
    let is_idle = || idle.status(1).replicas.iter().all(|it| it.active_trips == 0);
    until("the node has started", is_idle);
    let before = contents(&dir.join("snapshots/long"));
    idle.damage(1, 0, 1);
    idle.hosts.text("cluster scrub --wait 1s", 1);
    until("health names the lack", || idle.hosts.health("").contains("MiB more free disk space"));
    assert!(contents(&dir.join("snapshots/long")).keys().eq(before.keys()), "nothing is written");
    assert!(idle.hosts.nodes.get_mut(&1).unwrap().is_running());

    fs::write(&settings, original).unwrap();
    idle.hosts.start(1);
    assert_nothing_else_is_lost(&idle);
}
