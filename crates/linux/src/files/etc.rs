//! The files of `/etc` that a machine has until a program writes its own.

use std::fmt::Write as _;

use tumult_kernel::disk::{GENERATED_FILES, Last};
use tumult_kernel::net::address_of;
use tumult_runtime::runtime;

use super::{Location, with_disk};
use crate::credentials::USERS;
use crate::sockets::name_server;
use crate::thread::Thread;

/// A block of a time zone file (RFC 9636): its header with the number of zones and the length of their names, then the
/// zone UTC. Version 2 has two blocks and a rule.
macro_rules! utc_block {
    () => {
        "TZif2\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\0\0\0\x04\0\0\0\0\0\0UTC\0"
    };
}

/// A path, and the function that returns its text.
type File = (&'static str, fn(&Thread) -> String);

const COMMON: &[File] = &[
    ("/etc/hosts", hosts),
    ("/etc/localtime", |_| concat!(utc_block!(), utc_block!(), "\nUTC0\n").into()),
    ("/etc/resolv.conf", |me| match me.process.remote {
        Some(_) => format!("nameserver {}\n", name_server::ADDRESS.ip()),
        None => "nameserver 127.0.0.1\n".into(),
    }),
    ("/etc/timezone", |_| "Etc/UTC\n".into()),
];

/// For other programs, the simulation replaces the functions of libc that would read these.
const OF_EXECUTABLES: &[File] = &[
    ("/etc/group", |me| users(me, |name, id| format!("{name}:x:{id}:\n")) + "nogroup:x:65534:\n"),
    ("/etc/hostname", |me| me.process.name() + "\n"),
    ("/etc/machine-id", |me| format!("{:032x}\n", tumult_base::stable_hash(me.process.name().as_bytes()))),
    ("/etc/mtab", |_| super::mount_table()),
    ("/etc/nsswitch.conf", |_| {
        "passwd: files\ngroup: files\nhosts: files dns\nservices: files\nprotocols: files\n".into()
    }),
    ("/etc/os-release", |_| "NAME=Linux\nID=linux\nPRETTY_NAME=Linux\n".into()),
    ("/etc/passwd", |me| users(me, |name, id| format!("{name}:x:{id}:{id}::/root:/bin/sh\n"))),
    ("/etc/protocols", |_| {
        "ip 0 IP\nicmp 1 ICMP\ntcp 6 TCP\nudp 17 UDP\nipv6 41 IPv6\nipv6-icmp 58 IPv6-ICMP\n".into()
    }),
    ("/etc/services", |_| SERVICES.split(", ").flat_map(|service| [service, "/tcp\n", service, "/udp\n"]).collect()),
    ("/etc/shells", |_| "/bin/sh\n/bin/bash\n".into()),
];

const SERVICES: &str = "echo 7, discard 9, daytime 13, ftp-data 20, ftp 21, ssh 22, telnet 23, smtp 25, time 37, \
    domain 53, tftp 69, http 80, www 80, kerberos 88, pop3 110, sunrpc 111, nntp 119, ntp 123, imap 143, snmp 161, \
    ldap 389, https 443, syslog 514, submission 587, ldaps 636, rsync 873, imaps 993, pop3s 995, socks 1080, \
    radius 1812, mysql 3306, svn 3690, epmd 4369, sip 5060, postgresql 5432, amqp 5672, redis 6379, http-alt 8080, \
    git 9418";

/// Returns a line for each user. One that was chosen by its number gets a name too.
fn users(me: &Thread, line: fn(&str, u32) -> String) -> String {
    let chosen = Some(me.machine().user.get()).filter(|id| USERS.iter().all(|user| user.1 != *id));
    USERS.iter().map(|(name, id)| line(name, *id)).chain(chosen.map(|id| line(&format!("user{id}"), id))).collect()
}

/// Executables find the machines here, and the declared names at the name server.
fn hosts(me: &Thread) -> String {
    let mut text = "127.0.0.1 localhost\n".to_owned();
    if me.process.remote.is_some() {
        runtime::with(|w| {
            let is_listed = |name: &str| !name.contains(char::is_whitespace) && w.net.directory.named(name).is_none();
            for (id, process) in w.processes.iter().filter(|(_, process)| is_listed(&process.name)) {
                _ = writeln!(text, "{} {}", address_of(id), process.name);
            }
        });
    }
    text
}

/// Returns the paths that may have a text.
pub(super) fn paths() -> impl Iterator<Item = &'static str> {
    COMMON.iter().chain(OF_EXECUTABLES).map(|file| file.0)
}

/// Returns the file at a path without dots, unless the disk has one there.
pub(crate) fn find(me: &Thread, path: &str) -> Option<Location> {
    if me.machine().files.root.is_some() && !GENERATED_FILES.contains(&path) {
        return None;
    }
    let further = if me.process.remote.is_some() { OF_EXECUTABLES } else { &[] };
    let (path, text) = COMMON.iter().chain(further).find(|file| file.0 == path)?;
    with_disk(me, |disk| disk.metadata_as(path, Last::Kept)).is_err().then(|| Location::Text(path, text(me)))
}
