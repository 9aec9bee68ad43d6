//! `member ok-to-stop --reserve` and `--or-hung` against node processes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use client_sdk::{Client, Options, pb};
use proto::metadata::NODE_KEY;
use rustix::process::Signal;
use testkit::DEADLINE;
use testkit::blocking::{retry, until};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::codegen::{BoxFuture, Service};
use tonic::transport::server::TcpIncoming;
use tonic::transport::{self, Channel, Server};

use crate::processes::Processes;
use crate::proxied::Proxied;

#[test]
fn five_nodes_ask_to_stop_at_once_and_every_shard_keeps_selling() {
    let mut site = Proxied::start(5, 4);
    site.cluster.text("cluster rebalance", 0);
    let ask = |id: u16| {
        let line = format!("member ok-to-stop {id} --reserve=10m --wait --or-hung");
        (id, site.cluster.spawn(&line, &format!("ask-{id}")))
    };
    let mut asking = BTreeMap::from_iter((1..=5).map(ask));
    let mut row = 0;
    while !asking.is_empty() {
        until("a yes", || asking.values_mut().any(|command| !command.is_running()));
        // A node that has its yes still runs. The others get a whole check to say yes as well.
        let still_waits = |id: u16| site.cluster.log(&format!("ask-{id}")).contains("waiting: ");
        until("the other answers", || {
            asking.iter_mut().all(|(&id, command)| !command.is_running() || still_waits(id))
        });
        let mut stopped = Vec::new();
        for (id, mut command) in asking.extract_if(.., |_, command| !command.is_running()) {
            let text = site.cluster.log(&format!("ask-{id}"));
            assert_eq!(command.exit_code("the question"), Some(0), "{text}");
            assert!(text.contains("; reserved until "), "{text}");
            site.cluster.nodes[&id].signal(Signal::TERM);
            stopped.push(id);
        }
        for &id in &stopped {
            assert_eq!(site.cluster.wait_for_exit(id), Some(0));
        }
        // The nodes stay down until every shard has sold, so a lost majority cannot pass.
        row += 1;
        for trip in &site.trips {
            let hold = format!("hold {trip} {row}A --id {row:032}");
            site.succeeds(&hold, &format!("the stop of {stopped:?}"));
        }
        for id in stopped {
            site.cluster.spawn_node(id, &format!("--config {id}.toml"));
        }
    }
    assert!(row >= 3, "at most two of the five voters of the metadata group may stop together");
    site.cluster.wait_until_up(5);
    site.cluster.text("check", 0);
}

#[test]
fn a_reservation_holds_back_other_stops_until_its_lease_ends() {
    let cluster = Processes::start(3, 1, "");
    assert!(cluster.text("member ok-to-stop 1 --reserve=11m", 2).contains("at most 10m"));
    cluster.text("member ok-to-stop 2 --reserve=2s --wait", 0);
    // Node 2 never stops, so only the end of its lease lets node 1 go on.
    let yes = cluster.json("member ok-to-stop 1 --reserve=10m --wait");
    assert!(yes["reserved_until_ms"].is_u64(), "{yes}");
    retry("the cause", || {
        let no = cluster.text("member ok-to-stop 2 --reserve --or-hung", 4);
        no.contains("node 1 has reserved its stop until").then_some(()).ok_or(no)
    });
    for line in ["member ok-to-stop 2", "member drain 2"] {
        retry("the cause", || {
            let no = cluster.text(line, 4);
            (no.contains("node 1") && no.contains("reserved")).then_some(()).ok_or(no)
        });
    }
    let plain = cluster.json("member ok-to-stop 1 --wait");
    assert_eq!(plain, serde_json::json!({"nodes": [1], "ok_to_stop": true, "blockers": []}));
    // As after a lost reply, or in a hook that follows the operator's own question.
    cluster.text("member ok-to-stop 1 --reserve --wait", 0);

    assert_eq!(reserve(&cluster, 2, 0).until_ms, None);
    assert_eq!(reserve(&cluster, 1, 0).until_ms, None, "a late copy of a safe request");
}

/// Calls `ReserveStop` on node 3 without any check of its own, and with a wrong process id.
fn reserve(cluster: &Processes, node_id: u64, revision: u64) -> pb::ReserveStopResponse {
    Runtime::new().unwrap().block_on(async {
        let endpoint = format!("http://{}", cluster.addresses(3)[0]);
        let options = Options::default().deadline(DEADLINE);
        let client = Client::connect([&endpoint], options).await.unwrap();
        let nodes = vec![pb::StopReservation { node_id, process_id: Some(0), until_ms: 0 }];
        let request = pb::ReserveStopRequest { nodes, lease_ms: 600_000, revision };
        client.reserve_stop(&endpoint, request, DEADLINE).await.unwrap()
    })
}

