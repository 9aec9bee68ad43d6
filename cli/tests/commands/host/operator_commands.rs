//! Operator commands while node 1 is paused, cut off or on a hung disk. Each must exit with 0 only
//! if its effect is in place, and must otherwise name the node and the cause.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use chaos::real::network::{Network, Rule};
use client_sdk::ids::TripId;
use client_sdk::{Client, Credentials, Error, Faults, Options, TripView, pb};
use rustix::process::Signal;
use testkit::Process;
use testkit::blocking::{retry, until};

use self::Fault::{CutOff, HungDisk, Paused};
use super::{Hosts, SECURE, SETTINGS, SHARDS, preload};

pub(super) const ADMIN: &str = "--tls-ca certs/ca.crt --tls-cert certs/admin.crt";
pub(super) const FAULTS: &str = "[faults]\nenabled = true\ntoken_file = 'faults.token'\n";
pub(super) const FAULTS_TOKEN: &str = "0123456789abcdef";

/// How long node 1 may take to answer before an effect counts as missing.
const OBSERVATION_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Paused,
    /// Its peer links are cut. Clients still reach it.
    CutOff,
    HungDisk,
}

const ALL: &[Fault] = &[Paused, CutOff, HungDisk];
const NONE: &[Fault] = &[];

impl Fault {
    /// A failed command must name one of these.
    fn causes(self) -> &'static [&'static str] {
        match self {
            Paused => &["no answer within", "timed out", "connection lost"],
            CutOff => &["not in contact with a leader"],
            HungDisk => &["an fsync has not finished"],
        }
    }
}

/// A command, the faults under which it exits with 5, and whether its effect is in place.
struct Case(&'static str, &'static [Fault], fn(&Cluster) -> bool);

/// The commands of a step run concurrently. `TOKEN` stands for the id of the token `leaked`.
const STEPS: &[&[Case]] = &[
    &[
        Case("token revoke TOKEN", ALL, |it| it.refuses(it.token("leaked"))),
        Case("certs revoke certs/monitor.crt", ALL, |it| it.refuses(it.certificate("monitor"))),
        Case("tenant delete gone", ALL, |it| it.refuses(it.token("tenant"))),
        Case("tenant update acme --rate 7", ALL, |it| it.has_tenant(1, "acme", 7)),
        Case("cluster snapshot", &[Paused, HungDisk], Cluster::has_snapshots),
        Case("fault end --token-file faults.token", ALL, Cluster::has_no_faults),
    ],
    &[
        Case("season set new --trips a,d", ALL, |it| it.season("new") == ["a", "d"]),
        Case("season add short d", ALL, |it| it.season("short") == ["a", "d"]),
        Case("season delete old", ALL, |it| it.season("old").is_empty()),
        Case("token create fresh --role booking", NONE, |it| it.has_token("fresh")),
        Case("cluster rebalance pause", NONE, Cluster::is_paused),
    ],
    &[
        Case("cluster rebalance resume", NONE, |it| !it.is_paused()),
        Case("sale freeze a", NONE, |it| it.trip("a").frozen),
    ],
    &[
        Case("tenant create new", NONE, |it| it.has_tenant(2, "new", 0)),
        Case("backup create copy --max-rate 0", NONE, |it| it.restores("copy")),
        Case("trip delete d", NONE, |it| !it.has_trip("d")),
        Case("feed reset reader --to end", NONE, Cluster::has_consumer_group),
        Case("member set 1 --zone east", NONE, |it| it.member(1).zone == "east"),
    ],
    &[
        Case("check --wait TIMEOUT", ALL, Cluster::has_caught_up),
        Case("audit verify", ALL, |it| it.has_tenant(1, "new", 0)),
        Case("cluster status", &[Paused], |it| it.status(1).is_some()),
        // The later steps would wait for its next run.
        Case("backup archive copy --keep-log 0s", NONE, |it| it.restores("copy --to latest")),
    ],
    &[
        Case("trip update a --title Wrong", NONE, |it| it.trip("a").title == "Wrong"),
        Case("feed delete reader", NONE, |it| !it.has_consumer_group()),
    ],
    &[Case("trip restore a --from copy", NONE, |it| it.trip("a").title != "Wrong")],
    &[Case("cluster transfer-leader 0 --to 1", ALL, |it| it.leader() == 1)],
    &[Case("cluster transfer-leader 0 --to 3", NONE, |it| it.leader() == 3)],
    &[Case("cluster split 1", NONE, Cluster::has_two_groups)],
    &[Case("cluster rebalance --give-up-after TIMEOUT", &[HungDisk], Cluster::has_two_leaders)],
    &[Case(
        "member remove 1 --force --give-up-after TIMEOUT",
        &[HungDisk],
        Cluster::has_two_voters,
    )],
];

