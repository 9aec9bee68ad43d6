//! What clients see of a restored cluster.

use std::fs;

use testkit::blocking::until;
use tokio::runtime::Runtime;

use super::Site;

fn is_drill(site: &Site) -> bool {
    let topology = async { site.client().await.newest_topology().await.unwrap() };
    Runtime::new().unwrap().block_on(topology).drill
}

#[test]
fn the_feed_ends_before_any_new_change() {
    let (old, _nodes) = Site::source(&[1]);
    old.book("a", "1A");
    old.run("backup create copy");
    let new = Site::new("new", &[7]);
    new.restore(7, &old.location("copy"));
    let _node = new.start(7);
    for flags in ["", "--group g"] {
        let feed = new.feed(flags);
        assert_eq!(["opened", "confirmed"].map(|it| feed.matches(it).count()), [4, 1], "{feed}");
    }
    assert!(!new.feed("--group g").contains("opened"));
}

#[test]
fn a_drill_stays_marked_until_it_is_restored_without_the_flag() {
    let (old, old_nodes) = Site::source(&[1]);
    old.book("a", "1A");
    old.run("backup create copy");
    assert!(!is_drill(&old));
    drop(old_nodes);

    // All nodes need the flag.
    let drill = Site::new("old", &[1, 2]);
    let copy = old.location("copy");
    drill.restore(1, &format!("{copy} --drill"));
    drill.restore(2, &copy);
    let nodes = drill.start_all();
    until("the refusal", || drill.scratch.log().contains("restored from another backup"));
    drop(nodes);
    // As the manual says, all are emptied: the two may have formed their metadata group already.
    for id in [1, 2] {
        fs::remove_dir_all(drill.scratch.path(&id.to_string())).unwrap();
        drill.restore(id, &format!("{copy} --drill"));
    }
    let _nodes = drill.start_all();
    drill.reopen();
    drill.book("a", "2A");
    assert!(drill.is_taken("a", "1A") && is_drill(&drill));

    drill.run("backup create copy");
    let live = Site::new("old", &[1]);
    live.restore(1, &drill.location("copy"));
    let _node = live.start(1);
    assert!(live.is_taken("a", "2A") && !is_drill(&live));
}
