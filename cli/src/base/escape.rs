//! Escapes stored text so that it cannot control the terminal or forge lines of output.

/// Escapes a value that must stay on one line, as in `\n` or `\u{1b}`.
pub(crate) fn inline(text: &str) -> String {
    replace_unsafe(text, |c| c.escape_default().to_string())
}

/// Like [`inline`], but keeps line feeds.
pub(crate) fn lines(text: &str) -> String {
    Vec::from_iter(text.split('\n').map(inline)).join("\n")
}

/// Escapes the characters that JSON allows in strings, keeping the value of a compact document.
pub(crate) fn json(text: &str) -> String {
    replace_unsafe(text, |c| format!("\\u{:04x}", u32::from(c)))
}

fn replace_unsafe(text: &str, escape: impl Fn(char) -> String) -> String {
    // A manifest has megabytes. Without an early exit, this check of a chunk is vectorised.
    let is_printable = |chunk: &[u8]| chunk.iter().fold(true, |all, b| all & (32..127).contains(b));
    if text.as_bytes().chunks(64).all(is_printable) {
        return text.to_owned();
    }
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        // The ranges are Unicode's line separators and bidirectional overrides and isolates.
        if c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            escaped += &escape(c);
        } else {
            escaped.push(c);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unsafe_characters_are_escaped() {
        assert_eq!(inline("Brühl \"Süd\" → 東京"), "Brühl \"Süd\" → 東京");
        assert_eq!(inline("\x1b[2J\n\u{9b}\u{202e}"), r"\u{1b}[2J\n\u{9b}\u{202e}");
        assert_eq!(lines("a\r\nb\n"), "a\\r\nb\n");
    }

    #[test]
    fn escaped_json_keeps_its_value() {
        let text = "\x1b\n\\\u{9b}\u{202e}";
        let escaped = json(&serde_json::to_string(text).unwrap());
        assert!(escaped.is_ascii());
        assert_eq!(serde_json::from_str::<String>(&escaped).unwrap(), text);
    }
}
