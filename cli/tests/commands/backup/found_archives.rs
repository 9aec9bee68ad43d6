//! A restore without `--to` keeps the sales that an archive has, or asks.

use std::fs;

use serde_json::json;

use super::Site;

/// Whether a restore with these arguments has the booking of 1A.
fn restores_the_booking(arguments: &str) -> bool {
    let new = Site::new("new", &[1]);
    new.restore(1, arguments);
    let _node = new.start(1);
    new.is_taken("a", "1A")
}

#[test]
fn a_restore_replays_the_archive_in_the_backups_folder_or_beside_it() {
    let (old, _nodes) = Site::source(&[1]);
    let places = [
        ("inside/copy", "inside/copy"),
        ("beside/copy", "beside/entries"),
        ("scheduled/full --timestamped", "scheduled/archive --per-history"),
    ];
    let backups = places.map(|(backup, archive)| {
        old.run(&format!("backup archive {archive}"));
        old.location(old.run(&format!("backup create {backup}"))["location"].as_str().unwrap())
    });
    old.book("a", "1A");
    for (_, archive) in places {
        old.run(&format!("backup archive {archive}"));
    }
    for backup in &backups {
        assert!(restores_the_booking(backup), "{backup}");
    }
    assert!(!restores_the_booking(&format!("{} --to backup", backups[1])));
}

#[test]
fn a_restore_asks_if_a_known_archive_is_elsewhere_or_several_are_beside_the_backup() {
    let (old, _nodes) = Site::source(&[1]);
    old.run("backup archive far/first");
    old.run("backup create near/copy");
    old.book("a", "1A");
    for archive in ["far/first", "far/second"] {
        old.run(&format!("backup archive {archive}"));
    }
    let restore = "backup restore near/copy --id 1 --data-dir new";
    old.refuse(restore, 4, "--to backup");
    for name in ["first", "second"] {
        let [from, to] = ["far", "near"].map(|dir| old.scratch.path(dir).join(name));
        fs::rename(from, to).unwrap();
    }
    old.refuse(restore, 4, "choose one with --archive");
    assert!(!old.scratch.path("new").exists());
    let [copy, first] = ["near/copy", "near/first"].map(|name| old.location(name));
    assert!(restores_the_booking(&format!("{copy} --archive {first}")));
}

#[test]
fn the_log_is_kept_between_two_runs_of_the_archiver() {
    let (site, _nodes) = Site::source(&[1]);
    site.run("backup create copy");
    site.run("backup archive entries");
    for seat in ["1A", "2A", "3A"] {
        site.book("a", seat);
        site.run("cluster snapshot");
    }
    assert_eq!(site.run("backup archive entries")["gaps"], json!([]));
    let report = site.run("backup verify copy");
    assert!(report["has_archive"] == true && report["gaps"] == json!([]), "{report}");
}
