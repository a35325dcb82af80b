//! House rules that the compiler does not check: layers, forbidden code, file sizes, IDs, plain language, and the
//! commands and links in documents.
//!
//! Each rule is a function that takes the files and returns its findings. The tests of its module apply it to planted
//! files, and the tests below apply it to the workspace.

mod absences;
mod api;
mod ci;
mod documents;
mod faults;
mod files;
mod ids;
mod language;
mod linux;
mod packages;
mod source;
mod table;
mod variables;

use source::tree;

/// Fails with all findings, one per line.
#[track_caller]
fn none(found: &[String]) {
    assert!(found.is_empty(), "{} found:\n{}", found.len(), found.join("\n"));
}

#[test]
fn packages_depend_only_on_lower_layers() {
    none(&packages::layers(&tree()));
}

#[test]
fn packages_inherit_the_workspace_settings() {
    none(&packages::inherited(&tree()));
}

#[test]
fn ci_names_each_target_that_cargo_test_omits() {
    none(&ci::forgotten_targets(&tree()));
}

#[test]
fn architecture_page_lists_the_tested_layers() {
    let page = tree().text("docs/contributing/architecture.md").to_owned();
    assert_eq!(table::layers(&page, "Crates of the library"), table::owned(packages::LIBRARY));
    assert_eq!(table::layers(&page, "Other packages"), table::owned(packages::OTHERS));
}

#[test]
fn forbidden_code_is_absent() {
    none(&absences::violations(&tree()));
}

#[test]
fn library_reexports_only_named_items() {
    none(&api::open_reexports(&tree()));
}

#[test]
fn public_types_have_few_hidden_members() {
    let found = api::hidden_members(&tree());
    let fix = "make the new one `pub(crate)`, or move it to a trait such as `SimInternals`";
    assert!(found.len() <= api::HIDDEN_MEMBERS_MAX, "{} hidden members: {fix}\n{}", found.len(), found.join("\n"));
}

#[test]
fn files_stay_within_the_line_limit() {
    let tree = tree();
    for long in files::long(&tree, files::WISHED) {
        println!("longer than wished: {long}");
    }
    none(&files::long(&tree, files::LIMIT));
}

#[test]
fn files_begin_with_a_summary() {
    none(&files::without_header(&tree()));
}

#[test]
fn no_marker_of_unfinished_work_remains() {
    none(&files::marks(&tree()));
}

#[test]
fn allowed_lints_and_ignored_tests_have_a_reason() {
    none(&files::allowed_without_reason(&tree()));
}

#[test]
fn clippy_bans_name_a_replacement() {
    none(&files::bans_without_replacement(tree().text("clippy.toml")));
}

#[test]
fn invariant_ids_are_consecutive_and_match_their_files() {
    none(&ids::violations(&tree(), &ids::INVARIANTS));
}

#[test]
fn failure_mode_ids_are_consecutive_and_match_their_files() {
    none(&ids::violations(&tree(), &ids::FAILURE_MODES));
}

#[test]
fn documented_commands_exist() {
    none(&documents::wrong_commands(&tree()));
}

#[test]
fn readme_begins_with_its_two_commands() {
    assert_eq!(documents::commands(tree().text("README.md"))[..2], ["cargo tumult-dev run", "cargo test"]);
}

#[test]
fn code_in_the_readme_and_the_guide_is_compiled() {
    none(&documents::uncompiled_code(&tree()));
}

#[test]
fn links_between_documents_resolve() {
    none(&documents::dead_links(&tree()));
}

#[test]
fn pages_named_in_sources_exist() {
    none(&documents::missing_pages(&tree()));
}

#[test]
fn summary_lists_every_page() {
    none(&documents::unlisted_pages(&tree()));
}

#[test]
fn guides_stay_within_the_word_limit() {
    none(&documents::long_guide(&tree(), documents::GUIDE_WORDS));
}

#[test]
fn libc_functions_and_host_properties_are_documented_and_tested() {
    none(&linux::violations(&tree()));
}

#[test]
fn every_fault_kind_is_documented_with_two_tests() {
    none(&faults::violations(&tree()));
}

#[test]
fn every_environment_variable_is_documented() {
    none(&variables::violations(&tree()));
}

#[test]
fn function_names_do_not_begin_with_a_question_word() {
    none(&language::question_names(&tree()));
}

#[test]
fn public_documentation_uses_plain_words() {
    none(&language::private_words(&tree()));
}

#[test]
fn sentences_begin_with_a_named_subject() {
    none(&language::ratchet(language::unclear_openings(&tree()), language::OPENINGS_LEFT));
}
