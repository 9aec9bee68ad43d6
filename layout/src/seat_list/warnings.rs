//! Collects what a seat list's reader did not use or had to assume.

const MAX_MESSAGES: usize = 100;
const MAX_RANGES: usize = 10;
const MAX_QUOTED_CHARS: usize = 64;

/// Each message with its ranges of lines, in order of first appearance.
#[derive(Default)]
pub(super) struct Warnings {
    messages: Vec<(String, Vec<[u32; 2]>)>,
    omitted: usize,
}

impl Warnings {
    pub(super) fn add(&mut self, line: u32, message: &str) {
        let Some((_, ranges)) = self.messages.iter_mut().find(|(text, _)| text == message) else {
            if self.messages.len() < MAX_MESSAGES {
                self.messages.push((message.to_owned(), vec![[line; 2]]));
            } else {
                self.omitted += 1;
            }
            return;
        };
        let has_room = ranges.len() <= MAX_RANGES;
        match ranges.last_mut() {
            Some([_, last]) if (*last..=*last + 1).contains(&line) => *last = line,
            _ if has_room => ranges.push([line; 2]),
            _ => {}
        }
    }

    pub(super) fn finish(self) -> Vec<String> {
        let range = |[first, last]: &[u32; 2]| {
            if first == last { first.to_string() } else { format!("{first}-{last}") }
        };
        let texts = self.messages.into_iter().map(|(message, ranges)| {
            let lines = Vec::from_iter(ranges.iter().take(MAX_RANGES).map(range)).join(", ");
            let noun = if lines.contains(['-', ',']) { "lines" } else { "line" };
            let more = if ranges.len() > MAX_RANGES { " and more" } else { "" };
            format!("{noun} {lines}{more}: {message}")
        });
        texts.chain((self.omitted > 0).then(|| format!("and {} more", self.omitted))).collect()
    }
}

/// The start of a cell, on one line and in quotes.
pub(super) fn quoted(cell: &str) -> String {
    let start = String::from_iter(cell.chars().take(MAX_QUOTED_CHARS));
    format!("\"{}\"", start.replace(char::is_control, " "))
}
