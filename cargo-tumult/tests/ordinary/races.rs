//! `--search races`, for the requests of a test and for a whole command.

use crate::User;

pub(crate) const MANIFEST: &str = "[package]\nname = 'visits'\nedition = '2024'\n[workspace]";

#[test]
fn request_to_a_service_in_the_process_of_its_test_is_raced() {
    let user = User::new("races test");
    let test =
        |name: &str| user.run(&format!("cd visits && cargo tumult test --server redis --search races --strict {name}"));
    test("atomic").has(0, &["1 passed", "3 passing races"]);
    let found = test("racy");
    found.has(1, &["LOST_EFFECT", "`visits` is `1` instead of `2`"]);
    user.run(&format!("cd visits && {}", found.line("REPLAY "))).has(1, &["LOST_EFFECT"]);
    user.run(&format!("cd visits && {}", found.pin())).has(0, &["pinned in "]);
    test("racy").has(1, &[", pinned in "]);
}

#[test]
fn auto_lists_the_race_of_such_a_service_until_it_is_accepted() {
    let user = User::new("races auto");
    let search = "cd visits && cargo tumult test --server redis --search auto racy";
    let found = user.run(search);
    assert_eq!(found.has(1, &["1 new failure mode"]).text.matches("WHAT LOST_EFFECT").count(), 1);
    assert!(user.read("out/junit.xml").contains(r#"failures="1""#));
    user.run(&format!("cd visits && {}", found.line("ACCEPT "))).has(0, &["accepted finding"]);
    user.run(search).has(0, &["no new failure mode", "1 known"]);
}

#[test]
fn command_races_with_a_second_instance() {
    let user = User::new("races exec");
    let exec = |first: &str| {
        user.run(&format!(
            "cargo tumult exec --server postgres --search races --strict -- \
             psql -v ON_ERROR_STOP=1 -c '{first}' -c 'create table if not exists t ()'"
        ))
    };
    exec("select 1").has(1, &["WRONG_EFFECT", "race program with instance at-commit"]);
    exec("select pg_advisory_lock(1)").has(0, &["1 passed"]);
}
