//! Compares names, in which `*` stands for any text.

use unicode_normalization::UnicodeNormalization as _;

/// A name in which `*` stands for any text.
#[derive(Clone, Debug)]
pub(super) struct Pattern(String);

impl Pattern {
    pub(super) fn new(text: &str) -> Self {
        Self(folded(text))
    }

    /// `name` is already folded.
    pub(super) fn matches(&self, name: &str) -> bool {
        let Some((start, rest)) = self.0.split_once('*') else { return self.0 == name };
        let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
        let Some(between) = name.strip_prefix(start).and_then(|it| it.strip_suffix(end)) else {
            return false;
        };
        // The earliest occurrence of each part leaves the most text for the later ones.
        let after_parts =
            middle.split('*').try_fold(between, |text, part| Some(text.split_once(part)?.1));
        after_parts.is_some()
    }
}

/// A name in lower case, with composed accents and single spaces.
pub(super) fn folded(name: &str) -> String {
    let composed = String::from_iter(name.nfkc()).to_lowercase();
    Vec::from_iter(composed.split_whitespace()).join(" ")
}
