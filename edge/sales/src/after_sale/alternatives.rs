//! The shows that a booking's tickets can be exchanged to.

use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::store::sql;
use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::agent::Agent;
use crate::app::App;
use crate::catalog::shows::{Show, like_pattern};
use crate::orders::bookings::Booking;
use crate::orders::ride::Ride;

/// Shows that name both stops. About half of them run in the other direction.
const MAX_READ: u32 = 400;

fn refuse(reason: &str) -> Error {
    Error::invalid("show_id", reason)
}

/// `new` must be a show of the same event, or a trip, with the same seller and currency.
pub(super) fn check_show(booking: &Booking, old: &Show, new: &Show) -> Result<()> {
    if new.tenant_id != booking.tenant_id || new.terms.currency != booking.currency {
        return Err(refuse("must have the same seller and currency"));
    } else if new.event_id != old.event_id {
        return Err(refuse("must belong to the same event"));
    }
    Ok(())
}

/// The booking's stops on `new`.
pub(super) fn stops(booking: &Booking, new: &Show) -> Result<(u16, u16)> {
    let visits = |name: &str| {
        let stops = new.terms.stops.iter().zip(0_u16..);
        Vec::from_iter(stops.filter(|(stop, _)| stop.name == name).map(|(_, index)| index))
    };
    let origin = &booking.ride.origin.name;
    let destination = &booking.ride.destination.name;
    let starts = visits(origin);
    let ends = visits(destination);
    let rides = starts.iter().flat_map(|&from| ends.iter().map(move |&to| (from, to)));
    // A circular trip calls at a stop twice.
    let rank =
        |&(from, to): &(u16, u16)| ((from, to) != (booking.from_stop, booking.to_stop), to - from);
    let best = rides.filter(|(from, to)| from < to).min_by_key(rank);
    best.ok_or_else(|| refuse(&format!("does not run from {origin} to {destination}")))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct AlternativeFilter {
    /// The default is now. Use it to go on if `total_capped` is set.
    #[param(inline)]
    starts_after: Option<Time>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = ExchangeAlternative)]
pub(super) struct Alternative {
    show_id: String,
    title: String,
    from_stop: u16,
    to_stop: u16,
    departs_at: Option<Time>,
    /// Of the origin.
    time_zone: String,
}

#[base::boxed]
pub(super) async fn list<'a>(
    app: &'a App,
    agent: Agent<'a>,
    id: &str,
    filter: AlternativeFilter,
    paging: Paging,
) -> Result<Page<Alternative>> {
    let booking = agent.booking(app, id).await?;
    let old = app.shows.get(&booking.show_id).await?;
    let after = filter.starts_after.map_or(Time::now(), |time| time.max(Time::now()));
    let select = "SELECT * FROM shows WHERE tenant_id = $1 AND listed_until >= $2
            AND status = 'published' AND trip_state = 'open' AND suspended = 0
            AND (event_id = $3 OR $3 IS NULL AND event_id IS NULL
                AND search_text LIKE $4 ESCAPE '!' AND search_text LIKE $5 ESCAPE '!')
        ORDER BY listed_until LIMIT $6";
    let calls = [&booking.ride.origin, &booking.ride.destination];
    let [origin, destination] = calls.map(|call| like_pattern(&call.name));
    let select =
        sql!(select, booking.tenant_id, after, old.event_id, origin, destination, MAX_READ);
    let shows: Vec<Show> = select.all(&app.store.reader).await?;
    let is_cut = shows.len() == MAX_READ as usize;
    let mut found = Vec::new();
    for show in shows {
        let ride = check_show(&booking, &old, &show).and_then(|()| stops(&booking, &show));
        let Ok((from_stop, to_stop)) = ride else { continue };
        let stop = |index: u16| &show.terms.stops[usize::from(index)];
        if stop(from_stop).no_boarding || stop(to_stop).no_alighting {
            continue;
        }
        let Ride { title, starts_at, origin, .. } =
            Ride::new(&show, from_stop, to_stop, &app.config);
        if starts_at >= Some(after) {
            let show_id = show.id;
            let departs_at = starts_at;
            let time_zone = origin.time_zone;
            found.push(Alternative { show_id, title, from_stop, to_stop, departs_at, time_zone });
        }
    }
    found.sort_by_key(|alternative| alternative.departs_at);
    let page = paging.slice(found)?;
    Ok(if is_cut { page.capped() } else { page })
}
