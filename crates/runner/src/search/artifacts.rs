//! Writes the files of a failing case to the real file system: a report page for a browser, and the run in the formats
//! of other tools.
//!
//! *Must never* hide the failure: if the page cannot be written, the report has a note about it.

use std::fs;
use std::path::{Path, PathBuf};

use super::findings::Findings;
use super::starts::seed_of_run;
use super::subject::Subject;
use super::summary::Summary;
use crate::report::{Details, PageData, RunData, RunView, page};
use crate::secrets::{masked, masked_json};
use crate::sections::Report;
use crate::text::visible;
use tumult_base::{Error, OrderBy, Seed};
use tumult_journal::atomic_file;
use tumult_journal::input::{self, Limit};
use tumult_scenario::sim::{RunOutcome, SimConfig, output_folder};

/// Number of failing seeds for which a test keeps pages. The page of a long run has some megabytes.
const KEPT: usize = 8;
/// Name of the page's file, in the folder of its seed.
const PAGE: &str = "report.html";
/// Names of the exports for `ShiViz` and Perfetto, beside the page.
const SHIVIZ: &str = "run.shiviz.txt";
const PERFETTO: &str = "run.perfetto.json";
/// Beginning and end of the names of the files with the operations of clients, beside the page.
const HISTORY: (&str, &str) = ("history-", ".jsonl");
/// Runs with more events are not exported: those tools could not open them.
const EXPORTED: usize = 200_000;

/// Returns the folder of a test's artifacts, below `out` or, without it, below the target folder.
pub(super) fn folder(subject: &Subject, out: Option<&Path>) -> PathBuf {
    let exe = std::env::current_exe().ok();
    let out = out.map_or_else(|| output_folder(exe.as_deref(), &subject.manifest_dir), Path::to_path_buf);
    Summary::path(&out, &subject.package, &subject.path).parent().expect("the path has a file name").to_owned()
}

/// Writes the page of a failing case below `folder` and returns its path, or `None` if nothing was recorded.
///
/// # Errors
/// Returns an error with the path if the file system reports one.
pub(super) fn write_failure_files(
    folder: &Path,
    subject: &Subject,
    config: &SimConfig,
    (report, details): (Report, &Details),
    runs: &[(&str, &RunOutcome)],
) -> Result<Option<PathBuf>, Error> {
    let recorded = runs.iter().filter(|(_, run)| run.recording.is_some());
    let first = recorded.clone().next();
    let view =
        first.and_then(|(_, run)| Some(RunView { recording: run.recording.as_ref()?, names: &run.process_names }));
    let histories = first.map_or_default(|(_, run)| &*run.histories);
    let exported = view.filter(|view| view.recording.len() <= EXPORTED);
    let runs: Vec<RunData> =
        recorded.map(|(label, run)| RunData::of(*label, run, config.epoch_ns, runs.len())).collect();
    if runs.is_empty() {
        return Ok(None);
    }
    let suspects = details.suspects.excerpts(|file| input::read_verbatim(Path::new(file), Limit::SOURCE).ok());
    let page = page(&PageData {
        title: subject.path.clone(),
        sections: report.sections,
        suspects,
        story: details.story_events.clone(),
        lanes: details.lanes.clone(),
        runs,
    });
    let path = write(folder, seed_of_run(config), &page)?;
    if let Some(view) = exported {
        atomic_file::replace(&path.with_file_name(SHIVIZ), visible(&view.shiviz()).as_bytes())?;
        atomic_file::replace(&path.with_file_name(PERFETTO), masked_json(&view.perfetto()).as_bytes())?;
    }
    for history in histories {
        atomic_file::replace(&path.with_file_name(history_name(&history.name)), masked(&history.lines).as_bytes())?;
    }
    Ok(Some(path))
}

/// Returns the name of the file of a history.
fn history_name(history: &str) -> String {
    let allowed = |c: char| if c.is_alphanumeric() || matches!(c, '-' | '_' | '.') { c } else { '-' };
    format!("{}{}{}", HISTORY.0, history.chars().map(allowed).collect::<String>(), HISTORY.1)
}

