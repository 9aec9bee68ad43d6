//! Fare classes that a schedule gives to each of its trips.
//!
//! A trip gets only the values that have changed in the schedule. Whatever staff or a revenue
//! management system have set on the trip stays until then.

use std::collections::{BTreeMap, BTreeSet};

use base::config::Config;
use base::error::{Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{row, sql};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::class_edit::{self, ClassEdit};
use super::pricing::{NamedZones, Price};
use super::shows::{self, Show};
use crate::app::App;
use crate::payments::amounts;

const MAX_CLASSES: usize = 8;

/// A limited number of places below the ordinary fare, on every trip of a schedule.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"name": "saver", "amount": 999, "limit": 10}))]
pub struct ScheduleClass {
    name: String,
    /// The base fare of one ticket, in minor units.
    amount: u32,
    /// Places per leg.
    limit: u32,
    /// Without one, the class is for the zones without a price of their own.
    zone: Option<String>,
}

impl ScheduleClass {
    /// With the trip's name for its zone. `None` if the trip lacks that zone.
    fn on_trip(&self, zones: &[(String, String)]) -> Option<Self> {
        let Some(wanted) = &self.zone else { return Some(self.clone()) };
        let (zone, _) = zones.iter().find(|(_, scheduled)| scheduled == wanted)?;
        Some(Self { zone: Some(zone.clone()), ..self.clone() })
    }
}

/// What a show has taken from its schedule. `None` marks a class whose change may be incomplete.
#[derive(Serialize, Deserialize)]
struct Applied(BTreeMap<String, Option<ScheduleClass>>);
stored_as!(Applied, String, to_json, from_json);

struct Row {
    schedule_classes: Applied,
}
row!(Row: schedule_classes);

/// Also trims the names.
pub fn check(
    config: &Config,
    currency: &str,
    zones: &[String],
    classes: &mut [ScheduleClass],
) -> Result<()> {
    if classes.len() > MAX_CLASSES {
        let reason = format!("a schedule has at most {MAX_CLASSES} fare classes");
        return Err(Error::invalid("classes", reason));
    }
    let mut names = BTreeSet::new();
    for (index, class) in classes.iter_mut().enumerate() {
        let field = |name: &str| format!("classes[{index}].{name}");
        class.name = class_edit::valid_name(&field("name"), &class.name)?;
        if !names.insert(class.name.clone()) {
            return Err(Error::invalid(&field("name"), format!("{} is listed twice", class.name)));
        }
        if let Some(zone) = class.zone.as_ref().filter(|zone| !zones.contains(zone)) {
            let reason = format!("the vehicle has no zone {zone:.64}");
            return Err(Error::invalid(&field("zone"), reason));
        }
        if class.amount > 0 {
            amounts::check_price(config, currency, class.amount, 0)
                .map_err(|error| error.rename_field("prices", &field("amount")))?;
        }
    }
    Ok(())
}

/// Refuses a class for all zones that could apply to none, unless it is among the `old` ones.
pub fn check_zones(
    prices: &[Price],
    zones: &[String],
    classes: &[ScheduleClass],
    old: &[ScheduleClass],
) -> Result<()> {
    let named = NamedZones::new(prices);
    let unnamed = classes.iter().position(|class| class.zone.is_none() && !old.contains(class));
    if let Some(index) = unnamed
        && zones.iter().all(|zone| named.has_own_price(zone))
    {
        let name = &classes[index].name;
        let reason = format!("{name} needs a zone, because every zone has a price of its own");
        return Err(Error::invalid(&format!("classes[{index}].zone"), reason));
    }
    Ok(())
}

/// `zones` has each zone of the trip with its name in the schedule. Classes of other zones are left
/// out. With `reset`, every value is set again.
#[base::boxed]
pub async fn apply(
    app: &App,
    show: &Show,
    classes: &[ScheduleClass],
    zones: &[(String, String)],
    reset: bool,
) -> Result<()> {
    let select = sql!("SELECT schedule_classes FROM shows WHERE id = $1", show.id);
    let Some(row) = select.optional::<Row>(&app.store.reader).await? else { return Ok(()) };
    let mut applied = row.schedule_classes;
    let fits = |class: &&ScheduleClass| class.on_trip(zones).is_some();
    let wanted = BTreeMap::from_iter(classes.iter().filter(fits).map(|it| (&it.name, it)));
    let names = BTreeSet::from_iter(applied.0.keys().chain(wanted.keys().copied()).cloned());
    for name in names {
        let old = applied.0.get(&name).cloned().flatten().filter(|_| !reset);
        let new = wanted.get(&name).copied();
        if old.is_some() && old.as_ref() == new {
            continue;
        }
        applied.0.insert(name.clone(), None);
        save(app, show, &applied).await?;
        let [before, after] = [old.as_ref(), new].map(|class| class?.on_trip(zones));
        change(app, &show.id, &name, before.as_ref(), after.as_ref()).await?;
        match new {
            Some(new) => applied.0.insert(name, Some(new.clone())),
            None => applied.0.remove(&name),
        };
        save(app, show, &applied).await?;
    }
    Ok(())
}

async fn change(
    app: &App,
    show_id: &str,
    name: &str,
    old: Option<&ScheduleClass>,
    new: Option<&ScheduleClass>,
) -> Result<()> {
    let mut show = shows::get(&app.store, show_id).await?;
    let edit = ClassEdit::new(app, &show, name).await?;
    let is_in_place = new.is_some_and(|new| edit.exists_in(new.zone.as_deref()));
    // Otherwise a class that moves to another zone would also stay in its old one.
    if !is_in_place && (new.is_none() || show.class_prices.of(name).is_some()) {
        edit.remove().await?;
        show = shows::get(&app.store, show_id).await?;
    }
    if let Some(ScheduleClass { amount, limit, zone, .. }) = new.cloned() {
        let old = old.filter(|old| is_in_place && old.zone == zone);
        let amount = old.is_none_or(|old| old.amount != amount).then_some(amount);
        let limit = old.is_none_or(|old| old.limit != limit).then_some(limit);
        ClassEdit::new(app, &show, name).await?.set(amount, limit, zone).await?;
    }
    class_edit::publish(app, &show).await
}

async fn save(app: &App, show: &Show, applied: &Applied) -> Result<()> {
    let update = sql!("UPDATE shows SET schedule_classes = $2 WHERE id = $1", show.id, applied);
    update.execute(&app.store.writer).await.map(drop)
}
