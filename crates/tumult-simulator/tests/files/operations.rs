//! The deploys, shutdowns, failovers and recoveries of `search = "auto"`, with real servers and `operations.py`.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::auto::{FAIL_FAST, findings, search};
use crate::{Ran, changed, folder_with, run, run_in};

const SCRIPT: &str = include_str!("operations.py");
const DEPLOY: (&str, &str) = ("TUMULT_FOCUS", "deploy");

pub(crate) fn file(options: &str, server: &str) -> String {
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/operations.py");
    format!(
        "title = 'notes'\nseeds = 1\nphases.during = '4s'\n\
         servers = [{{ name = 'db', kind = 'redis', options = {{ appendonly = 'yes', appendfsync = 'always' }}{server} }}]\n\
         [[machines]]\nname = 'web'\ncommand = 'python3 -S app.py {options}'\nfiles.'/app.py' = '{source}'\n\
         ready.port = 8000\nrestart = 'always'\n\
         [[workload]]\nname = 'user'\nevery = '1s'\n\
         request = [{{ http = 'http://web:8000/{{n}}', method = 'PUT' }}, {{ http = 'http://web:8000/{{n}}' }}]\n"
    )
}

/// Returns the conditions of the findings that begin with a text.
fn conditions(ran: &Ran, start: &str) -> Vec<String> {
    let list = findings(ran)["list"].as_array().expect(&ran.report).clone();
    let wanted = list.iter().filter(|finding| finding["sentence"].as_str().unwrap().starts_with(start));
    wanted.map(|finding| finding["condition"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn writes_must_resume_after_each_kind_of_failover() {
    let outages = |options| {
        let ran = search(&file(options, ", replicas = 1"), &[("TUMULT_FOCUS", "SET")]);
        assert!(findings(&ran)["coverage"].to_string().contains("failover db silent"), "{}", ran.report);
        let is_name_kept = findings(&ran)["coverage"].to_string().contains("failover db keeps-name");
        assert_eq!(is_name_kept, options.contains(','), "{}", ran.report);
        conditions(&ran, "NO_RECOVERY")
    };
    assert_eq!(outages(""), [""; 0]);
    let found = outages("sticky");
    assert!(matches!(&found[..], [only] if only.starts_with("db fails over and becomes read-only")), "{found:?}");
    assert_eq!(outages("db,db-replica-1"), [""; 0]);
    let found = outages("db,db-replica-1 refusals");
    assert!(matches!(&found[..], [only] if only.contains("keeps its name")), "{found:?}");
}

#[test]
fn periodic_write_must_go_on_after_a_fault() {
    let run = |options| search(&file(options, ""), &[("TUMULT_FOCUS", "SET"), FAIL_FAST]);
    run("ticks fragile").assert_finding("NO_RECOVERY the periodic write to `ticks` has stopped", "none has been sent");
    run("ticks").assert_finding("", "");
}

#[test]
fn deploy_may_remove_a_periodic_write_but_must_not_misread_a_value() {
    let deploy = |new: &str| {
        let upgrade = format!("upgrade = 'python3 -S app.py {new}'\nready.port");
        search(&changed(&file("copies ticks", ""), "ready.port", &upgrade), &[DEPLOY, FAIL_FAST])
    };
    deploy("copies").assert_finding("", "");
    deploy("copies escapes").assert_finding("WRONG_EFFECT `copies.db:copies` has another value", "a%2Dnote");
}

#[test]
fn failover_promotes_the_real_standby_of_postgres() {
    assert_standby_is_promoted("postgres");
}

#[test]
fn failover_promotes_the_real_standby_of_mariadb() {
    assert_standby_is_promoted("mariadb");
}

fn assert_standby_is_promoted(kind: &str) {
    let text = |fault: &str| {
        format!(
            "title = 'failover'\nseeds = 1\nfaults = ['at 1s failover db {fault}']\nphases = {{ warmup = '0s', baseline = '3s', during = '2s' }}\n\
             servers = [{{ name = 'db', kind = '{kind}', standby = 'synchronous', sql = 'CREATE TABLE t (n int)' }}]\n\
             [[workload]]\nname = 'user'\nevery = '1s'\nrequest.sql = 'INSERT INTO t VALUES ({{n}})'\n\
             verify = {{ sql = 'SELECT count(*) FROM t WHERE n = {{n}}', expect = '1' }}\n\
             [[hypotheses]]\ntitle = 'writes resume'\nof = 'user'\nmin = 1\nwhen = ['after']\n"
        )
    };
    for fate in ["refuses", "silent", "read-only"] {
        assert!(run("failover.toml", text(fate), &[]).journal(0).faults[0].met);
    }
    let throughout =
        changed(&changed(&text("read-only"), "['after']", "['during']"), "min = 1", "min = 0.01\nover = '3s'");
    run("failover.toml", throughout, &[]).assert_fails_with(&["writes resume"]);
    let alone = changed(&text("refuses"), "standby = 'synchronous', ", "");
    run("failover.toml", alone, &[])
        .assert_fails_with(&["was skipped: it needs a preset of PostgreSQL or MariaDB with a standby"]);
}

#[test]
fn all_processes_of_a_machine_get_the_signal_in_one_case() {
    let ran = search(&file("abrupt leases", ""), &[("TUMULT_FOCUS", "PUT"), FAIL_FAST]);
    ran.assert_finding("UNCLEAN_STOP web drops a request", "all processes of web shut down");
}

#[test]
fn takeover_of_abandoned_work_races_with_its_copy() {
    let races = |options| {
        let ran = search(&format!("spare = ['db']\n{}", file(options, "")), &[]);
        let all = conditions(&ran, "DUPLICATED");
        all.iter()
            .any(|condition| condition.starts_with("web is down for 65 s, and then") && condition.ends_with("overlap"))
    };
    assert_eq!(["leases careless", "leases"].map(races), [true, false]);
}

#[test]
fn interrupted_migration_must_be_able_to_run_again() {
    let text = |flags: &str, clause: &str| {
        let steps = ["a", "b"].map(|column| format!("-c \"ALTER TABLE t ADD {clause} {column} int\"")).join(" ");
        format!(
            "title = 'notes'\nservers = [{{ name = 'db', kind = 'postgres', sql = 'CREATE TABLE t (n int)' }}]\n\
             [[machines]]\nname = 'migrate'\none_off = true\ncommand = 'true'\n\
             upgrade = 'psql -h db -U postgres -v ON_ERROR_STOP=1 {flags} {steps}'\n\
             [[workload]]\nname = 'user'\nevery = '1s'\nrequest.sql = 'INSERT INTO t VALUES ({{n}})'\n"
        )
    };
    search(&text("", ""), &[DEPLOY, FAIL_FAST])
        .assert_finding("NO_RECOVERY migrate cannot start again", "already exists");
    search(&text("-1", "IF NOT EXISTS"), &[DEPLOY]).assert_finding("", "");
}

fn commit(folder: &Path) {
    for arguments in ["init --quiet", "add .", "-c user.name=a -c user.email=a@b commit --quiet --message=first"] {
        assert!(Command::new("git").current_dir(folder).args(arguments.split(' ')).status().unwrap().success());
    }
}

#[test]
fn deploy_runs_the_new_migrations_of_a_server() {
    let text = |key: &str| {
        format!(
            "title = 'notes'\ndeploy.from = 'HEAD'\nservers = [{{ name = 'db', kind = 'postgres', {key} }}]\n\
             [[machines]]\nname = 'worker'\ncommand = 'sh /work.sh'\nfiles.'/work.sh' = 'work.sh'\nrestart = 'always'\n\
             [[workload]]\nname = 'user'\nevery = '1s'\nrequest.sql = 'INSERT INTO t VALUES ({{n}})'\n"
        )
    };
    let work = |column: &str| format!("psql -h db -U postgres -c 'SELECT {column} FROM t' && exec sleep 1d");
    let folder = folder_with("migrations.toml", text("migrations = 'sql'"));
    let write = |path: &str, text: &str| fs::write(folder.join(path), text).unwrap();
    fs::create_dir(folder.join("sql")).unwrap();
    write("sql/1_table.sql", "CREATE TABLE t (n int, old int)");
    write("migrate.sh", "psql -c 'CREATE TABLE t (n int, old int)'");
    write("work.sh", &work("old"));
    commit(&folder);
    let deploy = || run_in(folder.clone(), "migrations.toml", &[DEPLOY, FAIL_FAST]);

    write("work.sh", &work("new"));
    write("sql/2_column.sql", "ALTER TABLE t ADD new int");
    deploy().assert_finding("", "");
    write("sql/2_column.sql", "ALTER TABLE t RENAME old TO new");
    assert!(deploy().report.contains("worker does not start after a rollback"));
    write("sql/1_table.sql", "CREATE TABLE t (n int, new int)");
    assert!(deploy().report.contains("`1_table.sql` has changed, but a deploy runs only new files"));

    write("migrations.toml", &text("migrate = 'sh migrate.sh'"));
    write("migrate.sh", "psql -1 -c 'CREATE TABLE IF NOT EXISTS t (n int, old int)' -c 'ALTER TABLE t ADD new int'");
    deploy().assert_finding("NO_RECOVERY db-migration", "already exists");
}

#[test]
fn working_tree_is_deployed_over_a_revision() {
    let text = changed(&file("", ""), concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/operations.py"), "built.py");
    let folder =
        folder_with("revision.toml", format!("deploy = {{ from = 'HEAD', build = 'cp app.py built.py' }}\n{text}"));
    fs::write(folder.join("app.py"), SCRIPT).unwrap();
    commit(&folder);
    let deploy = |script: String, variable: (&str, &str)| {
        fs::write(folder.join("built.py"), script).unwrap();
        run_in(folder.clone(), "revision.toml", &[variable, FAIL_FAST])
    };
    let renamed = changed(SCRIPT, r#"PREFIX = "note""#, r#"PREFIX = "memo""#);
    let found = deploy(renamed.clone(), DEPLOY);
    found.assert_finding("LOST_EFFECT", "web starts its new release");
    let token = findings(&found)["list"][0]["token"].take();
    deploy(renamed, ("TUMULT_REPLAY", token.as_str().unwrap())).assert_finding("LOST_EFFECT", "");
    deploy(changed(SCRIPT, "Keeps notes", "Stores notes"), DEPLOY).assert_finding("", "");

    fs::write(folder.join("revision.toml"), format!("deploy.from = 'mian'\n{text}")).unwrap();
    let unknown = deploy(SCRIPT.into(), DEPLOY);
    assert!(unknown.code == 2 && unknown.report.contains("git knows no revision `mian`"), "{}", unknown.report);
}
