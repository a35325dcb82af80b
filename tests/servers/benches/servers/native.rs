//! Real servers outside the simulation, with the settings of `tumult-servers`, on the loopback interface.

use std::net::TcpListener;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, fs};

use crate::writers::SCHEMA;

/// The user who runs PostgreSQL in place of root, whom it refuses.
const NOBODY: u32 = 65534;

/// Servers whose files are prepared. Dropping the value ends them and removes the files.
pub(crate) struct Native {
    folder: PathBuf,
    port: u16,
    commands: Vec<Command>,
    running: Vec<Child>,
    /// Ends a server at once, together with its children.
    signal: i32,
}

impl Native {
    fn new(port: u16, signal: i32) -> Self {
        let folder = env::temp_dir().join(format!("tumult-benchmark-{}", std::process::id()));
        fs::create_dir(&folder).unwrap();
        Self { folder, port, commands: vec![], running: vec![], signal }
    }

    pub(crate) fn redis() -> Self {
        let [port] = free_ports();
        let mut native = Self::new(port, libc::SIGKILL);
        let mut redis = Command::new("redis-server");
        redis.args(["--bind", "127.0.0.1", "--port", &port.to_string()]);
        redis.args(["--appendonly", "yes", "--appendfsync", "always"]);
        native.commands.push(redis);
        native
    }

    pub(crate) fn postgres() -> Self {
        let [port] = free_ports();
        let mut native = Self::new(port, libc::SIGQUIT);
        // Only root can give the folder away.
        let is_root = std::os::unix::fs::chown(&native.folder, Some(NOBODY), Some(NOBODY)).is_ok();
        let tool = |name: &str| {
            let mut tool = Command::new(name);
            tool.current_dir(&native.folder).env("PGDATA", native.folder.join("data")).stdout(Stdio::null());
            if is_root {
                tool.uid(NOBODY).gid(NOBODY);
            }
            tool
        };
        let settings = ["--username=postgres", "--auth=trust", "--encoding=UTF8", "--locale=C", "--wal-segsize=1"];
        assert!(tool("initdb").arg("--no-sync").args(settings).status().unwrap().success());
        let schema = file_with(&native.folder.join("schema.sql"), SCHEMA);
        assert!(
            tool("postgres")
                .args(["--single", "--log_checkpoints=off", "postgres"])
                .stdin(schema)
                .status()
                .unwrap()
                .success()
        );
        let mut postgres = tool("postgres");
        postgres.args(["--listen_addresses=127.0.0.1", "--unix_socket_directories=", &format!("--port={port}")]);
        native.commands.push(postgres);
        native
    }

    pub(crate) fn etcd() -> Self {
        let ports = free_ports::<6>();
        let mut native = Self::new(ports[0], libc::SIGKILL);
        let url = |index: usize| format!("http://127.0.0.1:{}", ports[index]);
        let peers = [0, 1, 2].map(|member| format!("etcd-{member}={}", url(3 + member))).join(",");
        for member in 0..3 {
            let mut etcd = Command::new("etcd");
            etcd.args(["--name", &format!("etcd-{member}"), "--initial-cluster", &peers]);
            etcd.args(["--listen-client-urls", &url(member), "--advertise-client-urls", &url(member)]);
            etcd.args(["--listen-peer-urls", &url(3 + member), "--initial-advertise-peer-urls", &url(3 + member)]);
            native.commands.push(etcd);
        }
        native
    }

    /// Starts the servers, calls `client` with the address of the first, and ends them.
    pub(crate) fn run(&mut self, client: impl FnOnce(&str)) {
        for command in &mut self.commands {
            let started = command.current_dir(&self.folder).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
            self.running.push(started.expect("the servers are in PATH: see scripts/setup/servers.sh"));
        }
        client(&format!("127.0.0.1:{}", self.port));
        self.stop();
    }

    fn stop(&mut self) {
        for mut child in self.running.drain(..) {
            // SAFETY: the call takes no pointer, and the ID stays that of the child until the wait below.
            unsafe { libc::kill(child.id() as i32, self.signal) };
            _ = child.wait();
        }
    }
}

impl Drop for Native {
    fn drop(&mut self) {
        self.stop();
        _ = fs::remove_dir_all(&self.folder);
    }
}

fn free_ports<const N: usize>() -> [u16; N] {
    let listeners = [(); N].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    listeners.each_ref().map(|listener| listener.local_addr().unwrap().port())
}

fn file_with(path: &Path, text: &str) -> fs::File {
    fs::write(path, text).unwrap();
    fs::File::open(path).unwrap()
}
