//! Imported trips get their fare classes, and lose none without consent.

use client_sdk::pb;
use serde_json::json;

use super::import::{Cluster, FIRST};
use super::network::network;

const OTHER: &str = "u@2090-06-01";
const THROUGH: &str = "t R A@8:00 B@9:00 C@10:00 D@11:00";
const SPLIT: &str = "t R A@8:00 B@9:00 C@10:00; u R C@10:00 D@11:00";
pub(crate) const SAVER: &str = r#"[{"name": "saver", "limit": 5}, {"name": "flex"}]"#;

impl Cluster {
    /// Writes a template and returns the option that names it.
    pub(crate) fn template(&self, classes: &str) -> &'static str {
        std::fs::write(self.cli.path("classes.json"), classes).unwrap();
        "--classes classes.json"
    }

    fn limits(&self, trip: &str) -> Vec<Option<u32>> {
        self.trip(trip).classes.iter().map(|class| class.limit).collect()
    }
}

#[test]
fn only_new_trips_get_the_template_and_a_plan_covers_it() {
    let cluster = Cluster::start();
    let option = cluster.template(SAVER);
    cluster.sync_twice(THROUGH, option, 0);
    assert_eq!(cluster.import(&network(THROUGH), "--days 1 --feed-id rail", 0)["unchanged"], 1);
    let more = network(&format!("{THROUGH}; u R A@16:00 B@17:00"));
    let preview = cluster.sync(&more, &format!("{option} --dry-run"), 0);
    cluster.template(&SAVER.replace('5', "7"));
    cluster.sync(&more, &format!("{option} --plan {}", preview["plan_id"].as_str().unwrap()), 4);
    cluster.sync(&more, option, 0);
    assert_eq!([FIRST, OTHER].map(|it| cluster.limits(it)), [[Some(5), None], [Some(7), None]]);
    assert!(cluster.takes_holds(OTHER));
}

#[test]
fn a_trip_of_an_interrupted_import_is_not_on_sale_until_it_has_its_classes() {
    let cluster = Cluster::start();
    // The state after the first of the three commands.
    cluster.sync(&network(THROUGH), "--opens-at 9000-01-01T00:00:01Z", 0);
    let option = cluster.template(SAVER);
    assert!(cluster.sync(&network(THROUGH), "--force", 4).to_string().contains("--classes"));
    assert_eq!(cluster.sync(&network(THROUGH), &format!("{option} --dry-run"), 0)["changed"], 1);
    assert!(!cluster.takes_holds(FIRST) && cluster.limits(FIRST).is_empty());
    cluster.import(&network(THROUGH), &format!("--days 1 --feed-id rail {option}"), 0);
    assert_eq!(cluster.limits(FIRST), [Some(5), None]);
    assert!(cluster.takes_holds(FIRST));
}

