//! Amounts as spreadsheets save them. `web/js/ui/amount.js` reads typed ones by the same rules.

use iso_currency::Currency;

/// Returns minor units, or what is wrong with the text.
pub(super) fn parse(text: &str, currency: Currency) -> Result<u32, String> {
    let places = usize::from(currency.exponent().unwrap_or(0));
    let bare = without_currency(text, currency);
    let malformed = || format!("is not an amount in {}", currency.code());
    if bare.starts_with(['-', '−', '(']) {
        return Err("must not be negative".into());
    }
    let (whole, fraction) = split(&bare, places)?;
    let whole = ungrouped(whole).filter(|_| is_digits(fraction)).ok_or_else(malformed)?;
    if whole.is_empty() && fraction.is_empty() {
        return Err(malformed());
    }
    let fraction = fraction.trim_end_matches('0');
    if fraction.len() > places {
        return Err(format!("has more than {places} decimal places"));
    }
    format!("0{whole}{fraction:0<places$}").parse().map_err(|_| "is too large".into())
}

pub(super) fn without_currency(text: &str, currency: Currency) -> String {
    let text = text.trim().to_uppercase();
    let signs = [currency.code().to_owned(), currency.symbol().to_string().to_uppercase()];
    let bare = signs.iter().find_map(|it| text.strip_prefix(it).or(text.strip_suffix(it)));
    bare.unwrap_or(&text).trim().to_owned()
}

/// The parts before and after the decimal separator.
fn split(text: &str, places: usize) -> Result<(&str, &str), String> {
    let Some(at) = text.rfind(['.', ',']) else { return Ok((text, "")) };
    let whole = &text[..at];
    let separator = &text[at..=at];
    let fraction = &text[at + 1..];
    let may_be_thousands = (1..=3).contains(&whole.len())
        && !whole.starts_with('0')
        && fraction.len() == 3
        && is_digits(whole)
        && is_digits(fraction);
    if whole.contains(separator) || may_be_thousands && places == 0 {
        return Ok((text, ""));
    }
    if may_be_thousands && places < 3 {
        return Err(format!(
            "is ambiguous; write {whole}{fraction}, or use {places} decimal places"
        ));
    }
    // "12,-" is a whole amount.
    Ok((whole, if matches!(fraction, "-" | "--" | "–") { "" } else { fraction }))
}

/// The digits, if they are not grouped, or are grouped by thousands or in the Indian way.
fn ungrouped(whole: &str) -> Option<String> {
    let Some(separator) = whole.chars().find(|c| !c.is_ascii_digit()) else {
        return Some(whole.to_owned());
    };
    let groups = Vec::from_iter(whole.split(separator));
    let [first, middle @ .., last] = &groups[..] else { return None };
    let is_valid = (separator.is_whitespace() || ".,'’".contains(separator))
        && (1..=3).contains(&first.len())
        && !first.starts_with('0')
        && middle.iter().all(|group| (2..=3).contains(&group.len()))
        && last.len() == 3;
    Some(groups.concat()).filter(|digits| is_valid && is_digits(digits))
}

pub(super) fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}
