//! Shaping and line breaks of the text on a ticket.

use services::testing::{shape, split};

/// The text from left to right, as it is drawn.
fn visual(text: &str) -> String {
    shape(text).unwrap().into_iter().flat_map(|run| run.clusters).collect()
}

#[test]
fn right_to_left_text_is_reordered_around_numbers_and_latin() {
    assert_eq!(visual("Gate אבג 12"), "Gate 12 גבא");
    assert_eq!(visual("אב 12 CD גד"), "דג CD 12 בא");
}

#[test]
fn arabic_letters_take_their_joined_forms() {
    let ids = |text| shape(text).unwrap().remove(0).glyph_ids;
    let joined = ids("ببب");
    let alone = ids("ب")[0];
    assert!(joined.len() == 3 && !joined.contains(&alone));
    assert!(joined[0] != joined[1] && joined[1] != joined[2]);
}

#[test]
fn only_visible_characters_are_reported_missing() {
    let missing = |text| shape(text).unwrap().iter().find_map(|run| run.missing.first().copied());
    assert_eq!(missing("Nguyễn Ζωή Юлия\u{200d}\u{2067}x\u{2069}\u{fe0f}"), None);
    assert_eq!(missing("Li 李"), Some('李'));
}

#[test]
fn lines_break_at_spaces_and_never_before_a_mark() {
    assert_eq!(
        split("Frankfurt Flughafen Fernbahnhof", 3),
        ["Frankfurt", "Flughafen", "Fernbahnhof"]
    );
    assert_eq!(split("東京都千代田区丸", 2), ["東京都千", "代田区丸"]);
    assert_eq!(split("किकिकि", 2), ["कि", "किकि"]);
    assert_eq!(split("", 2), ["", ""]);
}
