//! Replaces `*` in a statement's result with the names of columns.
//!
//! PostgreSQL fails a prepared statement once its result has another column. PgBouncer shares
//! prepared statements by their text, so preparing one again does not help. A `*` in a subquery
//! does not change the result, and stays.

/// `None` if the result has no wildcard, or if there are no columns to name.
pub(super) fn expand(text: &str, columns: fn() -> Vec<&'static str>) -> Option<String> {
    let mut wildcards = positions(text).peekable();
    wildcards.peek()?;
    let columns = Some(columns()).filter(|columns| !columns.is_empty())?;
    let mut expanded = String::new();
    let mut copied = 0;
    for at in wildcards {
        // In `users.*`, the text already has the table for the first column.
        let name = text[..at].trim_end_matches(|c: char| c.is_alphanumeric() || "_.".contains(c));
        let table = if text[..at].ends_with('.') { &text[name.len()..at] } else { "" };
        expanded.push_str(&text[copied..at]);
        expanded.push_str(&columns.join(format!(", {table}").as_str()));
        copied = at + 1;
    }
    expanded.push_str(&text[copied..]);
    Some(expanded)
}

/// Whether every wildcard of the result stands for a subquery that names its columns.
pub(super) fn has_fixed_columns(text: &str) -> bool {
    positions(text)
        .all(|at| text[at + 1..].trim_start().strip_prefix("FROM (").is_some_and(has_fixed_columns))
}

/// The wildcards outside parentheses and strings, up to the end of the query or subquery.
fn positions(text: &str) -> impl Iterator<Item = usize> {
    let scanned = if text.contains('*') { text } else { "" };
    let mut depth = 0_i32;
    let mut is_quoted = false;
    let stars = scanned.bytes().enumerate().map_while(move |(at, byte)| {
        match byte {
            b'\'' => is_quoted = !is_quoted,
            b'(' if !is_quoted => depth += 1,
            b')' if !is_quoted => depth -= 1,
            _ => {}
        }
        (depth >= 0).then_some((byte == b'*' && depth == 0 && !is_quoted).then_some(at))
    });
    // A multiplication is followed by its operand.
    stars.flatten().filter(move |&at| {
        let rest = text[at + 1..].trim_start();
        rest.is_empty() || rest.starts_with(',') || rest.starts_with("FROM")
    })
}
