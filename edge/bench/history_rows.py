"""Fills the database with copies of the rows of one real purchase."""

import sqlite3
import time
from dataclasses import dataclass

DAY_MS = 86_400_000
# More history reaches further back, so that a report over the same days has the same result.
# 200,000 shows span 347 days, which is within their retention.
SHOW_INTERVAL_MS = 150_000
# Beyond the windows in which trips and payments are still compared with their sources.
NEWEST_MS = int(time.time() * 1000) - 8 * DAY_MS

# SQL expressions of the copy's number `n`. A copy has the same id in every table.
ID = "printf('00000000-0000-8000-8000-%012d', n)"
AT = f"({NEWEST_MS} - n * {SHOW_INTERVAL_MS})"
TRIP = f"trip_id || '-' || {ID}"


@dataclass(frozen=True)
class Copies:
    database: sqlite3.Connection
    booking: str
    numbers: range

    def add(self, table: str, where: str, ids: str = "", times: str = "", **others: str) -> None:
        """Copies the matching rows. `ids` and `times` name columns that get ID and AT."""
        changed = dict.fromkeys(ids.split(), ID) | dict.fromkeys(times.split(), AT) | others
        columns = [row[1] for row in self.database.execute(f"PRAGMA table_info({table})")]
        insert = f"""INSERT INTO {table} WITH RECURSIVE
            numbers (n) AS (SELECT :first UNION ALL SELECT n + :step FROM numbers WHERE n < :last)
            SELECT {", ".join(changed.get(name, name) for name in columns)}
            FROM numbers CROSS JOIN original"""
        select = "SELECT user_id, show_id, tenant_id FROM bookings WHERE id = ?"
        [(user, show, org)] = self.database.execute(select, [self.booking])
        values = {"booking": self.booking, "user": user, "show": show, "org": org}
        values |= {"first": self.numbers[0], "last": self.numbers[-1], "step": self.numbers.step}
        self.database.execute(
            f"CREATE TEMP TABLE original AS SELECT * FROM {table} WHERE {where}", values
        )
        assert self.database.execute(insert, values).rowcount > 0, f"no original in {table}"
        self.database.execute("DROP TABLE original")

    def add_orders(self, show: str, user: str, at: str) -> None:
        common = {"show_id": show, "user_id": user, "holder_id": user}
        common |= {"created_at": at, "expires_at": at}
        self.add("bookings", "id = :booking", "id payment_id", **common)
        self.add("orders", "id = :booking", "id reference", **common)
        ticket = f"{ID} || substr(id, 37)"
        self.add("tickets", "order_id = :booking", "order_id booking_id", id=ticket, **common)
        self.add("payments", "booking_id = :booking", "id booking_id transaction_id", **common)

    def add_history(self) -> None:
        """A past show for each number, with its buyer, order, reports and audit entry."""
        self.add("users", "id = :user", "id login email_index", "created_at")
        past = {"trip_id": TRIP, "trip_state": "'removed'", "sequence": "0"}
        self.add("shows", "id = :show", "id", "starts_at listed_until", **past)
        self.add_orders(show=ID, user=ID, at=AT)
        self.add("sandbox_intents", "rowid = 1", "id payment_id", "created_at")
        # Negative numbers come before the real rows, and behind the reports' cursor.
        ids = "order_id booking_id show_id"
        self.add("order_events", "order_id = :booking", ids, "reserved_at at", seq="-n * 10 - seq")
        self.add("report_sales", "show_id = :show LIMIT 1", "show_id", "starts_at")
        self.add("report_bookings", "hold_id = replace(:booking, '-', '')", "hold_id", trip_id=TRIP)
        first_entry = "tenant_id = :org AND sequence = 1"
        self.add("audit_entries", first_entry, "user_id subject", "created_at", sequence="-n")
        times = "created_at ended_at"
        ended = {"status": "'left'", "check_at": "NULL"}
        sold_out = Copies(self.database, self.booking, self.numbers[::20])
        sold_out.add("waitlist_entries", "rowid = 1", "id user_id show_id hold_id", times, **ended)
        # An edge that had run all along would have visited these bookings, and every timer is due.
        cursor = "REPLACE INTO retention_cursors (name, expires_at, booking_id) VALUES (?, ?, '')"
        self.database.executemany(cursor, [("abandoned orders", NEWEST_MS), ("PDFs", NEWEST_MS)])
        self.database.execute("DELETE FROM schedules")
