//! How station names are compared.

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

/// Stops with the same key are one station. It ignores case, spacing and punctuation, but not
/// accents: Münster and Munster are different towns.
pub(super) fn key(name: &str) -> String {
    let lower = String::from_iter(name.nfkc()).to_lowercase();
    let separates = |c: char| c.is_whitespace() || c.is_ascii_punctuation() || "–—’".contains(c);
    Vec::from_iter(lower.split(separates).filter(|word| !word.is_empty())).join(" ")
}

/// The key without accents, as it is typed on any keyboard.
pub(super) fn fold(name: &str) -> String {
    let mut folded = String::new();
    for letter in key(name).nfkd().filter(|c| !is_combining_mark(*c)) {
        match ascii_spelling(letter) {
            Some(ascii) => folded.push_str(ascii),
            None => folded.push(letter),
        }
    }
    folded
}

/// For lower-case Latin letters and punctuation that have no Unicode decomposition.
fn ascii_spelling(letter: char) -> Option<&'static str> {
    Some(match letter {
        'ə' | 'ǝ' => "a",
        'æ' => "ae",
        'ɓ' => "b",
        'ð' | 'đ' | 'ɖ' | 'ɗ' => "d",
        'ɛ' => "e",
        'ƒ' => "f",
        'ǥ' => "g",
        'ħ' => "h",
        'ı' | 'ɨ' => "i",
        'ƙ' => "k",
        'ł' => "l",
        'ŋ' | 'ɲ' => "n",
        'ø' | 'ɔ' => "o",
        'œ' => "oe",
        'ĸ' => "q",
        'ß' => "ss",
        'ŧ' => "t",
        'þ' => "th",
        'ʉ' => "u",
        'ʋ' => "v",
        'ƴ' => "y",
        'ƶ' => "z",
        '‐' | '‒' => " ",
        '«' | '»' | '“' | '”' | '„' | '‘' => "",
        _ => return None,
    })
}