/// Three secure nodes, of which node 2 leads at first.
struct Cluster {
    hosts: Hosts,
    network: Arc<Network>,
    admin: Client,
    token_id: String,
    /// What node 1 had applied before the fault.
    applied_before: u64,
}

impl Cluster {
    fn start() -> Self {
        let mut hosts = Hosts::new(3, "");
        hosts.text("certs init", 0);
        fs::write(hosts.path("faults.token"), FAULTS_TOKEN).unwrap();
        let network = start_behind_proxies(&mut hosts);
        hosts.open_trips(ADMIN);
        let run = |line: &str| hosts.json(&format!("{line} {ADMIN}"), 0);
        let create_token = |name: &str, flags: &str| {
            let created = run(&format!("token create {name} --role booking {flags}"));
            fs::write(hosts.path(name), created["token"].as_str().unwrap()).unwrap();
            created["id"].as_str().unwrap().to_owned()
        };
        run("season set old --trips a");
        run("season set short --trips a");
        run("tenant create gone");
        run("tenant create acme");
        create_token("tenant", "--tenant gone");
        let token_id = create_token("leaked", "");
        run("fault order --overloaded --trip other --for 10m --token-file faults.token");
        run("audit verify");
        hosts.elect(2, ADMIN);
        let admin = retry("node 2", || connect(&hosts, 2, &certificate(&hosts, "admin")));
        let mut cluster = Self { hosts, network, admin, token_id, applied_before: 0 };
        cluster.applied_before = cluster.status(1).unwrap().replicas[0].applied_index;
        assert!(!cluster.refuses(cluster.token("leaked")));
        cluster
    }

    /// Returns once the other nodes have given up on node 1.
    fn inject(&self, fault: Fault) {
        match fault {
            Paused => self.hosts.nodes[&1].pause(),
            CutOff => drop(self.network.begin(Vec::from(LINKS.map(|flow| (flow, Rule::HELD))))),
            HungDisk => self.hosts.preload.arm(preload::Fault::Hang, 1, true),
        }
        self.hosts.json(&format!("hold a 1A {ADMIN}"), 0);
        until("the fault is noticed", || match fault {
            HungDisk => {
                self.status(1).and_then(|it| it.log).is_some_and(|it| it.write_age_ms > 7_000)
            }
            _ => self.members().iter().any(|member| !member.up),
        });
        self.hosts.json(&format!("cluster rebalance resume {ADMIN}"), 0);
    }

    /// A command that is to fail gets little time, so load may fail it at an earlier point.
    fn check(&self, Case(line, failing, has_effect): &Case, fault: Option<Fault>) {
        let fault = fault.filter(|fault| failing.contains(fault));
        let timeout = if fault.is_some() { "3s" } else { "60s" };
        let line = line.replace("TOKEN", &self.token_id).replace("TIMEOUT", timeout);
        retry(&line, || {
            let log = tempfile::NamedTempFile::new().unwrap();
            let mut command = self.hosts.command(&format!("{line} --timeout {timeout} {ADMIN}"));
            let code = Process::logged(&mut command, log.path()).exit_code(&line);
            let text = fs::read_to_string(log.path()).unwrap();
            println!("$ {line}\n{text}");
            // A follower applies committed entries before its own fsync, until Raft has to wait for
            // the disk. A command can therefore have its effect on a node whose disk hangs.
            let Some(fault) = fault.filter(|&fault| fault != HungDisk || code != Some(0)) else {
                assert!(code == Some(0) && has_effect(self), "{line}: {code:?}: {text}");
                return Ok(());
            };
            assert_eq!(code, Some(5), "{line}: {text}");
            let mut of_node =
                text.lines().filter(|it| it.contains("node 1") || it.starts_with("1 "));
            if of_node.any(|it| fault.causes().iter().any(|cause| it.contains(cause))) {
                return Ok(());
            }
            if line.starts_with("tenant delete") {
                self.hosts.json(&format!("tenant create gone {ADMIN}"), 0);
            }
            Err(text)
        });
    }

