//! Each mistake is reported with its line, its reason and a fix.

use super::super::real_files::resolve;
use super::{TOML, TOON, in_repository, read};

/// Each case replaces a part of `text`, and has the line and a part of the message.
fn assert_reported(name: &str, text: &str, cases: &[(&str, &str, usize, &str)]) {
    let wrong = cases.iter().filter_map(|(from, to, line, reason)| {
        assert!(text.contains(from), "{from}");
        let message = read(name, text.replacen(from, to, 1)).err().unwrap_or_default();
        let is_right = message.starts_with(&format!("{name}:{line}: ")) && message.contains(reason);
        (!is_right).then(|| format!("{to}: expected line {line} and `{reason}`, found {message}\n"))
    });
    let wrong: String = wrong.collect();
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn message_has_the_key_and_quotes_the_line() {
    let expected = "x.toml:23: `hypotheses[0].of`: there is no probe or workload `pong`: expected one of ping\n   \
                    23 | of = \"pong\"";
    assert_eq!(read("x.toml", TOML.replace("of = \"ping", "of = \"pong")).unwrap_err(), expected);
}

#[test]
fn mistakes_in_keys_and_values_of_toml_are_reported() {
    let cases = [
        ("seeds = 2", "seeds = ", 2, "invalid TOML"),
        ("seeds = 2", "seeds = 2\nseeds = 3", 3, "duplicate key"),
        ("seeds = 2", "seed = 2", 2, "unknown key `seed`, expected one of `title`, `target`, `seeds`"),
        ("seeds = 2", "seeds = 0", 2, "a whole number of at least 1"),
        ("seeds = 2", "seeds = \"2\"", 2, "without quotes"),
        ("\"degraded\"", "\"bad\"", 6, "unknown value `bad`, expected one of `no_impact`"),
        ("0.7", "70", 7, "from 0 to 1"),
        ("0.7", "nan", 7, "from 0 to 1"),
        ("[[probes]]", "[probes]", 15, "expected a list"),
        ("name = \"ping\"\n", "", 15, "the key `name` is missing"),
        ("\"1.5s\"", "2", 17, "a number with a unit"),
        ("\"1.5s\"", "\"2\"", 17, "invalid duration `2`"),
        ("\"1.5s\"", "\"99years\"", 17, "at most 365 days"),
        ("--save ''", "--save '", 11, "add the closing quote"),
        ("--save ''", "> log", 11, "`>` needs a shell"),
        ("--save ''", "--dir $HOME", 11, "`$` needs a shell"),
    ];
    assert_reported("x.toml", TOML, &cases);
}

#[test]
fn mistakes_in_toon_are_reported() {
    let cases = [
        ("faults[2]", "faults[3]", 3, "declares 3 items, but has 2"),
        ("faults[2]", "faults[1]", 3, "declares 1 items, but has 2"),
        ("db1,db2", "db1,db2,db3", 10, "declares 2 items, but has 3"),
        ("it answers,ping,1", "it answers, soon,ping,1", 19, "one value for each key"),
        ("  confidence", "   confidence", 8, "indent each level by 2 spaces"),
        ("seeds: 2", "seeds: 2\nseeds: 3", 3, "remove one of them"),
        ("6379\"", "6379", 16, "in quotes"),
        ("every:", "evry:", 14, "unknown key `evry`"),
        ("\"--protected-mode\",no", "\"--port\",7000", 11, "put it in double quotes"),
        ("kill db1", "kill db3", 5, "no machine or client `db3`"),
        ("answers,ping", "answers,pong", 19, "no probe or workload `pong`"),
        ("    request:\n      tcp: \"db1:6379\"\n", "    request:\n", 15, "exactly one of"),
    ];
    assert_reported("x.toon", TOON, &cases);
}

#[test]
fn contradictions_between_keys_are_reported() {
    let tcp = "request.tcp = \"db1:6379\"";
    let cases = [
        ("the café stays open", "?", 1, "at least one letter or digit"),
        ("kill db1", "explode db1", 3, "at `explode`: unknown fault: expected one of"),
        ("kill db1", "name-failure db1 timeout", 3, "cannot use `name-failure`: only a Rust test can declare a name"),
        ("kill db1", "upgrade db1", 3, "`db1` has no new release"),
        ("PING", "GET k${n}", 19, "write `{n}`"),
        ("request.send", "verify = { tcp = 'db1:1', expect = '.*' }\nrequest.send", 19, "every reply matches"),
        ("PING", "GET k{N}", 19, "unknown placeholder `{N}`"),
        ("--save ''", "--dir {machien}", 11, "unknown placeholder `{machien}`"),
        ("request.send", "verify.tcp = \"db1:6379\"\nrequest.send", 19, "verifies nothing; add `expect`"),
        ("faults = [", "phases.during = \"1s\" # [", 23, "DURING could have no request"),
        ("at 5s", "at 30s", 3, "DURING ends after 30s"),
        ("at 5s", "on point commit", 3, "needs a time"),
        ("\"db2\"]", "\"db1\"]", 10, "`db1` is taken"),
        ("\"db2\"]", "\"my db\"]", 10, "invalid name `my db`"),
        ("\"db2\"]", "\"db2\"]\ndirectory = \"data\"", 11, "begin it with `/`"),
        ("\"db2\"]", "\"db2\"]\nready.within = \"1s\"", 11, "add `port`, `output`"),
        ("\"1.5s\"", "\"0s\"", 17, "above 0"),
        ("\"1.5s\"", "\"11s\"", 17, "longer than `phases.baseline`"),
        ("\"1.5s\"", "\"1us\"", 17, "more than 1000000 requests"),
        ("\"1.5s\"", "\"1ms\"", 17, "could be pending at once"),
        (tcp, "request.tcp = \"db1\"", 18, "a machine and a port"),
        (tcp, "request.tcp = \"localhost:6379\"", 18, "no machine `localhost`: expected one of db1, db2"),
        (tcp, "request.http = \"ftp://db1/\"", 18, "invalid URL"),
        (tcp, "request.tcp = \"{machine}:6379\"", 18, "write both, or neither"),
        (tcp, "request.command = \"true\"", 19, "only to `http` and `tcp`"),
        ("request.send", "request.status = 200\nrequest.send", 19, "only to `http`"),
        ("request.send", "request.expect = \"+PONG\"\nrequest.send", 19, "put a backslash"),
        ("request.send", "request.timeout = \"1min\"\nrequest.send", 19, "a hang could go unnoticed"),
        ("min = 1", "min = 99.5", 24, "95 % is 0.95"),
        ("min = 1", "min = 0", 24, "accepts every"),
        ("min = 1", "", 21, "expected `min`, `max` or both"),
        ("min = 1", "min = 1\nmax = 0.5", 25, "swap them"),
        ("min = 1", "equals = \"PONG\"", 24, "set `measure`"),
        ("min = 1", "min = 1\nover = \"11s\"", 25, "at most 10s"),
        ("min = 1", "min = 1\nwhen = []", 25, "the list is empty"),
    ];
    assert_reported("x.toml", TOML, &cases);
}

#[test]
fn mistakes_in_servers_workloads_and_settings_are_reported() {
    let text = "title = 'a'\nrandom_faults = { kinds = 'kill' }\nlinks = [{ between = ['db-1', 'db-2'] }]\n\
                [[servers]]\nname = 'db'\nkind = 'etcd'\nnodes = 3\n[[consistency]]\nworkload = 'set'\nof = 'db'\n";
    read("x.toml", text).unwrap();
    let cases = [
        ("'kill'", "'crash'", 2, "there is no random fault `crash`: expected one of kill, "),
        ("'kill'", "'kill', spare = 'db'", 2, "there is no machine `db`: expected one of db-1, db-2, db-3"),
        ("'kill'", "'kill', lasting = ['2s', '1s']", 2, "the shortest duration first"),
        ("'kill'", "'kill', every = '1ns'", 2, "more than 10000 faults"),
        ("'a'", "'a'\ncrash_states = 4", 3, "no random faults"),
        ("'a'", "'a'\ncrash_first_start = false", 2, "add `crash_states`"),
        ("'a'", "'a'\ndisks.sync = '0s'", 2, "a duration above 0"),
        ("'a'", "'a'\nfaults = ['at 6s kill db-1']", 2, "the workloads end after 5s"),
        ("'db-2'", "'db-1'", 3, "two different machines"),
        ("'db-2']", "'db-2'], loss = 5", 3, "a number from 0 to 1"),
        ("'etcd'", "'mongo'", 6, "`postgres`"),
        ("'etcd'", "'redis'", 7, "applies only to `etcd` and `nats`"),
        ("nodes = 3", "options.debug = true", 7, "in quotes"),
        ("nodes = 3", "nodes = 300", 7, "a whole number from 1 to 255"),
        ("of = 'db'", "of = 'db'\nclients = '2'", 11, "a whole number below 256, without quotes"),
        ("of = 'db'", "of = 'db'\nmin_writes = -1", 11, "a whole number, without quotes"),
        ("'kill'", "'kill', max_down = '1'", 2, "a whole number, without quotes"),
        ("'set'", "'sets'", 9, "`register`"),
        ("of = 'db'", "of = 'db-1:2379'", 10, "addresses need `protocol`"),
        ("of = 'db'", "of = 'db:2379'\nprotocol = 'etcd'", 10, "there is no machine `db`"),
        ("of = 'db'", "of = 'db-1'\nprotocol = 'etcd'", 10, "`db-1` has no port"),
        ("of = 'db'", "of = 'db'\nwait_for_replicas = 1", 8, "only to the protocol `redis`"),
        ("of = 'db'", "of = 'db'\nrecovery = '0s'", 8, "`recovery` is 0 s"),
        ("of = 'db'", "of = 'db'\nname = 'db'", 8, "another process is called `db-1`"),
        ("of = 'db'", "of = 'db'\n[[consistency]]\nworkload = 'set'\nof = 'db'", 11, "is called `set-1`"),
        ("of = 'db'", "of = 'db'\nhttp = { add = 'PUT /{element}' }", 8, "lacks the operation `read`"),
        ("of = 'db'", "of = 'db'\nhttp = { read = 'GET all' }", 8, "invalid request `GET all`"),
    ];
    assert_reported("x.toml", text, &cases);
}

#[test]
fn large_files_are_refused_with_their_line() {
    let deep: Vec<String> = (0..3_000).map(|level| "  ".repeat(level) + "a:\n").collect();
    let braces = format!("a[1]{}b{}:\n  1\n", "{a".repeat(3_000), "}".repeat(3_000));
    let faults = format!("faults[3002]:\n{}  - at 1s kill bd\n", "  - at 1s pause db1 for 1ms\n".repeat(2_999));
    let names: Vec<String> = (0..300).map(|n| format!("db{n}")).collect();
    let cases = [
        ("seeds: 2\n", &*deep.concat(), 66, "nested too deeply: expected at most 64 levels"),
        ("seeds: 2\n", &braces, 2, "nested too deeply"),
        ("faults[2]:\n", &faults, 3_003, "no machine or client `bd`"),
        ("[2]: db1,db2", &format!("[300]: {}", names.join(",")), 9, "301 machines and clients: expected at most 256"),
    ];
    assert_reported("x.toon", TOON, &cases);
}

#[test]
fn command_of_a_workload_begins_with_a_program_or_a_word_of_the_shell() {
    let read = |line: &str| {
        let text = format!(
            "title = 'a'\nservers = [{{ name = 'db', kind = 'redis' }}]\n[[consistency]]\nworkload = 'set'\nof = 'db'\n\
             commands.add = 'echo {{element}}'\ncommands.read = '{line}'\n"
        );
        super::super::parse("x.toml", text.as_bytes(), |definition| {
            let folder = in_repository("scripts/release");
            resolve(definition, &folder, &folder)
        })
    };
    for line in ["cat /a", "./install.sh", "cd /; ls", "if true; then ls; fi", "A=1 ls", "(ls)"] {
        read(line).unwrap();
    }
    let missing = read("no-such-client all").unwrap_err();
    assert!(missing.starts_with("x.toml:7: `consistency[0].commands.read`: cannot find the program"), "{missing}");
    assert!(read("./missing all").unwrap_err().contains("cannot use `/"));
}

#[test]
fn real_files_are_found_from_the_folder_of_the_file() {
    let folder = in_repository("scripts/release").canonicalize().unwrap();
    let read = |program: &str| {
        let text = TOML.replace("redis-server", program);
        super::super::parse("x.toml", text.as_bytes(), |definition| resolve(definition, &folder, &folder))
    };
    assert_eq!(read("./install.sh").unwrap().machines[0].command.0[0], folder.join("install.sh").to_str().unwrap());
    assert!(read("sh").unwrap().machines[0].command.0[0].ends_with("/sh"));
    assert!(read("./missing").unwrap_err().starts_with("x.toml:11: `machines[0].command`: cannot use `/"));
    assert!(read("no-such-server").unwrap_err().contains("the program `no-such-server` in PATH; install it"));
}
