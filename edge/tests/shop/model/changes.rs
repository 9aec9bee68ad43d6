//! Changes of unpaid reservations, also from outdated pages and against a checkout.

use anyhow::{Context as _, Result, ensure};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::buyers::{self, Party, Payment};
use super::observation::Sale;
use super::prices;
use super::steps::pick;
use super::world::World;
use crate::app::buyer::{Booking, Buyer};
use crate::app::http::Reply;

/// Each gives the `nth` unpaid booking the places of the party, on its own trip and stops.
#[derive(Clone, Copy, Debug)]
pub(super) enum ChangeAction {
    /// The page that showed the old places then tries to pay, and the buyer pays for the new ones.
    Change(usize, Party, Payment),
    /// Sends the same request twice at once, with one idempotency key.
    ChangeTwice(usize, Party),
    /// A second tab asks for other places at the same time.
    ChangeInTwoTabs(usize, Party, Party),
    /// A second tab starts the payment, some round trips to the node later.
    ChangeAndCheckOut(usize, Party, u8),
    /// A second tab cancels, likewise.
    ChangeAndCancel(usize, Party, u8),
}

/// A party that reserves, and the changes with their rounds. Holds expire before round 3.
pub(super) fn scenario() -> impl Strategy<Value = (Party, Vec<(usize, ChangeAction)>)> {
    use ChangeAction::*;
    use buyers::party;
    let payment = select(vec![Payment::Unpaid, Payment::Unpaid, Payment::Confirmed]);
    let race = || (pick(), party(), 0..16_u8);
    let action = prop_oneof![
        4 => (pick(), party(), payment).prop_map(|(nth, party, paid)| Change(nth, party, paid)),
        2 => (pick(), party()).prop_map(|(nth, party)| ChangeTwice(nth, party)),
        2 => (pick(), party(), party()).prop_map(|(nth, a, b)| ChangeInTwoTabs(nth, a, b)),
        2 => race().prop_map(|(nth, party, delay)| ChangeAndCheckOut(nth, party, delay)),
        1 => race().prop_map(|(nth, party, delay)| ChangeAndCancel(nth, party, delay)),
    ];
    (party(), vec((0..3_usize, action), 2..5))
}

impl ChangeAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let (Self::Change(nth, party, _)
        | Self::ChangeTwice(nth, party)
        | Self::ChangeInTwoTabs(nth, party, _)
        | Self::ChangeAndCheckOut(nth, party, _)
        | Self::ChangeAndCancel(nth, party, _)) = self;
        let sale = world.pick(nth, |it| it.status == "reserved")?;
        let (mut buyer, places) = enter(world, &sale, party).await?;
        let seen = &buyer.booking(&sale.booking.id).await?;
        let (reply, payment) = match self {
            Self::Change(.., payment) => (buyer.change(seen, places).await?, payment),
            Self::ChangeTwice(..) => {
                buyer.http = buyer.http.header("idempotency-key", &world.app.unique("key"));
                let (first, second) = tokio::try_join!(
                    buyer.change(seen, places.clone()),
                    buyer.change(seen, places)
                )?;
                let is_same = first.data["hold_id"] == second.data["hold_id"];
                ensure!(is_same || !first.is_ok() || !second.is_ok(), "one key made two changes");
                (if first.is_ok() { first } else { second }, Payment::Unpaid)
            }
            Self::ChangeInTwoTabs(_, _, other) => {
                let other = enter(world, &sale, other).await?.1;
                let (first, second) =
                    tokio::try_join!(buyer.change(seen, places), buyer.change(seen, other))?;
                ensure!(!first.is_ok() || !second.is_ok(), "both tabs changed one version");
                (if first.is_ok() { first } else { second }, Payment::Unpaid)
            }
            Self::ChangeAndCheckOut(.., round_trips) => {
                let payment = after(world, &sale, round_trips, buyer.check_out(seen));
                let (change, payment) = tokio::try_join!(buyer.change(seen, places), payment)?;
                if payment.is_ok() {
                    ensure!(!change.is_ok(), "{seen:?} was both changed and checked out");
                    return record_payment(world, seen, payment);
                }
                (change, Payment::Unpaid)
            }
            Self::ChangeAndCancel(.., round_trips) => {
                let cancel = after(world, &sale, round_trips, buyer.cancel(&seen.id));
                let (_, cancel) = tokio::try_join!(buyer.change(seen, places), cancel)?;
                world.announced.lose(&seen.id, seen.quantity);
                world.record(sale.buyer, buyer.booking(&seen.id).await?)?;
                return cancel.ok().map(drop);
            }
        };
        let new = check_outcome(world, &buyer, seen, reply).await?;
        let sale = world.record(sale.buyer, new)?;
        buyers::pay(world, &sale, payment).await
    }
}

async fn enter(world: &World<'_>, sale: &Sale, party: Party) -> Result<(Buyer, Value)> {
    let (buyer, request) =
        Party { buyer: sale.buyer, trip: sale.trip, ..party }.enter(world).await?;
    let field = if request["seats"].is_null() { "zone" } else { "seats" };
    Ok((buyer, json!({field: request[field], "passengers": request["passengers"]})))
}

/// Sends the request after the time of some round trips to the node.
async fn after(
    world: &World<'_>,
    sale: &Sale,
    round_trips: u8,
    request: impl Future<Output = Result<Reply>>,
) -> Result<Reply> {
    for _ in 0..round_trips {
        // The trip may have been deleted.
        world.app.holds(&world.shows[sale.trip]).await.ok();
    }
    request.await
}

fn record_payment(world: &mut World<'_>, seen: &Booking, reply: Reply) -> Result<()> {
    let is_alone =
        world.sales.iter().filter(|it| it.booking.order_id() == seen.order_id()).count() == 1;
    ensure!(!is_alone || reply.data["amount"] == seen.amount, "{reply:?} for {seen:?}");
    let id = reply.text("id")?;
    let attempts = world.payments.entry(seen.order_id().to_owned()).or_default();
    if !attempts.contains(&id) {
        attempts.push(id);
    }
    Ok(())
}

/// Returns the changed booking, or fails with the refusal.
async fn check_outcome(
    world: &World<'_>,
    buyer: &Buyer,
    seen: &Booking,
    reply: Reply,
) -> Result<Booking> {
    if !reply.is_ok() {
        let now = buyer.booking(&seen.id).await?;
        let kept = |it: &Booking| (it.hold_id().to_owned(), it.quantity, it.amount);
        let is_kept = kept(&now) == kept(seen) || !now.awaits_payment();
        ensure!(is_kept, "after {reply:?}, {seen:?} became {now:?}");
    }
    let new: Booking = reply.parse()?;
    world.prices.check_changed(seen, &new).context(prices::INVARIANT)?;
    let stale = buyer.check_out(seen).await?;
    ensure!(!stale.is_ok(), "{seen:?} was paid after it became {new:?}");
    Ok(new)
}
