//! Draws a booking's tickets, one A5 page each. Lengths are in points from the top left corner.

pub(super) mod canvas;
pub(super) mod fonts;
pub(super) mod shaping;
mod system_fonts;

use std::collections::BTreeSet;

use base::error::{Error, Result};
use krilla::Document;
use krilla::metadata::Metadata;
use krilla::page::PageSettings;
use sales::tickets::content::{Call, Content, Page};

use self::canvas::{Align, Canvas, Colour, Style};

pub(super) use self::fonts::Fonts;

const WIDTH: f32 = 420.0;
const HEIGHT: f32 = 595.0;
const MARGIN: f32 = 30.0;
const INNER: f32 = WIDTH - 2.0 * MARGIN;
const GAP: f32 = 14.0;
const QR_SIZE: f32 = 204.0;
/// What the QR code gives up for the seat changes and a shorter ride.
const CHANGES_HEIGHT: f32 = 36.0;

const NAVY: Colour = [0x10, 0x23, 0x3f];
const MUTED: Colour = [0x55, 0x63, 0x7a];
const LINE: Colour = [0xc3, 0xcc, 0xda];
const WHITE: Colour = [0xff; 3];

const LABEL: Style = Style { size: 7.5, height: 10.0, colour: MUTED, align: Align::Left };
const VALUE: Style = Style { size: 14.0, height: 26.0, colour: NAVY, align: Align::Left };
const NOTE: Style = Style { size: 8.0, height: 12.0, colour: MUTED, align: Align::Centre };

pub(super) fn render(content: &Content, fonts: &Fonts) -> Result<Vec<u8>> {
    let (mut pdf, mut missing) = draw(content, fonts)?;
    if !missing.is_empty() {
        match draw(content, &fonts.covering(&missing)) {
            Ok(drawn) => (pdf, missing) = drawn,
            Err(error) => tracing::warn!(%error, "cannot use an installed font"),
        }
    }
    // One character names the script; all of them would spell the buyer's name in the log.
    if let Some(&character) = missing.first() {
        tracing::warn!(
            booking = content.booking_id,
            character = %format_args!("U+{:04X}", u32::from(character)),
            script = %harfrust::unicode::script(character.into()).tag(),
            "a ticket has a missing glyph; install a font for its script and restart the edge",
        );
    }
    Ok(pdf)
}

/// Also returns the characters that no font has.
fn draw(content: &Content, fonts: &Fonts) -> Result<(Vec<u8>, BTreeSet<char>)> {
    let mut document = Document::new();
    document.set_metadata(Metadata::new().title(format!("Tickets: {}", content.title)));
    let settings = PageSettings::from_wh(WIDTH, HEIGHT).expect("the size is positive");
    let mut missing = BTreeSet::new();
    for (number, ticket) in (1..).zip(&content.pages) {
        let mut page = document.start_page_with(settings.clone());
        let mut canvas = Canvas::new(page.surface(), fonts);
        heading(&mut canvas, content, number);
        itinerary(&mut canvas, content);
        place(&mut canvas, ticket);
        code(&mut canvas, content, ticket)?;
        missing.extend(canvas.finish());
    }
    let drawn = document.finish().map(|pdf| (pdf, missing));
    drawn.map_err(|error| Error::internal(format!("cannot write the PDF: {error:?}")))
}

fn heading(canvas: &mut Canvas<'_>, content: &Content, number: u32) {
    canvas.rectangle([0.0, 0.0, WIDTH, 62.0], NAVY);
    let issuer = Style { size: 16.0, height: 30.0, colour: WHITE, ..VALUE };
    canvas.text(&content.issuer, [MARGIN, 18.0], INNER - 100.0, issuer);
    let number = format!("Ticket {number} of {}", content.pages.len());
    let style = Style { size: 10.0, align: Align::Right, ..issuer };
    canvas.text(&number, [WIDTH - MARGIN - 90.0, 18.0], 90.0, style);
    let mut top = 72.0;
    if let Some(season) = &content.season_title {
        let style = Style { size: 10.0, height: 14.0, ..LABEL };
        canvas.text(&format!("Season ticket: {season}"), [MARGIN, 66.0], INNER, style);
        top = 79.0;
    }
    canvas.text(&content.title, [MARGIN, top], INNER, Style { size: 18.0, height: 36.0, ..VALUE });
}

