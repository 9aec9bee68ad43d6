//! The counter: sales for cash or by card, complimentary tickets, their refunds and totals.

mod payouts;
mod sale;
mod totals;

use base::store::Table;

use crate::app::Service;

pub(crate) const SERVICE: Service = Service {
    routes: || payouts::routes().merge(totals::routes()),
    // A stored response could promise seats that were cancelled since.
    direct_routes: sale::routes,
    // Entries are accounting records, so they outlast the erasure of their staff member.
    personal: &[Table {
        name: "counter_entries",
        export: Some(
            "SELECT tenant_id, kind, tickets, amount, currency, created_at FROM counter_entries
            WHERE staff_id = $1",
        ),
        ..Table::NONE
    }],
    ..Service::NONE
};
