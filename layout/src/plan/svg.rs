//! Draws a plan as SVG.

use std::fmt::{self, Display, Formatter};

use proto::pb::ShapeKind;

use super::{Plan, Row, Section, Shape, has_noun, to_float};
use crate::frame::{Bounds, Point};

/// The colours of zones that have none. White text is readable on each.
const PALETTE: [&str; 8] =
    ["#2563eb", "#c2410c", "#0f766e", "#7c3aed", "#be185d", "#4d7c0f", "#a16207", "#475569"];
const INK: &str = "#1e293b";
const PAPER: &str = "#ffffff";

/// A larger plan is an overview: it has large section labels, and none for seats and rows.
const MAX_LABELLED_SEATS: usize = 5_000;

/// The average width of a character, in font sizes.
const CHARACTER_WIDTH: f64 = 0.62;

impl Plan {
    /// Draws the plan as a standalone SVG image, with a legend of the zones.
    #[must_use]
    pub fn to_svg(&self) -> String {
        Svg { plan: self, size: self.seat_size.into() }.to_string()
    }
}

struct Svg<'a> {
    plan: &'a Plan,
    /// The diameter of a seat.
    size: f64,
}

impl Display for Svg<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let plan = self.plan;
        let [left, top, right, bottom] = plan.bounds.map(f64::from);
        let font = ((right - left).max(bottom - top) / 70.0).max(0.6 * self.size);
        let (legend, legend_size) = self.legend(right - left, font);
        let width = (right - left).max(legend_size[0]);
        let height = bottom - top + legend_size[1];
        let [x, y, width, height] = [left, top, width, height].map(Units);
        writeln!(
            f,
            r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="{x} {y} {width} {height}" font-family="sans-serif" text-anchor="middle">"#
        )?;
        writeln!(f, r#"<rect x="{x}" y="{y}" width="{width}" height="{height}" fill="{PAPER}"/>"#)?;
        for section in &plan.sections {
            self.polygon(f, &section.outline, r##"fill="#f1f5f9" stroke="#cbd5e1""##)?;
        }
        plan.shapes.iter().try_for_each(|shape| self.shape(f, shape, font))?;
        let draw_row = if self.is_overview() { Self::dots } else { Self::row };
        plan.rows.iter().try_for_each(|row| draw_row(self, f, row))?;
        if plan.sections.len() > 1 {
            plan.sections.iter().try_for_each(|section| self.section_label(f, section, font))?;
        }
        for (index, (zone, [x, y])) in plan.zones.iter().zip(legend).enumerate() {
            let x = left + x;
            let y = bottom + y;
            circle(f, [x, y], font / 2.0, self.color(index), &zone.name)?;
            writeln!(f, r#"<g text-anchor="start">"#)?;
            text(f, [x + font, y], font, INK, &zone.name)?;
            writeln!(f, "</g>")?;
        }
        f.write_str("</svg>")
    }
}

impl Svg<'_> {
    fn is_overview(&self) -> bool {
        self.plan.seats.len() > MAX_LABELLED_SEATS
    }

    fn color(&self, zone: usize) -> &str {
        let own = self.plan.zones.get(zone).and_then(|zone| zone.color.as_deref());
        own.unwrap_or(PALETTE[zone % PALETTE.len()])
    }

    /// The position of each zone's dot in lines of about `width`, and the size of the legend.
    fn legend(&self, width: f64, font: f64) -> (Vec<Point>, Point) {
        let mut dots = Vec::new();
        let [mut x, mut y] = [2.0 * font, 2.0 * font];
        let mut widest = 0.0;
        for zone in &self.plan.zones {
            let length = (3.0 + characters(&zone.name) * CHARACTER_WIDTH) * font;
            if x + length > width && !dots.is_empty() {
                [x, y] = [2.0 * font, y + 1.6 * font];
            }
            dots.push([x, y]);
            x += length;
            widest = x.max(widest);
        }
        (dots, [widest, y + 1.6 * font])
    }

    fn polygon(&self, f: &mut Formatter<'_>, points: &[super::Point], paint: &str) -> fmt::Result {
        f.write_str(r#"<polygon points=""#)?;
        for [x, y] in points.iter().copied().map(to_float) {
            write!(f, "{},{} ", Units(x), Units(y))?;
        }
        writeln!(f, r#"" {paint} stroke-width="{}"/>"#, Units(self.size / 20.0))
    }

    fn shape(&self, f: &mut Formatter<'_>, shape: &Shape, font: f64) -> fmt::Result {
        let Some(bounds) = bounds(&shape.points) else { return Ok(()) };
        let color = shape.color.as_deref().or(shape.zone.map(|zone| self.color(zone)));
        let fill = match shape.kind {
            ShapeKind::Text => {
                return text(f, centre(bounds), font, color.unwrap_or(INK), &shape.label);
            }
            ShapeKind::Stage => color.unwrap_or("#334155"),
            ShapeKind::Table => color.unwrap_or("#d6d3d1"),
            ShapeKind::Standing => color.unwrap_or(PALETTE[0]),
            ShapeKind::Unspecified => color.unwrap_or("#e2e8f0"),
        };
        let tinted = shape.kind == ShapeKind::Standing;
        let opacity = if tinted { 0.2 } else { 1.0 };
        let escaped = Escaped(fill);
        let paint = format!(r#"fill="{escaped}" fill-opacity="{opacity}" stroke="{escaped}""#);
        self.polygon(f, &shape.points, &paint)?;
        let [width, height] = bounds.size();
        let font = fitted(&shape.label, 0.85 * width, (1.5 * font).min(0.45 * height));
        text(f, centre(bounds), font, if tinted { INK } else { ink_on(fill) }, &shape.label)
    }

    /// Draws a row as zero-length lines with round ends, which render much faster than circles.
    fn dots(&self, f: &mut Formatter<'_>, row: &Row) -> fmt::Result {
        for seats in self.plan.seats[row.seats.clone()].chunk_by(|a, b| a.zone == b.zone) {
            let color = Escaped(self.color(seats[0].zone));
            let size = Units(self.size);
            write!(
                f,
                r#"<path stroke="{color}" stroke-width="{size}" stroke-linecap="round" d=""#
            )?;
            for seat in seats {
                write!(f, "M{} {}h0", Units(seat.x.into()), Units(seat.y.into()))?;
            }
            writeln!(f, r#""/>"#)?;
        }
        Ok(())
    }

    fn row(&self, f: &mut Formatter<'_>, row: &Row) -> fmt::Result {
        let at = |seat: usize| to_float([self.plan.seats[seat].x, self.plan.seats[seat].y]);
        for index in row.seats.clone() {
            let seat = &self.plan.seats[index];
            let color = self.color(seat.zone);
            circle(f, at(index), self.size / 2.0, color, &self.plan.seat_text(index))?;
            let label = if seat.label.is_empty() { &seat.name } else { &seat.label };
            let font = fitted(label, 0.85 * self.size, 0.5 * self.size);
            if font >= self.size / 5.0 {
                text(f, at(index), font, ink_on(color), label)?;
            }
        }
        if row.seats.len() < 2 || has_noun(&row.label) {
            return Ok(());
        }
        // The label continues the row beyond its first seat.
        let [x, y] = at(row.seats.start);
        let second = at(row.seats.start + 1);
        let step = 1.35 * self.size / (x - second[0]).hypot(y - second[1]).max(1.0);
        let point = [x + (x - second[0]) * step, y + (y - second[1]) * step];
        text(f, point, fitted(&row.label, self.size, 0.45 * self.size), "#64748b", &row.label)
    }

    fn section_label(&self, f: &mut Formatter<'_>, section: &Section, font: f64) -> fmt::Result {
        let Some(bounds) = bounds(&section.outline) else { return Ok(()) };
        let [x, y] = centre(bounds);
        let [width, height] = bounds.size();
        if !self.is_overview() {
            let font = font.min(1.2 * self.size);
            let half = characters(&section.label) * CHARACTER_WIDTH * font / 2.0;
            let tops = [x - half, x, x + half].map(|x| top_at(&section.outline, x));
            let top = tops.into_iter().flatten().reduce(f64::min).unwrap_or(bounds.min[1]);
            return text(f, [x, top - 0.8 * font], font, INK, &section.label);
        }
        // `Section 101` is shown as `101`.
        let words = section.label.split_once(' ').filter(|_| has_noun(&section.label));
        let number = words.map(|(_, rest)| rest).filter(|rest| rest.parse::<u32>().is_ok());
        let label = number.unwrap_or(&section.label);
        let font = fitted(label, 0.8 * width, font.min(0.5 * height));
        let halo = Units(font / 3.0);
        writeln!(
            f,
            r#"<g stroke="{PAPER}" stroke-width="{halo}" stroke-linejoin="round" paint-order="stroke">"#
        )?;
        text(f, [x, y], font, INK, label)?;
        writeln!(f, "</g>")
    }
}

fn circle(f: &mut Formatter<'_>, at: Point, radius: f64, fill: &str, title: &str) -> fmt::Result {
    let [x, y, r] = [at[0], at[1], radius].map(Units);
    let [fill, title] = [fill, title].map(Escaped);
    writeln!(
        f,
        r#"<circle cx="{x}" cy="{y}" r="{r}" fill="{fill}"><title>{title}</title></circle>"#
    )
}

/// Writes a label whose vertical centre is at `at`.
fn text(f: &mut Formatter<'_>, at: Point, font: f64, fill: &str, label: &str) -> fmt::Result {
    if label.is_empty() {
        return Ok(());
    }
    let [x, y, font] = [at[0], at[1] + 0.35 * font, font].map(Units);
    let [fill, label] = [fill, label].map(Escaped);
    writeln!(f, r#"<text x="{x}" y="{y}" font-size="{font}" fill="{fill}">{label}</text>"#)
}

fn characters(text: &str) -> f64 {
    text.chars().count() as f64
}

/// The largest font size up to `font` at which `label` fits into `width`.
fn fitted(label: &str, width: f64, font: f64) -> f64 {
    font.min(width / (CHARACTER_WIDTH * characters(label).max(1.0)))
}

/// The text colour that is readable on `fill`.
fn ink_on(fill: &str) -> &'static str {
    let rgb = u32::from_str_radix(fill.trim_start_matches('#'), 16).unwrap_or(0);
    let [_, red, green, blue] = rgb.to_be_bytes().map(u32::from);
    if 299 * red + 587 * green + 114 * blue > 150_000 { INK } else { PAPER }
}

fn bounds(points: &[super::Point]) -> Option<Bounds> {
    Bounds::of(points.iter().copied().map(to_float))
}

fn centre(Bounds { min, max }: Bounds) -> Point {
    [(min[0] + max[0]) / 2.0, (min[1] + max[1]) / 2.0]
}

/// The topmost y at which the polygon crosses the vertical line at `x`.
fn top_at(polygon: &[super::Point], x: f64) -> Option<f64> {
    let points = polygon.iter().copied().map(to_float);
    let edges = points.clone().zip(points.cycle().skip(1));
    let crossing = edges.filter(|(a, b)| (a[0] <= x) != (b[0] <= x));
    crossing.map(|(a, b)| a[1] + (b[1] - a[1]) * (x - a[0]) / (b[0] - a[0])).reduce(f64::min)
}

/// A length in hundredths, written in plan units.
struct Units(f64);

impl Display for Units {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        (self.0.round() / 100.0).fmt(f)
    }
}

/// Text that is safe in XML content and attribute values.
struct Escaped<'a>(&'a str);

impl Display for Escaped<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|character| match character {
            '&' => f.write_str("&amp;"),
            '<' => f.write_str("&lt;"),
            '>' => f.write_str("&gt;"),
            '"' => f.write_str("&quot;"),
            // XML has no way to write these.
            '\0'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => f.write_str("\u{fffd}"),
            _ => character.fmt(f),
        })
    }
}
