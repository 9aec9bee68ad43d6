//! Seasons and credentials that change after a backup are restored from the archive.

use std::fs;

use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use testkit::blocking::until;

use super::Site;
use crate::health_findings::{signed, start_secure_node};

/// A time after all earlier changes and before all later ones, also if log time differs slightly.
fn checkpoint() -> Timestamp {
    let margin = SignedDuration::from_millis(100);
    let time = Timestamp::now() + margin;
    until("the clock has advanced", || Timestamp::now() > time + margin);
    time
}

#[test]
fn seasons_are_restored_as_they_were_at_that_time() {
    let (old, nodes) = Site::source(&[1]);
    old.run("season set old --trips a");
    old.run("backup create copy");
    let changes = ["set new --trips a", "delete old", "set newest --trips a"];
    let times = changes.map(|change| {
        let before = checkpoint();
        old.run(&format!("season {change}"));
        before.to_string()
    });
    // One copy of the metadata has all the changes.
    old.run("backup archive copy");
    drop(nodes);

    let copy = old.location("copy");
    let check = |to: &str, expected: &[&str]| {
        let new = Site::new("new", &[7]);
        let text = new.warnings(&format!("backup restore {copy} --to {to} --id 7 --data-dir 7"));
        let _node = new.start(7);
        assert_eq!(new.seasons(), json!(expected), "at {to}");
        text
    };
    for (to, expected) in times.iter().zip([&["old"][..], &["new", "old"], &["new"]]) {
        assert!(check(to, expected).contains("the metadata has changed since"));
    }
    assert_eq!(check("latest", &["new", "newest"]), "");
    fs::remove_dir_all(old.scratch.path("copy/log/metadata")).unwrap();
    assert!(check("latest", &["old"]).contains("the archive has no metadata"));
}

#[test]
fn credentials_that_were_revoked_after_the_backup_stay_revoked() {
    let site = Site::new("test", &[1]);
    let node = start_secure_node(&site.scratch, "");
    let admin = |line: &str| site.run(&format!("{line} {}", signed("certs/admin")));
    let create_token = |name: &str| {
        let token = admin(&format!("token create {name} --role read-only"));
        fs::write(site.scratch.path(name), token["token"].as_str().unwrap()).unwrap();
        token["id"].as_str().unwrap().to_owned()
    };
    let list_with = |name| format!("trip list --tls-ca certs/ca.crt --auth-token-file {name}");
    let leaked = create_token("leaked");
    site.run(&list_with("leaked"));
    admin("backup create copy");
    admin("backup archive copy");
    admin(&format!("token revoke {leaked}"));
    admin("certs revoke certs/monitor.crt");
    create_token("replacement");
    admin("backup archive copy");
    drop(node);

    site.restore(1, "copy --to latest");
    let _node = site.start(1);
    admin("member list");
    site.run(&list_with("replacement"));
    site.refuse(&list_with("leaked"), 2, "token");
    site.refuse(&format!("trip list {}", signed("certs/monitor")), 2, "has been revoked");
}
