//! How station names are compared.

use sales::catalog::spelling;
use unicode_normalization::UnicodeNormalization as _;

/// Stops with the same key are one station. It ignores case, spacing and punctuation, but not
/// accents: Münster and Munster are different towns.
pub(super) fn key(name: &str) -> String {
    let lower = String::from_iter(name.nfkc()).to_lowercase();
    let separates = |c: char| c.is_whitespace() || c.is_ascii_punctuation() || "–—’".contains(c);
    Vec::from_iter(lower.split(separates).filter(|word| !word.is_empty())).join(" ")
}

/// The key without accents, as it is typed on any keyboard.
pub(super) fn fold(name: &str) -> String {
    spelling::fold(&key(name))
}

/// Like [`fold`], with umlauts written out.
pub(super) fn expand(name: &str) -> String {
    spelling::expand(&key(name))
}

/// The same for "Köln", "Koln" and "Koeln".
pub(super) fn contract(name: &str) -> String {
    spelling::contract(&fold(name))
}