/// Writes the page of a seed and returns its path.
fn write(folder: &Path, seed: Seed, page: &str) -> Result<PathBuf, Error> {
    let path = folder.join(format!("{:08x}", seed.0)).join(PAGE);
    atomic_file::replace(&path, page.as_bytes())?;
    remove_oldest(folder, &path);
    Ok(path)
}

/// Removes all but the newest pages. Errors are ignored: a remaining page does no harm.
fn remove_oldest(folder: &Path, newest: &Path) {
    let pages = fs::read_dir(folder).into_iter().flatten().filter_map(|entry| {
        let path = entry.ok()?.path().join(PAGE);
        let written = fs::metadata(&path).and_then(|about| about.modified()).ok()?;
        (path != newest && !path.ends_with(Findings::PAGE)).then_some((written, path))
    });
    let mut pages: Vec<_> = pages.collect();
    pages.order();
    let surplus = (pages.len() + 1).saturating_sub(KEPT);
    for (_, page) in &pages[..surplus] {
        for file in [PAGE, SHIVIZ, PERFETTO] {
            let _ = fs::remove_file(page.with_file_name(file));
        }
        for entry in page.parent().and_then(|folder| fs::read_dir(folder).ok()).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if name.to_str().is_some_and(|name| name.starts_with(HISTORY.0) && name.ends_with(HISTORY.1)) {
                let _ = fs::remove_file(entry.path());
            }
        }
        // This fails, as intended, if the folder has other files.
        let _ = page.parent().map(fs::remove_dir);
    }
}

/// Returns the path of a page relative to the folder of its test, which contains the summary.
pub(super) fn beside_summary(page: &Path) -> Option<String> {
    let folder = page.parent()?.file_name()?.to_str()?;
    Some(format!("{folder}/{PAGE}"))
}

/// Returns the path relative to the current folder, if it is below it.
pub(super) fn shown(path: &Path) -> String {
    let here = std::env::current_dir().ok();
    here.and_then(|here| path.strip_prefix(here).ok()).unwrap_or(path).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_stored_by_seed_and_the_oldest_are_removed() {
        let folder = std::env::temp_dir().join(format!("tumult-pages-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        let mut last = PathBuf::new();
        for seed in 0..20 {
            last = write(&folder, Seed(seed), "page").unwrap();
        }
        assert_eq!(last, folder.join("00000013").join("report.html"));
        assert_eq!(fs::read_to_string(&last).unwrap(), "page");
        assert_eq!(fs::read_dir(&folder).unwrap().count(), KEPT);
        fs::write(folder.join("summary.json"), "").unwrap();
        write(&folder, Seed(99), "page").unwrap();
        assert!(folder.join("summary.json").exists(), "other files are kept");
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn error_names_the_page_that_cannot_be_written() {
        let file = std::env::temp_dir().join(format!("tumult-page-file-{}", std::process::id()));
        fs::write(&file, "").unwrap();
        let error = write(&file, Seed(1), "page").unwrap_err();
        assert!(error.is_io() && error.to_string().contains("report.html"), "{error}");
        fs::remove_file(file).unwrap();
    }

    #[test]
    fn failing_case_is_exported_for_shiviz_and_perfetto() {
        let folder = std::env::temp_dir().join(format!("tumult-exports-{}", std::process::id()));
        let found = crate::search::Search::new("leaves its run").seeds(1).out(&folder).run(|sim| {
            sim.client("p", || async { panic!("planted") });
            sim.run();
        });
        let beside = |name| fs::read_to_string(found.page().unwrap().with_file_name(name)).unwrap();
        let events: serde_json::Value = serde_json::from_str(&beside(PERFETTO)).unwrap();
        assert!(events["traceEvents"].as_array().is_some_and(|all| !all.is_empty()), "{events}");
        assert!(beside(SHIVIZ).contains("\np {\"p\":1}"), "{}", beside(SHIVIZ));
        fs::remove_dir_all(folder).unwrap();
    }
}
