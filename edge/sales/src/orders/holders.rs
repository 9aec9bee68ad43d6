//! The name on each ticket: the passenger's if one was given, else the buyer's.

use std::collections::{BTreeMap, BTreeSet};

use base::error::Result;
use base::store::lists::{List, Lists};
use base::store::{
    Sealed, Statement, Step, Store, Table, Transaction, Write, Writes, fields, row, sql,
};
use base::validate;
use client_sdk::ids::HoldId;

use super::bookings::Booking;
use crate::catalog::spelling::NameQuery;
use crate::ids::{OrderId, TicketId};

pub(super) const TABLE: Table = Table {
    name: "ticket_names",
    key: "id",
    sealed: &["name"],
    export: Some(
        "SELECT id, name FROM ticket_names
        WHERE booking_id IN (SELECT id FROM bookings WHERE user_id = $1)",
    ),
    erase: &[ERASE],
};
pub(super) const ERASE: &str =
    "DELETE FROM ticket_names WHERE booking_id IN (SELECT id FROM bookings WHERE user_id = $1)";

/// The names on some tickets, including the void ones.
pub struct Holders(BTreeMap<TicketId, Names>);

struct Names {
    passenger: Option<String>,
    buyer: String,
}

impl Names {
    fn printed(&self) -> &str {
        self.passenger.as_ref().unwrap_or(&self.buyer)
    }
}

impl Holders {
    /// Empty if the ticket has no name.
    pub fn get(&self, ticket: TicketId) -> &str {
        self.0.get(&ticket).map_or("", Names::printed)
    }

    /// The tickets whose name contains every typed word, in any spelling of it.
    pub fn matching(&self, typed: &str) -> Vec<TicketId> {
        let query = NameQuery::new(typed);
        let found = self.0.iter().filter(|(_, names)| query.matches(names.printed()));
        found.map(|(id, _)| *id).collect()
    }

    /// Like [`Self::matching`], but also finds a buyer that does not travel.
    pub fn matching_bookings(&self, typed: &str) -> BTreeSet<HoldId> {
        let query = NameQuery::new(typed);
        let found = self.0.iter().filter(|(_, names)| {
            names.passenger.iter().chain([&names.buyer]).any(|name| query.matches(name))
        });
        found.map(|(id, _)| id.booking).collect()
    }
}

macro_rules! select {
    ($condition:literal) => {
        concat!(
            "SELECT t.id, (SELECT name FROM ticket_names WHERE id = t.id) AS passenger,
                (SELECT full_name FROM users WHERE id = t.holder_id) AS buyer
            FROM tickets t WHERE ",
            $condition
        )
    };
}

pub async fn of_order(store: &Store, order: OrderId) -> Result<Holders> {
    read(store, sql!(select!("order_id = $1"), order)).await
}

pub async fn of_show(store: &Store, show_id: &str) -> Result<Holders> {
    read(store, sql!(select!("show_id = $1"), show_id)).await
}

struct Stored {
    id: TicketId,
    passenger: Option<Sealed>,
    buyer: Sealed,
}
row!(Stored: id, passenger, buyer);

/// The list for [`take`].
pub(crate) fn list() -> List {
    List::of::<Stored>(concat!("(", select!("order_id = order_key"), ") AS holders"))
}

pub(crate) fn take(store: &Store, lists: &mut Lists) -> Result<Holders> {
    open(store, lists.take()?)
}

async fn read(store: &Store, select: Statement) -> Result<Holders> {
    open(store, select.all(&store.reader).await?)
}

fn open(store: &Store, rows: Vec<Stored>) -> Result<Holders> {
    let vault = &store.vault;
    let mut names = BTreeMap::new();
    for Stored { id, passenger, buyer } in rows {
        let passenger = vault.open_optional(passenger)?;
        let buyer = vault.open(&buyer)?;
        names.insert(id, Names { passenger, buyer });
    }
    Ok(Holders(names))
}

pub fn validate(field: &str, typed: &str) -> Result<String> {
    validate::line(field, typed, 0..=200)
}

/// Names the booking's ticket `number`, which need not exist yet. A blank name is the buyer's.
pub async fn set(
    store: &Store,
    tx: &mut Transaction,
    booking: &Booking,
    number: u32,
    name: &str,
) -> Result<()> {
    let id = TicketId { booking: booking.id, number };
    let name = validate("name", name)?;
    let upsert = "INSERT INTO ticket_names (id, tenant_id, booking_id, name)
        VALUES ($1, $2, $3, $4) ON CONFLICT (id) DO UPDATE SET name = $4";
    let statement = if name.is_empty() {
        sql!("DELETE FROM ticket_names WHERE id = $1", id)
    } else {
        sql!(upsert, id, booking.tenant_id, booking.id, store.vault.seal(&name))
    };
    statement.execute(&mut **tx).await.map(drop)
}

/// Gives the ticket `number` of the booking `to` the name of the ticket that it replaces.
pub(super) fn copy(writes: &mut Writes, from: TicketId, to: &Booking, number: u32) {
    static COPY: Write = Write::new(
        Step::Plain,
        "ticket_names",
        "INSERT INTO ticket_names (id, tenant_id, booking_id, name)
        SELECT given.id, given.tenant_id, given.booking_id, name
        FROM {rows} CROSS JOIN ticket_names n WHERE n.id = former
        ON CONFLICT (id) DO UPDATE SET name = excluded.name",
    );
    let id = TicketId { booking: to.id, number };
    writes
        .add(&COPY, fields!(id = id, tenant_id = to.tenant_id, booking_id = to.id, former = from));
}
