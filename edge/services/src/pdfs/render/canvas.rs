//! Draws rectangles, QR codes and text that is fitted into a box.

use std::collections::BTreeSet;

use base::error::Result;
use krilla::color::rgb;
use krilla::geom::{PathBuilder, Point, Rect, Transform};
use krilla::paint::Fill;
use krilla::surface::Surface;
use unicode_normalization::UnicodeNormalization as _;

use super::Fonts;
use super::shaping::{self, Line};

const MAX_LINES: u8 = 3;
/// In em.
const LINE_HEIGHT: f32 = 1.2;
/// From the middle of a line down to its baseline, in em.
const BASELINE: f32 = 0.35;

pub(crate) type Colour = [u8; 3];

#[derive(Clone, Copy)]
pub(crate) enum Align {
    Left,
    Centre,
    Right,
}

#[derive(Clone, Copy)]
pub(crate) struct Style {
    /// The largest font size.
    pub size: f32,
    /// The height of the box, in which the text is centred.
    pub height: f32,
    pub colour: Colour,
    pub align: Align,
}

pub(crate) struct Canvas<'a> {
    surface: Surface<'a>,
    fonts: &'a Fonts,
    missing: BTreeSet<char>,
}

impl<'a> Canvas<'a> {
    pub(crate) fn new(surface: Surface<'a>, fonts: &'a Fonts) -> Self {
        Self { surface, fonts, missing: BTreeSet::new() }
    }

    /// Returns the characters that no font had. They were drawn as question marks.
    pub(crate) fn finish(self) -> BTreeSet<char> {
        self.missing
    }

    /// The area is left, top, width and height.
    pub(crate) fn rectangle(&mut self, area: [f32; 4], colour: Colour) {
        self.fill([area], colour);
    }

    /// The caller leaves a margin of four modules.
    pub(crate) fn qr_code(&mut self, text: &str, [left, top]: [f32; 2], size: f32) -> Result<()> {
        let (width, runs) = crate::pdfs::qr_codes::encode(text)?;
        // Whole coordinates and one rectangle per run of dark modules keep the file small.
        let runs = runs.into_iter().map(|[x, y, length]| [x, y, length, 1].map(|it| it as f32));
        let module = size / width as f32;
        self.surface.push_transform(&Transform::from_row(module, 0.0, 0.0, module, left, top));
        self.fill(runs, [0; 3]);
        self.surface.pop();
        Ok(())
    }

    /// Wraps and shrinks the text until it fits. Nothing is cut off.
    pub(crate) fn text(&mut self, text: &str, [left, top]: [f32; 2], width: f32, style: Style) {
        let words = Vec::from_iter(text.split(|c: char| c.is_control() || c.is_whitespace()));
        let text = String::from_iter(words.join(" ").trim().nfc());
        let (mut lines, mut size) = fit(self.fonts, &text, width, style);
        let runs = lines.iter().flat_map(|line| &line.runs);
        let mut missing = BTreeSet::from_iter(runs.flat_map(shaping::Run::missing));
        // A cluster also includes the letter below a missing mark.
        missing.retain(|&c| !c.is_ascii());
        if !missing.is_empty() {
            let text = text.replace(|c| missing.contains(&c), "?");
            (lines, size) = fit(self.fonts, &text, width, style);
            self.missing.append(&mut missing);
        }
        self.set_colour(style.colour);
        let pitch = size * LINE_HEIGHT;
        let mut middle = top + (style.height - pitch * (lines.len() as f32 - 1.0)) / 2.0;
        for line in lines {
            let spare = width - line.width() * size;
            let mut x = match style.align {
                Align::Left => left,
                Align::Centre => left + spare / 2.0,
                Align::Right => left + spare,
            };
            for run in &line.runs {
                let start = Point::from_xy(x, middle + BASELINE * size);
                self.surface.draw_glyphs(
                    start,
                    &run.glyphs,
                    run.font.clone(),
                    &run.text,
                    size,
                    false,
                );
                x += run.width() * size;
            }
            middle += pitch;
        }
    }

    /// One path for all rectangles, so that a viewer draws no seams between them.
    fn fill(&mut self, areas: impl IntoIterator<Item = [f32; 4]>, colour: Colour) {
        let mut path = PathBuilder::new();
        for area in areas.into_iter().filter_map(|[x, y, w, h]| Rect::from_xywh(x, y, w, h)) {
            path.push_rect(area);
        }
        if let Some(path) = path.finish() {
            self.set_colour(colour);
            self.surface.draw_path(&path);
        }
    }

    fn set_colour(&mut self, [red, green, blue]: Colour) {
        let paint = rgb::Color::new(red, green, blue).into();
        self.surface.set_fill(Some(Fill { paint, ..Fill::default() }));
    }
}

/// The lines, and their font size, of the layout in which the text is largest.
fn fit(fonts: &Fonts, text: &str, width: f32, style: Style) -> (Vec<Line>, f32) {
    let mut best = (Vec::new(), 0.0);
    for count in 1..=MAX_LINES {
        let limit = style.size.min(style.height / (f32::from(count) * LINE_HEIGHT));
        if limit <= best.1 {
            break;
        }
        let lines = split(text, count.into());
        let lines = Vec::from_iter(lines.iter().map(|line| shaping::shape(fonts, line)));
        let size = lines.iter().map(|line| width / line.width()).fold(limit, f32::min);
        if size > best.1 {
            best = (lines, size);
        }
    }
    best
}

/// Splits into lines of similar length: at a space if one is near, else between two letters.
pub(crate) fn split(text: &str, count: usize) -> Vec<&str> {
    let mut lines = Vec::new();
    let mut rest = text;
    for remaining in (2..=count).rev() {
        let target = rest.len() / remaining;
        let nearest = |is_break: fn(char) -> bool| {
            let breaks = rest.match_indices(is_break).map(|(at, _)| at);
            breaks.min_by_key(|at| at.abs_diff(target))
        };
        let space = nearest(|c| c == ' ').filter(|at| at.abs_diff(target) <= target / 2);
        let at = space.or_else(|| nearest(|c| !shaping::extends_cluster(c))).unwrap_or(0);
        lines.push(&rest[..at]);
        rest = rest[at..].trim_start();
    }
    lines.push(rest);
    lines
}
