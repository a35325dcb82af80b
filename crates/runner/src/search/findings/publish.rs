//! Ends a search: writes the page of its findings, and adds the commands that keep or accept one.

use std::fs;
use std::path::{Path, PathBuf};

use super::{Findings, Standing, modes};
use crate::search::artifacts::shown;
use crate::search::builder::Search;
use crate::search::handles::Handle;
use crate::search::subject::{Subject, command_name};
use crate::search::worker;
use crate::text::shell_words;
use tumult_journal::atomic_file;

impl Findings {
    /// The path of the page, within the directory of a test's results.
    pub const PAGE: &str = "findings/report.html";

    /// Returns the path of the page. An error becomes a note, so that it does not hide the findings.
    pub(in crate::search) fn publish(&mut self, search: &Search) -> Option<PathBuf> {
        if worker::is_worker() {
            return None;
        }
        for finding in self.list.iter_mut().filter(|it| it.standing == Standing::New) {
            if let Some(why) = search.known.why_new(&finding.key) {
                finding.story.insert(0, why);
            }
        }
        self.next_steps = self.commands(&search.subject);
        let page = search.folder.as_ref()?.join(Self::PAGE);
        // The log of a CI job outlives its results, in which a handle is looked up.
        let (subject, has_handles) = (&search.subject, !search.subject.package.is_empty() && !search.is_in_ci);
        for finding in self.list.iter_mut().filter(|_| has_handles) {
            finding.replay = format!("{} replay {}{}", command_name(), finding.id, subject.options_of_handle());
        }
        self.remove_stale_reports(page.parent()?);
        let written = atomic_file::replace(&page, self.page(&search.subject.path).as_bytes());
        self.next_steps.push(match &written {
            Ok(()) => ("OPEN".into(), shown(&page)),
            Err(error) => ("NOTE".into(), error.to_string()),
        });
        written.ok().map(|()| page)
    }

    /// Returns the commands for the worst finding that needs a decision.
    fn commands(&self, subject: &Subject) -> Vec<(String, String)> {
        let Some(worst) = self.list.first().filter(|it| !it.standing.is_known() && !subject.package.is_empty()) else {
            return vec![];
        };
        let (command, id) = (command_name(), &worst.id);
        let keep = (worst.standing == Standing::New && !subject.is_ordinary()).then(|| {
            let name = shell_words([worst.suggested_name()]);
            ("KEEP".into(), format!("{command} new {} {name} --from {id}", modes::next_id(subject)))
        });
        let accept = format!("{command} accept {id}{} --reason 'why it is harmless'", subject.options_of_handle());
        keep.into_iter().chain([("ACCEPT".into(), accept)]).collect()
    }

    /// Removes the reports to which the page does not link. Errors are ignored: a remaining report does no harm.
    fn remove_stale_reports(&self, folder: &Path) {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if Handle::is_name(&name) && !self.list.iter().any(|it| it.id == name && it.page.is_some()) {
                _ = fs::remove_dir_all(entry.path());
            }
        }
    }
}
