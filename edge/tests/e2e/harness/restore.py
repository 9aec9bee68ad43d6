"""Backups and restores of a shop's two stores."""

import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess

from harness.client import ok
from harness.databases import Postgres, Sqlite
from harness.order import await_saga
from harness.processes import Cluster, seatgrid
from harness.shop import Shop, Trip
from harness.waiting import DEADLINE_S, until, until_equal
from testkit.postgres import postgres_program
from testkit.processes import run


def restore_cluster(cluster: Cluster, backup: Path, *arguments: str, **options: object) -> None:
    """Keeps the replaced data in `lost`, beside the backup. The cluster is then closed."""
    cluster.stop()
    data, lost = cluster.directory / "node-1", backup.with_name("lost")
    shutil.rmtree(lost, ignore_errors=True)
    shutil.move(data, lost)
    node = "--config", cluster.directory / "cluster.toml", "--id", 1, "--data-dir", data
    seatgrid("backup", "restore", backup, *node, *arguments)
    cluster.start(secure=bool(cluster.credentials), **options)


def try_reopen(cluster: Cluster, *flags: str) -> CompletedProcess[str]:
    return seatgrid(*cluster.client_flags(), "cluster", "reopen", *flags, status=None)


def reopen(cluster: Cluster, *flags: str) -> None:
    """Waits until the cluster has the edge's report. `--force` does not need one."""
    until(lambda: try_reopen(cluster, *flags), lambda done: done.returncode == 0)


def copy_sqlite(source: Path, target: Path) -> None:
    with (
        closing(sqlite3.connect(source)) as old,
        closing(sqlite3.connect(target, DEADLINE_S)) as new,
    ):
        old.backup(new)


def back_up(shop: Shop, directory: Path) -> Sqlite | Postgres:
    """Copies the database while it is in use, and returns the copy."""
    backup = directory / "edge.db"
    if isinstance(shop.db, Sqlite):
        copy_sqlite(shop.db.path, backup)
        return Sqlite(backup)
    copy = Postgres(shop.db.port, f"{shop.db.name}-backup")
    Postgres(shop.db.port).query(f'CREATE DATABASE "{copy.name}"')
    run("-Fc", "-f", backup, shop.db.url, program=postgres_program("pg_dump"))
    run("-d", copy.url, backup, program=postgres_program("pg_restore"))
    return copy


def put_back(shop: Shop, directory: Path) -> None:
    """Replaces the database with the copy of `back_up`, also under running edges."""
    if isinstance(shop.db, Sqlite):
        copy_sqlite(directory / "edge.db", shop.db.path)
        return
    server, name = Postgres(shop.db.port), shop.db.name
    server.query(f'DROP DATABASE "{name}" WITH (FORCE)')
    server.query(f'ALTER DATABASE "{name}-backup" RENAME TO "{name}"')


def hide_loss(shop: Shop) -> None:
    """Makes the database look current, as if the cluster had been down during the lost changes."""
    shop.db.query("UPDATE cluster_history SET counter = counter + 1000000")


@contextmanager
def lost(shop: Shop, directory: Path) -> Iterator[None]:
    """Ends with a stopped edge, whose database is as it was at the start."""
    await_saga(shop)
    back_up(shop, directory)
    yield
    await_saga(shop)
    shop.edge.kill()
    put_back(shop, directory)


def await_reconciled(shop: Shop, after_history: float = 0) -> None:
    for edge in shop.edges:
        until(lambda edge=edge: edge.metric("cluster_history") > after_history)
        until_equal(lambda edge=edge: edge.metric("restore_blocked_trips"), 0)


def reopen_when_reconciled(shop: Shop, after_history: float = 0) -> None:
    await_reconciled(shop, after_history)
    reopen(shop.cluster)
    for edge in shop.edges:
        until_equal(lambda edge=edge: edge.metric("cluster_closed"), 0)


def shard_of(trip: Trip) -> int:
    return ok(trip.gateway.get("trips", prefix=trip.id))[0]["shard"]


def show_per_shard(shop: Shop) -> list[dict]:
    shows: dict[int, dict] = {}
    while len(shows) < len(ok(shop.gateway.get("feed"))):
        show = shop.show()
        shows[shard_of(shop.inventory(show))] = show
    return list(shows.values())


def await_followed(shop: Shop, shows: list[dict] | None = None) -> None:
    """Waits until the shop has seen every change so far, by making a last one on each shard."""
    shows = shows or show_per_shard(shop)
    # A later batch proves that the first one has been followed to its end.
    for title in ("First", "Second"):
        for show in shows:
            ok(shop.inventory(show).post("update", title=title))
        for show in shows:
            sql = "SELECT 1 FROM shows WHERE id = ? AND title = ?"
            until(partial(shop.db.query, sql, show["id"], title))
