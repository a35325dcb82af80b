//! `cargo tumult report`: writes an HTML page with the results of all tests: failures, sites that were never reached,
//! and charts of experiments, which are also separate files.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use askama::Template as _;
use tumult_journal as journal;
use tumult_runner::search::command_name;

use crate::deleted_tests;
use crate::error::Error;
use crate::human::duration;
use crate::output::{line, say};
use crate::pictures::{Named, gallery};
use crate::record::{Record, total};
use crate::summaries::Summaries;
use crate::text::visible;
use crate::unfinished::Unfinished;
use crate::workspace::{self, Workspace};

/// The template of the page. It escapes the text that comes from tests.
#[derive(Debug, askama::Template)]
#[template(path = "report.html")]
struct Page {
    tests: Vec<Row>,
    /// Number of tests that failed or did not finish, and of the latter alone.
    failed: usize,
    unfinished: usize,
    /// Number of tests that the simulation does not support.
    skipped: usize,
    /// The message about a command that did not finish.
    outdated: Option<String>,
    seeds: u64,
    virtual_time: String,
    signatures: Vec<Signature>,
    gaps: Vec<Gap>,
    pictures: Vec<Named>,
}

/// The folder of the pictures inside the folder of artifacts.
const PICTURES: &str = "pictures";

/// A test.
#[derive(Debug)]
struct Row {
    summary: Record,
    met: String,
    violated: String,
    score: String,
    virtual_time: String,
    wall: String,
    /// The page of its failing run, relative to this page.
    page: Option<String>,
}

/// The tests that failed with the same signature.
#[derive(Debug)]
struct Signature {
    text: String,
    tests: Vec<(String, Option<String>)>,
}

/// A site that no test of a package reached.
#[derive(Debug)]
struct Gap {
    package: String,
    line: String,
}

/// Writes the page and prints its path.
pub(crate) fn report() -> Result<ExitCode, Error> {
    let out = workspace::artifacts()?;
    let mut summaries = Summaries::latest(&out, &packages(&out));
    let history = journal::history(&out);
    for skipped in
        summaries.skipped.iter().map(ToString::to_string).chain(history.skipped.iter().map(ToString::to_string))
    {
        say(format_args!("note: skipped {skipped}"));
    }
    if let Ok((workspace, _)) = Workspace::of_current_folder() {
        for gone in deleted_tests::split(&mut summaries.read, &workspace) {
            say(format_args!("note: left out {}: the source code no longer contains this test", gone.full_name()));
        }
    }
    let pictures = gallery(&history.runs, &out)?;
    if summaries.read.is_empty() && pictures.is_empty() {
        return Err(Error::new(format!("find test results in {}: run `{} run` first", out.display(), command_name())));
    }
    let unfinished: Vec<String> = summaries.read.iter().filter(|s| s.is_unfinished).map(Record::full_name).collect();
    let file = out.join("report.html");
    draw(&out.join(PICTURES), &pictures)?;
    let text = Page::of(summaries.read, pictures, &out)
        .render()
        .map_err(|e| Error::new(format!("create the HTML report: {e}")))?;
    fs::write(&file, visible(&text)).map_err(|e| Error::new(format!("write {}: {e}", file.display())))?;
    for test in unfinished {
        say(format_args!("note: {test} did not finish: it is still running, or its process was killed or crashed"));
    }
    Unfinished::message(&out).inspect(|message| say(format_args!("note: {message}")));
    line(file.display())?;
    Ok(ExitCode::SUCCESS)
}

/// Replaces the folder of pictures.
fn draw(folder: &Path, pictures: &[Named]) -> Result<(), Error> {
    let fail = |path: &Path, e: std::io::Error| Error::new(format!("write {}: {e}", path.display()));
    match fs::remove_dir_all(folder) {
        Err(e) if e.kind() != ErrorKind::NotFound => return Err(fail(folder, e)),
        _ if pictures.is_empty() => return Ok(()),
        _ => {}
    }
    fs::create_dir_all(folder).map_err(|e| fail(folder, e))?;
    for named in pictures {
        let path = folder.join(&named.file);
        fs::write(&path, visible(&named.picture.svg)).map_err(|e| fail(&path, e))?;
    }
    Ok(())
}