    fn observe<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Option<T> {
        self.hosts.runtime.block_on(call).ok()
    }

    fn status(&self, id: u16) -> Option<pb::GetStatusResponse> {
        self.observe(self.admin.status(&self.hosts.endpoint(id)))
    }

    fn token(&self, name: &str) -> Credentials {
        let secret = fs::read_to_string(self.hosts.path(name)).unwrap();
        Credentials::tls(self.hosts.path("certs/ca.crt")).token(secret)
    }

    fn certificate(&self, name: &str) -> Credentials {
        certificate(&self.hosts, name)
    }

    /// Whether node 1 rejects a credential.
    fn refuses(&self, credentials: Credentials) -> bool {
        connect(&self.hosts, 1, &credentials)
            .is_err_and(|it| it.code() == pb::Code::Unauthenticated)
    }

    fn has_tenant(&self, id: u16, name: &str, rate: u32) -> bool {
        let tenants = self.observe(self.admin.node_tenants(&self.hosts.endpoint(id)));
        tenants.unwrap().iter().any(|tenant| tenant.name == name && tenant.rate == rate)
    }

    fn has_token(&self, name: &str) -> bool {
        self.observe(self.admin.tokens()).unwrap().iter().any(|token| token.name == name)
    }

    /// The trips of a season on node 1.
    fn season(&self, name: &str) -> Vec<String> {
        let season = self.observe(self.admin.node_season(&self.hosts.endpoint(1), name));
        season.unwrap().unwrap_or_default().trip_ids
    }

    fn trip(&self, trip: &str) -> pb::GetTripResponse {
        self.observe(self.admin.trip(&trip.parse().unwrap(), TripView::default())).unwrap()
    }

    fn is_paused(&self) -> bool {
        self.observe(self.admin.members()).unwrap().paused
    }

    fn has_snapshots(&self) -> bool {
        let mut replicas = (1..=3).flat_map(|id| self.status(id).unwrap().replicas);
        replicas.all(|replica| replica.snapshot_index >= self.applied_before)
    }

    fn has_no_faults(&self) -> bool {
        let faults = Faults::new(&self.admin, FAULTS_TOKEN).unwrap();
        let list = |id| self.observe(faults.list(&self.hosts.endpoint(id))).unwrap().faults;
        (1..=3).flat_map(list).next().is_none()
    }

    /// Whether node 1 has the changes of the earlier steps to its shards.
    fn has_caught_up(&self) -> bool {
        let replicas = self.status(1).unwrap().replicas;
        replicas.iter().map(|it| it.trips).sum::<u64>() == 1
    }

    /// Whether a restore succeeds, with the trip that no step deletes.
    fn restores(&self, source: &str) -> bool {
        let dir = tempfile::tempdir().unwrap();
        let line = format!("backup restore {source} --id 1 --data-dir {}", dir.path().display());
        self.hosts.json(&line, 0)["shards"][1]["trips"] == 1
    }

    fn has_trip(&self, trip: &str) -> bool {
        let trip = TripId::new(trip).unwrap();
        let found = self.hosts.runtime.block_on(self.admin.trip(&trip, TripView::default()));
        !found.is_err_and(|error| error.code() == pb::Code::TripNotFound)
    }

    fn has_consumer_group(&self) -> bool {
        self.observe(self.admin.describe_feed()).unwrap().iter().all(|feed| feed.groups.len() == 1)
    }

    fn members(&self) -> Vec<pb::MemberStatus> {
        self.observe(self.admin.members()).map(|listed| listed.members).unwrap_or_default()
    }

    fn member(&self, id: usize) -> pb::Member {
        self.members().swap_remove(id - 1).member.unwrap()
    }

    /// The replicas of nodes 2 and 3.
    fn replicas(&self) -> Vec<pb::ReplicaStatus> {
        [2, 3].into_iter().flat_map(|id| self.status(id).unwrap().replicas).collect()
    }

    /// The newest leader of a shard that node 2 or 3 knows.
    fn leader_of(&self, shard: u32) -> u64 {
        let replicas = self.replicas().into_iter().filter(|it| it.shard == shard && it.leader != 0);
        replicas.max_by_key(|replica| replica.term).map_or(0, |replica| replica.leader)
    }

    fn leader(&self) -> u64 {
        self.leader_of(0)
    }

    fn has_two_groups(&self) -> bool {
        self.replicas().iter().any(|replica| replica.group == Some(1))
    }

