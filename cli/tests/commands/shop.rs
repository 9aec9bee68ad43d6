//! The README's examples and a purchase on `seatgrid dev`. `edge/tests` has the full suites.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use testkit::Process;
use testkit::blocking::until;

use crate::dev_process::{BINARY, DevPorts};

struct Dev {
    _process: Process,
    /// What it printed at startup.
    banner: String,
}

impl Dev {
    fn start(dir: &Path, ports: &DevPorts) -> Self {
        let mut command = Command::new(BINARY);
        command.args(["dev", "--port", &ports.first.to_string()]).current_dir(dir);
        let mut process = Process::spawn(command.stdout(Stdio::piped())).graceful();
        // `dev` exits if the cluster is not ready within its own deadline.
        let lines =
            BufReader::new(process.child.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
        let banner =
            Vec::from_iter(lines.take_while(|line| !line.starts_with("Ctrl-C"))).join("\n");
        Self { _process: process, banner }
    }

    /// Runs the commands that the banner suggests, in a shell that is set up for no cluster.
    fn follow_hints(&self) {
        let (_, hints) = self.banner.split_once("another terminal:").expect(&self.banner);
        let output = Command::new("bash")
            .args(["-euxc", &format!("seatgrid() {{ \"$BINARY\" \"$@\"; }}\n{hints}")])
            .env("BINARY", BINARY)
            .env("SEATGRID_ENDPOINTS", "invalid")
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    /// The word after `label` in the banner.
    fn printed(&self, label: &str) -> String {
        let (_, rest) = self.banner.split_once(&format!("  {label} ")).expect(&self.banner);
        rest.split_whitespace().next().unwrap().to_owned()
    }
}

struct Api {
    url: String,
    token: String,
}

impl Api {
    fn new(dev: &Dev, token: &str) -> Self {
        Self { url: dev.printed("shop"), token: token.to_owned() }
    }

    /// Sends a POST if there is a body. Returns the envelope's data or error.
    async fn call(&self, path: &str, body: Value, status: u16) -> Value {
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let url = format!("{}/api/v1{path}", self.url);
        let request = if body.is_null() { client.get(url) } else { client.post(url).json(&body) };
        let response = request.bearer_auth(&self.token).send().await.unwrap();
        let found = response.status();
        let mut body: Value = response.json().await.unwrap();
        assert_eq!(found, status, "{path}: {body}");
        body[if found.is_success() { "data" } else { "error" }].take()
    }

    async fn get(&self, path: &str) -> Value {
        self.call(path, Value::Null, 200).await
    }
}

fn wait_for_mail(dir: &Path, subject: &str) {
    let arrived = || {
        let mut files =
            fs::read_dir(dir.join("seatgrid-data/mail")).into_iter().flatten().flatten();
        files.any(|file| fs::read_to_string(file.path()).is_ok_and(|text| text.contains(subject)))
    };
    until(subject, arrived);
}

#[tokio::test]
async fn the_readme_examples_work_and_leave_seats_for_sale() {
    let readme = include_str!("../../../README.md");
    let mut blocks = readme.split("```sh\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    // The test's own binary takes the place of the first block's build.
    assert!(blocks.next().unwrap().contains("\ncargo run -- dev  "));
    let dir = tempfile::tempdir().unwrap();
    let ports = DevPorts::claim();
    fs::create_dir_all(dir.path().join("target/debug")).unwrap();
    symlink(BINARY, dir.path().join("target/debug/seatgrid")).unwrap();
    symlink(concat!(env!("CARGO_MANIFEST_DIR"), "/../samples"), dir.path().join("samples"))
        .unwrap();
    let dev = Dev::start(dir.path(), &ports);

    let output = Command::new("bash")
        .args(["-euxc", &String::from_iter(blocks)])
        .env("SEATGRID_ENDPOINTS", format!("http://127.0.0.1:{}", ports.first))
        .env("no_proxy", "127.0.0.1")
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");

    let api = Api::new(&dev, &dev.printed("API key"));
    let coach = api.get("/trips/coach-101").await;
    assert_eq!(coach["totals"]["sold"], 2);
    assert!(coach["totals"]["free"].as_u64() > Some(0), "{coach}");
    assert_eq!(api.get("/trips/coach-101/seats/3A").await["owners"][0]["state"], "held");
    let show = &api.get("/shows?q=gedser").await[0];
    assert_eq!(show["min_price"], 1490);
    assert_eq!(show["time_zones"][0], "Europe/Berlin");

    dev.follow_hints();
    assert_eq!(api.get("/trips/coach-101/seats/7A").await["owners"][0]["state"], "held");
}

#[tokio::test]
async fn a_ticket_is_bought_survives_a_restart_and_is_refunded() {
    let dir = tempfile::tempdir().unwrap();
    let ports = DevPorts::claim();
    let dev = Dev::start(dir.path(), &ports);
    let account =
        json!({"email": "buyer@example.com", "password": "long enough", "full_name": "B"});
    let session = Api::new(&dev, "").call("/auth/register", account, 201).await;
    let api = Api::new(&dev, session["access_token"].as_str().unwrap());
    let seats =
        json!({"trip_id": "coach-101", "seats": ["4A", "4B"], "from_stop": 1, "to_stop": 2});
    let booking = api.call("/bookings/reserve", seats.clone(), 201).await;
    assert_eq!(booking["amount"], 2 * 1290);
    let payment = api.call("/payments", json!({"booking_id": booking["id"]}), 201).await;
    let booking = format!("/bookings/{}", booking["id"].as_str().unwrap());
    let payment = format!("/payments/{}", payment["id"].as_str().unwrap());
    api.call(&format!("{booking}/confirm"), json!({}), 402).await;
    api.call(&format!("{payment}/sandbox"), json!({"outcome": "succeed"}), 202).await;
    wait_for_mail(dir.path(), "Booking confirmed");

    let credentials = |dev: &Dev| ["API key", "password", "trips"].map(|label| dev.printed(label));
    let before = credentials(&dev);
    drop(dev);
    let dev = Dev::start(dir.path(), &ports);
    assert_eq!(credentials(&dev), before);
    let api = Api::new(&dev, &api.token);
    assert_eq!(api.get(&booking).await["status"], "confirmed");
    assert_eq!(api.call("/bookings/reserve", seats.clone(), 409).await["code"], "SEAT_TAKEN");

    api.call(&format!("{booking}/cancel"), json!({}), 200).await;
    wait_for_mail(dir.path(), "Payment refunded");
    assert_eq!(api.get(&payment).await["status"], "refunded");
    api.call("/bookings/reserve", seats, 201).await;
    api.call(&format!("{booking}/confirm"), json!({}), 410).await;
}
