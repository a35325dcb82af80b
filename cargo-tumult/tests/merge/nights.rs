//! The comparison with the last night.

use serde_json::json;

use super::{Folder, lost, share};

/// A `merged.json` as version 0.1.0 writes it, without the shares of its failures.
const RELEASED: &str = r#"{
  "version": 1,
  "failures": [
    { "signature": "panic: lost", "since": "new", "times": 1, "machines": ["2"], "tests": ["kv store"],
      "token": "tm1:AAEC", "features": null, "page": "kv-store-0000002a.html" }
  ],
  "before": null,
  "results": ["1 kv store 10 5", "2 kv store 10 5"]
}"#;

/// Merges a night in which these of two shares pass. Returns the exit code and the output.
fn night(folder: &Folder, number: u64, shares: &[u64]) -> (i32, String) {
    for index in shares {
        folder.summary(&format!("{number}/{index}"), &[&share(&format!("{index}/2")), &json!({ "wall_ms": number })]);
    }
    folder.merge(&number.to_string())
}

#[test]
fn failure_stays_known_until_its_share_has_run_again() {
    let folder = Folder::new("known");
    for number in [1, 3] {
        folder.summary(&format!("{number}/2"), &[&share("2/2"), &lost()]);
    }
    assert!(night(&folder, 1, &[1]).1.contains("NEW     panic: lost"));
    // The second merge repeats the first one.
    for _ in 0..2 {
        let (code, text) = night(&folder, 2, &[1]);
        assert!(code == 1 && text.contains("KNOWN   panic: lost") && text.contains("have not run since"), "{text}");
        assert_eq!(folder.junit("error"), ["shard 2 of 2 has no results for kv store: rerun its job"]);
        assert!(folder.read("out/report.html").contains("known</span>, not run again"));
    }
    let (_, text) = night(&folder, 3, &[1]);
    assert!(text.contains("KNOWN   panic: lost") && !text.contains("have not run since"), "{text}");
    let (code, text) = night(&folder, 4, &[1, 2]);
    assert!(code == 0 && text.contains("GONE    panic: lost"), "{text}");
    assert!(!night(&folder, 5, &[1, 2]).1.contains("panic: lost"));
}

#[test]
fn night_of_the_released_version_is_compared() {
    let folder = Folder::new("released");
    folder.summary("3/2", &[&share("2/2"), &lost()]);
    for (number, shares, expected) in [(1, &[1][..], "KNOWN"), (2, &[1, 2], "GONE "), (3, &[1], "KNOWN")] {
        folder.write("out/merged.json", RELEASED);
        let (_, text) = night(&folder, number, shares);
        assert!(text.contains(&format!("{expected}   panic: lost")) && !text.contains("warning"), "{text}");
    }
}

#[test]
fn damaged_last_night_causes_a_warning_and_is_replaced() {
    let folder = Folder::new("damaged");
    folder.summary("1", &[]);
    let later = RELEASED.replace("\"version\": 1", "\"version\": 3");
    for damaged in [&RELEASED.as_bytes()[..40], b"", b"\xff\xfe", later.as_bytes()] {
        folder.write("out/merged.json", damaged);
        folder.write("out/junit.xml", "");
        let (code, text) = folder.merge("1");
        assert!(
            code == 0 && text.contains("warning: failed to read the previous results from out/merged.json"),
            "{text}"
        );
        assert_eq!(folder.junit("testcase").len(), 1);
        assert!(!folder.merge("1").1.contains("warning"));
    }
    let (code, text) = folder.run(&["merge", "1", "--output", "out", "--last", "typo.json"], "");
    assert!(code == 1 && text.contains("error: failed to read the previous results from typo.json"), "{text}");
}
