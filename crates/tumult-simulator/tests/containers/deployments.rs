//! Images and Compose files in experiment files, through the command `tumult`, which must be built.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::built;

const SHOP: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/shop");

/// The directory of one test.
pub(crate) struct Project(PathBuf);

impl Project {
    /// Writes files, in which `IMAGES` stands for the OCI layout.
    pub(crate) fn new(name: &str, files: &[(&str, &str)]) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("containers").join(name);
        _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        for (name, text) in files {
            fs::write(folder.join(name), text.replace("IMAGES", &built("layout"))).unwrap();
        }
        Self(folder)
    }

    /// Runs a script, checks its exit code and the `parts` of its output, and returns that.
    #[track_caller]
    pub(crate) fn run(&self, script: &str, code: i32, parts: &[&str]) -> String {
        let commands = Path::new(env!("CARGO_BIN_EXE_cargo-tumult-simulator")).parent().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec 2>&1; PATH={}:$PATH; {script}", commands.display())]).current_dir(&self.0);
        // Only Podman has images, and it has only those of the tests.
        shell.env("DOCKER_HOST", format!("unix://{}/absent", self.0.display()));
        shell
            .env("CONTAINERS_STORAGE_CONF", built("storage.conf"))
            .env("TUMULT_OUT", "out")
            .env("TUMULT_EXPLAIN", "off");
        let output = shell.output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.code() == Some(code) && parts.iter().all(|part| text.contains(part)), "{text}");
        text
    }
}

#[test]
fn auto_finds_the_bug_of_the_shop_from_its_compose_file() {
    let project = Project::new("shop", &[]);
    project.run(
        &format!("cp {SHOP}/* . && TUMULT_FAIL_FAST=1 tumult run containers.toml --search auto"),
        1,
        &["LOST_EFFECT", "INSERT INTO shipments"],
    );
}

#[test]
fn databases_with_passwords_keep_their_data_through_a_kill_and_a_power_loss() {
    let mut text = "title = 'databases'
        seeds = 1
        phases = { warmup = '1s', baseline = '3s', during = '14s' }
        machines = [
            { name = 'scram', image = 'IMAGES:postgres', env.POSTGRES_PASSWORD = 'first' },
            { name = 'md5', image = 'IMAGES:postgres', env = { POSTGRES_PASSWORD = 'second', POSTGRES_HOST_AUTH_METHOD = 'md5' } },
            { name = 'maria', image = 'IMAGES:mariadb', env = { MARIADB_DATABASE = 'shop', MARIADB_USER = 'app', MARIADB_PASSWORD = 'third' } },
            { name = 'redis', image = 'IMAGES:redis', command = 'redis-server --port 7000 --requirepass fourth --appendonly yes --appendfsync always' },
        ]\n"
        .to_owned();
    let faults =
        ["scram", "maria", "redis"].map(|name| format!("'at 1s kill {name} for 1s', 'at 7s power-loss {name} for 1s'"));
    _ = writeln!(text, "faults = [{}]", faults.join(", "));
    for name in ["scram", "md5", "maria"] {
        _ = writeln!(
            text,
            "[[workload]]
            name = 'to-{name}'
            setup = [{{ sql = 'CREATE TABLE IF NOT EXISTS t (n int)', server = '{name}' }}]
            request = {{ sql = 'INSERT INTO t VALUES ({{n}})', server = '{name}' }}
            verify = {{ sql = 'SELECT count(*) FROM t WHERE n = {{n}}', server = '{name}', expect = '^1' }}"
        );
    }
    text += "[[workload]]\nname = 'keys'\nrequest.redis = 'SET {n} v'\nverify = { redis = 'GET {n}', expect = 'v' }";
    let project =
        Project::new("databases", &[("kept.toml", &text), ("lost.toml", &text.replace("appendonly yes", "save \"\""))]);
    project.run("tumult run kept.toml", 0, &[]);
    assert!(!project.run("tumult run lost.toml", 1, &["LOST_EFFECT", "`keys`"]).contains("fourth"));
}

