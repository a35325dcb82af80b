//! Workloads whose operations are HTTP requests or commands.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use serde_json::{Value, json};
use tumult_servers::Redis;
use tumult_servers::workloads::Target;
use tumult_sim::check::transactions::ListOp;

use super::*;

/// A store for all kinds of workload.
#[derive(Default)]
struct Store {
    numbers: BTreeMap<i64, i64>,
    lists: BTreeMap<u64, Vec<u64>>,
}

impl Store {
    /// Returns the status and the body of the response.
    fn handle(&mut self, path: &str, body: &str) -> (u16, Value) {
        let words: Vec<_> = path.split('/').chain(body.split(' ')).collect();
        let arguments: Vec<i64> = words.iter().flat_map(|word| word.parse()).collect();
        match (words[1], &arguments[..]) {
            ("get", [key]) => {
                return self.numbers.get(key).map_or((404, json!("missing")), |value| (200, json!(value)));
            }
            ("keys", []) => return (200, json!(self.numbers.keys().collect::<Vec<_>>())),
            ("first", []) => return (200, json!(self.numbers.keys().next())),
            ("all", []) => return (200, json!(self.numbers)),
            ("cas", [key, expected, _]) if self.numbers.get(key) != Some(expected) => return (200, json!(false)),
            ("put", &[key, value]) | ("cas", &[key, _, value]) => _ = self.numbers.insert(key, value),
            ("delete", [key]) => _ = self.numbers.remove(key),
            ("transfer", [from, _, amount]) if self.numbers.get(from) < Some(amount) => return (409, json!("too low")),
            ("transfer", &[from, to, amount]) => {
                *self.numbers.entry(from).or_default() -= amount;
                *self.numbers.entry(to).or_default() += amount;
            }
            ("transact", _) => return (200, json!(self.transact(serde_json::from_str(body).unwrap()))),
            _ => panic!("unknown request {path} {body}"),
        }
        (200, json!(true))
    }

    fn transact(&mut self, mut operations: Vec<ListOp>) -> Vec<ListOp> {
        for operation in &mut operations {
            match operation {
                ListOp::Append { key, value } => self.lists.entry(*key).or_default().push(*value),
                ListOp::Read { key, values } => *values = self.lists.get(key).cloned(),
            }
        }
        operations
    }

    /// Answers one request. The end of the body is marked in one of the three ways of HTTP.
    fn serve(&mut self, mut stream: TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(SECOND / 5))?;
        let mut reader = BufReader::new(&stream);
        let lines = reader.by_ref().lines().take_while(|line| !line.as_ref().is_ok_and(String::is_empty));
        let head = lines.collect::<io::Result<Vec<_>>>()?;
        let path = head.first().and_then(|line| line.split(' ').nth(1)).ok_or(io::ErrorKind::UnexpectedEof)?;
        let len = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; len.unwrap_or(0)];
        reader.read_exact(&mut body)?;
        let (status, body) = self.handle(path, &String::from_utf8_lossy(&body));
        let body = body.to_string();
        let rest = match tumult_sim::process::random_below(3) {
            0 => format!("Content-Length: {}\r\n\r\n{body}", body.len()),
            1 => format!("Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{body}\r\n0\r\n\r\n", body.len()),
            _ => format!("\r\n{body}"),
        };
        stream.write_all(format!("HTTP/1.1 {status} Status\r\nConnection: close\r\n{rest}").as_bytes())
    }
}

/// Declares a store that keeps its data in memory.
pub(super) fn declare_store(sim: &mut Sim) -> tumult_sim::Process {
    let main = || {
        let mut store = Store::default();
        for stream in TcpListener::bind("0.0.0.0:80").unwrap().incoming().flatten() {
            _ = store.serve(stream);
        }
    };
    sim.process("store", program(main).ready_on_port(80))
}

fn requests_of(kind: Kind) -> Target {
    let requests: &[_] = match kind {
        Kind::Register => &[
            ("read", "GET /get/{key}"),
            ("write", "PUT /put/{key} {value}"),
            ("cas", "POST /cas/{key} {expected} {value}"),
        ],
        Kind::Set => &[("add", "PUT /put/{element}/1"), ("read", "GET /keys")],
        Kind::Append => &[("transact", "POST /transact {operations}")],
        Kind::Bank => &[
            ("open", "PUT /put/{account} {balance}"),
            ("transfer", "POST /transfer/{from}/{to} {amount}"),
            ("read", "GET /all"),
        ],
        _ => &[
            ("enqueue", "PUT /put/{element}/1"),
            ("receive", "GET /first"),
            ("acknowledge", "DELETE /delete/{element}"),
        ],
    };
    Target::http(["store:80"], requests.iter().copied())
}

