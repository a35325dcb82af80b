//! The schema and the data after an interrupted migration, in files without a check of their own.

use crate::{Ran, run};

/// Searches a migration that runs these `steps`, unless an earlier run has made the mark.
fn search(name: &str, steps: &str) -> Ran {
    let steps = steps.replace("MARK", "INSERT INTO marks VALUES (now(), random())");
    let text = format!(
        r#"title = 'start'
        search = 'requests'
        phases = {{ baseline = '100ms', during = '100ms' }}
        servers = [{{ name = 'db', kind = 'postgres', sql = '{SCHEMA}' }}]
        [[machines]]
        name = 'migrate'
        one_off = true
        command = ['sh', '-c', 'printf "%s\n" "$@" | psql -h db -U postgres -v ON_ERROR_STOP=1', 'sh',
            'INSERT INTO starts VALUES (1); SELECT count(*) = 0 AS due FROM marks \gset', '\if :due', '{steps};', '\endif']"#
    );
    run(name, text, &[("TUMULT_FAIL_FAST", "1"), ("TUMULT_CHECK", "off")])
}

const SCHEMA: &str = "CREATE TABLE marks (at timestamptz, salt real); CREATE TABLE starts (n int); \
    CREATE TABLE prices AS SELECT 5 AS cents";

#[test]
fn step_that_is_marked_too_early_leaves_another_schema() {
    search("early-mark.toml", "MARK; CREATE INDEX ON prices (cents)").assert_finding("HALF_STARTED", "lacks `INDEX");
}

#[test]
fn step_that_is_marked_too_late_changes_the_data_twice() {
    let ran = search("late-mark.toml", "UPDATE prices SET cents = 100 * cents; MARK");
    ran.assert_finding("`prices.cents` is `50000` instead of `500`", "during startup");
}

#[test]
fn transaction_passes_despite_random_values_and_a_log_of_starts() {
    let ran = search("atomic-mark.toml", "BEGIN; UPDATE prices SET cents = 100 * cents; MARK; COMMIT");
    assert!(ran.code == 0 && !ran.report.contains("warning"), "{}", ran.report);
}