const COMPOSE: &str = r#"
services:
  init:
    image: IMAGES:debian
    command: ["sleep 2"]
  web:
    image: IMAGES:static
    entrypoint: [/busybox, sh, -c]
    command:
      - |
        [ ! -e /tmp/index.html ] || exit 1
        echo "$$WORD $$(cat /run/secrets/key /site/page)" >/tmp/index.html
        echo changed >/site/new
        touch /fixed/new /new 2>>/tmp/index.html
        exec /busybox httpd -f -h /tmp
    environment: ["WORD=${WORD:-default}"]
    read_only: true
    tmpfs: [/tmp, /run]
    volumes: [./site:/site, ./site:/fixed:ro]
    secrets: [key]
    ports: ["8080:80"]
    networks: {default: {aliases: [www]}}
    depends_on: {init: {condition: service_completed_successfully}}
  admin:
    image: absent
    profiles: [tools]
secrets: {key: {file: key}}
"#;

#[test]
fn test_reaches_the_services_that_compose_resolves() {
    let files = [
        ("compose.yaml", COMPOSE),
        ("compose.override.yaml", "services: {web: {ulimits: {nofile: 100}}}"),
        (".env", "WORD=resolved"),
        ("key", "secret-"),
        ("app.toml", "title = 'app'\ncompose = 'compose.yaml'\nfaults = ['at 100ms kill web for 100ms']"),
        ("tools.toml", "title = 'tools'\ncompose = { file = 'compose.yaml', profiles = 'tools' }\nsearch = 'auto'"),
    ];
    let project = Project::new("compose", &files);
    project.run("mkdir site && echo page >site/page", 0, &[]);
    let checks = "set -e; sleep 1; for at in localhost:8080 www; do busybox wget -qO- http://$at >reply; done
        grep -x \"resolved secret-page\" reply; test $(grep -c Read-only reply) = 2; test $(date +%S) -ge 2";
    let exec = format!("tumult exec --seeds 2 --deployment app.toml -- sh -c '{checks}'");
    project.run(&exec, 0, &["the key `web.ulimits` of the Compose file is not simulated"]);
    assert_eq!(project.run("ls site", 0, &[]), "page\n");
    project.run(
        "tumult run tools.toml",
        1,
        &["`compose.admin.image`: cannot use the image `absent`", "pull or build it"],
    );
}

#[test]
fn request_search_compares_the_data_of_a_database_in_an_image() {
    let file = "title = 'counter'
        machines = [{ name = 'db', image = 'IMAGES:redis', command = 'redis-server --requirepass hidden' }]";
    let project = Project::new("retries", &[("app.toml", file)]);
    let search = |command: &str| {
        let retry = format!("for try in 1 2 3; do timeout 1 ./redis-cli -e -a hidden {command} && break; done");
        format!("tumult exec --deployment app.toml --search requests -- sh -c '{retry}'")
    };
    project.run("cp $(command -v redis-cli) .", 0, &[]);
    project.run(&search("incr n"), 1, &["DUPLICATED"]);
    project.run(&search("set n 1"), 0, &[]);
}

/// `db` is ready after three seconds.
const LENIENT: &str = r#"
services:
  db:
    image: IMAGES:static
    command: [sh, -c, "/busybox sleep 3; echo >/ready; exec /busybox sleep 999"]
    healthcheck:
      test: [CMD, /busybox, sh, -c, "/busybox sleep 0.2; test -e /ready"]
      interval: 1s
      timeout: ${TIMEOUT:-1s}
      retries: ${RETRIES:-5}
    restart: ${DB:-always}
  web:
    image: IMAGES:static
    command: [sleep, "999"]
    depends_on: {db: {condition: "${CONDITION:-service_healthy}"}}
    restart: ${WEB:-no}
"#;

#[test]
fn run_that_is_kinder_than_docker_does_not_pass_silently() {
    let file = "title = 'app'\nseeds = 1\ncompose = 'compose.yaml'\nfaults = ['at 100ms power-loss db for 100ms']\n\
                test.command = 'sleep 1'";
    let project = Project::new("lenient", &[("compose.yaml", LENIENT), ("app.toml", file)]);
    for (variables, code, part) in [
        ("", 0, ""),
        ("CONDITION=service_started", 1, "`web.depends_on`"),
        ("CONDITION=service_started WEB=always RETRIES=1", 0, ""),
        ("RETRIES=1", 1, "Docker gives up after 2s"),
        ("TIMEOUT=100ms", 1, "has exceeded its timeout of 100ms"),
        ("DB=no", 1, "`db.restart`"),
    ] {
        project.run(&format!("{variables} tumult run app.toml --strict"), code, &[part]);
    }
}

