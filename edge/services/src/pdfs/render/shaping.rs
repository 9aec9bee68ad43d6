//! Turns a line of text into glyphs: it is split by direction, then by script, then by font.

use harfrust::{Buffer, Direction, Script, ShapeOptions, ShaperFont};
use krilla::text::{GlyphId, KrillaGlyph};
use unicode_bidi::ParagraphBidiInfo;
use unicode_normalization::char::is_combining_mark;

use super::Fonts;
use super::fonts::Face;

/// Runs from left to right. Widths are in em.
pub(crate) struct Line {
    pub runs: Vec<Run>,
}

impl Line {
    pub(crate) fn width(&self) -> f32 {
        self.runs.iter().fold(0.0, |width, run| width + run.width())
    }
}

pub(crate) struct Run {
    pub font: krilla::text::Font,
    pub text: String,
    pub glyphs: Vec<KrillaGlyph>,
}

impl Run {
    pub(crate) fn width(&self) -> f32 {
        self.glyphs.iter().map(|glyph| glyph.x_advance).sum()
    }

    /// The characters that would be drawn as empty boxes.
    pub(crate) fn missing(&self) -> impl Iterator<Item = char> {
        let boxes = self.glyphs.iter().filter(|glyph| glyph.glyph_id == GlyphId::new(0));
        boxes.flat_map(|glyph| self.text[glyph.text_range.clone()].chars())
    }
}

pub(crate) fn shape(fonts: &Fonts, text: &str) -> Line {
    let mut runs = Vec::new();
    if text.is_empty() {
        return Line { runs };
    }
    let (levels, ranges) = ParagraphBidiInfo::new(text, None).visual_runs(0..text.len());
    for range in ranges {
        let is_rtl = levels[range.start].is_rtl();
        let parts = by_script(&text[range]).into_iter().flat_map(|part| by_font(fonts, part));
        let mut shaped = Vec::from_iter(parts.map(|(face, part)| run(face, part, is_rtl)));
        if is_rtl {
            shaped.reverse();
        }
        runs.append(&mut shaped);
    }
    Line { runs }
}

/// Whether the character must be shaped with the one before it.
pub(crate) fn extends_cluster(character: char) -> bool {
    is_combining_mark(character) || script(character) == Script::INHERITED
}

fn script(character: char) -> Script {
    harfrust::unicode::script(character.into())
}

/// Spaces, digits and punctuation stay with the script before them.
fn by_script(text: &str) -> Vec<&str> {
    let is_shared = |script: Script| [Script::COMMON, Script::INHERITED].contains(&script);
    let first = text.chars().map(script).find(|&script| !is_shared(script));
    let parts = group(text, first.unwrap_or(Script::COMMON), |previous, character| {
        Some(script(character)).filter(|&script| !is_shared(script)).unwrap_or(previous)
    });
    parts.into_iter().map(|(_, part)| part).collect()
}

/// Prefers the font that has the most of this text, since letters join only within one font.
fn by_font<'a>(fonts: &'a Fonts, text: &'a str) -> Vec<(&'a Face, &'a str)> {
    let faces = &fonts.faces;
    let lacking = |&index: &usize| text.chars().filter(|&c| !faces[index].has(c)).count();
    let best = (0..faces.len()).min_by_key(lacking).unwrap_or(0);
    let parts = group(text, best, |previous, character| {
        if extends_cluster(character) {
            return previous;
        }
        let mut candidates = [best].into_iter().chain(0..faces.len());
        candidates.find(|&index| faces[index].has(character)).unwrap_or(best)
    });
    parts.into_iter().map(|(index, part)| (&*faces[index], part)).collect()
}

/// Splits wherever the key changes. `key_of` gets the previous character's key.
fn group<K: Copy + PartialEq>(
    text: &str,
    mut key: K,
    key_of: impl Fn(K, char) -> K,
) -> Vec<(K, &str)> {
    let mut parts = Vec::new();
    let mut start = 0;
    for (at, character) in text.char_indices() {
        let next = key_of(key, character);
        if next != key && at > start {
            parts.push((key, &text[start..at]));
            start = at;
        }
        key = next;
    }
    parts.push((key, &text[start..]));
    parts
}

fn run(face: &Face, text: &str, is_rtl: bool) -> Run {
    let mut buffer = Buffer::new();
    buffer.push_str(text);
    buffer.set_direction(if is_rtl { Direction::RightToLeft } else { Direction::LeftToRight });
    buffer.guess_segment_properties();
    harfrust::shape(&ShaperFont::new(&face.shaper), &mut buffer, ShapeOptions::new())
        .expect("the buffer is new and has a direction");
    // Each glyph names its part of the text, so that the PDF can be searched and copied from.
    let starts = Vec::from_iter(buffer.glyph_infos().iter().map(|info| info.cluster as usize));
    let end_of = |start: usize| starts.iter().copied().filter(|&next| next > start).min();
    let em = |units: i32| units as f32 / face.pdf.units_per_em();
    let glyphs = buffer.glyph_infos().iter().zip(buffer.glyph_positions()).map(|(info, at)| {
        let id = GlyphId::new(info.glyph_id);
        let start = info.cluster as usize;
        let range = start..end_of(start).unwrap_or(text.len());
        KrillaGlyph::new(id, em(at.x_advance), em(at.x_offset), em(at.y_offset), 0.0, range, None)
    });
    Run { font: face.pdf.clone(), text: text.to_owned(), glyphs: glyphs.collect() }
}
