//! Text in results stays text, and paths stay inside the results.

use std::fs;

use serde_json::json;

use super::{Folder, lost};

#[test]
fn control_characters_and_markup_reach_neither_the_terminal_nor_the_files() {
    let folder = Folder::new("control");
    let odd = "a\u{1}\u{1b}[2J\u{7}\u{ffff}]]><b>&\"\nREPLAY  forged";
    let names = json!({ "package": odd, "test": odd, "name": odd, "token": odd, "features": odd, "gaps": [odd] });
    for more in [json!({}), json!({ "status": "failed", "signature": odd, "report": odd, "id": odd, "share": "1/2" })] {
        folder.summary("1", &[&names, &more]);
        let (merged, reported) = (folder.merge("1").1, folder.run(&["report"], "1").1);
        assert!(merged.contains(r"a\u0001\u001b[2J") && !merged.contains("\nREPLAY  forged"), "{merged}");
        assert!(!folder.junit("testcase").is_empty());
        let pages = [folder.read("out/report.html"), folder.read("1/report.html")];
        assert!(pages.iter().all(|page| !page.contains("<b>")), "{pages:?}");
        for text in pages.iter().chain([&merged, &reported]) {
            assert!(!text.contains(['\u{1}', '\u{1b}', '\u{7}']), "{text}");
        }
    }
}

#[test]
fn words_of_a_printed_command_are_quoted() {
    let folder = Folder::new("shell");
    folder.summary("1", &[&lost(), &json!({ "token": "tm1:x; echo two", "features": "--features $HOME" })]);
    let command = "cargo tumult replay 'tm1:x; echo two' --features '$HOME'";
    let (_, text) = folder.merge("1");
    assert!(text.contains(&format!("REPLAY  {command}\n")), "{text}");
    assert!(folder.junit("failure")[0].contains(command));
}

#[test]
fn only_pages_inside_the_results_are_copied() {
    let folder = Folder::new("pages");
    folder.write("outside.txt", "outside");
    folder.write("1/kv/store/2a/report.html", "inside");
    let copied = |changes| {
        let _ = fs::remove_dir_all(folder.0.join("out"));
        folder.summary("1", &[&lost(), &changes]);
        assert_eq!(folder.merge("1").0, 1);
        let files = fs::read_dir(folder.0.join("out")).unwrap().map(|entry| fs::read_to_string(entry.unwrap().path()));
        files.map(Result::unwrap).filter(|text| text == "inside" || text == "outside").collect::<Vec<_>>()
    };
    assert_eq!(copied(json!({ "page": "2a/report.html" })), ["inside"]);
    assert_eq!(copied(json!({ "page": "2a/report.html", "test": "long".repeat(99) })), ["inside"]);
    #[cfg(unix)]
    std::os::unix::fs::symlink(folder.0.join("outside.txt"), folder.0.join("1/kv/store/link.html")).unwrap();
    for changes in [
        json!({ "page": "../../../outside.txt" }),
        json!({ "page": folder.0.join("outside.txt") }),
        json!({ "page": "outside.txt", "package": "..", "test": "." }),
        json!({ "page": "link.html" }),
    ] {
        assert_eq!(copied(changes), [""; 0]);
    }
}