#[test]
fn the_node_refuses_to_reserve_an_unsafe_stop_for_any_client() {
    let mut cluster = Processes::start(3, 1, "");
    let assert_refused = |cluster: &Processes, node_id, revision, cause: &str| {
        retry(cause, || {
            let refused = reserve(cluster, node_id, revision);
            assert_eq!(refused.until_ms, None);
            let mut causes = refused.blockers.iter().flat_map(|blocker| &blocker.causes);
            if causes.any(|it| it.message.contains(cause)) {
                Ok(())
            } else {
                Err(format!("{refused:?}"))
            }
        });
    };
    cluster.text("member ok-to-stop 2 --wait", 0);
    cluster.kill(2);
    assert_refused(&cluster, 1, 0, "node 2 does not respond");

    cluster.spawn_node(2, "--config 2.toml");
    cluster.wait_until_up(3);
    until("the reservation", || reserve(&cluster, 1, 0).until_ms.is_some());
    assert_refused(&cluster, 2, 1, "node 1 has reserved its stop");
}

#[test]
fn a_change_that_needs_a_reserved_node_is_refused_until_it_has_restarted() {
    let mut cluster = Processes::start(3, 1, "");
    // The shard would keep its replica on node 2 at a replication factor of 2.
    cluster.text("member ok-to-stop 2 --reserve=10m --wait", 0);
    let removal = "member remove 1 --force --no-wait";
    for line in [removal, "cluster rebalance --replication-factor 2"] {
        let text = cluster.text(line, 4);
        assert!(text.contains("the stop of node 2 is reserved"), "{line}: {text}");
    }
    cluster.text("member set 2 --weight 2 --no-wait", 0);

    cluster.kill(2);
    cluster.spawn_node(2, "--config 2.toml");
    cluster.wait_until_up(3);
    until("the removal", || cluster.spawn(removal, "removal").exit_code("the removal") == Some(0));
}

#[test]
fn a_second_reservation_names_the_end_that_applies_and_a_release_ends_both() {
    let cluster = Processes::start(3, 1, "");
    let end = |lease: &str| {
        let yes = cluster.json(&format!("member ok-to-stop 1 --reserve={lease} --wait"));
        yes["reserved_until_ms"].as_u64().unwrap()
    };
    assert_eq!(end("10m"), end("2s"));

    assert!(cluster.text("member release-stop 9", 2).contains("node 9 is not a member"));
    assert!(cluster.text("member release-stop 2", 0).contains("no stop of node 2 is reserved"));
    let released = cluster.json("member release-stop 1 2");
    assert_eq!(released, serde_json::json!({"nodes": [1, 2], "released": [1]}));
    cluster.text("member ok-to-stop 2 --reserve=10m --wait=1m", 0);

    // A late copy of an earlier release must not end that reservation.
    let late = Runtime::new().unwrap().block_on(async {
        let endpoint = format!("http://{}", cluster.addresses(3)[0]);
        let options = Options::default().deadline(DEADLINE);
        let client = Client::connect([&endpoint], options).await.unwrap();
        let request = pb::ReleaseStopRequest { node_ids: vec![1, 2], revision: 3 };
        client.release_stop(&endpoint, request, DEADLINE).await.unwrap().unwrap()
    });
    assert!(late.released_node_ids.is_empty() && late.current_revision > Some(3), "{late:?}");
    let text = cluster.text("member release-stop 2", 0);
    assert!(text.contains("released the reserved stop of node 2"), "{text}");
}

#[test]
fn a_planned_move_waits_for_the_stops_of_a_voter_and_of_its_new_node() {
    let mut cluster = Processes::start(6, 1, "");
    cluster.json("trip open t --layout coach.json");
    let plan = |cluster: &Processes| cluster.json("cluster rebalance --dry-run");
    let ids = |list: &serde_json::Value| serde_json::from_value::<Vec<u16>>(list.clone()).unwrap();
    cluster.text("cluster rebalance pause", 0);
    let voters = ids(&cluster.json("cluster shards")["shards"][0]["voters"]);
    let leader =
        |cluster: &Processes| cluster.json("cluster shards")["shards"][0]["leader"].clone();
    if leader(&cluster) != voters[0] {
        cluster.text(&format!("cluster transfer-leader 0 --to {}", voters[0]), 0);
    }
    cluster.text(&format!("member drain {} --no-wait", voters[0]), 0);
    until("the plan", || plan(&cluster)["moves"][0]["to"].is_array());
    let target = ids(&plan(&cluster)["moves"][0]["to"]);
    let new = *target.iter().find(|id| !voters.contains(id)).unwrap();
    let stopping = [voters[1], new];
    for id in stopping {
        cluster.text(&format!("member ok-to-stop {id} --reserve=10m --wait"), 0);
    }

    cluster.text("cluster rebalance resume", 0);
    // The rebalancer has had its turn once it has taken the leadership off the drained node.
    until("another leader", || voters[1..].iter().any(|&id| leader(&cluster) == id));
    retry("the cause", || {
        let planned = &plan(&cluster)["moves"][0];
        let detail = planned["detail"].as_str().unwrap_or_default();
        let waits = detail.starts_with("waiting for the reserved stop of nodes");
        waits.then_some(()).ok_or_else(|| planned.to_string())
    });
    stopping.into_iter().for_each(|id| cluster.kill(id));
    cluster.text("hold t 1A", 0);
    assert_eq!(ids(&cluster.json("cluster shards")["shards"][0]["voters"]), voters);

    for id in stopping {
        cluster.spawn_node(id, &format!("--config {id}.toml"));
    }
    until("the move", || ids(&cluster.json("cluster shards")["shards"][0]["voters"]) == target);
}

