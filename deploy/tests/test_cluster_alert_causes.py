"""Each alert about nodes fires from its cause. Run with `.ci/deploy BINARY --alert-causes`."""

import shutil
import socket
from pathlib import Path

from deployment import Deployment
from harness import ROOT, SEATGRID, run

MIB = 1 << 20
HALL = ROOT / "samples/layouts/hall-1000.json"


def start_load(site: Deployment, *flags: str) -> None:
    site.start("load", SEATGRID, "load", "--duration=10m", "--workers=1", "--timeout=30s", *flags)


def test_killed_nodes(site: Deployment) -> None:
    site.start_cluster(3)
    alerts = site.monitor()
    with alerts.fires("TargetDown", "ShardsUnderReplicated", "MemberDown"):
        site.kill("node-3")
    with alerts.fires("ShardLeaderless", "MetadataLeaderless", "NodeNotReady"):
        site.kill("node-2")
    site.start_node(2)
    site.start_node(3)
    alerts.await_inactive("TargetDown", "ShardsUnderReplicated", "MetadataLeaderless")


def test_a_host_dies_with_its_collector(site: Deployment) -> None:
    site.start_cluster(3)
    alerts = site.monitor()
    with alerts.fires("TargetVanished"):
        alerts.stop_scraping(site.cluster.address(3, "admin"))
        site.kill("node-3")


def test_two_of_three_nodes_are_in_one_zone(site: Deployment) -> None:
    site.start_cluster(3)
    with site.monitor().fires("ZoneDependency"):
        for n in [1, 2]:
            site.cli("member", "set", n, "--zone=a", "--no-wait")


def test_one_node_is_cut_off_from_the_metadata_group(site: Deployment) -> None:
    site.start_cluster(3)
    with site.monitor().fires("MetadataReplicaLost"):
        members = [site.cluster.member(n) | {"peer_via": "127.0.0.1:1"} for n in site.ids]
        members[2] = site.cluster.member(3) | {"peer": "127.0.0.1:7199"}
        site.cluster.configure({"cluster": {"nodes": members}, "storage": {"segment_mib": 1}})
        site.kill("node-3")
        site.start_node(3)


def test_one_of_two_archivers_stops(site: Deployment) -> None:
    site.start_cluster()
    site.start("archiver", SEATGRID, "backup", "archive", "first", "--follow")
    with site.monitor().fires("ArchiveLag"):
        site.cli("backup", "archive", "second")


def test_unsafe_placement_settings(site: Deployment) -> None:
    site.start_cluster(3)
    alerts = site.monitor()
    with alerts.fires("ReplicationFactorUnsafe"):
        site.cli("cluster", "rebalance", "--replication-factor=5", "--no-wait")
    with alerts.fires("RepairsPaused"):
        site.cli("cluster", "rebalance", "pause")


def test_a_restored_cluster_is_not_reopened(site: Deployment) -> None:
    site.start_cluster()
    site.cli("backup", "create", "backup")
    with site.monitor().fires("ClusterClosed"):
        site.restore_node(1, "backup")


def test_one_node_of_three_is_restored(site: Deployment) -> None:
    site.start_cluster(3)
    site.cli("backup", "create", "backup")
    with site.monitor().fires("PeerOfAnotherHistory"):
        site.restore_node(1, "backup")


def test_a_node_gets_the_disk_of_a_cloned_cluster(site: Deployment) -> None:
    site.start_cluster(3)
    nodes = list(site.processes)
    site.kill(*nodes)
    for n in site.ids:
        shutil.copytree(site.directory / f"data-{n}", site.directory / f"clone-{n}")
    site.start_nodes("clone")
    site.cli("hold", "coach-101", "1A")
    site.cli("check")
    site.cli("cluster", "snapshot")
    site.kill(*nodes)
    site.config.write_text(site.config.read_text() + "[audit]\ninterval_s = 1\n")
    site.start_nodes()
    with site.monitor().fires("AuditAlarm"):
        site.kill("node-3")
        site.start_node(3, "clone")


