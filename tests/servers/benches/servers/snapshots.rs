//! The CPU time of searches with and without snapshots.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::thread::sleep;

use tumult_server_tests::retry;
use tumult_server_tests::scenarios::SECOND;
use tumult_servers::Etcd;
use tumult_servers::clients::EtcdClient;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::{Command, command, program};
use tumult_sim::search::Search;
use tumult_sim::{Bytes, Sim};

use crate::writers::Writer as _;

/// Prints the rows with these names.
pub(crate) fn print(names: &[String]) {
    let (seeds, points) = (Search::new("seeds").seeds(50).varied_rates(), Search::new("points").crash_states(2));
    println!("| search | runs | continued | with snapshots | from zero | ratio |\n|---|--:|--:|--:|--:|--:|");
    for name in names {
        match name.as_str() {
            "zookeeper" => compare(name, &seeds, &|sim| under_faults(sim, zookeeper(), create_node)),
            "temporal" => compare(name, &seeds, &|sim| under_faults(sim, temporal(), start_workflow)),
            "nothing" => compare(name, &seeds.clone().seeds(640), &nothing),
            "sqlite" | "etcd" => {
                let scenario = if name == "etcd" { etcd } else { sqlite };
                for commits in [3, 30] {
                    compare(&format!("{name}, {commits} commits"), &points, &|sim| scenario(sim, commits));
                }
            }
            _ => panic!("unknown search `{name}`: choose from `nothing`, `zookeeper`, `temporal`, `sqlite` and `etcd`"),
        }
    }
}

fn compare(name: &str, search: &Search, test: &(dyn Fn(&mut Sim) + Sync)) {
    let [(found, with), (_, without)] = [search.clone(), search.clone().snapshots(Bytes(0))].map(|search| {
        let before = cpu_seconds();
        let found = search.run(test);
        found.assert_held();
        (found, cpu_seconds() - before)
    });
    let (runs, continued, notes) = (found.runs(), found.continued_runs(), found.notes().join("; "));
    println!("| {name} | {runs} | {continued} | {with:.1} s | {without:.1} s | {:.1} | {notes}", without / with);
}

/// Returns the CPU time of this process, and of its descendants that have ended.
fn cpu_seconds() -> f64 {
    // SAFETY: the structure has only numbers, and the calls access nothing else.
    let (times, ticks) = unsafe {
        let mut times: libc::tms = std::mem::zeroed();
        libc::times(&raw mut times);
        (times, libc::sysconf(libc::_SC_CLK_TCK))
    };
    (times.tms_utime + times.tms_stime + times.tms_cutime + times.tms_cstime) as f64 / ticks as f64
}

/// A run ends at its snapshot, which shows the least cost of continuing. The calls of the server make a snapshot worthwhile.
fn nothing(sim: &mut Sim) {
    let script = "n=0; while test $((n += 1)) -le 300; do test -e /; done; echo ready; kill -STOP $$";
    sim.process("server", command("sh").args(["-c", script]).ready_on_output("ready"));
    sim.client("client", || async {});
    sim.run();
}

/// A client writes once a second for five seconds, under partitions and pauses.
fn under_faults(sim: &mut Sim, server: Command, write: fn(u8) -> io::Result<()>) {
    sim.process("db", server);
    let main = move || {
        for n in 0..5 {
            retry(|| write(n));
            sleep(SECOND);
        }
    };
    sim.client("client", program(main));
    let profile = Profile::default().only([FaultKind::Partition, FaultKind::Pause]).spare("client");
    sim.draw_faults(profile.every(2 * SECOND).lasting(SECOND / 10, SECOND), 5 * SECOND);
    sim.time_limit(120 * SECOND);
    sim.run();
}

fn connect(address: &str) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(2 * SECOND)).map(|()| stream)
}

/// Needs Debian's `libzookeeper-java`.
fn zookeeper() -> Command {
    command("java")
        .args(["-cp", "/usr/share/java/slf4j-simple.jar:/usr/share/java/zookeeper.jar"])
        .args([
            "-Dzookeeper.admin.enableServer=false",
            "org.apache.zookeeper.server.ZooKeeperServerMain",
            "2181",
            "/data",
        ])
        .read_only("/etc/java-17-openjdk")
        .ready_on_output("ZooKeeper audit is")
}

/// Opens a session, and creates an empty node that everybody may use.
fn create_node(n: u8) -> io::Result<()> {
    const NODE_EXISTS: i32 = -110;
    let number = |number: i32| number.to_be_bytes().to_vec();
    let block = |bytes: &[u8]| [&number(bytes.len() as i32), bytes].concat();
    let mut stream = connect("db:2181")?;
    let mut call = |fields: &[Vec<u8>]| {
        let mut len = [0; 4];
        stream.write_all(&block(&fields.concat()))?;
        stream.read_exact(&mut len)?;
        let mut answer = vec![0; u32::from_be_bytes(len) as usize];
        stream.read_exact(&mut answer).map(|()| answer)
    };
    call(&[vec![0; 12], number(30_000), vec![0; 8], block(&[0; 16]), vec![0]])?;
    let rights = [number(1), number(31), block(b"world"), block(b"anyone")].concat();
    let answer = call(&[number(1), number(1), block(&[b'/', b'a' + n]), block(b""), rights, number(0)])?;
    assert!([0, NODE_EXISTS].into_iter().any(|code| answer[12..16] == number(code)), "{answer:?}");
    Ok(())
}

/// Needs conda-forge's `temporalio-cli`.
fn temporal() -> Command {
    let arguments = "server start-dev --ip 0.0.0.0 --headless --http-port 7243 --db-filename /t.db";
    command("temporal").args(arguments.split(' ')).ready_on_output("Metrics:")
}

fn start_workflow(n: u8) -> io::Result<()> {
    let body = r#"{"workflowType": {"name": "w"}, "taskQueue": {"name": "q"}}"#;
    let head = format!("POST /api/v1/namespaces/default/workflows/w{n} HTTP/1.0\r\nContent-Length: {}", body.len());
    let (mut stream, mut answer) = (connect("db:7243")?, String::new());
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes())?;
    stream.read_to_string(&mut answer)?;
    // An earlier attempt may have started it.
    if matches!(answer.split(' ').nth(1), Some("200" | "409")) { Ok(()) } else { Err(io::Error::other(answer)) }
}

/// `sqlite3` commits, and after the power loss it checks the database.
fn sqlite(sim: &mut Sim, commits: u64) {
    let inserts = "insert into a values(1);".repeat(commits as usize - 1);
    let check = r#"test "$(sqlite3 db 'pragma integrity_check')" = ok"#;
    let script = format!("if test -e db; then {check}; else sqlite3 db 'create table a(n); {inserts}'; fi");
    sim.client("client", command("sh").args(["-c", &script]));
    sim.run();
}

/// A client writes until the power loss and once more, and then reads everything.
fn etcd(sim: &mut Sim, commits: u64) {
    let address = Etcd::new("etcd").declare(sim).address();
    let main = move || {
        let (mut etcd, mut acknowledged) = (retry(|| EtcdClient::open(&address)), vec![]);
        acknowledged.extend((1..commits).take_while(|element| etcd.add(*element).is_ok()));
        let elements: Vec<u64> = retry(|| {
            let mut etcd = EtcdClient::open(&address)?;
            etcd.add(commits)?;
            etcd.read()
        });
        assert!(acknowledged.iter().chain([&commits]).all(|element| elements.contains(element)), "an element is lost");
    };
    sim.client("client", program(main));
    sim.time_limit(60 * SECOND);
    sim.run();
}
