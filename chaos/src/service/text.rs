//! Makes the text of files and commands safe to print.

/// Maximum characters of one message.
const MAX_CHARS: usize = 600;

/// One short line without control characters.
pub(super) fn printable(text: &str) -> String {
    let mut chars = text.trim().chars();
    let mut line = String::new();
    for c in chars.by_ref().take(MAX_CHARS) {
        match c {
            '"' | '\'' | '\\' => line.push(c),
            _ => line.extend(c.escape_debug()),
        }
    }
    line.extend(chars.next().map(|_| '…'));
    line
}

/// The last lines of a command's output, joined into one.
pub(super) fn tail(output: &[u8]) -> String {
    let text = String::from_utf8_lossy(output);
    let mut lines = Vec::from_iter(text.lines().rev().filter(|it| !it.trim().is_empty()).take(3));
    lines.reverse();
    if lines.is_empty() { "no output".to_owned() } else { printable(&lines.join(" | ")) }
}
