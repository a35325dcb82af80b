//! The schema and the data after an interrupted migration, in files without a check of their own.

use crate::{Ran, changed, run};

/// Returns a migration that runs these `steps`, unless an earlier run has made the mark.
fn file(steps: &str) -> String {
    let steps = steps.replace("MARK", "INSERT INTO marks VALUES (now(), random())");
    format!(
        r#"title = 'start'
        search = 'requests'
        phases = {{ baseline = '100ms', during = '100ms' }}
        servers = [{{ name = 'db', kind = 'postgres', sql = '{SCHEMA}' }}]
        [[machines]]
        name = 'migrate'
        one_off = true
        command = ['sh', '-c', 'printf "%s\n" "$@" | psql -h db -U postgres -v ON_ERROR_STOP=1', 'sh',
            'INSERT INTO starts VALUES (1); SELECT count(*) = 0 AS due FROM marks \gset', '\if :due', '{steps};', '\endif']"#
    )
}

fn search(name: &str, text: &str) -> Ran {
    run(name, text, &[("TUMULT_FAIL_FAST", "1"), ("TUMULT_CHECK", "off")])
}

const SCHEMA: &str = "CREATE TABLE marks (at timestamptz, salt real); CREATE TABLE starts (n int); \
    CREATE TABLE prices AS SELECT 5 AS cents";

#[test]
fn step_that_is_marked_too_early_leaves_another_schema() {
    search("early-mark.toml", &file("MARK; CREATE INDEX ON prices (cents)"))
        .assert_finding("PARTIAL_EFFECT", "lacks `INDEX");
}

#[test]
fn step_that_is_marked_too_late_changes_the_data_twice() {
    let ran = search("late-mark.toml", &file("UPDATE prices SET cents = 100 * cents; MARK"));
    ran.assert_finding("`prices.cents` is `50000` instead of `500`", "during startup");
}

#[test]
fn transaction_passes_despite_random_values_and_a_log_of_starts() {
    let ran = search("atomic-mark.toml", &file("BEGIN; UPDATE prices SET cents = 100 * cents; MARK; COMMIT"));
    assert!(ran.code == 0 && !ran.report.contains("warning"), "{}", ran.report);
}

#[test]
fn new_release_must_leave_the_usual_schema_and_has_its_data_listed() {
    let upgrade = |steps: &str| {
        let text = changed(&file(steps), "command = [", "command = 'true'\nupgrade = [");
        let text = changed(&text, "during = '100ms' }", "during = '1s' }\nfaults = ['at 0s upgrade migrate']");
        search("upgrade-mark.toml", &text)
    };
    upgrade("MARK; CREATE INDEX ON prices (cents)").assert_finding("PARTIAL_EFFECT", "lacks `INDEX");
    let listed = upgrade("UPDATE prices SET cents = 100 * cents; MARK");
    assert!(listed.code == 0 && listed.report.contains("`50000` instead of `500`"), "{}", listed.report);
    let sound = upgrade("BEGIN; CREATE INDEX ON prices (cents); UPDATE prices SET cents = 100 * cents; MARK; COMMIT");
    assert!(sound.code == 0 && !sound.report.contains("unusual-outcomes"), "{}", sound.report);
}

#[test]
fn records_of_a_migration_tool_are_known_by_their_use_and_not_by_their_name() {
    let attempts = "BEGIN; CREATE INDEX ON prices (cents); MARK; COMMIT";
    let logged = changed(
        &file(&format!("INSERT INTO log VALUES (1); {attempts}")),
        "'INSERT INTO starts",
        "'SELECT FROM log; INSERT INTO starts",
    );
    let listed = search(
        "tool-log.toml",
        &changed(&logged, "CREATE TABLE starts", "CREATE TABLE log (n int); CREATE TABLE starts"),
    );
    assert!(listed.code == 0 && listed.report.contains("`log` has an additional row"), "{}", listed.report);
    let named = file("UPDATE prices SET cents = 100 * cents; MARK").replace("prices", "migration_prices");
    search("tool-name.toml", &named).assert_finding("`migration_prices.cents` is `50000`", "during startup");
}

#[test]
fn auto_only_lists_a_command_that_can_never_run_twice() {
    let auto = |name: &str, text: String| {
        search(name, &changed(&changed(&text, "INSERT INTO starts VALUES (1); ", ""), "'requests'", "'auto'"))
    };
    // Its file also gives it crash points.
    let installer = changed(&file("CREATE TABLE users ()"), "STOP=1", "STOP=1 && echo done >/installed && sync");
    let installer = auto("installer.toml", changed(&installer, "= 0 AS due", ">= 0 AS due"));
    assert!(installer.code == 0 && installer.report.contains("migrate can run only once"), "{}", installer.report);
    auto("migration.toml", file("CREATE TABLE users (); MARK")).assert_finding("migrate cannot start again", "users");
}

#[test]
fn start_races_first_at_its_first_write() {
    let text = changed(&file("CREATE TABLE users (); MARK; SELECT 1"), "INSERT INTO starts VALUES (1); ", "");
    search("first-write.toml", &changed(&text, "'requests'", "'races'"))
        .assert_finding("WRONG_EFFECT", "on request \"CREATE TABLE users\"");
}

#[test]
fn setup_of_a_client_is_no_remainder_of_a_start() {
    let text = "title = 'start'\nsearch = 'auto'\nphases = { warmup = '0s', baseline = '1s', during = '2s' }\n\
        servers = [{ name = 'db', kind = 'postgres', sql = 'CREATE TABLE users (n int)' }]\n\
        [[machines]]\nname = 'web'\ncommand = ['sh', '-c', 'echo up; echo x >/late; exec sleep 1000']\n\
        ready.output = 'up'\nrestart = 'always'\n\
        [[workload]]\nname = 'user'\nevery = '1s'\nsetup = [{ sql = 'INSERT INTO users VALUES (0)' }]\n\
        request.sql = 'INSERT INTO users VALUES ({n})'";
    let ran = run("late-crash.toml", text, &[("TUMULT_FOCUS", "startup")]);
    assert!(ran.code == 0 && ran.report.contains("interrupted starts: "), "{}", ran.report);
}