    fn has_two_leaders(&self) -> bool {
        self.leader_of(0) != self.leader_of(1)
    }

    fn has_two_voters(&self) -> bool {
        self.replicas().iter().all(|replica| replica.voters == [2, 3])
    }
}

/// The flows to and from node 1.
const LINKS: [(u64, u64); 4] = [(1, 2), (2, 1), (1, 3), (3, 1)];

/// Starts the nodes, with a proxy on each of [`LINKS`].
fn start_behind_proxies(hosts: &mut Hosts) -> Arc<Network> {
    let peer = |id: u64| SocketAddr::from(([127, 0, 0, 1], hosts.port(id as u16) + 1));
    let routes = BTreeMap::from(LINKS.map(|flow| (flow, peer(flow.1))));
    let network = hosts.runtime.block_on(Network::start(&routes)).unwrap();
    for id in 1..=3_u16 {
        let members = (1..=3).map(|id| (id, [0, 1, 2].map(|n| hosts.port(id) + n)));
        let mut text = testkit::cluster_section("test", SHARDS, members);
        for (&(from, to), peer) in routes.iter().filter(|(flow, _)| flow.0 == u64::from(id)) {
            let line = format!("peer = '{peer}'\n");
            let via = network.address(from, to).unwrap();
            text = text.replace(&line, &format!("{line}peer_via = '{via}'\n"));
        }
        fs::write(hosts.path(&format!("{id}.toml")), text + SETTINGS + SECURE + FAULTS).unwrap();
        let mut command = hosts.command_of(id, &format!("node --workers 1 --config {id}.toml"));
        let node = Process::logged(&mut command, &hosts.path(&format!("{id}.log")));
        hosts.nodes.insert(id, node);
    }
    network
}

fn certificate(hosts: &Hosts, name: &str) -> Credentials {
    let [cert, key] = ["crt", "key"].map(|kind| hosts.path(&format!("certs/{name}.{kind}")));
    Credentials::tls(hosts.path("certs/ca.crt")).certificate(cert, key)
}

fn connect(hosts: &Hosts, id: u16, credentials: &Credentials) -> Result<Client, Error> {
    let options = Options::default().deadline(OBSERVATION_TIMEOUT);
    hosts.runtime.block_on(Client::connect_with([hosts.endpoint(id)], options, credentials))
}

fn run_all(fault: Option<Fault>) {
    let cluster = &Cluster::start();
    fault.into_iter().for_each(|fault| cluster.inject(fault));
    for step in STEPS {
        std::thread::scope(|scope| {
            for case in *step {
                scope.spawn(move || cluster.check(case, fault));
            }
        });
    }
}

#[test]
fn commands_have_their_effect_on_a_healthy_cluster() {
    run_all(None);
}

#[test]
fn a_stopped_node_checks_no_calls_and_only_causes_a_warning() {
    let mut cluster = Cluster::start();
    cluster.hosts.nodes[&1].signal(Signal::TERM);
    cluster.hosts.nodes.remove(&1).unwrap().exit_code("node 1");
    until("node 1 is down", || cluster.members().iter().any(|member| !member.up));
    let text = cluster.hosts.text(&format!("token revoke {} {ADMIN}", cluster.token_id), 0);
    assert!(text.contains("warning: node 1 counts as stopped"), "{text}");
    let refusal = connect(&cluster.hosts, 3, &cluster.token("leaked")).unwrap_err();
    assert_eq!(refusal.code(), pb::Code::Unauthenticated);
}

#[test]
fn commands_report_a_paused_node() {
    run_all(Some(Paused));
}

#[test]
fn commands_report_a_node_whose_links_are_cut() {
    run_all(Some(CutOff));
}

#[test]
fn commands_report_a_hung_disk() {
    run_all(Some(HungDisk));
}

#[test]
fn a_disk_that_hangs_while_it_is_idle_makes_the_other_nodes_unsafe_to_stop() {
    let hosts = Hosts::running(3, "");
    hosts.elect(2, "");
    for _ in 0..2 {
        hosts.text("member ok-to-stop 3 --wait", 0);
        hosts.preload.arm(preload::Fault::Hang, 1, true);
        retry("the cause", || {
            let output = hosts.command("member ok-to-stop 3").output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            assert!(!output.status.success(), "{text}");
            if text.contains("node 1 is stalled") { Ok(()) } else { Err(text) }
        });
        hosts.preload.heal();
    }
}
