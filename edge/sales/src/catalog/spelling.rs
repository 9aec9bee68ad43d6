//! The form in which searches compare text.

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

/// In lower case and without accents, as it is typed on any keyboard.
pub fn fold(text: &str) -> String {
    let mut folded = String::new();
    for letter in text.nfkd().flat_map(char::to_lowercase).filter(|c| !is_combining_mark(*c)) {
        match plain_spelling(letter) {
            Some(plain) => folded.push_str(plain),
            None => folded.push(letter),
        }
    }
    folded
}

/// Like [`fold`], but with umlauts written out: "Müller" becomes "mueller".
pub fn expand(text: &str) -> String {
    let mut expanded = String::new();
    for letter in text.nfkc().flat_map(char::to_lowercase) {
        match letter {
            'ä' => expanded.push_str("ae"),
            'ö' | 'ø' => expanded.push_str("oe"),
            'ü' => expanded.push_str("ue"),
            'å' => expanded.push_str("aa"),
            _ => expanded.push(letter),
        }
    }
    fold(&expanded)
}

/// Makes "mueller" and "muller" equal. [`crate::search_text_matches`] does the same in SQL.
pub fn contract(folded: &str) -> String {
    folded.replace("ae", "a").replace("oe", "o").replace("ue", "u").replace("aa", "a")
}

/// The SQL condition that `search_text` matches a parameter from `like_pattern`, however either
/// writes its umlauts. The stored text has lost their dots, so both sides are contracted. Fewer
/// than four contracted letters match only a whole word, so that "Joe" does not find "John".
#[macro_export]
macro_rules! search_text_matches {
    (@contract $text:literal) => {
        concat!(
            "REPLACE(REPLACE(REPLACE(REPLACE(",
            $text,
            ", 'ae', 'a'), 'oe', 'o'), 'ue', 'u'), 'aa', 'a')"
        )
    };
    ($pattern:literal) => {
        concat!(
            " (search_text LIKE ",
            $pattern,
            " ESCAPE '!' OR (' ' || REPLACE(",
            $crate::search_text_matches!(@contract "search_text"),
            ", '-', ' ') || ' ') LIKE CASE WHEN LENGTH(",
            $crate::search_text_matches!(@contract $pattern),
            ") >= 6 THEN REPLACE(",
            $crate::search_text_matches!(@contract $pattern),
            ", '-', ' ') ELSE '% ' || SUBSTR(",
            $crate::search_text_matches!(@contract $pattern),
            ", 2, LENGTH(",
            $crate::search_text_matches!(@contract $pattern),
            ") - 2) || ' %' END ESCAPE '!') "
        )
    };
}

/// The words that were typed to find a person.
pub(crate) struct NameQuery(Vec<Word>);

struct Word {
    folded: String,
    expanded: String,
    contracted: String,
}

impl NameQuery {
    pub(crate) fn new(typed: &str) -> Self {
        let folded = fold(typed);
        let expanded = expand(typed);
        let word = |(folded, expanded): (&str, &str)| Word {
            folded: folded.to_owned(),
            expanded: expanded.to_owned(),
            contracted: contract(folded),
        };
        Self(words(&folded).zip(words(&expanded)).map(word).collect())
    }

    /// Whether the name contains every word. Contracted spellings are compared only as whole
    /// words, so that "Joe" does not find "John".
    pub(crate) fn matches(&self, name: &str) -> bool {
        let folded = fold(name);
        let expanded = expand(name);
        let contracted = contract(&folded);
        let is_found = |word: &Word| {
            folded.contains(&word.folded)
                || expanded.contains(&word.expanded)
                || words(&contracted).any(|whole| whole == word.contracted)
        };
        !self.0.is_empty() && self.0.iter().all(is_found)
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// For lower-case letters and punctuation that have no Unicode decomposition.
fn plain_spelling(letter: char) -> Option<&'static str> {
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
        'ς' => "σ",
        '’' => "'",
        '‐' | '‒' => " ",
        '«' | '»' | '“' | '”' | '„' | '‘' => "",
        _ => return None,
    })
}
