//! A scratch PostgreSQL server, with one proxy per edge.

use std::fs::Permissions;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};
use node::ports::Ports;
use rustix::process::{Signal, geteuid};
use tempfile::TempDir;

use super::proxy::Proxy;
use crate::shop::process::{Process, find_in_path, isolated, output, secret, succeeded};
use crate::shop::wait::until;

/// The user and group `nobody`, because PostgreSQL does not run as root.
const UNPRIVILEGED: u32 = 65_534;

/// The directory of the server's programs. Debian keeps them out of `PATH`.
pub(super) fn programs() -> Option<PathBuf> {
    let debian = || {
        let versions = std::fs::read_dir("/usr/lib/postgresql").ok()?.flatten();
        versions.map(|it| it.path().join("bin/initdb")).filter(|path| path.is_file()).max()
    };
    Some(find_in_path("initdb").or_else(debian)?.canonicalize().ok()?.parent()?.to_owned())
}

pub(in crate::shop) struct Postgres {
    pub(in crate::shop) process: Process,
    pub(in crate::shop) proxies: [Proxy; 2],
    programs: PathBuf,
    /// Outside the run's directory, which the server's user may be unable to enter.
    home: TempDir,
    /// Keeps other local users from connecting as the superuser.
    password: String,
    ports: Ports,
}

impl Postgres {
    pub(super) async fn create(programs: PathBuf, directory: &Path) -> Result<Self> {
        let home = tempfile::Builder::new()
            .prefix("seatgrid-postgres-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()?;
        let password = secret()?;
        let password_file = home.path().join("password");
        std::fs::write(&password_file, &password)?;
        if geteuid().is_root() {
            for path in [home.path(), &password_file] {
                std::os::unix::fs::chown(path, Some(UNPRIVILEGED), Some(UNPRIVILEGED))?;
            }
        }
        let ports = Ports::claim(1)?;
        let address = SocketAddr::from(([127, 0, 0, 1], ports.all().start));
        let proxies = [Proxy::start(address).await?, Proxy::start(address).await?];
        // Like a crash, SIGQUIT skips the checkpoint. Unlike SIGKILL, it also ends the backends.
        let process = Process::new("postgres", directory).killed_by(Signal::QUIT);
        let server = Self { process, proxies, programs, home, password, ports };
        let options =
            ["-Upostgres", "-Apassword", "--pwfile=password", "-EUTF8", "--no-locale", "--no-sync"];
        server.run("initdb", &options).await?;
        server.start().await?;
        server.execute(&["CREATE DATABASE shop"]).await?;
        Ok(server)
    }

    pub(super) fn urls(&self) -> Vec<String> {
        let url =
            |proxy: &Proxy| format!("postgres://postgres:{}@{}/shop", self.password, proxy.address);
        self.proxies.iter().map(url).collect()
    }

    fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = isolated(&self.programs.join(program), self.home.path(), "QUIT");
        command.args(arguments).envs([
            ("PGDATA", "data"),
            ("PGHOST", "127.0.0.1"),
            ("PGPORT", &self.ports.all().start.to_string()),
            ("PGUSER", "postgres"),
            ("PGPASSWORD", &self.password),
        ]);
        if geteuid().is_root() {
            command.uid(UNPRIVILEGED).gid(UNPRIVILEGED);
        }
        command
    }

    async fn run(&self, program: &str, arguments: &[&str]) -> Result<String> {
        let done = output(self.command(program, arguments)).await;
        done.and_then(|done| succeeded(&done)).with_context(|| format!("{program} failed"))
    }

    async fn execute(&self, statements: &[&str]) -> Result<()> {
        let mut arguments = vec!["--no-psqlrc", "--set=ON_ERROR_STOP=1"];
        arguments.extend(statements.iter().flat_map(|statement| ["-c", statement]));
        self.run("psql", &arguments).await.map(drop)
    }

    /// Runs without fsync, since the machine does not crash. Silent connections stay open, so the
    /// limit on connections is high.
    pub(in crate::shop) async fn start(&self) -> Result<()> {
        self.process.start(self.command("postgres", &["-F", "-h127.0.0.1", "-k", "", "-N500"]))?;
        until(async || {
            self.process.check_exit()?;
            self.run("pg_isready", &[]).await.map(drop)
        })
        .await
    }

    /// Sessions that begin meanwhile stay read-only afterwards, like those with a former primary.
    pub(in crate::shop) async fn refuse_writes(&self) -> Result<()> {
        self.execute(&[
            "ALTER DATABASE shop SET default_transaction_read_only = on",
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'shop'",
        ])
        .await
    }

    pub(in crate::shop) async fn accept_writes(&self) -> Result<()> {
        self.execute(&["ALTER DATABASE shop RESET default_transaction_read_only"]).await
    }

    pub(super) async fn back_up(&self) -> Result<()> {
        self.run("pg_dump", &["--format=custom", "--file=backup", "shop"]).await.map(drop)
    }

    pub(super) async fn restore(&self) -> Result<()> {
        self.execute(&["DROP DATABASE shop WITH (FORCE)", "CREATE DATABASE shop"]).await?;
        self.run("pg_restore", &["--dbname=shop", "--single-transaction", "backup"]).await.map(drop)
    }

    /// The database as SQL.
    pub(in crate::shop) async fn dump(&self) -> Result<String> {
        self.run("pg_dump", &["--lock-wait-timeout=5s", "shop"]).await
    }
}