/// Returns the names of the folders inside the folder of artifacts, one for each package.
fn packages(out: &Path) -> Vec<String> {
    let entries = fs::read_dir(out).into_iter().flatten().filter_map(Result::ok);
    let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    names
}

impl Page {
    fn of(summaries: Vec<Record>, pictures: Vec<Named>, out: &Path) -> Self {
        let mut signatures = BTreeMap::<String, Vec<_>>::new();
        let mut gaps = BTreeMap::<(String, String), usize>::new();
        let mut runs = BTreeMap::<String, usize>::new();
        for s in &summaries {
            if let Some(signature) = &s.signature {
                signatures.entry(signature.clone()).or_default().push((s.full_name(), page(s, out)));
            }
            // Without seeds, another machine runs the test.
            *runs.entry(s.package.clone()).or_default() += usize::from(s.seeds > 0);
            for line in s.gaps.iter().filter(|_| s.seeds > 0) {
                *gaps.entry((s.package.clone(), line.clone())).or_default() += 1;
            }
        }
        // A single test reaches only some sites, so a gap is a site that every test of the package missed.
        let gaps = gaps.into_iter().filter(|((package, _), count)| runs.get(package) == Some(count));
        Self {
            failed: summaries.iter().filter(|s| s.is_failed()).count(),
            unfinished: summaries.iter().filter(|s| s.is_unfinished).count(),
            skipped: summaries.iter().filter(|s| s.is_skipped()).count(),
            outdated: Unfinished::message(out),
            seeds: total(summaries.iter().map(|s| s.seeds)),
            virtual_time: duration(Duration::from_nanos(total(summaries.iter().map(|s| s.virtual_ns)))),
            signatures: signatures.into_iter().map(|(text, tests)| Signature { text, tests }).collect(),
            gaps: gaps.map(|((package, line), _)| Gap { package, line }).collect(),
            pictures,
            tests: summaries.into_iter().map(|s| Row::of(s, out)).collect(),
        }
    }
}

/// Returns the path of the page of a test's failing run, if the file exists.
fn page(s: &Record, out: &Path) -> Option<String> {
    Some(s.page_below(out)?.iter().map(|name| name.to_string_lossy()).collect::<Vec<_>>().join("/"))
}

impl Row {
    fn of(summary: Record, out: &Path) -> Self {
        let violated: Vec<String> = summary.violated.iter().map(|(id, seeds)| format!("{id} in {seeds}")).collect();
        Self {
            met: summary.met.map_or_else(String::new, |met| format!("{met} of {}", summary.seeds)),
            violated: violated.join(", "),
            score: summary.score.map_or_else(String::new, |score| format!("{score:.2}")),
            virtual_time: duration(Duration::from_nanos(summary.virtual_ns)),
            wall: duration(Duration::from_millis(summary.wall_ms)),
            page: page(&summary, out),
            summary,
        }
    }
}

#[cfg(test)]
mod tests {
    use tumult_runner::search::{Status, Summary};

    use super::*;
    use crate::table::tests::summary;

    #[test]
    fn test_output_is_escaped_and_only_common_gaps_are_listed() {
        let gap = |line: &str| format!("never reached: sometimes!({line:?})");
        let one = Summary {
            status: Status::Failed,
            signature: Some("panic <script>alert(1)</script>".into()),
            gaps: vec![gap("snapshot"), gap("election")],
            ..summary()
        };
        let other = Summary { gaps: vec![gap("snapshot")], ..summary() };
        let page = Page::of(vec![one.into(), other.into()], vec![], Path::new("/nowhere"));
        assert_eq!((page.failed, page.gaps.len(), page.signatures.len()), (1, 1, 1));
        let text = page.render().unwrap();
        assert!(!text.contains("<script>alert"), "{text}");
        assert!(text.contains("snapshot") && !text.contains("election"), "{text}");
        for outside in ["http://", "https://", "src=", "<link"] {
            assert!(!text.contains(outside), "{outside}");
        }
    }
}
