//! Reduces logs and metrics to the parts that cannot hold secrets or personal data.
//!
//! Both work from allow-lists. The only text that is copied from a log is a timestamp and numbers.

/// Messages of this and earlier releases, one per line. `.ci/log_messages.py` adds new ones.
const MESSAGES: &str = include_str!("log_messages.txt");

const LEVELS: [&str; 3] = ["ERROR", "WARN", "INFO"];
const VERBOSE_LEVELS: [&str; 2] = ["DEBUG", "TRACE"];

/// The log fields that are kept if their value is a number.
const FIELDS: [&str; 9] = [
    "node",
    "peer",
    "shard",
    "term",
    "index",
    "generation",
    "version",
    "available_bytes",
    "reserve_bytes",
];

/// The metric labels whose values no user chooses.
const LABELS: [&str; 12] = [
    "certificate",
    "command",
    "kind",
    "le",
    "outcome",
    "queue",
    "reason",
    "resource",
    "shard",
    "state",
    "version",
    "way",
];

/// `0` stands for any digit.
const TIMESTAMP: &[u8] = b"0000-00-00T00:00:00.000000Z";

/// Rewrites a line of a text or JSON log. Returns `None` for a line without useful content.
#[must_use]
pub fn log_line(line: &str) -> Option<String> {
    let levels = LEVELS.iter().chain(&VERBOSE_LEVELS);
    let level = levels.filter_map(|&level| Some((line.find(level)?, level))).min().map(|it| it.1);
    if level.is_some_and(|level| VERBOSE_LEVELS.contains(&level)) {
        return None;
    }
    let message = MESSAGES.lines().filter(|known| line.contains(known)).max_by_key(|it| it.len());
    let os_error = number_after(line, "(os error ").filter(|number| number.len() <= 3);
    if message.is_none() && os_error.is_none() && matches!(level, None | Some("INFO")) {
        return None;
    }
    let time = timestamp(line).unwrap_or("-");
    let level = level.unwrap_or("-");
    let mut text = format!("{time} {level} {}", message.unwrap_or("[unknown message]"));
    for field in FIELDS {
        let value = number_after(line, &format!(" {field}="))
            .or_else(|| number_after(line, &format!(",\"{field}\":")));
        text.extend(value.map(|value| format!(" {field}={value}")));
    }
    text.extend(os_error.map(|number| format!(" os_error={number}")));
    Some(text)
}

fn timestamp(line: &str) -> Option<&str> {
    let fits = |(&byte, &want): (&u8, &u8)| byte == want || want == b'0' && byte.is_ascii_digit();
    let mut windows = line.as_bytes().windows(TIMESTAMP.len());
    str::from_utf8(windows.find(|it| it.iter().zip(TIMESTAMP).all(fits))?).ok()
}

/// The value after `prefix`, if all of it is a number. The start of an IP address is none.
fn number_after<'a>(line: &'a str, prefix: &str) -> Option<&'a str> {
    let value = line.split_once(prefix)?.1.split([' ', ',', '}', ')']).next()?.trim_matches('"');
    value.parse::<u64>().is_ok().then_some(value)
}

/// Drops the series of a node's metrics that are labelled with a name, such as a tenant's.
#[must_use]
pub fn metrics(text: &str) -> String {
    let is_allowed = |label: &str| label.split_once('=').is_some_and(|it| LABELS.contains(&it.0));
    let kept = text.split_inclusive('\n').filter(|line| {
        line.split_once('{').is_none_or(|(_, labels)| labels.split(',').all(is_allowed))
    });
    kept.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT: &str = "2030-01-02T03:04:05.678901Z";

    #[test]
    fn a_log_line_keeps_only_known_text_and_numbers() {
        let kept = Some(format!("{AT} ERROR trip is fenced after a panic shard=3"));
        let text = format!("host: {AT} ERROR trip is fenced after a panic shard=3 why=\"ann\"");
        let json = format!(
            r#"{{"timestamp":"{AT}","level":"ERROR","message":"trip is fenced after a panic","shard":"3","peer":"10.0.0.1"}}"#
        );
        assert_eq!((log_line(&text), log_line(&json)), (kept.clone(), kept));
        let unknown = log_line("error: /home/ann: no space (os error 28) pin=1234");
        assert_eq!(unknown.unwrap(), "- - [unknown message] os_error=28");
        assert_eq!(log_line(&format!("{AT} TRACE ERROR ann")), None);
    }

    #[test]
    fn series_that_are_labelled_with_a_name_are_dropped() {
        let kept = "a 1\nb{shard=\"0\",le=\"+Inf\"} 2\n";
        assert_eq!(metrics(&format!("{kept}c{{shard=\"0\",group=\"ann\"}} 3\n")), kept);
    }
}
