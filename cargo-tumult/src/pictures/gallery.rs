//! Selects the pictures for a history of runs: the latest curves of each test, the recovery trend of each system,
//! the accuracy of all estimates, and the charts of campaigns.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use tumult_journal::{Status, Stored};

use super::{Picture, Point, calibration, charts, curves, recoveries, trend};
use crate::error::Error;
use crate::estimates::{Judged, judged};

/// A picture and the name of its file.
#[derive(Clone, Debug)]
pub(crate) struct Named {
    /// The file name, without a folder.
    pub(crate) file: String,
    pub(crate) picture: Picture,
}

/// Draws the pictures of `runs`, which must be sorted with the oldest run first. `out` is the folder of artifacts.
///
/// # Errors
/// Fails if a picture cannot be drawn, and names it.
pub(crate) fn gallery(runs: &[Stored], out: &Path) -> Result<Vec<Named>, Error> {
    let mut all = vec![];
    let predictions: Vec<Judged> = judged(runs).into_iter().map(|(_, judged)| judged).collect();
    if predictions.iter().any(|p| p.confidence.is_some()) {
        all.push(Named { file: "calibration.svg".into(), picture: calibration(&predictions)? });
    }
    if predictions.iter().any(|p| p.recovery_s.is_some()) {
        all.push(Named { file: "recovery.svg".into(), picture: recoveries(&predictions)? });
    }
    for (target, said, points) in histories(runs) {
        all.push(Named { file: format!("trend-{}.svg", word(&target)), picture: trend(&target, &said, &points)? });
    }
    for (test, run) in latest(runs, out) {
        for picture in curves(&run.journal)? {
            let file = format!("curve-{}-{}.svg", word(&test), word(&picture.title));
            all.push(Named { file, picture });
        }
    }
    all.extend(charts(out)?);
    number_duplicates(&mut all);
    Ok(all)
}

/// Returns the name, the trend's direction and the recovery times of each system with at least two completed runs.
fn histories(runs: &[Stored]) -> Vec<(String, String, Vec<Point>)> {
    let mut of = BTreeMap::<&str, Vec<&Stored>>::new();
    for run in runs.iter().filter(|run| run.journal.status == Status::Completed) {
        if let Some(target) = &run.run.target {
            of.entry(target).or_default().push(run);
        }
    }
    let many = of.into_iter().filter(|(_, runs)| runs.len() > 1);
    many.map(|(target, runs)| {
        let said = runs.last().and_then(|run| run.run.trend_direction);
        let points = runs.iter().zip(1..).map(|(run, n)| Point {
            run: n,
            recovery_s: run.journal.post.as_ref().and_then(|p| p.recovery_duration_s),
        });
        (target.to_owned(), said.map_or_else(String::new, |t| t.to_string()), points.collect())
    })
    .collect()
}

/// Returns the latest run with samples of each test, by the name that [`test_of`] returns.
fn latest<'a>(runs: &'a [Stored], out: &Path) -> BTreeMap<String, &'a Stored> {
    let with_samples = runs.iter().filter(|run| run.journal.samples.is_some());
    with_samples.map(|run| (test_of(&run.folder, out), run)).collect()
}

fn test_of(folder: &Path, out: &Path) -> String {
    let inner = folder.strip_prefix(out).unwrap_or(folder);
    let names = inner.components().map(|c| c.as_os_str().to_string_lossy().into_owned());
    names.take(2).collect::<Vec<_>>().join("-")
}

/// Maximum length of a file name's part. File systems reject names of more than 255 bytes.
const LETTERS: usize = 60;

/// Converts a text to a part of a file name, with only lower-case letters, digits and dashes.
pub(super) fn word(text: &str) -> String {
    let plain: String =
        text.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' }).collect();
    plain.split('-').filter(|part| !part.is_empty()).collect::<Vec<_>>().join("-").chars().take(LETTERS).collect()
}

/// Appends a number to duplicate file names.
fn number_duplicates(pictures: &mut [Named]) {
    let mut taken = BTreeSet::new();
    for named in pictures {
        let stem = named.file.trim_end_matches(".svg").to_owned();
        let mut n = 1;
        while !taken.insert(named.file.clone()) {
            n += 1;
            named.file = format!("{stem}-{n}.svg");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn titles_become_valid_file_names() {
        assert_eq!(word("tumult-tests: /../ Broker «loss» 7"), "tumult-tests-broker-loss-7");
        assert_eq!(word(&"a".repeat(1000)).len(), LETTERS);
    }

    #[test]
    fn duplicate_file_names_get_a_number() {
        let picture = Picture { title: String::new(), svg: String::new() };
        let mut all = vec![Named { file: "a.svg".into(), picture: picture.clone() }; 3];
        number_duplicates(&mut all);
        let names: Vec<&str> = all.iter().map(|named| &*named.file).collect();
        assert_eq!(names, ["a.svg", "a-2.svg", "a-3.svg"]);
    }

    #[test]
    fn test_name_has_the_package_and_the_test() {
        let out = Path::new("/t");
        assert_eq!(test_of(Path::new("/t/lab/fm_001-repro/runs/000001"), out), "lab-fm_001-repro");
    }
}