#[test]
fn a_hung_node_may_restart_although_no_group_has_a_leader() {
    let mut cluster = Processes::start(3, 1, "");
    cluster.kill(3);
    cluster.nodes[&2].pause();
    let text = cluster.text("member ok-to-stop 2 --reserve --or-hung --wait=1h --timeout 2s", 0);
    assert!(text.contains("ok to stop node 2: no answer to this command or to any peer"), "{text}");
    let text = cluster.text("member ok-to-stop 1 --reserve --or-hung --timeout 2s", 4);
    assert!(text.contains("the metadata group") && !text.contains("reserved"), "{text}");
}

#[test]
fn a_cluster_that_cannot_store_a_reservation_says_yes_with_a_warning() {
    // The metadata group is created only once all three nodes have run.
    let cluster = Processes::start_first_release(&[1, 2]);
    let text = cluster.text("member ok-to-stop 3 --reserve --wait", 0);
    assert!(text.contains("warning: the stop is not reserved"), "{text}");
}

#[test]
fn a_stop_is_reserved_before_the_newest_cluster_version_is_active() {
    let cluster = Processes::start_with(3, 1, "", "--max-cluster-version 7");
    cluster.wait_until_up(3);
    assert!(cluster.json("member ok-to-stop 1 --reserve --wait")["reserved_until_ms"].is_u64());
}

type Refusal = Arc<dyn Fn(&Request<Body>) -> Option<Status> + Send + Sync>;

/// Passes calls on to a node, unless it refuses them.
#[derive(Clone)]
struct Relay(Channel, Refusal);

impl Service<Request<Body>> for Relay {
    type Response = Response<Body>;
    type Error = transport::Error;
    type Future = BoxFuture<Self::Response, Self::Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        if let Some(status) = (self.1)(&request) {
            let response: Response<Body> = status.into_http();
            return Box::pin(std::future::ready(Ok(response)));
        }
        Box::pin(self.0.call(request))
    }
}

/// Three nodes, and the address of a relay in front of them.
fn behind_relay(runtime: &Runtime, refusal: Refusal) -> (Proxied, SocketAddr) {
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let entrance = listener.local_addr().unwrap();
    let site = Proxied::start_with(3, 1, |cluster| {
        let node = Channel::from_shared(format!("http://{}", cluster.addresses(2)[0])).unwrap();
        runtime.spawn(async move {
            let relay = Relay(node.connect_lazy(), refusal);
            Server::builder().serve_with_incoming(relay, TcpIncoming::from(listener)).await
        });
        format!("client_via = '{entrance}'\n")
    });
    (site, entrance)
}

#[test]
fn no_node_counts_as_hung_if_every_status_call_fails() {
    let runtime = Runtime::new().unwrap();
    let fails = Arc::new(AtomicBool::new(false));
    let switch = Arc::clone(&fails);
    let refusal = move |request: &Request<Body>| {
        let is_status = request.uri().path().ends_with("/GetStatus");
        let problem = pb::Problem::new(pb::Code::Unavailable, "the relay is busy");
        (is_status && fails.load(Ordering::Relaxed)).then(|| problem.into_status())
    };
    let (site, entrance) = behind_relay(&runtime, Arc::new(refusal));
    switch.store(true, Ordering::Relaxed);
    let line = format!("member ok-to-stop 1 2 3 --reserve --or-hung --endpoints {entrance}");
    let text = site.cluster.text(&line, 5);
    assert!(text.contains("no node reports its status"), "{text}");
}

#[test]
fn a_relay_that_does_not_know_the_check_is_never_taken_for_a_yes() {
    let runtime = Runtime::new().unwrap();
    // As a node of release 0.5.0 does.
    let refusal = |request: &Request<Body>| {
        if !request.uri().path().ends_with("/CheckStop") {
            return None;
        }
        Some(match request.headers().contains_key(NODE_KEY) {
            true => pb::Problem::invalid(NODE_KEY, "does not apply to this call").into_status(),
            false => Status::unimplemented(""),
        })
    };
    let (site, entrance) = behind_relay(&runtime, Arc::new(refusal));
    let ask = |line: &str, code| site.cluster.text(&format!("{line} --endpoints {entrance}"), code);
    for (line, code) in [
        ("member ok-to-stop 1", 1),
        ("member ok-to-stop 1 --reserve --wait --or-hung", 1),
        ("member drain 1", 1),
    ] {
        let text = ask(line, code);
        assert!(text.contains("`member ok-to-stop` of release 0.5.0"), "{line}: {text}");
    }

    let upgraded = &site.cluster.addresses(3)[0];
    let line = format!("member ok-to-stop 1 --reserve --wait --endpoints {entrance},{upgraded}");
    assert!(site.cluster.text(&line, 0).contains("reserved until"));
}
