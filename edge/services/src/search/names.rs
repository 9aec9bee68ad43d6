//! How station names are compared.

use tantivy::tokenizer::{AsciiFoldingFilter, RawTokenizer, TextAnalyzer};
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
    let bare = String::from_iter(key(name).nfkd().filter(|c| !is_combining_mark(*c)));
    // Letters such as ß, ø and ł have no decomposition.
    let mut analyzer =
        TextAnalyzer::builder(RawTokenizer::default()).filter(AsciiFoldingFilter).build();
    let mut tokens = analyzer.token_stream(&bare);
    tokens.next().map(|token| token.text.to_lowercase()).unwrap_or_default()
}
