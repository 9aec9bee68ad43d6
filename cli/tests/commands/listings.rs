//! Lists and searches that are cut, or that cannot be up to date.

use crate::processes::Processes;

#[test]
fn a_list_of_trips_says_whether_it_is_cut() {
    let cluster = Processes::start(1, 1, "");
    for trip in ["a", "b"] {
        cluster.text(&format!("trip open {trip} --layout coach.json"), 0);
    }
    let cut = cluster.text("trip list --limit 1 -o json", 0).replace(' ', "");
    assert!(cut.contains(r#""truncated":true"#), "{cut}");
    assert_eq!(cluster.json("trip list --limit 2")["truncated"], false);
}
