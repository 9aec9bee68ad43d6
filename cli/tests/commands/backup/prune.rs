//! What `backup prune` removes, and that the rest can still be restored.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use serde_json::json;

use super::{Site, column, files};

/// Creates `all/1` to `all/3`. A booking, a season and a run of the archiver follow each.
fn back_up_three_times(site: &Site, archive: &str, flags: &str) {
    for number in 1..=3 {
        site.run(&format!("backup create all/{number} {flags}"));
        site.book("a", &format!("{number}A"));
        site.run(&format!("season set s{number} --trips a"));
        site.run(&format!("backup archive {archive} {flags}"));
    }
}

fn stored(site: &Site, dir: &str) -> BTreeSet<PathBuf> {
    files(site.scratch.path(dir)).into_iter().collect()
}

#[test]
fn the_newest_complete_backup_and_the_log_that_it_needs_stay() {
    let (old, _nodes) = Site::source(&[1]);
    back_up_three_times(&old, "all/entries", "");
    fs::remove_file(old.scratch.path("all/3/manifest.json")).unwrap();
    let before = stored(&old, "all");
    old.refuse("backup prune all", 2, "--keep");
    old.refuse("backup prune all --keep 0", 2, "--keep");
    for policy in ["--keep 2", "--keep 1 --keep-within 1d"] {
        assert_eq!(old.run(&format!("backup prune all {policy}"))["removed"], json!([]));
    }

    let prune = "backup prune all --keep-within 0s";
    let plan = old.run(&format!("{prune} --dry-run"));
    assert_eq!(column(&plan["removed"], "location"), json!(["all/1", "all/entries"]));
    assert_eq!(column(&plan["kept"], "location"), json!(["all/2", "all/3"]));
    assert_eq!(stored(&old, "all"), before);
    assert_eq!(old.run(prune)["removed"], plan["removed"]);
    let objects = [0, 1].map(|at| plan["removed"][at]["objects"].as_u64().unwrap() as usize);
    assert_eq!(stored(&old, "all").len(), before.len() - objects[0] - objects[1]);
    assert!(!old.scratch.path("all/1").exists());
    assert_eq!(old.run(prune)["removed"], json!([]));

    old.book("a", "4A");
    assert_eq!(old.run("backup archive all/entries")["gaps"], json!([]));
    old.run("backup verify all/2 --archive all/entries");
    let new = Site::new("new", &[7]);
    let all = old.location("all");
    new.restore(7, &format!("{all}/2 --archive {all}/entries --to latest"));
    let _node = new.start(7);
    assert_eq!(new.digests(), old.digests());
    assert_eq!(new.seasons(), json!(["s1", "s2", "s3"]));
}

#[test]
fn a_separate_archive_is_pruned_unless_another_backup_may_need_it() {
    let (site, _nodes) = Site::source(&[1]);
    site.run("backup keygen key");
    back_up_three_times(&site, "entries", "--key-file key");
    let prune = "backup prune all --keep 1 --archive entries --key-file key";
    let before = stored(&site, "entries");
    site.refuse("backup prune all --keep 1 --archive entries", 4, "pass its key with --key-file");
    site.refuse("backup prune all --keep 1 --archive samples", 3, "no log archive");

    let [inside, outside] = ["all/1", "elsewhere"].map(|name| site.scratch.path(name));
    fs::rename(&inside, &outside).unwrap();
    site.refuse("backup prune all --keep 1 --archive .", 2, "may need that archive's log");
    fs::rename(&outside, &inside).unwrap();
    fs::write(inside.join("manifest.json"), "{").unwrap();
    fs::write(site.scratch.path("all/2/notes.txt"), "").unwrap();
    let report = site.run(prune);
    assert!(report["warnings"].to_string().contains("an unknown backup may need it"), "{report}");
    assert_eq!(stored(&site, "entries"), before);
    assert_eq!(files(site.scratch.path("all/2")), [site.scratch.path("all/2/notes.txt")]);

    // A backup after the archive's end needs none of it, but the archiver must be able to resume.
    fs::remove_dir_all(inside).unwrap();
    site.run("backup create all/4 --key-file key");
    assert_eq!(column(&site.run(prune)["removed"], "location"), json!(["all/3", "entries"]));
    assert_eq!(stored(&site, "entries/log/shard-0").len(), 1);
    assert_eq!(site.run("backup archive entries --key-file key")["gaps"], json!([]));
    site.run("backup verify all/4 --archive entries --key-file key");
}

#[test]
fn nothing_is_removed_while_a_backup_that_would_stay_is_damaged() {
    let (site, _nodes) = Site::source(&[1]);
    back_up_three_times(&site, "all/entries", "");
    let object = stored(&site, "all/3/data/shard-0").pop_last().unwrap();
    let mut content = fs::read(&object).unwrap();
    content[0] ^= 1;
    fs::write(&object, content).unwrap();
    let before = stored(&site, "all");
    for flags in ["--dry-run", ""] {
        site.refuse(&format!("backup prune all --keep 1 {flags}"), 1, "in all/3 is damaged");
    }
    assert_eq!(stored(&site, "all"), before);

    fs::remove_dir_all(site.scratch.path("all/3")).unwrap();
    let report = site.run("backup prune all --keep 1");
    assert_eq!(column(&report["kept"], "location"), json!(["all/2"]));
}

