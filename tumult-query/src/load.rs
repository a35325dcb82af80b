//! Updates the data set: converts new and changed journals, removes deleted ones, and leaves all other rows unchanged.
//! Reading 100,000 JSON files would dominate each query. The data set is only a cache, so it needs no migration.
//!
//! A damaged journal is reported by its path and skipped; it never prevents queries on the others. A command holds an
//! exclusive lock while it updates the data set and a shared lock while it reads, so that concurrent commands neither
//! see a partial update nor overwrite each other's.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use datafusion::arrow::array::RecordBatch;
use datafusion::arrow::datatypes::Date32Type;
use datafusion::arrow::temporal_conversions::as_date;
use tumult_journal as journal;

use crate::columns::{self, Source};
use crate::dataset::DataSet;
use crate::error::Error;
use crate::found;
use crate::shares::on_all_cores;

/// The folder of the data set inside the folder of artifacts. Package names contain no dots, so it cannot collide with
/// a package's folder.
const FOLDER: &str = "journals.parquet";
/// Number of journals that are converted to one batch, small enough to keep them in memory.
const AT_ONCE: usize = 512;
const NS_OF_A_DAY: i64 = 86_400_000_000_000;

/// A data set that is up to date. It holds a shared lock, so no other process changes the data set while this value
/// exists.
#[derive(Debug)]
pub(crate) struct Loaded {
    pub(crate) data_set: DataSet,
    /// Number of journals in the data set.
    pub(crate) journals: usize,
    /// Number of journals that this load converted.
    pub(crate) converted: usize,
    /// An error message for each journal that could not be read.
    pub(crate) skipped: Vec<String>,
    _lock: File,
}

/// Updates the data set in the folder of artifacts `out`.
///
/// # Errors
/// Fails if the data set cannot be read, written or locked. Damaged journals are skipped and are not an error.
pub(crate) fn load(out: &Path) -> Result<Loaded, Error> {
    let data_set = DataSet::new(out.join(FOLDER));
    let lock = open_lock(&data_set)?;
    let failed = |e: std::io::Error| Error::at("lock", data_set.folder(), e);
    // Lock before searching: journals that another command finds and adds after the search would be removed as deleted.
    lock.lock().map_err(failed)?;
    let (found, deeper) = found::journals(out, data_set.folder())?;
    let index = data_set.index()?;
    let news: Vec<(&String, i64)> = found
        .iter()
        .filter(|(path, stamp)| index.stamps.get(*path) != Some(&Some(**stamp)))
        .map(|(path, stamp)| (path, *stamp))
        .collect();
    let unchanged = found.len() - news.len();
    let Converted { days, count: converted, mut skipped } = convert(out, &news);
    skipped.extend(deeper);
    let outdated = index.stamps.iter().filter(|(path, stamp)| stamp.is_none_or(|s| found.get(*path) != Some(&s)));
    let without: BTreeSet<String> = outdated.map(|(path, _)| path.clone()).collect();
    if converted > 0 || !without.is_empty() || !index.unreadable.is_empty() {
        data_set.change(&index, &without, days)?;
    }
    // Unlock first: on some systems, locking a file that this process has already locked blocks forever.
    lock.unlock().and_then(|()| lock.lock_shared()).map_err(failed)?;
    Ok(Loaded { data_set, journals: unchanged + converted, converted, skipped, _lock: lock })
}

fn open_lock(data_set: &DataSet) -> Result<File, Error> {
    let path: PathBuf = data_set.folder().join(".lock");
    fs::create_dir_all(data_set.folder())
        .and_then(|()| File::options().create(true).truncate(false).write(true).open(&path))
        .map_err(|e| Error::at("open", &path, e))
}

/// Converted journals.
#[derive(Default)]
struct Converted {
    days: BTreeMap<String, Vec<RecordBatch>>,
    count: usize,
    skipped: Vec<String>,
}

/// Reads the journals `news` on all cores and converts them to rows.
fn convert(out: &Path, news: &[(&String, i64)]) -> Converted {
    let mut all = Converted::default();
    for mut part in on_all_cores(news, |mine| convert_share(out, mine)) {
        for (day, batches) in part.days {
            all.days.entry(day).or_default().extend(batches);
        }
        all.count += part.count;
        all.skipped.append(&mut part.skipped);
    }
    all
}

fn convert_share(out: &Path, news: &[(&String, i64)]) -> Converted {
    let mut all = Converted::default();
    for some in news.chunks(AT_ONCE) {
        let mut days: BTreeMap<String, Vec<Source>> = BTreeMap::new();
        for &(path, stamp) in some {
            match source(out, path, stamp) {
                Ok((day, source)) => days.entry(day).or_default().push(source),
                // Old runs are deleted by tests, possibly since the search.
                Err(_) if !out.join(path).exists() => {}
                Err(why) => all.skipped.push(why),
            }
        }
        for (day, sources) in days {
            all.count += sources.len();
            all.days.entry(day).or_default().push(columns::batch(&sources));
        }
    }
    all
}

/// Reads the journal at `path` and returns it with the day of its run, or returns an error message with its path.
fn source(out: &Path, path: &str, stamp: i64) -> Result<(String, Source), String> {
    let folder = found::folder_of(out, path);
    let read = |e: tumult_base::Error| e.to_string();
    let (journal, run) = (journal::read(&folder).map_err(read)?, journal::read_run(&folder).map_err(read)?);
    if journal.experiment_id != run.experiment_id {
        return Err(format!(
            "failed to read the journal `{}`: its run record belongs to another experiment; run the test again",
            folder.join(found::JOURNAL).display()
        ));
    }
    let day = as_date::<Date32Type>(run.started_at.div_euclid(NS_OF_A_DAY));
    let day = day.expect("every i64 of nanoseconds is a date between 1677 and 2262");
    Ok((day.to_string(), Source { journal, run, path: path.to_owned(), stamp }))
}
