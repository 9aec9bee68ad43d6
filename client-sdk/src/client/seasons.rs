//! Manages seasons, and holds season tickets.

use proto::ids::TripId;
use proto::limits::{MAX_PAGE_SIZE, MAX_RESPONSE_BYTES};
use proto::methods::Method;
use proto::pb;
use proto::pb::seasons_client::SeasonsClient;

use crate::client::Client;
use crate::client::bundles::held;
use crate::client::operation::Operation;
use crate::credentials::Channel;
use crate::error::Error;
use crate::reply::outcome::Outcome;
use crate::request::HoldSeason;

/// Calls a `Seasons` method. Any node answers it.
macro_rules! call {
    ($client:ident, $rpc:ident, $method:ident, $trip:expr, $id:expr, $request:expr) => {{
        let call = $client.call_to(Method::$rpc, $client.preferred_shard($trip));
        let call = call.slow($client.long_attempt_timeout());
        let send = |channel, request| async move { seasons(channel).$method(request).await };
        $client.shared.tracked_rpc(call, $id, $request, send).await
    }};
}

impl Client {
    /// Creates or replaces a season of 1 to 64 trips with the same seats and zones.
    ///
    /// A season's changes have no id, so the client sends none of them twice. After
    /// [`Error::Unknown`], read the season before you decide to send the change again.
    pub async fn set_season(&self, name: &str, trips: &[TripId]) -> Result<(), Error> {
        let trip_ids = trips.iter().map(TripId::to_string).collect();
        let season = Some(pb::Season { name: name.to_owned(), trip_ids });
        call!(
            self,
            SetSeason,
            set_season,
            trips.iter().max(),
            None,
            pb::SetSeasonRequest { season }
        )
        .map(drop)
    }

    /// Adds a date to a season, and books the places of all its confirmed tickets on that date.
    /// Check `unserved` in the result. The trip may be frozen or not on sale yet, and repeating the
    /// call is safe.
    pub async fn add_season_trip(
        &self,
        name: &str,
        trip: &TripId,
    ) -> Result<pb::AddSeasonTripResponse, Error> {
        let name = name.to_owned();
        let trip_id = trip.to_string();
        let mut request = pb::AddSeasonTripRequest { name, trip_id, ..Default::default() };
        let mut served = 0;
        let mut unserved = Vec::new();
        loop {
            let mut page = self.add_season_trip_page(request.clone()).await?;
            served += page.served;
            unserved.append(&mut page.unserved);
            if page.next_page_token.is_empty() {
                return Ok(pb::AddSeasonTripResponse { served, unserved, ..page });
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Like [`Client::add_season_trip`], for one page of the tickets.
    pub async fn add_season_trip_page(
        &self,
        request: pb::AddSeasonTripRequest,
    ) -> Result<pb::AddSeasonTripResponse, Error> {
        call!(self, AddSeasonTrip, add_season_trip, None, None, request)
    }

    /// Removes a season, but not its trips or tickets. Succeeds if there is none.
    pub async fn delete_season(&self, name: &str) -> Result<(), Error> {
        let request = pb::DeleteSeasonRequest { name: name.to_owned() };
        call!(self, DeleteSeason, delete_season, None, None, request).map(drop)
    }

    /// Returns all seasons whose name starts with `prefix`, ordered by name.
    pub async fn list_seasons(&self, prefix: &str) -> Result<Vec<pb::Season>, Error> {
        let mut request = pb::ListSeasonsRequest {
            prefix: prefix.to_owned(),
            page_size: MAX_PAGE_SIZE,
            page_token: String::new(),
        };
        let mut all = Vec::new();
        loop {
            let page = self.list_seasons_page(request.clone()).await?;
            all.extend(page.seasons);
            if page.next_page_token.is_empty() {
                return Ok(all);
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Returns one page of [`Client::list_seasons`].
    pub async fn list_seasons_page(
        &self,
        request: pb::ListSeasonsRequest,
    ) -> Result<pb::ListSeasonsResponse, Error> {
        call!(self, ListSeasons, list_seasons, None, None, request)
    }

    /// The definition of a season in the copy of the node at `endpoint`.
    #[doc(hidden)]
    pub async fn node_season(
        &self,
        endpoint: &str,
        name: &str,
    ) -> Result<Option<pb::Season>, Error> {
        let node = self.node(endpoint)?;
        let prefix = name.to_owned();
        let request = pb::ListSeasonsRequest { prefix, page_size: 1, page_token: String::new() };
        let page = self.call_node(&node, seasons(node.channel()).list_seasons(request)).await?;
        Ok(page.seasons.into_iter().find(|season| season.name == name))
    }

    /// Returns a season and the places that are free on all its trips.
    pub async fn get_season(
        &self,
        request: pb::GetSeasonRequest,
    ) -> Result<pb::GetSeasonResponse, Error> {
        call!(self, GetSeason, get_season, None, None, request)
    }

    /// Holds the same places on the trips of a season. Continue with [`Client::confirm_bundle`].
    pub async fn hold_season(&self, request: HoldSeason) -> Result<pb::Bundle, Error> {
        self.send(request).await?.into_current()
    }
}

impl Operation for HoldSeason {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let id = Some(self.id.into());
        let client = client.asking_final_refusal(self.final_refusal);
        let reply = call!(
            client,
            HoldSeason,
            hold_season,
            self.trips.iter().max(),
            id,
            self.into_request()
        )?;
        held(reply.held.unwrap_or_default())
    }
}

fn seasons(channel: Channel) -> SeasonsClient<Channel> {
    SeasonsClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}
