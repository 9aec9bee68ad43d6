"""Scratch SQLite and PostgreSQL databases."""

import os
import shutil
import signal
import sqlite3
import subprocess
import tempfile
from contextlib import closing, contextmanager
from pathlib import Path

import psycopg
from psycopg.rows import dict_row

from harness.client import unique
from harness.processes import free_port
from harness.waiting import DEADLINE_S, until


class Database:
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


@contextmanager
def postgres_server():
    debian = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    initdb = shutil.which("initdb") or debian
    assert initdb, "initdb not found: install PostgreSQL (Debian: apt-get install postgresql)"
    programs, port = Path(initdb).resolve().parent, free_port()
    address = "-h", "127.0.0.1", "-p", str(port)
    with tempfile.TemporaryDirectory(prefix="seatgrid-postgres-") as directory:
        options = {"cwd": directory, "stdout": subprocess.DEVNULL}
        if os.geteuid() == 0:  # PostgreSQL does not run as root.
            options["user"] = "nobody"
            shutil.chown(directory, "nobody")
        settings = "-Upostgres", "-Atrust", "-EUTF8", "--no-locale", "--no-sync"
        subprocess.run([initdb, "-Ddata", *settings], check=True, **options)
        command = [programs / "postgres", "-Ddata", "-F", "-k", "", "-N200", *address]
        with subprocess.Popen(command, **options) as server:
            try:
                until(
                    lambda: subprocess.call([programs / "pg_isready", "-qUpostgres", *address]) == 0
                )
                yield Postgres(port)
            finally:
                server.send_signal(signal.SIGQUIT)
