//! The meaning that Compose and Docker give to a Compose file, and the limits for such a file.

use std::fmt::Write as _;

use crate::built;
use crate::deployments::Project;

const FILE: &str = "title = 'app'\nseeds = 1\ncompose = 'compose.yaml'\ntest.command = 'sleep 1'\n";
const RUN: &str = "tumult run app.toml --strict";

/// Returns a project whose service `job` runs `$SCRIPT` in Debian, and must succeed. `keys` continue that service.
fn with_job(name: &str, keys: &str, others: &[(&str, &str)]) -> Project {
    let compose =
        format!("name: shop\nservices:\n  job:\n    image: IMAGES:debian\n    command: [\"$SCRIPT\"]\n{keys}");
    let file = format!("{FILE}machines = [{{ name = 'job', one_off = true }}]\n");
    Project::new(name, &[&[("compose.yaml", &*compose), ("app.toml", &file)], others].concat())
}

#[test]
fn override_is_the_one_that_compose_chooses() {
    let project = with_job("override", "    environment: {FROM: base}", &[]);
    // Each file takes precedence over the earlier ones.
    for name in
        ["docker-compose.override.yaml", "docker-compose.override.yml", "compose.override.yaml", "compose.override.yml"]
    {
        let write = format!("echo 'services: {{job: {{environment: {{FROM: {name}}}}}}}' >{name}");
        let ask = format!("docker-compose config | grep 'FROM: {name}'");
        project.run(&format!("export SCRIPT='test $FROM = {name}'; {write} && {ask} && {RUN}"), 0, &[]);
    }
    project.run(&format!("SCRIPT='test $FROM = base' {RUN}"), 1, &[]);
}

#[test]
fn containers_have_the_names_that_compose_generates() {
    let others = "  web: {image: 'IMAGES:static', command: [sleep, '999'], scale: 2}
  named: {image: 'IMAGES:static', command: [sleep, '999'], container_name: front}";
    let project = with_job("names", others, &[]);
    let same = |one: &str, other: &str| {
        format!("a=$(getent ahostsv4 {one}) && b=$(getent ahostsv4 {other}) && test ${{a%% *}} = ${{b%% *}}")
    };
    for (one, other, code) in
        [("shop-web-2", "web-2", 0), ("front", "named", 0), ("shop-web-1", "web-2", 1), ("shop-named-1", "named", 1)]
    {
        project.run(&format!("SCRIPT='{}' {RUN}", same(one, other)), code, &[]);
    }
}

#[test]
fn tmpfs_has_its_mode_and_its_owner() {
    let keys = "    tmpfs: [/plain, '/own:mode=700,uid=1234,gid=1235']
    volumes: [{type: tmpfs, target: /long, tmpfs: {mode: 0o750}}]";
    let script = r#"test "$(stat -c %a:%u:%g /plain /own /long | xargs)" = "1777:0:0 700:1234:1235 750:0:0""#;
    let project = with_job("tmpfs", keys, &[]);
    project.run(&format!("SCRIPT='{script} && touch /own/new' {RUN}"), 0, &[]);
    project.run(&format!("SCRIPT='touch /long/new' {RUN}"), 1, &["Permission denied"]);
}

#[test]
fn service_is_pid_1_unless_it_has_an_init() {
    let project = with_job("init", "    init: ${INIT}", &[]);
    for (init, test) in [("false", "="), ("true", "!=")] {
        let script = format!("test $$ {test} 1 && sh -c \"echo hello >/proc/1/fd/1\"");
        project.run(&format!("INIT={init} SCRIPT='{script}' {RUN}"), 0, &[]);
    }
}

#[test]
fn warning_of_compose_reaches_a_pass_and_a_failure() {
    let project = with_job("warnings", "    environment: {REGION: '${SHOP_REGION}'}\nversion: '3'", &[]);
    let warning = r#"Compose warns: The "SHOP_REGION" variable is not set"#;
    project.run("SCRIPT=true tumult run app.toml", 0, &[warning]);
    project.run("SCRIPT=false tumult run app.toml", 1, &[warning]);
    project.run(&format!("SCRIPT=true SHOP_REGION=north {RUN}"), 0, &[]);
}

const WORKER: &str = r#"
services:
  worker:
    image: $IMAGE
    entrypoint: [/busybox, sh, -c]
    command: ["${SCRIPT:-exec /busybox sleep 999}"]
    ports: ["5678:5678"]
    healthcheck: {test: [CMD, absent], disable: "${WITHOUT_OWN_CHECK:-true}"}
  web:
    image: IMAGES:static
    command: [sleep, "999"]
    depends_on: {worker: {condition: "${CONDITION:-service_started}"}}
"#;

