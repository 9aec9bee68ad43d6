//! Flushing on a host thread.

use crate::model::{Model, entry, files, open, small};
use seatgrid_raft::disk::{MemDisk, SECTOR_BYTES};
use seatgrid_raft::wal::{Drive, Options, Wal};
use std::sync::Arc;
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

/// A generous limit for every wait.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The name of the host thread.
const HOST: &str = "host";

/// A log with a host.
struct Hosted {
    wal: Wal,
    on: Handle,
    ends: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl Hosted {
    fn open(disk: &MemDisk) -> Self {
        let options = Options { drive: Drive::Threads, segment_bytes: 1 << 16, ..small() };
        let (wal, _) = open(disk, options).unwrap();
        let runtime = Arc::new(Builder::new_current_thread().enable_all().build().unwrap());
        let (ends, ended) = oneshot::channel::<()>();
        let on = runtime.handle().clone();
        let hosts = wal.clone();
        let run = move || hosts.host(runtime, async { drop(ended.await) });
        let thread = std::thread::Builder::new().name(HOST.to_owned()).spawn(run).unwrap();
        let hosted = Self { wal, on, ends, thread };
        // The WAL thread flushes until the host has started.
        hosted.runs();
        hosted
    }

    /// Waits until a task has run on the host.
    fn runs(&self) {
        let (send, told) = mpsc::channel();
        self.on.spawn(async move { send.send(()).unwrap() });
        told.recv_timeout(TIMEOUT).unwrap();
    }

    /// Submits an entry from the host. The receiver yields the name of the flushing thread.
    fn submit(&self, index: u64) -> mpsc::Receiver<String> {
        let (send, told) = mpsc::channel();
        let wal = self.wal.clone();
        self.on.spawn(async move {
            let done = move |result: Result<(), _>| {
                result.unwrap();
                send.send(std::thread::current().name().unwrap().to_owned()).unwrap();
            };
            wal.submit(1, vec![entry(index, b"hosted")], Box::new(done));
        });
        told
    }

    fn end(self) -> Wal {
        drop(self.ends);
        self.thread.join().unwrap();
        self.wal
    }
}

#[test]
fn a_host_flushes_between_its_tasks() {
    let disk = MemDisk::new();
    let hosted = Hosted::open(&disk);
    for index in 0..100 {
        assert_eq!(hosted.submit(index).recv_timeout(TIMEOUT).unwrap(), HOST);
    }
    // Submits also work from other threads, and after the host exits.
    hosted.wal.submit_wait(1, vec![entry(100, b"elsewhere")]).unwrap();
    let wal = hosted.end();
    wal.submit_wait(1, vec![entry(101, b"alone")]).unwrap();
    let before = Model::read(&wal).unwrap();
    assert_eq!(before.groups[&1].entries.len(), 102);
    wal.close();
    let (wal, _) = open(&disk, small()).unwrap();
    assert_eq!(Model::read(&wal).unwrap(), before);
}

#[test]
fn a_hung_flush_does_not_block_other_tasks_of_its_thread() {
    let disk = MemDisk::new();
    let hosted = Hosted::open(&disk);
    let gate = disk.hang_syncs();
    let hangs = hosted.submit(0);
    // The fsync of a spare segment can hang first, so wait until the flush has written its batch.
    let has_entry = |bytes: Vec<u8>| bytes.windows(6).any(|it| it == b"hosted");
    let began = Instant::now();
    while !files(&disk).iter().filter_map(|path| disk.contents(path)).any(has_entry) {
        assert!(began.elapsed() < TIMEOUT, "the entry is not written");
        std::thread::yield_now();
    }
    gate.wait_until_hung();
    for _ in 0..10 {
        hosted.runs();
    }
    let waits = hosted.submit(1);
    hosted.runs();
    assert!(hangs.try_recv().is_err() && waits.try_recv().is_err());
    drop(gate);
    assert_eq!(hangs.recv_timeout(TIMEOUT).unwrap(), HOST);
    assert_eq!(waits.recv_timeout(TIMEOUT).unwrap(), "wal", "it does not trust the disk yet");
    hosted.runs();
    // The host resumes flushing after the takeover period.
    let began = Instant::now();
    for index in 2.. {
        if hosted.submit(index).recv_timeout(TIMEOUT).unwrap() == HOST {
            break;
        }
        assert!(began.elapsed() < TIMEOUT, "the log's own thread keeps the turns");
        std::thread::sleep(Duration::from_millis(10));
    }
    hosted.end().close();
}

#[test]
fn a_hosted_log_writes_its_end_mark_when_idle() {
    let disk = MemDisk::new();
    let hosted = Hosted::open(&disk);
    hosted.submit(0).recv_timeout(TIMEOUT).unwrap();
    let path = files(&disk).into_iter().find(|path| path.ends_with("seg-0000000000000001.wal"));
    let path = path.unwrap();
    // The kind of each batch header: 1 for records, 2 for a mark.
    let kinds = || -> Vec<u8> {
        let bytes = disk.contents(&path).unwrap();
        let headers = bytes.chunks(SECTOR_BYTES).filter(|sector| sector.starts_with(b"SGBT"));
        headers.map(|header| header[40]).collect()
    };
    let began = Instant::now();
    while kinds() != [1, 1, 2] {
        assert!(began.elapsed() < TIMEOUT, "{:?}", kinds());
        std::thread::yield_now();
    }
    hosted.end().close();
}
