//! Compiles the cases in `ui/`: each mistake must produce exactly the message beside it, and valid code must compile.
//!
//! After a change of a message, run `TRYBUILD=overwrite cargo test -p tumult-attributes --test ui` and review the new
//! files.

#[test]
fn each_mistake_gives_its_message_and_valid_code_compiles() {
    let cases = trybuild::TestCases::new();
    for folder in ["test", "experiment", "invariant", "failure_mode"] {
        cases.compile_fail(format!("tests/ui/{folder}/*.rs"));
    }
    // Without valid cases among them, one call of cargo compiles all mistakes.
    drop(cases);
    trybuild::TestCases::new().pass("tests/ui/pass/*.rs");
}
