//! Finds the key at a position of a file, and the line of a key. The file may be malformed.

use std::ops::Range;

use toml::de::{DeTable, DeValue};

const MAX_NAME_BYTES: usize = 32;
const MAX_NAME_DIGITS: usize = 3;

/// Whether a word looks like the name of a setting. A secret that was pasted on a line of its own
/// parses as a key, but is longer, or has capitals or more digits.
pub(crate) fn is_name(word: &str) -> bool {
    let is_plain =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_-".contains(&byte);
    word.len() <= MAX_NAME_BYTES
        && word.bytes().all(is_plain)
        && word.bytes().filter(u8::is_ascii_digit).count() <= MAX_NAME_DIGITS
}

struct Key {
    /// With the keys of its tables, joined by dots.
    path: String,
    start: usize,
    value: Range<usize>,
}

/// The keys of a file. A table comes before its keys.
pub(crate) struct Keys<'a> {
    text: &'a str,
    all: Vec<Key>,
}

impl<'a> Keys<'a> {
    pub(crate) fn of(text: &'a str) -> Self {
        let mut keys = Self { text, all: Vec::new() };
        keys.add_table("", DeTable::parse_recoverable(text).0.get_ref());
        keys
    }

    fn add_table(&mut self, prefix: &str, table: &DeTable<'_>) {
        for (key, value) in table {
            let path = format!("{prefix}{}", key.get_ref());
            let inner = format!("{path}.");
            self.all.push(Key { path, start: key.span().start, value: value.span() });
            self.add_value(&inner, value.get_ref());
        }
    }

    fn add_value(&mut self, prefix: &str, value: &DeValue<'_>) {
        match value {
            DeValue::Table(table) => self.add_table(prefix, table),
            DeValue::Array(items) => {
                items.iter().for_each(|item| self.add_value(prefix, item.get_ref()));
            }
            _ => {}
        }
    }

    /// The last key before `offset` that is on its line, or whose value reaches it.
    pub(crate) fn at(&self, offset: usize) -> Option<String> {
        let earlier = self.all.iter().filter(|key| key.start <= offset);
        let key = earlier.max_by_key(|key| key.start)?;
        let is_on_line = crate::line_of(self.text, key.start) == crate::line_of(self.text, offset);
        let is_in_value = (key.value.start..=key.value.end).contains(&offset);
        let is_shown = key.path.split('.').all(is_name);
        ((is_on_line || is_in_value) && is_shown).then(|| key.path.clone())
    }

    /// The line of the key with these `parts`, or else of its innermost table. 0 if the file has
    /// neither.
    pub(crate) fn line_of(&self, parts: &[&str]) -> usize {
        let mut paths = (1..=parts.len()).rev().map(|count| parts[..count].join("."));
        let key = paths.find_map(|path| self.all.iter().find(|key| key.path == path));
        key.map_or(0, |key| crate::line_of(self.text, key.start))
    }
}
