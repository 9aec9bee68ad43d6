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
    let (mut expanded, mut copied) = (String::new(), 0);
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
    let (mut depth, mut is_quoted) = (0_i32, false);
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

#[cfg(test)]
mod tests {
    use super::*;

    fn columns() -> Vec<&'static str> {
        vec!["a", "b"]
    }

    #[test]
    fn wildcards_of_the_result_are_named() {
        for (text, expected) in [
            ("SELECT * FROM t", "SELECT a, b FROM t"),
            ("SELECT *\n    FROM t WHERE a = '('", "SELECT a, b\n    FROM t WHERE a = '('"),
            ("SELECT *, c * 2 AS d FROM t", "SELECT a, b, c * 2 AS d FROM t"),
            ("SELECT c,t_1.* FROM t_1, u", "SELECT c,t_1.a, t_1.b FROM t_1, u"),
            (
                "SELECT * FROM t UNION SELECT * FROM u",
                "SELECT a, b FROM t UNION SELECT a, b FROM u",
            ),
            ("SELECT * FROM (SELECT * FROM t) AS u", "SELECT a, b FROM (SELECT * FROM t) AS u"),
            ("UPDATE t SET a = 'é''*,)' RETURNING *", "UPDATE t SET a = 'é''*,)' RETURNING a, b"),
        ] {
            assert_eq!(expand(text, columns).as_deref(), Some(expected));
            assert_eq!(expand(text, Vec::new), None);
            assert!(!has_fixed_columns(text) && has_fixed_columns(expected), "{text}");
        }
    }

    #[test]
    fn other_statements_stay_as_they_are() {
        for text in [
            "SELECT a FROM t",
            "SELECT COUNT(*), a * $1 FROM t",
            "SELECT a FROM (SELECT * FROM t) AS u",
            "SELECT '* FROM' FROM t",
        ] {
            assert_eq!(expand(text, columns), None);
            assert!(has_fixed_columns(text), "{text}");
        }
    }

    #[test]
    fn a_subquery_can_name_the_columns() {
        assert!(has_fixed_columns("SELECT * FROM (SELECT a FROM t UNION SELECT a FROM u) AS v"));
        assert!(!has_fixed_columns("SELECT * FROM (SELECT a FROM t) AS v UNION SELECT * FROM u"));
    }
}
