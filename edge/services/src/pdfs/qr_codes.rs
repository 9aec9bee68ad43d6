//! The tickets' QR codes as shapes, for the PDF and for the booking page.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Path};
use identity::auth::SignedIn;
use qrcode::{Color, EcLevel, QrCode};
use sales::orders::bookings;
use sales::orders::disruption::Stretch;
use sales::orders::split::TicketSeatChange;
use sales::tickets::content::{Content, Page};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_qr_codes))
}

/// The code's width, and the column, row and length of each run of dark modules.
pub(super) fn encode(text: &str) -> Result<(usize, Vec<[usize; 3]>)> {
    let code = QrCode::with_error_correction_level(text, EcLevel::M).map_err(Error::internal)?;
    let mut runs = Vec::new();
    for (y, row) in code.to_colors().chunks(code.width()).enumerate() {
        let mut x = 0;
        for run in row.chunk_by(|left, right| left == right) {
            if run[0] == Color::Dark {
                runs.push([x, y, run.len()]);
            }
            x += run.len();
        }
    }
    Ok((code.width(), runs))
}

#[derive(Serialize, ToSchema)]
struct TicketQrCode {
    holder: String,
    seat: Option<String>,
    /// What to show for `seat`, such as "Stalls, row C, seat 12". Absent if it has no label.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_label: Option<String>,
    /// In travel order. `seat` is then the first seat.
    seat_changes: Vec<TicketSeatChange>,
    /// The passenger's places in travel order, if they have gaps or differ. Absent otherwise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    places: Vec<Stretch>,
    /// The ticket is valid, and still waits for a place. Absent if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    displaced: bool,
    zone: Option<String>,
    /// The passenger type, such as `child`. Null on a group's ticket.
    passenger: Option<String>,
    /// In modules. A scanner needs a light margin of four more on each side.
    size: usize,
    /// The dark modules, as SVG path data.
    path: String,
}

fn draw(page: Page) -> Result<TicketQrCode> {
    let (size, runs) = encode(&page.code)?;
    let rectangle = |[x, y, length]: [usize; 3]| format!("M{x} {y}h{length}v1H{x}");
    let path = runs.into_iter().map(rectangle).collect();
    let claims = page.claims;
    Ok(TicketQrCode {
        holder: page.holder,
        seat: claims.seat,
        seat_label: claims.label,
        seat_changes: page.seat_changes,
        places: page.places,
        displaced: page.is_displaced,
        zone: claims.zone,
        passenger: claims.fare,
        size,
        path,
    })
}

/// List the QR codes of a confirmed booking's tickets
#[utoipa::path(get, path = "/api/v1/bookings/{id}/qr-codes", security(("token" = [])),
    responses((status = 200, body = Data<Vec<TicketQrCode>>)))]
async fn list_qr_codes(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<Vec<TicketQrCode>>> {
    let booking = bookings::get_if(&app.store, &id, |owner| user.is_admin_or(owner)).await?;
    let pages = Content::current(&app, booking).await?.pages;
    let all = move || pages.into_iter().map(draw).collect::<Result<Vec<_>>>();
    Ok(tokio::task::spawn_blocking(all).await.map_err(Error::internal)??.into())
}
