//! The floor of a durable grant: two processes that write a request to disk and do nothing else.
//!
//! The leader forwards each request to the follower over TCP. Both overwrite one block of a
//! preallocated file with direct I/O and `fdatasync`, as Seatgrid's WAL does. The messages are
//! those of the [null server](super::null).

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tempfile::TempDir;

use super::Missing;
use super::delay::Link;
use super::null::{self, NullLane};
use super::server::Server;

const BLOCK_BYTES: usize = 4_096;
const LOG_BLOCKS: usize = 4_096;

/// A running leader and its follower.
#[derive(Debug)]
pub struct BareQuorum {
    servers: [Server; 2],
    leader: SocketAddr,
    folders: [TempDir; 2],
    _link: Link,
}

impl BareQuorum {
    /// The name used in results and reports.
    pub const NAME: &str = "null quorum, 2 fsyncs";

    /// Describes the configuration.
    pub const CONFIGURATION: &str =
        "a leader and one follower on raw TCP; each writes one block and calls fdatasync";

    pub(crate) async fn start(program: &Path, round_trip: Duration) -> Result<Self, Missing> {
        let started = async {
            let (follower, address, its_folder) = null::start(program, &["--durable"]).await?;
            let _link = Link::to(address, round_trip)?;
            let options = ["--durable", "--follower", &_link.address().to_string()];
            let (server, leader, folder) = null::start(program, &options).await?;
            Ok(Self { servers: [server, follower], leader, folders: [folder, its_folder], _link })
        };
        started.await.map_err(|why| Missing::NotStarted { program: "null quorum", why })
    }

    pub(crate) fn processes(&self) -> Vec<u32> {
        self.servers.iter().map(Server::id).collect()
    }

    pub(crate) fn folders(&self) -> Vec<PathBuf> {
        self.folders.iter().map(|folder| folder.path().to_owned()).collect()
    }

    /// The leader serves one connection at a time.
    pub(crate) async fn lane(&self) -> io::Result<NullLane> {
        NullLane::connect(self.leader).await
    }
}

/// Serves on a loopback port, with its log in the current directory. A leader has a `follower`.
///
/// # Errors
/// If the log cannot be created, or binding, accepting or connecting fails.
#[doc(hidden)]
pub fn serve_forever(port: u16, follower: Option<SocketAddr>) -> io::Result<()> {
    let mut log = Log::create(Path::new("wal"))?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
    loop {
        let (client, _) = listener.accept()?;
        let follower = follower.map(TcpStream::connect).transpose()?;
        // The client reports connection errors.
        let _ = serve(client, follower, &mut log);
    }
}

fn serve(mut client: TcpStream, mut follower: Option<TcpStream>, log: &mut Log) -> io::Result<()> {
    follower.iter().chain([&client]).try_for_each(|stream| stream.set_nodelay(true))?;
    let mut inbox = vec![0; BLOCK_BYTES];
    let mut filled = 0;
    let mut replies = Vec::new();
    loop {
        match client.read(&mut inbox[filled..])? {
            0 => return Ok(()),
            count => filled += count,
        }
        let end = null::grant_all(&inbox[..filled], &mut replies)?;
        follower.iter_mut().try_for_each(|follower| follower.write_all(&inbox[..end]))?;
        log.append(&inbox[..end])?;
        follower.iter_mut().try_for_each(|follower| follower.read_exact(&mut replies))?;
        client.write_all(&replies)?;
        replies.clear();
        inbox.copy_within(end..filled, 0);
        filled -= end;
    }
}

struct Log {
    file: File,
    /// Contains an aligned block, which direct I/O needs.
    buffer: Vec<u8>,
    next_block: usize,
}

impl Log {
    fn create(path: &Path) -> io::Result<Self> {
        let mut file = File::create_new(path)?;
        file.write_all(&vec![0; LOG_BLOCKS * BLOCK_BYTES])?;
        file.sync_all()?;
        // Not every file system has direct I/O.
        let file = direct().write(true).open(path).unwrap_or(file);
        Ok(Self { file, buffer: vec![0; 2 * BLOCK_BYTES], next_block: 0 })
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let start = self.buffer.as_ptr().align_offset(BLOCK_BYTES);
        let block = &mut self.buffer[start..start + BLOCK_BYTES];
        block[..bytes.len()].copy_from_slice(bytes);
        self.file.write_all_at(block, (self.next_block * BLOCK_BYTES) as u64)?;
        self.next_block = (self.next_block + 1) % LOG_BLOCKS;
        self.file.sync_data()
    }
}

fn direct() -> OpenOptions {
    let mut options = OpenOptions::new();
    #[cfg(target_os = "linux")]
    std::os::unix::fs::OpenOptionsExt::custom_flags(
        &mut options,
        rustix::fs::OFlags::DIRECT.bits().cast_signed(),
    );
    options
}
