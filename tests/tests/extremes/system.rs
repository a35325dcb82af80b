//! A small system that uses everything that can be configured: TCP, UDP, names, disks, clocks, CPU and memory. It accepts
//! every error.

use std::cell::Cell;
use std::io;
use std::time::Duration;

use tumult_sim::net::{PacketAction, TcpSocket, TcpStream, UdpSocket};
use tumult_sim::process::program;
use tumult_sim::time::{Instant, SystemTime, sleep, timeout};
use tumult_sim::{Bytes, Fault, Process, Sim, cpu, disk, fault, mem, task};

pub(crate) const MS: Duration = Duration::from_millis(1);
/// The message with which a run is stopped that sends packets without an end, as some settings demand.
pub(crate) const ENDLESS: &str = "the run has sent enough packets";
const PACKETS_MAX: u32 = 400;

/// The values that the processes pass to their own calls.
#[derive(Clone, Copy)]
pub(crate) struct Calls {
    pub(crate) keepalive: Option<(Duration, Duration, u32)>,
    pub(crate) linger: Option<Duration>,
    pub(crate) backlog: u32,
    pub(crate) patience: Duration,
    pub(crate) pause: Duration,
    pub(crate) work: Duration,
    pub(crate) memory: Bytes,
}

impl Default for Calls {
    fn default() -> Self {
        let patience = Duration::MAX;
        Self { keepalive: None, linger: None, backlog: 8, patience, pause: MS, work: MS, memory: Bytes(1000) }
    }
}

/// Declares the server and the client. The client is an `unmodified` program or a native process.
pub(crate) fn declare(sim: &mut Sim, calls: Calls, unmodified: bool) -> [Process; 2] {
    let sent = Cell::new(0);
    sim.rule("count", move |_| {
        assert!(sent.replace(sent.get() + 1) < PACKETS_MAX, "{ENDLESS}");
        PacketAction::Pass
    });
    sim.fault(Fault::rule("count"));
    let server = sim.process("server", move || async move { drop(serve(calls).await) });
    let native = move || async move {
        for _ in 0..2 {
            sleep(calls.pause).await;
            drop(timeout(calls.patience, ask(calls)).await);
        }
    };
    let client = if unmodified {
        sim.client("client", program(move || drop(ask_with_std(calls))))
    } else {
        sim.client("client", native)
    };
    sim.alias("service", [server]);
    [server, client]
}

async fn serve(calls: Calls) -> io::Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(80)?;
    let listener = socket.listen(calls.backlog)?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        task::spawn(async move {
            let mut request = [0; 12];
            while stream.read_exact(&mut request).await.is_ok() {
                drop(store(calls, &request).await);
                drop(stream.write_all(b"ok").await);
            }
        });
    }
}

async fn store(calls: Calls, request: &[u8]) -> io::Result<()> {
    let (begun, wall) = (Instant::now(), SystemTime::now());
    fault::point("stores").await;
    let mut memory = mem::try_reserve(calls.memory);
    if let Ok(memory) = &mut memory {
        _ = memory.try_grow(calls.memory);
    }
    let other = task::spawn(cpu::work(calls.work));
    cpu::work(calls.work).await;
    drop(other.await);
    _ = (begun.elapsed(), wall.elapsed(), cpu::utilization(), cpu::used());
    let mut file = disk::File::create("log").await?;
    file.write_all(&request.repeat(100)).await?;
    file.sync_all().await?;
    file.write_all(request).await?;
    disk::read("log").await.map(drop)
}

async fn ask(calls: Calls) -> io::Result<()> {
    UdpSocket::bind(0).await?.send_to(b"hello", "server:7").await?;
    let mut stream = TcpStream::connect("service:80").await?;
    stream.set_keepalive(calls.keepalive)?;
    stream.set_linger(calls.linger)?;
    for _ in 0..2 {
        stream.write_all(b"header").await?;
        stream.write_all(b"a body").await?;
        stream.read_exact(&mut [0; 2]).await?;
        sleep(calls.pause).await;
    }
    Ok(())
}

fn ask_with_std(calls: Calls) -> io::Result<()> {
    use std::io::{Read, Write};
    let (begun, wall) = (std::time::Instant::now(), std::time::SystemTime::now());
    std::thread::sleep(calls.pause);
    _ = (begun.elapsed(), wall.elapsed(), std::thread::available_parallelism());
    // SAFETY: the function has no precondition.
    _ = [libc::_SC_NPROCESSORS_ONLN, libc::_SC_AVPHYS_PAGES, libc::_SC_OPEN_MAX]
        .map(|name| unsafe { libc::sysconf(name) });
    std::fs::write("/tmp/request", b"headera body")?;
    _ = std::fs::metadata("/tmp/request")?.modified();
    let mut stream = std::net::TcpStream::connect("service:80")?;
    stream.set_read_timeout(Some(calls.patience))?;
    stream.write_all(&std::fs::read("/tmp/request")?)?;
    stream.read_exact(&mut [0; 2])?;
    _ = (begun.elapsed(), wall.elapsed());
    Ok(())
}