fn itinerary(canvas: &mut Canvas<'_>, content: &Content) {
    let top = 116.0;
    let half = (INNER - GAP) / 2.0;
    let when = |canvas: &mut Canvas<'_>, call: &Call, left: f32| {
        canvas.text(&call.time, [left, top + 37.0], half, Style { height: 18.0, ..VALUE });
        let style = Style { size: 10.0, height: 14.0, ..LABEL };
        canvas.text(&call.date, [left, top + 55.0], half, style);
    };
    let right = MARGIN + half + GAP;
    if let Some(venue) = &content.venue {
        field(canvas, "VENUE", venue, [MARGIN, top], INNER);
    } else {
        field(canvas, "FROM", &content.origin.stop, [MARGIN, top], half);
        field(canvas, "TO", &content.destination.stop, [right, top], half);
        when(canvas, &content.destination, right);
    }
    when(canvas, &content.origin, MARGIN);
    canvas.rectangle([MARGIN, 195.0, INNER, 0.6], LINE);
}

fn place(canvas: &mut Canvas<'_>, ticket: &Page) {
    let claims = &ticket.claims;
    field(canvas, "NAME", &ticket.holder, [MARGIN, 206.0], INNER);
    let fare = claims.fare.as_ref().map(|fare| fare[..1].to_uppercase() + &fare[1..]);
    let starts_without_place = ticket.places.first().is_some_and(|first| !first.has_place());
    let no_seat = starts_without_place.then(|| "No seat yet".to_owned());
    let facts = [
        ("SEAT", claims.label.clone().or(claims.seat.clone()).or(no_seat)),
        ("ADMITS", claims.group.map(|size| format!("{size} persons"))),
        ("ZONE", claims.zone.clone()),
        ("FARE", fare),
    ];
    let facts = facts.into_iter().filter_map(|(label, value)| Some((label, value?)));
    let shares = if claims.label.is_some() { [0.55, 0.28, 0.17] } else { [1.0 / 3.0; 3] };
    let mut left = MARGIN;
    for (share, (label, value)) in shares.into_iter().zip(facts) {
        let width = share * (INNER - 2.0 * GAP);
        field(canvas, label, &value, [left, 248.0], width);
        left += width + GAP;
    }
    canvas.rectangle([MARGIN, 292.0, INNER, 0.6], LINE);
}

/// Prints what the fields do not say about the ride. Returns the height that it takes.
fn notes(canvas: &mut Canvas<'_>, content: &Content, ticket: &Page) -> f32 {
    let mut notes = Vec::new();
    if !ticket.seat_changes.is_empty() {
        let changes = ticket.seat_changes.iter().map(|it| {
            format!("{} at {}", it.seat_label.as_ref().unwrap_or(&it.seat), it.stop_name)
        });
        notes.push(format!("Change to {}", Vec::from_iter(changes).join(", then ")));
    }
    if ticket.places.len() > 1 {
        let places = ticket.places.iter().map(|it| {
            format!("{} from {}", it.text().map_or("No seat yet", String::as_str), it.origin)
        });
        notes.push(Vec::from_iter(places).join(". "));
    }
    if let Some([origin, destination]) = &content.booked_stops {
        notes.push(format!("Shortened ride, booked from {origin} to {destination}"));
    }
    if notes.is_empty() {
        return 0.0;
    }
    let text = notes.join(". ");
    let style = Style { size: 12.0, height: CHANGES_HEIGHT, ..VALUE };
    canvas.text(&text, [MARGIN, 295.0], INNER, style);
    CHANGES_HEIGHT
}

fn code(canvas: &mut Canvas<'_>, content: &Content, ticket: &Page) -> Result<()> {
    let taken = notes(canvas, content, ticket);
    let size = QR_SIZE - taken;
    canvas.qr_code(&ticket.code, [(WIDTH - size) / 2.0, 306.0 + taken], size)?;
    let sandbox = if content.sandbox { " (sandbox payment: no money was moved)" } else { "" };
    let total = match content.season_title {
        Some(_) => "This date's share of the season ticket",
        None => "Total for the booking",
    };
    let notes = [
        "Show this code on paper or on a screen. It can be used once.".to_owned(),
        format!("Order {}", content.reference),
        format!("{total}: {}{sandbox}", content.total),
    ];
    for (line, note) in (0_u8..).zip(notes) {
        canvas.text(&note, [MARGIN, 523.0 + f32::from(line) * NOTE.height], INNER, NOTE);
    }
    let seller = content.seller_lines.join(". ");
    canvas.text(&seller, [MARGIN, 559.0], INNER, Style { height: 21.0, ..NOTE });
    Ok(())
}

fn field(canvas: &mut Canvas<'_>, label: &str, value: &str, [left, top]: [f32; 2], width: f32) {
    canvas.text(label, [left, top], width, LABEL);
    canvas.text(value, [left, top + LABEL.height], width, VALUE);
}
