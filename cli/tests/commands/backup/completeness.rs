//! What `verify`, `restore` and `list` say about missing objects.

use std::fs;
use std::path::Path;

use serde_json::json;

use super::{Site, column, files};

#[test]
fn an_archive_that_lacks_any_segment_is_incomplete() {
    let (site, _nodes) = Site::source(&[1]);
    site.run("backup create copy");
    for _ in 0..3 {
        site.run("backup archive copy");
    }
    let shard = site.scratch.path("copy/log/shard-1");
    let aside = site.scratch.path("aside");
    let mut segments = files(&shard);
    segments.sort();
    let check = |lost: &Path, expected: &str, restore_code: i32, state: &str| {
        fs::rename(lost, &aside).unwrap();
        site.refuse("backup verify copy", 1, expected);
        site.refuse("backup restore copy --to latest --id 1 --data-dir 2", restore_code, expected);
        assert_eq!(site.run("backup list copy")["archives"][0]["state"], state, "{lost:?}");
        fs::rename(&aside, lost).unwrap();
    };
    // Without its oldest segments, an archive is still complete for later backups.
    check(&segments[0], "lacks entries", 4, "complete");
    for lost in [&segments[1], &segments[2], &shard] {
        check(lost, "lacks entries", 4, "incomplete");
    }
    check(&site.scratch.path("copy/archive.json"), "archive.json is missing", 1, "unreadable");

    // The archiver copies a lost end again while the nodes have it.
    fs::remove_file(&segments[2]).unwrap();
    site.run("backup archive copy");
    assert_eq!(site.run("backup verify copy")["has_recorded_end"], true);
    fs::remove_file(site.scratch.path("copy/end.json")).unwrap();
    check(&shard, "lacks entries", 4, "incomplete");
}

#[test]
fn timestamped_backups_are_listed_with_their_state_and_without_a_key() {
    let (site, _nodes) = Site::source(&[1]);
    site.run("backup keygen key");
    let made = ["", "--key-file key", "", ""].map(|flags| {
        let made = site.run(&format!("backup create all/Köln[1] --timestamped {flags}"));
        made["location"].as_str().unwrap().to_owned()
    });
    site.run("backup archive all/log --per-history");
    fs::write(site.scratch.path(&made[0]).join("manifest.json"), "{").unwrap();
    fs::remove_file(site.scratch.path(&made[2]).join("data/shard-1/1-log-000000")).unwrap();
    fs::remove_file(site.scratch.path(&made[3]).join("manifest.json")).unwrap();

    let listing = site.run("backup list all");
    let backups = &listing["backups"];
    assert_eq!(column(backups, "location"), json!(made));
    assert_eq!(
        column(backups, "state"),
        json!(["unreadable", "complete", "incomplete", "incomplete"])
    );
    assert_eq!(column(backups, "encrypted"), json!([null, true, false, false]));
    assert_eq!(column(&listing["archives"], "location"), json!(["all/log/history-0"]));
    let table = site.scratch.command("backup list all").output().unwrap().stdout;
    assert!(String::from_utf8(table).unwrap().contains("1-log-000000 is missing"));
    assert_eq!(site.run("backup list samples")["backups"], json!([]));
    site.refuse("backup list none", 3, "is not a directory");
}

/// Release 88ac380 wrote the files. One trip is in the backup, and one only in the archive.
#[test]
fn a_backup_and_an_archive_without_a_history_id_are_of_history_0() {
    let site = Site::new("new", &[1]);
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/backup-without-history");
    std::os::unix::fs::symlink(stored, site.scratch.path("copy")).unwrap();
    let report = site.run("backup verify copy");
    assert!(report["history"] == 0 && report["has_recorded_end"] == false, "{report}");
    let trips = column(&site.restore(1, "copy --to latest")["shards"], "trips");
    assert_eq!(trips[0].as_u64().unwrap() + trips[1].as_u64().unwrap(), 2);
    site.refuse("backup restore copy --id 4 --data-dir 4", 2, "start this one empty with --join");
}