def test_a_disk_fills_up(site: Deployment) -> None:
    volume = site.directory / "data-1"
    volume.mkdir()
    run("mount", "-t", "tmpfs", "-o", "size=128m", "none", volume)
    site.stack.callback(run, "umount", "--lazy", volume)
    site.start_cluster()
    alerts = site.monitor()

    def leave_free(mib: int) -> None:
        with (volume / "filler").open("ab") as filler:
            filler.write(bytes(shutil.disk_usage(volume).free - mib * MIB))

    # The default reserve is a quarter of so small a volume.
    with alerts.fires("DiskLow"):
        leave_free(40)
    with alerts.fires("DiskFull", "DiskSheddingHolds"):
        leave_free(24)
    (volume / "filler").unlink()
    alerts.await_inactive("DiskLow", "DiskFull", "DiskSheddingHolds")


def test_stored_data_is_damaged_and_then_unreadable(site: Deployment) -> None:
    site.start_cluster()
    site.kill("node-1")
    site.config.write_text(site.config.read_text() + "[scrub]\ninterval_s = 2\n")
    site.start_nodes()
    for seat in ["1A", "1B"]:
        site.cli("hold", "coach-101", seat)
        site.cli("cluster", "snapshot")
    alerts = site.monitor()
    data = site.directory / "data-1"
    with alerts.fires("DataDamaged", "DamageFound"):
        for file in data.glob("snapshots/long/*/*"):
            file.write_bytes(bytes(file.stat().st_size))
    with alerts.fires("ScrubOverdue"):
        (data / "AUDIT_ALARMS").mkdir()


def test_slow_fsyncs_under_load(site: Deployment) -> None:
    site.start_cluster()
    site.cli("trip", "open", "hall", "--layout", HALL)
    start_load(site, "--mode=open", "--rate=20")
    with site.monitor().fires("SlowDisk", "LatencyHigh", "CommandErrors", "Overloaded"):
        delay = "--trace=fdatasync", "--inject=fdatasync:delay_enter=800ms"
        site.start("strace", "strace", "-f", *delay, "-p", site.processes["node-1"].pid)


def test_a_disk_hangs(site: Deployment) -> None:
    site.start_cluster(3)
    site.cli("trip", "open", "hall", "--layout", HALL)
    start_load(site, "--mode=open", "--rate=5")
    alerts = site.monitor()
    with alerts.fires("NodeStalled"):
        delay = "--trace=fdatasync", "--inject=fdatasync:delay_enter=600s"
        site.start("strace", "strace", "-f", *delay, "-p", site.processes["node-3"].pid)
    site.kill("strace")
    alerts.await_inactive("NodeStalled")


def test_one_clock_and_then_a_majority_is_ahead(site: Deployment) -> None:
    [library] = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    ahead = "env", f"LD_PRELOAD={library}", "FAKETIME=+30d", "FAKETIME_DONT_FAKE_MONOTONIC=1"
    site.start_cluster(3)
    alerts = site.monitor()
    with alerts.fires("ClockOffset"):
        site.kill("node-3")
        site.start_node(3, wrapper=ahead)
    with alerts.fires("LogTimeOffset"):
        site.kill("node-1", "node-2")
        site.start_node(2, wrapper=ahead)
        site.cli("hold", "coach-101", "1A")
        site.kill("node-2", "node-3")
        site.start_nodes()
    alerts.await_inactive("ClockOffset")


def test_all_clocks_jump(site: Deployment) -> None:
    [library] = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    offset = site.directory / "offset"
    offset.write_text("+0")
    settings = f"FAKETIME_TIMESTAMP_FILE={offset}", "FAKETIME_CACHE_DURATION=1"
    wrapper = "env", f"LD_PRELOAD={library}", *settings, "FAKETIME_DONT_FAKE_MONOTONIC=1"
    site.start_cluster(3)
    for n in site.ids:
        site.kill(f"node-{n}")
        site.start_node(n, wrapper=wrapper)
    site.await_nodes()
    with site.monitor().fires("ClockJump", "ClocksWrong"):
        offset.write_text("+30d")


def test_one_node_cannot_reach_another(site: Deployment) -> None:
    site.start_cluster(3)
    with site.monitor().fires("PeerLinkBroken"):
        members = [site.cluster.member(n) for n in site.ids]
        members[0]["peer_via"] = "127.0.0.1:1"
        site.cluster.configure({"cluster": {"nodes": members}, "storage": {"segment_mib": 1}})
        site.kill("node-3")
        site.start_node(3)