#[test]
fn each_workload_finds_the_loss_of_a_store_in_memory() {
    for kind in Kind::all() {
        let failure = first_failure(|sim| {
            let store = declare_store(sim);
            strongest(kind).declare(sim, requests_of(kind));
            sim.fault(Fault::restart(store).at(SECOND));
        });
        assert_contains(&failure, &[violation_of(kind)]);
    }
}

#[tumult_sim::test(seeds = 20)]
fn each_workload_accepts_a_store_despite_all_faults_of_clients_and_links(sim: &mut Sim) {
    let kind = Kind::all().nth((sim.seed().0 % 5) as usize).unwrap();
    declare_store(sim);
    strongest(kind).declare(sim, requests_of(kind));
    sim.draw_faults(Profile::default().every(SECOND / 2).lasting(SECOND / 20, 3 * SECOND).spare("store"), 3 * SECOND);
    sim.run();
}

#[test]
fn register_without_cas_is_only_read_and_written() {
    let mut sim = Sim::new(1);
    let store = declare_store(&mut sim);
    // The example of docs/workloads.md.
    let requests = [("read", "GET /get/{key}"), ("write", "PUT /put/{key} {value}")];
    Workload::register().declare(&mut sim, Target::http(["store:80"], requests));
    sim.fault(Fault::pause(store).at(SECOND).lasting(3 * SECOND));
    sim.try_run().unwrap();
}

fn run_commands(cli: &Path, is_declared: bool, appendonly: &str) -> Result<(), String> {
    let mut sim = Sim::new(1);
    let redis = Redis::new("redis").option("appendonly", appendonly).declare(&mut sim);
    let line = |command| format!("{} -e -h {{host}} -p {{port}} {command}", cli.display());
    let commands = [("add", line("SADD set {element}")), ("read", line("SMEMBERS set"))];
    let target = Target::commands(redis.addresses(), commands);
    let workload = short(Kind::Set).clients(1).min_writes(3).pause(SECOND / 5).timeout(SECOND / 4);
    workload.declare(&mut sim, if is_declared { target.executable(cli) } else { target });
    // The first fault lets a command time out.
    sim.fault(Fault::pause(redis.process()).at(SECOND / 2).lasting(SECOND));
    sim.fault(Fault::restart(redis.process()).at(SECOND * 7 / 4));
    sim.try_run().map(drop).map_err(|failure| failure.to_string())
}

#[test]
fn commands_find_a_loss_only_without_a_file() {
    let mut paths = std::env::split_paths(&std::env::var_os("PATH").unwrap()).collect::<Vec<_>>().into_iter();
    let cli = paths.find_map(|folder| folder.join("redis-cli").canonicalize().ok()).expect("Redis is installed");
    assert_eq!(run_commands(&cli, true, "yes"), Ok(()));
    assert_contains(&run_commands(&cli, true, "no").unwrap_err(), &[violation_of(Kind::Set)]);
    assert_contains(
        &run_commands("/missing/cli".as_ref(), false, "no").unwrap_err(),
        &["/missing/cli", "`executable`"],
    );
}

#[test]
fn invalid_operations_are_refused_with_their_fix() {
    let (add, read) = (("add", "PUT /{element}"), ("read", "GET /"));
    for (requests, expected) in [
        (&[add][..], "the target lacks the operation `read`"),
        (&[add, read, read], "the operation `read` is given twice"),
        (&[add, ("get", "GET /")], "no operation `get`: expected `add`, `read` or `prepare`"),
        (&[("add", "PUT /{value}"), read], "the operation `add` does not use `{element}`"),
        (&[add, ("read", "http://store/")], "invalid request `http://store/`: expected a method, a path"),
    ] {
        let refusal = Workload::set().try_declare(&mut Sim::new(1), Target::http(["store:80"], requests.to_vec()));
        assert_contains(&refusal.unwrap_err().to_string(), &[expected]);
    }
}
