//! Makes the names in a request for a season ticket mean the same places on every date.

use actors::seat_map::{CommandBody, Seats, ZoneRef};
use proto::pb::{Code, GetAvailabilityResponse as Date, Problem};

use super::parts::Leaders;
use super::season_availability::{read_layouts, read_places};
use crate::bundle::coordinator::{Call, NewBundle, Trips as _};
use crate::wire::layout_hashes::labels_agree;
use crate::wire::shared_places::SharedPlaces;
use crate::wire::{at_trip, availability};

/// Compares the dates, and makes each part require the names that its date had then.
///
/// A retry never fails here, because its first attempt may have been granted. The coordinator
/// reports the failure instead, if parts are still missing.
pub(super) async fn prepare(
    leaders: &Leaders,
    ticket: &mut NewBundle,
    is_retry: bool,
) -> Result<(), Problem> {
    let Err(why) = compare(leaders, ticket, is_retry).await else { return Ok(()) };
    if !is_retry {
        // The search for an earlier attempt skips trips that it cannot reach.
        let lead = &ticket.parts[lead_index(ticket)].trip;
        match leaders.call(lead, ticket.id, Call::Read).await {
            Ok(_) => {}
            Err(lost) if matches!(lost.code(), Code::UnknownHold | Code::TripNotFound) => {
                return Err(why);
            }
            Err(failure) => return Err(at_trip(lead.as_str(), failure)),
        }
    }
    ticket.obstacle = Some(why);
    Ok(())
}

fn lead_index(ticket: &NewBundle) -> usize {
    (0..ticket.parts.len()).max_by_key(|&at| &ticket.parts[at].trip).expect("a season has a trip")
}

async fn compare(leaders: &Leaders, ticket: &mut NewBundle, is_retry: bool) -> Result<(), Problem> {
    let lead = lead_index(ticket);
    let mut trips = Vec::from_iter(ticket.parts.iter().map(|part| part.trip.to_string()));
    // The lead trip chooses the best seats, so they are numbered as it does.
    trips.swap(0, lead);
    let if_names = ticket.parts[lead].conditions.if_names;
    let mut dates = match ticket.parts[lead].hold.clone() {
        CommandBody::HoldBest(best) if !is_retry => {
            let seller = availability::seller(&ticket.parts[lead].options);
            let dates = read_places(leaders, &trips, seller).await?;
            let zone =
                if let Some(ZoneRef::Name(name)) = &best.zone { Some(&**name) } else { None };
            let shared = SharedPlaces::new(&dates).expect("the lead trip was read");
            ticket.parts[lead].conditions.unavailable =
                shared.unavailable(zone, best.quantity, shown(&dates, if_names)?);
            dates
        }
        hold => {
            let seats = if is_retry { granted(leaders, ticket).await? } else { named(&hold) };
            let dates = read_layouts(leaders, &trips, &seats).await?;
            shown(&dates, if_names)?;
            let code = if if_names == 0 { Code::NotSupported } else { Code::NamesChanged };
            check_labels(&trips, &dates, &seats, code)?;
            dates
        }
    };
    dates.swap(0, lead);
    for (part, date) in ticket.parts.iter_mut().zip(dates) {
        part.conditions.if_names = date.names_id;
    }
    Ok(())
}

fn named(hold: &CommandBody) -> Vec<String> {
    let CommandBody::Hold(hold) = hold else { return Vec::new() };
    let Seats::Names(names) = &hold.seats else { return Vec::new() };
    names.iter().map(ToString::to_string).collect()
}

/// The seats that an earlier attempt got on the lead trip, if their names still mean them.
async fn granted(leaders: &Leaders, ticket: &NewBundle) -> Result<Vec<String>, Problem> {
    let trip = &ticket.parts[lead_index(ticket)].trip;
    let lead = leaders.call(trip, ticket.id, Call::Read).await;
    let lead = lead.map_err(|why| at_trip(trip.as_str(), why))?;
    if lead.granted_layout != lead.layout {
        let why = "the trip's seats or zones have changed since the first attempt of this hold";
        return Err(at_trip(trip.as_str(), Problem::new(Code::NamesChanged, why)));
    }
    Ok(lead.granted_seats)
}

/// The date from which the caller took its names. Without `if_names`, that of the lead trip.
fn shown(dates: &[Date], if_names: u64) -> Result<&Date, Problem> {
    let found = dates.iter().find(|date| if_names == 0 || date.names_id == if_names);
    let why = "the season's seats, zones or stops have changed since it was read";
    found.ok_or_else(|| Problem::new(Code::NamesChanged, why))
}

/// Refuses a seat that two dates show with different labels.
fn check_labels(
    trips: &[String],
    dates: &[Date],
    seats: &[String],
    code: Code,
) -> Result<(), Problem> {
    for (index, seat) in seats.iter().enumerate() {
        let labels = dates.iter().map(|date| date.requested_labels.get(index).map_or(0, |&it| it));
        let mut labelled = trips.iter().zip(labels).skip_while(|(_, labels)| *labels == 0);
        let Some((first, known)) = labelled.next() else { continue };
        if let Some((other, _)) = labelled.find(|(_, own)| !labels_agree(known, *own)) {
            let why = format!("{seat} is not the same seat on trips {first} and {other}");
            return Err(at_trip(other, Problem::new(code, why)));
        }
    }
    Ok(())
}
