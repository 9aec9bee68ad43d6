//! Checks and normalises text that users supply.

use std::ops::RangeInclusive;

use crate::error::{Error, Result, enum_word};

/// A trimmed single line with a length in `chars`.
pub fn line(field: &str, text: &str, chars: RangeInclusive<usize>) -> Result<String> {
    if text.trim().contains(char::is_control) {
        return Err(Error::invalid(field, "must be one line without control characters"));
    }
    paragraphs(field, text, chars)
}

/// Trimmed text that may contain line breaks and tabs.
pub fn paragraphs(field: &str, text: &str, chars: RangeInclusive<usize>) -> Result<String> {
    let text = text.trim();
    if !chars.contains(&text.chars().count()) {
        let (min, max) = chars.into_inner();
        return Err(Error::invalid(field, format!("must be {min} to {max} characters long")));
    }
    if text.contains(|c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t')) {
        return Err(Error::invalid(field, "must not contain control characters"));
    }
    Ok(text.to_owned())
}

/// An e-mail address in the form in which it is stored and compared.
pub fn email(text: &str) -> Result<String> {
    let address = line("email", text, 3..=254)?.to_lowercase();
    match address.parse::<lettre::Address>() {
        Ok(_) => Ok(address),
        Err(_) => Err(Error::invalid("email", "must be an address such as name@example.com")),
    }
}

/// An E.164 number without separators. Blank input means no number.
pub fn phone(text: &str) -> Result<Option<String>> {
    let number = text.replace([' ', '-'], "");
    let valid = number.strip_prefix('+').is_some_and(|digits| {
        (7..=15).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
    });
    if !valid && !number.is_empty() {
        return Err(Error::invalid(
            "phone",
            "must be an international number: + and 7 to 15 digits",
        ));
    }
    Ok(valid.then_some(number))
}

/// The cluster limits its texts by their bytes.
pub fn cluster_text(field: &str, text: &str, max_bytes: usize) -> Result<()> {
    if (1..=max_bytes).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(());
    }
    Err(Error::invalid(field, format!("must be 1 to {max_bytes} bytes without control characters")))
}

pub fn buyer_id(id: &str) -> Result<()> {
    cluster_text("buyer_id", id, 64)
}

pub fn number(field: &str, value: u32, range: RangeInclusive<u32>) -> Result<u32> {
    if range.contains(&value) {
        return Ok(value);
    }
    Err(Error::invalid(field, format!("must be between {} and {}", range.start(), range.end())))
}

/// A value of a protobuf enum, by its JSON spelling.
pub fn variant<E: TryFrom<i32>>(
    field: &str,
    word: &str,
    name: fn(&E) -> &'static str,
) -> Result<E> {
    let all = || (1..).map_while(|number| E::try_from(number).ok());
    all().find(|value| enum_word(name(value)).eq_ignore_ascii_case(word.trim())).ok_or_else(|| {
        let words = Vec::from_iter(all().map(|value| enum_word(name(&value)))).join(", ");
        Error::invalid(field, format!("{word:?} is not one of {words}"))
    })
}