def test_a_client_leaks_connections(site: Deployment) -> None:
    site.start_cluster()
    site.kill("node-1")
    site.start_node(1, wrapper=("prlimit", "--nofile=512"))
    site.await_nodes()
    with site.monitor().fires("OpenFilesHigh") as cause:
        for _ in range(300):
            cause.enter_context(socket.create_connection(("127.0.0.1", site.cluster.port)))


def restart_with(site: Deployment, old: str, new: str) -> None:
    site.kill("node-1")
    site.config.write_text(site.config.read_text().replace(old, new))
    site.start_nodes()


def test_a_token_and_a_tenant_near_their_limits(site: Deployment) -> None:
    site.start_cluster(tls=True)
    site.env["SEATGRID_TLS_CERT"] = "certs/admin.crt"
    restart_with(site, "enabled = false", "enabled = true")
    with site.monitor().fires("CredentialExpiring", "TenantNearLimit"):
        site.cli("token", "create", "shop", "--role=booking", "--ttl=7d")
        site.cli("tenant", "create", "coach", "--prefix=coach-", "--max-trips=1")


def test_idempotency_records_fill_their_memory(site: Deployment) -> None:
    site.start_cluster()
    site.cli("trip", "open", "hall", "--layout", HALL)
    restart_with(site, "[memory]", "[memory]\nremember_mib = 1")
    with site.monitor().fires("IdempotencyMemoryHigh"):
        start_load(site, "--confirm=0", "--release=100")


def test_trips_in_use_fill_their_budget(site: Deployment) -> None:
    site.start_cluster()
    site.cli("trip", "open", "hall", "--layout", HALL)
    restart_with(site, "[memory]", "[memory]\ntrips_mib = 1")
    with site.monitor().fires("MemoryBudgetFull"):
        start_load(site, "--confirm=0", "--release=100")


def test_consumers_and_an_archiver_near_their_limits(site: Deployment) -> None:
    site.start_cluster()
    restart_with(site, "[memory]", "[retention]\nfeed_s = 1\n[memory]")
    alerts = site.monitor()
    with alerts.fires("FeedRetentionLow", "ConsumerGroupsNearLimit"):
        for n in range(205):
            site.cli("feed", "reset", f"group-{n}", "--to=end")
        site.cli("hold", "coach-101", "1A")
    with alerts.fires("ArchiveGapImminent"):
        site.cli("backup", "archive", "archive", "--keep-log=2s")


def test_memory_use_nears_the_limit(site: Deployment) -> None:
    # The test does not change the machine's cgroups. Like LXCFS, it replaces /proc/meminfo.
    (site.directory / "meminfo").write_text(f"MemTotal: {512 * 1024} kB\n")
    script = 'mount --bind meminfo /proc/meminfo && exec "$@"'

    def restart(reserve_mib: int) -> None:
        site.kill("node-1")
        site.env["SEATGRID_RESERVE_MIB"] = str(reserve_mib)
        site.start_node(1, wrapper=("unshare", "--mount", "sh", "-c", script, "sh"))

    site.start_cluster()
    restart(0)
    with site.monitor().fires("MemoryHigh"):
        restart(400)


def test_a_consumer_group_is_abandoned(site: Deployment) -> None:
    site.start_cluster()
    site.cli("trip", "open", "hall", "--layout", HALL)
    site.cli("feed", "reset", "reports", "--to=end")
    with site.monitor().fires("FeedLag"):
        start_load(site, "--mode=open", "--rate=500")


def test_certificates_near_their_expiry(site: Deployment) -> None:
    site.start_cluster(tls=True)
    alerts = site.monitor()
    with alerts.fires("CertificateExpiring"):
        site.cli("certs", "rotate", "--days=13")
    with alerts.fires("CertificateExpiryImminent"):
        site.cli("certs", "rotate", "--days=2")
    site.cli("certs", "rotate")
    alerts.await_inactive("CertificateExpiring", "CertificateExpiryImminent")


def test_backups_and_the_archiver_stop(site: Deployment) -> None:
    site.start_cluster()
    alerts = site.monitor()
    with alerts.fires("ArchiveNeedsBackup"):
        site.start("archiver", SEATGRID, "backup", "archive", "archive", "--follow")
    site.cli("backup", "create", "backup")
    alerts.await_inactive("ArchiveNeedsBackup", "BackupMissing")
    with alerts.fires("BackupOld", "ArchiveOld"):
        site.kill("archiver")
    with alerts.fires("BackupMissing"):
        site.kill("node-1")
        site.start_nodes("new")