#[test]
fn a_truncated_backup_displaces_no_other_and_nothing_outside_the_prefix_is_removed() {
    let (site, _nodes) = Site::source(&[1]);
    back_up_three_times(&site, "entries", "");
    for (inside, outside) in [("all/1", "yearly"), ("all/entries", "entries")] {
        let [inside, outside] = [inside, outside].map(|name| site.scratch.path(name));
        if inside.exists() {
            fs::rename(&inside, &outside).unwrap();
        }
        std::os::unix::fs::symlink(outside, inside).unwrap();
    }
    let object = stored(&site, "all/3/data/shard-0").pop_first().unwrap();
    let content = fs::read(&object).unwrap();
    fs::write(&object, &content[..content.len() - 1]).unwrap();
    let before = ["yearly", "entries"].map(|dir| stored(&site, dir));

    let report = site.run("backup prune all --keep 1");
    assert_eq!(report["removed"], json!([]));
    assert_eq!(column(&report["kept"], "state"), json!(["complete", "complete", "incomplete"]));
    assert_eq!(report["kept"][2]["problem"], "an object of shard 0 is truncated");
    assert_eq!(report["warnings"].to_string().matches("outside the prefix").count(), 2, "{report}");

    fs::write(&object, content).unwrap();
    let report = site.run("backup prune all --keep 1");
    assert_eq!(column(&report["removed"], "location"), json!(["all/2"]));
    assert_eq!(["yearly", "entries"].map(|dir| stored(&site, dir)), before);
}

#[test]
fn clusters_with_the_same_id_are_pruned_apart_and_kept_without_an_identity() {
    let (live, _live) = Site::source(&[1]);
    let (staging, _staging) = Site::source(&[1]);
    let all = live.location("all");
    live.run("backup create all/live");
    live.book("a", "1A");
    live.run("backup archive all/live");
    for number in 1..=3 {
        (1..4).for_each(|row| {
            drop(staging.book("a", &format!("{row}{}", ["A", "B", "C"][number - 1])))
        });
        staging.run(&format!("backup create {all}/staging/{number}"));
    }
    staging.refuse(&format!("backup archive {all}/live"), 4, "the cluster with the identity");
    let identities = column(&live.run("backup list all")["backups"], "cluster_uid");
    assert!(identities[0] != identities[1] && identities[1] == identities[3], "{identities}");
    let prune = |flags| live.run(&format!("backup prune all --keep 2 {flags}"));
    let removed = |flags| {
        let removed = prune(flags)["removed"].as_array().unwrap().clone();
        column(&removed.into_iter().filter(|it| it["kind"] == "backup").collect(), "location")
    };
    assert_eq!(removed("--dry-run"), json!(["all/staging/1"]));

    // As releases before 0.4.0 wrote them.
    let is_identity = |path: &PathBuf| path.to_string_lossy().ends_with("-cluster.json");
    stored(&live, "all")
        .into_iter()
        .filter(is_identity)
        .for_each(|it| fs::remove_file(it).unwrap());
    staging.refuse(&format!("backup archive {all}/live"), 4, "another cluster");
    assert!(!stored(&live, "all").iter().any(is_identity));
    let report = prune("");
    assert_eq!(report["removed"], json!([]));
    assert_eq!(
        report["warnings"].to_string().matches("--trust-cluster-ids").count(),
        3,
        "{report}"
    );
    assert_eq!(removed("--dry-run --trust-cluster-ids"), json!(["all/live", "all/staging/1"]));
    live.run("backup verify all/live");
}

#[test]
fn the_backups_of_a_clone_displace_none_of_the_original() {
    let (live, nodes) = Site::source(&[1]);
    live.run("backup create all/live");
    drop(nodes);
    let staging = Site::new("old", &[1]);
    let volume = live.scratch.path("1");
    for file in files(&volume) {
        let copy = staging.scratch.path("1").join(file.strip_prefix(&volume).unwrap());
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(file, copy).unwrap();
    }
    let _clone = staging.start_all();
    for number in 1..=3 {
        staging.book("a", &format!("{number}A"));
        staging.run(&format!("backup create {}/staging/{number}", live.location("all")));
    }
    let identities = column(&live.run("backup list all")["backups"], "cluster_uid");
    assert!(identities[0].is_string() && identities[0] == identities[3], "{identities}");

    let report = live.run("backup prune all --keep 2");
    assert_eq!(column(&report["removed"], "location"), json!(["all/staging/1"]));
    assert!(!live.scratch.path("all/staging/1").exists());
    let warning = "the backups all/live and all/staging/3 have one cluster identity";
    assert!(report["warnings"].to_string().contains(warning), "{report}");
    live.run("backup verify all/live");
    let trusting = live.run("backup prune all --keep 2 --trust-cluster-ids --dry-run");
    assert_eq!(column(&trusting["removed"], "location"), json!(["all/live"]));
}
