//! Error messages for invalid queries, missing journals and unusable files.

use std::fs;

use crate::command::{Folder, said};

#[test]
fn invalid_query_is_rejected_with_the_list_of_columns() {
    let folder = Folder::empty("wrong");
    for (sql, why) in [
        ("SELECT recovery_time FROM journals", "recovery_time"),
        ("SELECT * FROM runs", "runs"),
        ("SELEKT 1", "SELEKT"),
        ("SELECT run_date FROM journals", "run_date"),
        ("SELECT journal_stamp FROM journals", "journal_stamp"),
        ("", "query"),
    ] {
        let refused = folder.query([sql]);
        assert!(!refused.success && refused.out.is_empty(), "{sql}");
        assert!(refused.err.contains("error: failed to run the query: "), "{}", refused.err);
        assert!(refused.err.contains(why), "{sql}: {}", refused.err);
        let columns = "The view `journals` has the columns experiment_title, experiment_id, started_at, status,";
        assert!(refused.err.contains(columns) && refused.err.contains("journal_path, run_day"), "{}", refused.err);
    }
}

#[test]
fn statements_that_write_are_rejected() {
    let folder = Folder::full("changes");
    let file = folder.out.join("stolen.csv");
    let copy = format!("COPY (SELECT 1 AS x) TO '{}' STORED AS CSV", file.display());
    for sql in [
        "DROP VIEW journals",
        "CREATE TABLE x AS SELECT 1",
        "INSERT INTO journal_files SELECT * FROM journal_files",
        &copy,
    ] {
        let refused = folder.query([sql]);
        assert!(!refused.success, "{sql}");
        assert!(refused.err.contains("not supported"), "{sql}: {}", refused.err);
    }
    assert!(!file.exists());
    assert_eq!(folder.count(), 205);
}

#[test]
fn missing_journals_are_reported() {
    let folder = Folder::empty("none");
    let answer = folder.query(["SELECT COUNT(*) AS n FROM journals", "--format", "json"]);
    assert_eq!(answer.rows()[0]["n"], 0);
    assert!(answer.err.contains("there are no journals in") && answer.err.contains("`cargo tumult run`"));

    let missing = folder.out.join("missing");
    let answer = folder.query(["SELECT 1", "--journals", missing.to_str().unwrap()]);
    assert!(!answer.success && answer.err.contains("missing"), "{}", answer.err);
    assert!(!missing.exists(), "a missing folder is not created");

    let answer = said(folder.command().env_remove("TUMULT_OUT").arg("SELECT 1"));
    assert!(!answer.success && answer.err.contains("run this as `cargo tumult query`"), "{}", answer.err);
}

#[test]
fn unreadable_query_and_unwritable_output_are_reported_by_path() {
    let folder = Folder::empty("named");
    let file = folder.out.join("a.sql");
    let answer = folder.query(["--file", file.to_str().unwrap()]);
    assert!(!answer.success && answer.err.contains("a.sql"), "{}", answer.err);
    fs::create_dir_all(folder.out.join("taken").join("x")).unwrap();
    let taken = folder.out.join("taken");
    let answer = folder.query(["SELECT 1", "--output", taken.to_str().unwrap()]);
    assert!(
        !answer.success && answer.err.contains("failed to write") && answer.err.contains("taken"),
        "{}",
        answer.err
    );
}

#[test]
fn closed_pipes_and_full_disks_cause_no_panic() {
    let folder = Folder::empty("pipe");
    let run = |to: std::process::Stdio| said(folder.command().arg("SELECT 1").stdout(to));
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let closed = run(writer.into());
    assert!(closed.success, "{}", closed.err);
    let full = run(fs::File::options().write(true).open("/dev/full").unwrap().into());
    assert!(!full.success && full.err.contains("error: failed to write the result: No space left"), "{}", full.err);
}