#[test]
fn restart_policy_carries_a_service_only_through_a_startup_race() {
    let run = |policy: &str, start: &str, ready: &str, code: i32, part: &str| {
        let compose = format!("services:\n  api: {{image: api}}\n  web: {{image: web, restart: '{policy}'}}");
        let file = format!(
            r"title = 'race'
            seeds = 1
            compose = 'compose.yaml'
            test.command = 'sleep 20'
            [[machines]]
            name = 'api'
            command = ['perl', '-MIO::Socket', '-e', 'sleep 2; $s = IO::Socket::INET->new(LocalPort => 80, Listen => 9); sleep']
            [[machines]]
            name = 'web'
            command = ['bash', '-ec', '{start}; touch /up; sleep 999']
            {ready}"
        );
        let project = Project::new("startup-race", &[("compose.yaml", &compose), ("app.toml", &file)]);
        project.run("tumult run app.toml --strict", code, &[part]);
    };
    let (connect, probe) = (": </dev/tcp/api/80", "ready.command = 'test -e /up'");
    let (excused, failed) = ("after a refused connection", "web ended by exit(1) before any fault");
    run("always", connect, "", 0, excused);
    run("on-failure", connect, probe, 0, excused);
    run("no", connect, "", 1, failed);
    run("always", ": </dev/tcp/api/81", "", 1, failed);
    run("always", ": </dev/tcp/api/81", probe, 1, "web exited with 1 before it was ready");
    run("always", &format!("{connect}; if mkdir /once; then false; fi"), "", 1, failed);
}

const MOUNTS: &str = r#"
services:
  web:
    image: IMAGES:postgres
    entrypoint: [sh, -ec, "$SCRIPT"]
    tmpfs: [/tmp, "/run:exec"]
    volumes: [/data, ./key:/data/key]
    restart: "no"
  after:
    image: IMAGES:static
    command: [sleep, "999"]
    depends_on: {web: {condition: service_completed_successfully}}
"#;

#[test]
fn mounts_refuse_what_they_refuse_in_docker() {
    let file = "title = 'app'\nseeds = 1\ncompose = 'compose.yaml'\ntest.command = 'true'";
    let project = Project::new("mounts", &[("compose.yaml", MOUNTS), ("app.toml", file), ("key", "")]);
    let preload = |at: &str| format!("cp /lib/*/libm.so.6 {at}; ! LD_PRELOAD={at}/libm.so.6 env true 2>&1 | grep .");
    for (script, refusal) in [
        ("touch /data/a; mv /data/a /data/b; ln /data/b /data/c; mv /data/c /tmp", None),
        ("touch /a; ln /a /data", Some("cross-device")),
        ("touch /a; perl -e \"rename q(/a), q(/data/a) or die \\$!\"", Some("cross-device")),
        ("touch /data/a; mv /data/a /data/key", Some("busy")),
        ("touch /a; mv /a /data/key", Some("busy")),
        ("cp /bin/true /run; /run/true", None),
        ("cp /bin/true /tmp; /tmp/true", Some("Permission denied")),
        (&preload("/run"), None),
        (&preload("/dev/shm"), Some("failed to map")),
    ] {
        project.run(&format!("SCRIPT='{script}' tumult run app.toml"), refusal.is_some().into(), refusal.as_slice());
    }
}

#[test]
fn built_in_workloads_log_in_to_databases_in_images() {
    let file = "title = 'logins'
        seeds = 1
        machines = [
            { name = 'db', image = 'IMAGES:postgres', env.POSTGRES_PASSWORD = 'first' },
            { name = 'maria', image = 'IMAGES:mariadb', env = { MARIADB_DATABASE = 'shop', MARIADB_USER = 'app', MARIADB_PASSWORD = 'second' } },
        ]
        consistency = [
            { workload = 'set', of = 'db:5432', protocol = 'postgres', duration = '1s' },
            { workload = 'register', of = 'maria:3306', protocol = 'mysql', duration = '1s' },
        ]";
    Project::new("logins", &[("app.toml", file)]).run("tumult run app.toml --strict", 0, &[]);
}
