//! A hall and its show. The actions that pick a booking also find those of this show.

use anyhow::{Context as _, Result, ensure};
use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use super::buyers::{self, BuyerAction, Party, Payment};
use super::counter::CounterAction;
use super::gateway::GatewayAction;
use super::seller::SellerAction;
use super::world::{IN_HALL, Skipped, World};
use crate::app::clock::at;
use crate::app::org::{Show, layout, prices};

/// The scenarios share a staff user, whose third concurrent upload the edge would refuse.
static UPLOAD_SLOTS: Semaphore = Semaphore::const_new(2);

#[derive(Clone, Copy, Debug)]
pub(super) enum HallAction {
    Save(HallShape),
    Schedule,
    /// Changes no show.
    Edit(HallShape),
    /// Gives the show the hall's present plan, after a preview.
    Apply,
    Reserve(Party, Payment),
    JoinWaitlist(Party),
    SellAtCounter(Party),
    SellThroughGateway {
        quantity: u8,
    },
    SetSaverLimit {
        limit: u32,
    },
}

/// Curved rows of two seats, and as many standing places as rows.
#[derive(Clone, Copy, Debug)]
pub(super) struct HallShape {
    pub(super) first_row: u8,
    pub(super) rows: u8,
    /// Whether the first row is sold only as a whole.
    pub(super) has_table: bool,
}

impl HallShape {
    fn layout(self) -> Value {
        let Self { first_row, rows, has_table } = self;
        let mut layout = layout(first_row..=first_row + rows - 1, rows);
        layout["rows"][0]["at"] = json!([0, 0]);
        layout["rows"][0]["curve"] = json!(300);
        if has_table {
            layout["units"] = json!([[format!("{first_row}A"), format!("{first_row}B")]]);
        }
        layout
    }
}

pub(super) struct Hall {
    id: String,
    version: u32,
    plan: HallShape,
}

/// Actions that give a hall a show with a paid booking, and those that follow them.
pub(super) fn scenario() -> impl Strategy<Value = ([HallAction; 4], Vec<HallAction>)> {
    use HallAction::*;
    let plan = || {
        (1..5_u8, 1..4_u8, proptest::bool::weighted(0.25))
            .prop_map(|(first_row, rows, has_table)| HallShape { first_row, rows, has_table })
    };
    let opening = (buyers::party(), plan()).prop_map(|(party, edited)| {
        let first = HallShape { first_row: 1, rows: 3, has_table: false };
        [Save(first), Schedule, Reserve(party, Payment::Confirmed), Edit(edited)]
    });
    let later = prop_oneof![
        3 => plan().prop_map(Edit),
        6 => Just(Apply),
        4 => (buyers::party(), buyers::payment()).prop_map(|(party, paid)| Reserve(party, paid)),
        1 => buyers::party().prop_map(JoinWaitlist),
        1 => buyers::party().prop_map(SellAtCounter),
        1 => (1..3_u8).prop_map(|quantity| SellThroughGateway { quantity }),
        1 => (1..4_u32).prop_map(|limit| SetSaverLimit { limit }),
    ];
    (opening, vec(later, 4..8))
}

impl HallAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let trip = IN_HALL;
        let in_hall = |party: Party| Party { trip, stops: (0, 1), ..party };
        match self {
            Self::Save(plan) => save(world, plan).await,
            Self::Schedule => schedule(world).await,
            Self::Edit(plan) => edit(world, plan).await,
            _ if world.shows.len() <= IN_HALL => None.context(Skipped),
            Self::Apply => apply_plan(world).await,
            Self::Reserve(party, payment) => {
                Box::pin(BuyerAction::Reserve(in_hall(party), payment).apply(world)).await
            }
            Self::JoinWaitlist(party) => {
                Box::pin(BuyerAction::JoinWaitlist(in_hall(party)).apply(world)).await
            }
            Self::SellAtCounter(party) => {
                let party = in_hall(party);
                let sale = CounterAction::Sell { party, complimentary: false, wheelchair: false };
                Box::pin(sale.apply(world)).await
            }
            Self::SellThroughGateway { quantity } => {
                Box::pin(GatewayAction::Sell { trip, quantity }.apply(world)).await
            }
            Self::SetSaverLimit { limit } => {
                Box::pin(SellerAction::SetSaverLimit { trip, limit }.apply(world)).await
            }
        }
    }
}

async fn save(world: &mut World<'_>, plan: HallShape) -> Result<()> {
    let hall = json!({"name": "Studio", "layout": plan.layout()});
    let _slot = UPLOAD_SLOTS.acquire().await?;
    let id = world.org.staff.post("catalog/halls", hall).await?.text("id")?;
    world.hall = Some(Hall { id, version: 1, plan });
    Ok(())
}

async fn schedule(world: &mut World<'_>) -> Result<()> {
    let staff = &world.org.staff;
    let hall = world.hall.as_ref().context(Skipped)?;
    let slug = world.app.unique("gala");
    let event = json!({"slug": slug, "name": "Gala", "max_per_user": 6});
    staff.post("catalog/events", event).await?.ok()?;
    let [start, end] = ["09:30", "11:30"].map(|time| at(1, time).to_string());
    let show = json!({"hall_id": hall.id, "starts_at": start, "ends_at": end, "currency": "EUR",
        "prices": prices()});
    let show: Show = staff.post(&format!("catalog/events/{slug}/shows"), show).await?.parse()?;
    world.shows.push(show);
    Ok(())
}

async fn edit(world: &mut World<'_>, plan: HallShape) -> Result<()> {
    let hall = world.hall.as_mut().context(Skipped)?;
    let body = json!({"if_version": hall.version, "layout": plan.layout()});
    let _slot = UPLOAD_SLOTS.acquire().await?;
    world.org.staff.put(&format!("catalog/halls/{}", hall.id), body).await?.ok()?;
    hall.version += 1;
    hall.plan = plan;
    Ok(())
}

/// Like the console, consents only if the preview has told of a loss.
async fn apply_plan(world: &mut World<'_>) -> Result<()> {
    let staff = &world.org.staff;
    let hall = world.hall.as_ref().context(Skipped)?;
    let path = world.shows[IN_HALL].console("/hall");
    let preview =
        staff.post(&format!("{path}/preview"), json!({"hall_id": hall.id})).await?.ok()?;
    let unfit = preview["unfit"].as_u64().context("no unfit count")?;
    let force = unfit > 0 || preview["shrunk"] != 0;
    let change = json!({"hall_id": hall.id, "force": force, "plan_id": preview["plan_id"]});
    let show = staff.post(&path, change).await?.ok()?;
    ensure!(show["capacity"] == 3 * hall.plan.rows, "{show} lacks {:?}", hall.plan);
    world.announced.disrupted.insert(IN_HALL);
    Ok(())
}
