"""Scratch SQLite and PostgreSQL databases."""

import shutil
import sqlite3
from contextlib import closing, contextmanager
from pathlib import Path

import psycopg
from psycopg.rows import dict_row

from harness.client import unique
from harness.processes import seatgrid
from harness.waiting import DEADLINE_S
from testkit import postgres


class Database:
    def migrate(self):
        """Leaves no index key behind, so that the first edge on each copy generates its own."""
        seatgrid("saga", "list", env={"SEATGRID_EDGE__DATABASE_URL": self.url})
        self.query("DELETE FROM secrets")
        return self

    def tables(self):
        return [row["name"] for row in self.query(self.TABLES) if "_sqlx" not in row["name"]]

    def dump(self):
        with self.connect() as connection:
            return {
                name: [
                    dict(row) for row in connection.execute(f"SELECT * FROM {name} ORDER BY 1, 2")
                ]
                for name in self.tables()
            }


class Sqlite(Database):
    TABLES = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'"

    def __init__(self, path):
        self.path = path
        self.url = f"sqlite://{path}"

    def migrate(self):
        self.path.touch(0o600)
        return super().migrate()

    def copy(self, path):
        """Needs a closed database: its last connection moves the WAL into the file."""
        assert not self.path.with_suffix(".db-wal").exists()
        shutil.copy(self.path, path)
        return Sqlite(path)

    def connect(self):
        connection = sqlite3.connect(self.path, DEADLINE_S, isolation_level=None)
        connection.row_factory = sqlite3.Row
        return closing(connection)

    def query(self, sql, *values):
        with self.connect() as connection:
            return [dict(row) for row in connection.execute(sql, values)]

    def script(self, sql):
        with closing(sqlite3.connect(self.path, DEADLINE_S)) as connection:
            connection.executescript(sql)


class Postgres(Database):
    TABLES = "SELECT tablename AS name FROM pg_tables WHERE schemaname = 'public'"

    def __init__(self, port, name="postgres"):
        self.port, self.name = port, name
        self.url = f"postgres://postgres@127.0.0.1:{port}/{name}"

    def connect(self):
        return psycopg.connect(self.url, autocommit=True, row_factory=dict_row)

    def query(self, sql, *values):
        with self.connect() as connection:
            cursor = connection.execute(sql.replace("?", "%s"), values or None)
            return cursor.fetchall() if cursor.description else []

    def script(self, sql):
        self.query(sql)

    def create_database(self):
        name = unique("edge")
        self.query(f'CREATE DATABASE "{name}"')
        return Postgres(self.port, name)

    def copy(self):
        name = unique("edge")
        Postgres(self.port).query(f'CREATE DATABASE "{name}" TEMPLATE "{self.name}"')
        return Postgres(self.port, name)


def postgres_script(file: Path) -> str:
    """What PostgreSQL runs for this migration."""
    own = file.parent / "postgres" / file.name
    return (own if own.exists() else file).read_text().replace("-- PostgreSQL only: ", "")


@contextmanager
def postgres_server(*settings):
    with postgres.postgres_server(settings=settings) as port:
        yield Postgres(port)