#[test]
fn a_bad_template_leaves_no_trip() {
    let cluster = Cluster::start();
    for (classes, cause) in [
        (r#"[{"name": "saver", "zone": "Roof"}]"#, "no zone"),
        (r#"[{"name": "saver", "limit": 1, "legs": "0..1"}]"#, "names legs"),
        (r#"[{"name": "a name that is longer than a node accepts"}]"#, "32 bytes"),
        (r#"[{"name": "saver"}, {"name": "saver"}]"#, "twice"),
    ] {
        let text = cluster.text(&network(THROUGH), cluster.template(classes), 2);
        assert!(text.contains(cause), "{text}");
        assert_eq!(cluster.routes(), "");
    }
    cluster.import(&network(THROUGH), cluster.template(SAVER), 0);
    assert!(cluster.takes_holds(FIRST));
}

#[test]
fn a_split_or_merge_that_bypasses_a_class_limit_needs_consent() {
    let cluster = Cluster::start();
    let option = cluster.template(r#"[{"name": "saver", "limit": 5}]"#);
    cluster.sync(&network(THROUGH), option, 0);
    let loss = json!([format!("settings of class saver: not passed on to {OTHER}")]);
    assert_eq!(cluster.sync_twice(SPLIT, "", 4)["trips"][0]["allocations"], loss);
    assert_eq!(cluster.routes(), "t=A,B,C,D");
    cluster.sync_twice(SPLIT, option, 0);
    cluster.cli.json(&format!("class set {OTHER} saver --closes-at 2020-01-01T00:00:00Z"), 0);
    cluster.sync_twice(THROUGH, option, 4);
    assert_eq!(cluster.routes(), "t=A,B,C u=C,D");
    cluster.sync_twice(THROUGH, "--force", 0);
    assert_eq!(cluster.routes(), "t=A,B,C,D");
}

#[test]
fn the_limit_of_the_last_leg_follows_another_terminus_and_is_listed() {
    let cluster = Cluster::start();
    cluster.sync(&network(THROUGH), cluster.template(SAVER), 0);
    cluster.cli.json(&format!("class set {FIRST} saver --limit 0 --legs 2..3"), 0);
    let result = cluster.sync_twice("t R A@8:00 C@10:00 Z@11:00", "", 0).to_string();
    assert!(result.contains("class saver on single legs: 0 from C"), "{result}");
    assert_eq!(cluster.trip(FIRST).classes[0].leg_limits, [pb::LegLimit { leg: 1, limit: 0 }]);
}

#[test]
fn a_withdrawn_trip_is_not_reopened_without_its_classes() {
    let cluster = Cluster::start();
    let option = cluster.template(SAVER);
    let evening = "u R A@20:00 D@23:00";
    let both = network(&format!("{THROUGH}; {evening}"));
    cluster.sync(&both, option, 0);
    cluster.sync(&network(evening), "", 0);
    assert!(cluster.sync(&both, "", 4).to_string().contains("class saver"));
    assert!(cluster.trip(FIRST).cancelled);
    cluster.sync(&both, option, 0);
    assert_eq!(cluster.limits(FIRST), [Some(5), None]);
}

#[test]
fn a_class_file_may_have_comments_and_trailing_commas() {
    let cluster = Cluster::start();
    let text =
        "\u{feff}// Summer\n[\n/* cheap,\nfew */ {\"name\": \"a//b\", \"limit\": 5,}, # last\n]";
    cluster.sync(&network(THROUGH), cluster.template(text), 0);
    assert_eq!(cluster.limits(FIRST), [Some(5)]);
    cluster.template(&text.replace('5', "7"));
    cluster.cli.json(&format!("class apply {FIRST} classes.json"), 0);
    let class = cluster.trip(FIRST).classes.remove(0);
    assert_eq!((class.name.as_str(), class.limit), ("a//b", Some(7)));
    let option = cluster.template(&text.replace("limit", "limits"));
    let error = cluster.text(&network(THROUGH), option, 2);
    assert!(error.contains("unknown field `limits`") && error.contains("line 4"), "{error}");
}

#[test]
fn a_class_file_may_write_numbers_as_decimals_or_text() {
    let cluster = Cluster::start();
    let option = cluster.template(r#"[{"name": 2, "limit": 5.0, "rank": "1"}]"#);
    cluster.sync(&network(THROUGH), option, 0);
    assert_eq!(cluster.limits(FIRST), [Some(5)]);
    let apply = format!("class apply {FIRST} classes.json");
    for (limit, expected) in [("6.0", 6), (r#""7""#, 7), (r#"" 8.0 ""#, 8), ("null", 8)] {
        cluster.template(&format!(r#"[{{"name": "2", "limit": {limit}, "rank": 2.0}}]"#));
        cluster.cli.json(&apply, 0);
        assert_eq!(cluster.limits(FIRST), [Some(expected)], "{limit}");
    }
    for limit in ["6.5", "-1", "4294967296", "1e+300", r#""6.000""#, r#""six""#, "true"] {
        let option = cluster.template(&format!("[\n{{\"name\": 2, \"limit\": {limit}}}]"));
        let error = cluster.text(&network(THROUGH), option, 2);
        assert!(error.contains("expected a whole number") && error.contains("line 2"), "{error}");
    }
}
