//! Joins the findings of the shards of an `auto` search, and writes their page.

use std::fs;
use std::path::{Path, PathBuf};

use tumult_journal::atomic_file;
use tumult_runner::search::Handle;
use tumult_runner::search::findings::{Finding, Findings};

use super::{Machine, failed};
use crate::error::Error;
use crate::record::{Record, replay_command};

/// Returns the findings of one test, if it has made that search.
pub(super) fn join(shards: &[&Record]) -> Option<Findings> {
    let mut joined = None::<Findings>;
    for (shard, findings) in shards.iter().filter_map(|it| Some((it, it.findings.as_ref()?))) {
        let joined = joined.get_or_insert_default();
        for finding in &findings.list {
            let is_counted = shard.is_repeated && joined.list.iter().any(|it| it.key.covers(&finding.key));
            let runs = if is_counted { 0 } else { finding.runs };
            let replay = replay_command(&finding.token, shard.features.as_deref());
            joined.add(Finding { runs, replay, ..finding.clone() });
        }
        findings.coverage.iter().filter(|_| !shard.is_repeated).for_each(|cases| joined.add_coverage(cases));
    }
    joined
}

/// Returns the signature of a finding among the failures of a night.
pub(super) fn signature(test: &Record, finding: &Finding) -> String {
    format!("{}: {} (finding {})", test.full_name(), finding.key.symptom, finding.id)
}

/// Returns the path of a test's page, relative to the merged report.
pub(super) fn page(test: &Record) -> PathBuf {
    Path::new(&format!("auto-{}", Handle::name_of(&test.full_name()))).join(Findings::PAGE)
}

/// Writes the page of a joined test below `out`, with copies of the reports to which it links.
pub(super) fn write_page(test: &Record, machines: &[Machine], out: &Path) -> Result<(), Error> {
    let (Some(mut findings), page) = (test.findings.clone(), out.join(page(test))) else { return Ok(()) };
    let folder = page.ancestors().nth(2).expect("the page is in a folder of its test");
    _ = fs::remove_dir_all(folder);
    fs::create_dir_all(folder).map_err(|e| failed("create", folder, &e))?;
    for (number, finding) in (1..).zip(&mut findings.list) {
        let name = format!("{number}.html");
        let report = machines.iter().find_map(|machine| report_of(finding, machine));
        finding.page = report.and_then(|report| fs::copy(report, folder.join(&name)).ok()).map(|_| name);
    }
    Ok(atomic_file::replace(&page, findings.page(&test.test).as_bytes())?)
}

fn report_of(finding: &Finding, machine: &Machine) -> Option<PathBuf> {
    let shard = machine.records.iter().find(|it| it.listed_findings().iter().any(|it| it.token == finding.token))?;
    Some(machine.folder.join(shard.file_below(finding.page.as_ref()?, &machine.folder)?))
}