#[test]
fn service_must_become_ready_only_if_compose_waits_for_it() {
    let inheriting: Vec<&str> = WORKER.lines().filter(|line| !line.contains("healthcheck")).collect();
    let own = Project::new("own-check", &[("compose.yaml", WORKER), ("app.toml", FILE)]);
    let inherited = Project::new("inherited-check", &[("compose.yaml", &inheriting.join("\n")), ("app.toml", FILE)]);
    let (plain, unhealthy) = (built("layout:static"), built("unhealthy.tar"));
    for (project, image, variables, code, part) in [
        (&own, &plain, "", 0, ""),
        (&own, &plain, "SCRIPT=true", 0, ""),
        (&own, &plain, "SCRIPT=false", 1, "worker"),
        (&own, &plain, "WITHOUT_OWN_CHECK=false", 0, ""),
        (&inherited, &unhealthy, "", 0, ""),
        (&inherited, &unhealthy, "CONDITION=service_healthy", 1, "worker is not ready after 90s"),
        (
            &inherited,
            &plain,
            "CONDITION=service_healthy",
            1,
            "`web` waits for it with `service_healthy`, but it has no",
        ),
        (&own, &unhealthy, "CONDITION=service_healthy", 1, "it has no health check"),
    ] {
        project.run(&format!("IMAGE={image} {variables} {RUN}"), code, &[part]);
    }
}

#[test]
fn test_waits_for_a_slow_port_and_its_failure_names_one_that_never_opens() {
    let compose = "services: {web: {image: 'IMAGES:static', command: [sh, -c, $SCRIPT], ports: ['8080:80']}}";
    let file = FILE.replace("sleep 1", "busybox wget -q -O /dev/null http://web/busybox");
    let project = Project::new("slow-port", &[("compose.yaml", compose), ("app.toml", &file)]);
    project.run(&format!("SCRIPT='/busybox sleep 30; /busybox httpd -f' {RUN}"), 0, &[]);
    project.run(
        &format!("SCRIPT='/busybox httpd -f -p 81' {RUN}"),
        1,
        &["it has not listened at port 80 (only at 81)"],
    );
}

#[test]
fn interrupted_startup_continues_without_a_worker_that_never_listens() {
    let compose = "
services:
  web: {image: 'IMAGES:static', command: [httpd, -f], ports: ['8080:80']}
  worker:
    image: IMAGES:static
    command: [sh, -c, '/busybox wget -qO /dev/null http://web/etc/hostname; exec /busybox sleep 999']
    ports: ['5678:5678']
    depends_on: [web]";
    let file =
        format!("{FILE}faults = ['on reply \"GET /etc/hostname\" during startup by worker #1 disconnect worker']\n");
    let required = format!("{file}machines = [{{ name = 'worker', ready.port = 5678 }}]");
    let files = [("compose.yaml", compose), ("app.toml", &file), ("required.toml", &required)];
    let project = Project::new("interrupted", &files);
    project.run("tumult run app.toml", 0, &["1 disconnect"]);
    project.run("tumult run required.toml", 1, &["worker cannot start again after the fault"]);
}

/// It ends at once eight times, and then serves the whole seconds between its last two starts.
const RESTARTING: &str = r"
services:
  web:
    image: IMAGES:static
    restart: always
    command:
      - sh
      - -c
      - |
        /busybox date +%s >>/starts
        set -- $$(/busybox cat /starts)
        [ $$# = 9 ] || exit 0
        echo $$(($$9 - $$8)) >/delay
        exec /busybox httpd -f
";

#[test]
fn restart_delay_doubles_unless_the_machine_has_its_own() {
    // The eighth delay of Docker is 12.8 s.
    for (entry, delays) in [("", "1[23]"), ("machines = [{ name = 'web', restart_delay = '2s' }]", "[23]")] {
        let test = format!(r#"['sh', '-c', 'sleep 40; busybox wget -qO- http://web/delay | grep -x "{delays}"']"#);
        let file = FILE.replace("'sleep 1'", &test) + entry;
        Project::new("backoff", &[("compose.yaml", RESTARTING), ("app.toml", &file)]).run(
            "tumult run app.toml",
            0,
            &[],
        );
    }
}

/// Returns YAML whose aliases expand to 9 to the power of `levels` items.
fn nested_aliases(levels: u32) -> String {
    (1..=levels).fold("x-0: &a0 item\n".to_owned(), |mut text, level| {
        _ = writeln!(text, "x-{level}: &a{level} [{}]", vec![format!("*a{}", level - 1); 9].join(", "));
        text
    })
}

#[test]
fn compose_file_beyond_a_limit_is_refused() {
    let long = format!("x-0: &long {}\nx-1: [{}]\n", "x".repeat(1 << 20), ["*long"; 17].join(", "));
    let comment = format!("#{}\n", "x".repeat(4 << 20));
    for (keys, code, part) in [
        (&*nested_aliases(3), 0, ""),
        (&nested_aliases(12), 1, "needs more than 256 MiB of memory"),
        ("include: [included.yaml]", 1, "needs more than 256 MiB of memory"),
        (&long, 1, "needs more than 16 MiB of output"),
        (&comment, 1, "compose.yaml` exceeds 4 MiB"),
    ] {
        let project = with_job("limits", keys, &[("included.yaml", &nested_aliases(12))]);
        project.run(&format!("SCRIPT=true {RUN}"), code, &[part]);
    }
}

#[test]
fn drafted_file_has_the_services_and_is_searched_without_a_check() {
    let compose = "services:\n  web: {image: 'IMAGES:static', command: [sleep, '999']}\n";
    let project = Project::new("draft", &[("docker-compose.yml", compose)]);
    project.run("tumult learn", 0, &["wrote tumult.toml with the services of docker-compose.yml"]);
    project.run("tumult learn", 1, &["there is nothing to learn from"]);
    project.run("tumult run tumult.toml", 0, &["no new failure mode"]);
}
