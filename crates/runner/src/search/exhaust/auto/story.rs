//! Gives a finding its story: a new one from the report of its mildest run, and one for review from a recording.

use std::sync::Arc;

use super::{Auto, Case};
use crate::report::Traffic;
use crate::search::builder::Search;
use crate::search::evidence::Evidence;
use crate::search::findings::{Finding, Key, Standing};
use crate::search::found::Failed;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::token::Token;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::sim::{SimConfig, SourceLines};

/// The directory of the reports of findings, within that of their test.
const FOLDER: &str = "findings";

impl Auto<'_> {
    /// Returns the finding with its story, and its report. The bug that a failure mode expects needs neither.
    /// The report takes the `run` of the case, if the finding is its `main` failure.
    pub(super) fn explain(
        &self,
        case: &Case,
        mut finding: Finding,
        (config, main, run): (&SimConfig, &Failure, Option<RunDigest>),
    ) -> (Finding, Option<Box<Failed>>) {
        if self.search.symptoms.is_some() {
            return (finding, None);
        }
        self.search.state.describe(format!("explaining a finding: {}", finding.sentence), None);
        let (finding, failed) =
            self.until_cutoff(|| self.tell(case, finding.clone(), (config, run))).unwrap_or_else(|| {
                finding.story.push("the time ended before the rest of this story; REPLAY prints it".into());
                let token = finding.token.clone();
                let evidence = Some(Evidence { token: token.clone(), journal: None });
                (finding, Box::new(Failed { evidence, token, ..Failed::unreported(0, config.seed, main.clone()) }))
            });
        (finding, Some(failed))
    }

    /// Returns a finding for review with its story, unless the time ends first.
    pub(super) fn explain_warning(&self, mut finding: Finding) -> Finding {
        let runner = &self.examiner.runner;
        let mut config = Case::of_finding(&finding, &runner.config).config;
        (config.search.lines, config.log) = (SourceLines::OfEvents, self.search.logs.active_filter());
        self.search.state.describe(format!("explaining a finding: {}", finding.sentence), None);
        let story = self.until_cutoff(|| {
            let run = runner.run_one(&config, true, Padding::NONE);
            Traffic::of(&run)?.story(|| runner.judge.as_ref()?.good_run(runner, &config, &run))
        });
        story.flatten().into_iter().for_each(|(story, _)| finding.add_story(story));
        finding
    }

    fn tell(
        &self,
        case: &Case,
        finding: Finding,
        (config, run): (&SimConfig, Option<RunDigest>),
    ) -> (Finding, Box<Failed>) {
        let (search, runs) = (self.search, finding.runs);
        let runner = Runner {
            wanted: Some(finding.key.clone()),
            ..self.examiner.runner.without_stopping(self.examiner.runner.deadline)
        };
        let alone = Search { state: Arc::default(), ..search.with_one_seed() };
        let (mut finding, run) = if let Some((case, run)) =
            self.mildest(&runner, case, config.search.audit, &finding.key)
        {
            let failure = run.failure.as_ref().expect("it has the symptom");
            let mut smaller = self.examiner.of_failure(&case, &run, failure);
            smaller.key.grow_to(&finding.key);
            let standing = search.known.standing_of(&smaller.key).unwrap_or(Standing::New);
            (Finding { standing, runs, ..smaller }, alone.digest(0, &case.config, run))
        } else {
            let own = run
                .filter(|run| run.failure.as_deref().is_some_and(|main| Key::symptom_of(main) == finding.key.symptom));
            (finding, own.unwrap_or_else(|| alone.digest(0, config, runner.run_one(config, false, Padding::NONE))))
        };
        let folder = search
            .folder
            .as_ref()
            .map(|it| if search.bug.is_some() { it.clone() } else { it.join(FOLDER).join(&finding.id) });
        let found = Search { folder, ..alone }.conclude(&runner, &[(0, run)], None, self.clock.begun.elapsed());
        let failed = found.failed.expect("the run has failed");
        if !failed.failure.is_of_system() {
            finding.story.insert(0, format!("it does not replay: {}", failed.failure));
        }
        finding.add_story(failed.report.story.clone());
        finding.story.extend_from_slice(&failed.report.course);
        let page =
            failed.page.as_ref().zip(search.folder.as_ref()).and_then(|(page, folder)| page.strip_prefix(folder).ok());
        let token: Token = failed.token.parse().expect("this search has made it");
        let (page, replay) = (page.map(|page| page.display().to_string()), search.subject.command(&token));
        (Finding { token: failed.token.clone(), replay, page, ..finding }, failed)
    }
}
