//! The database of an image makes its first start once, unless that would change what the runs show.

use crate::deployments::Project;

/// Its entry point stands for that of a database: `init.sh` runs only while the volume is empty.
const COMPOSE: &str = "
services:
  db:
    image: IMAGES:static
    entrypoint: [/postgres]
    volumes: [./postgres:/postgres:ro, ./init.sh:/init.sh:ro]
    tmpfs: [/run]
";
const ENTRY_POINT: &str = "#!/busybox sh
    [ ! -e /run/lock ] || exit 1
    : >/run/lock
    if [ -d /data ]; then start=reused; else start=first; /busybox mkdir /data; . /init.sh; fi
    echo $start $(/busybox cat /data/word) >/data/index.html
    trap 'exit 0' TERM
    /busybox httpd -f -p 5432 -h /data &
    wait";
const EXEC: &str = "{ [ -x postgres ] || chmod +x postgres; } && tumult exec --seed 1 --strict --deployment app.toml -- busybox wget -qO- http://db:5432";

#[test]
fn first_start_is_reused_only_if_nothing_is_lost() {
    let project = Project::new("first start", &[("compose.yaml", COMPOSE), ("postgres", ENTRY_POINT)]);
    let run = |init: &str, keys: &str, code: i32, part: &str| {
        let file = format!("title = 'app'\ncompose = 'compose.yaml'\nmachines = [{{ name = 'db', {keys} }}]");
        project.run(&format!("echo '{init}' >init.sh && cat >app.toml <<END && {EXEC}\n{file}\nEND"), code, &[part]);
    };
    run("echo one >/data/word", "", 0, "reused one");
    run("echo two >/data/word", "", 0, "reused two");
    run("(/busybox sleep 9; echo late >/data/word) &", "", 0, "reused late");
    run("echo two >/data/word", "reuse_first_start = false", 0, "first two");
    run("echo ready >/data/word; echo created", "ready = { port = 5432, output = 'created' }", 0, "first ready");
    run("echo mode >/data/word; /busybox chmod 711 /busybox", "", 0, "first mode");
    run("echo mistyped >/data/word; /busybox sh /data/word", "", 1, "mistyped: not found");
    run("echo no schema; exit 3", "", 1, "no schema");
    run("", "entrypoint = '/other', reuse_first_start = true", 1, "only a PostgreSQL or MariaDB");
}

#[test]
fn first_start_is_not_reused_if_compose_orders_it() {
    let files =
        [("compose.yaml", COMPOSE), ("postgres", ENTRY_POINT), ("app.toml", "title = 'app'\ncompose = 'compose.yaml'")];
    let run = |services: &str, init: &str, code: i32, part: &str| {
        let own = [("compose.override.yaml", &*format!("services: {{{services}}}")), ("init.sh", init)];
        Project::new("ordered start", &[&files[..], &own].concat()).run(EXEC, code, &[part]);
    };
    let other = "image: IMAGES:static, command: [sleep, '999'], restart: always";
    run(&format!("db: {{depends_on: [web]}}, web: {{{other}}}"), "echo word >/data/word", 0, "first word");
    let check = "test: [CMD, /busybox, test, -e, /data/index.html], interval: 1s, timeout: 1s, retries: 1";
    let waiting = format!(
        "db: {{healthcheck: {{{check}}}}}, web: {{{other}, depends_on: {{db: {{condition: service_healthy}}}}}}"
    );
    run(&waiting, "echo word >/data/word", 0, "reused word");
    run(&waiting, "echo word >/data/word; /busybox sleep 3", 1, "Docker gives up after 2s");
}

#[test]
fn databases_have_their_data_from_the_day_before_with_and_without_the_cache() {
    let file = "title = 'schema'
        seeds = 1
        phases = { warmup = '0s', baseline = '1s', during = '1s' }
        hypotheses = [{ title = 'PostgreSQL', of = 'row', min = 1 }, { title = 'MariaDB', of = 'table', min = 1 }]
        [[workload]]
        name = 'row'
        request = { sql = 'SELECT extract(year FROM at) FROM t', server = 'db', expect = '2025' }
        [[workload]]
        name = 'table'
        request.sql = 'SELECT year(min(create_time)) FROM information_schema.tables'
        request.server = 'maria'
        request.expect = '2025'
        [[machines]]
        name = 'db'
        image = 'IMAGES:postgres'
        env.POSTGRES_PASSWORD = 'unused'
        files.'/docker-entrypoint-initdb.d/schema.sql' = 'schema.sql'
        [[machines]]
        name = 'maria'
        image = 'IMAGES:mariadb'
        env = { MARIADB_DATABASE = 'mysql', MARIADB_USER = 'app', MARIADB_PASSWORD = 'unused' }";
    let project = Project::new("cached", &[("app.toml", file), ("schema.sql", "CREATE TABLE t AS SELECT now() AS at")]);
    let trace = || {
        let script = "TUMULT_CACHE=$PWD/cache TUMULT_TRACE=hash tumult run app.toml";
        let output = project.run(script, 0, &["passes with trace"]);
        output.lines().find(|line| line.contains("passes with trace")).map(str::to_owned)
    };
    assert_eq!(trace(), trace());
}
