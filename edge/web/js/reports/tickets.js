// The ticket figures of the sales reports. The API counts an exchange as a sale and a cancellation.

/** @typedef {import("#api").Schema<"SalesFigures">} Figures */

/** @param {Figures} figures */
export function ticketsSold({ tickets, tickets_exchanged_in }) {
  return tickets - (tickets_exchanged_in ?? 0);
}

/** @param {Figures} figures */
function ticketsCancelled({ cancelled_tickets, tickets_exchanged_out }) {
  return cancelled_tickets - (tickets_exchanged_out ?? 0);
}

/** Includes those of exchanges only if one of the rows has any. @param {Figures[]} rows */
export function ticketFigures(rows) {
  /** @type {{label: string, cell: (row: Figures) => string}[]} */
  const figures = [
    { label: "Tickets sold", cell: (row) => `${ticketsSold(row)}` },
    { label: "Tickets cancelled", cell: (row) => `${ticketsCancelled(row)}` },
  ];
  if (rows.some((row) => row.tickets_exchanged_in || row.tickets_exchanged_out)) {
    figures.push(
      { label: "Exchanged in", cell: (row) => `${row.tickets_exchanged_in ?? 0}` },
      { label: "Exchanged out", cell: (row) => `${row.tickets_exchanged_out ?? 0}` },
    );
  }
  return figures;
}
