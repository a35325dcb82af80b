//! Prepared disks: each step of a preparation runs once, and its disk is cached.
//!
//! The key of a step contains everything that the test declares for it and for the steps before it. The real files that
//! the steps have used, such as libraries and further executables, are known only afterwards, so the entry lists them.

pub(super) mod cache;

use std::fmt::Write as _;
use std::hash::{Hash as _, Hasher as _};
use std::io;
use std::path::Path;

use super::{Command, FileSource, InitialFile, ProcessFunction as _};
use cache::{Cached, Entry};
use tumult_base::collections::StableHasher;
use tumult_executables::{Executable, real_files};
use tumult_journal::input::{self, Limit};
use tumult_kernel::disk::Snapshot;

/// The version of the stored files. Increment it if their format changes, or the way in which steps run.
const FORMAT: u32 = 2;

/// Runs the step with a number on the disk of the previous step. The error says why the step has failed.
pub(crate) type RunStep<'a> = &'a (dyn Fn(usize, Option<&Snapshot>) -> Result<Snapshot, String> + Sync);

/// The result of a preparation.
pub(crate) struct Prepared {
    pub(crate) disk: &'static Snapshot,
    /// Whether the first look at the cache has found it.
    pub(crate) was_cached: bool,
}

/// Returns the disk after `steps`, of which there is at least one. It uses the real file system.
pub(crate) fn disk(steps: &[Command], run_step: RunStep<'_>) -> Result<Prepared, String> {
    let mut key = new_key();
    let mut entries = vec![];
    for step in steps {
        describe(step, &mut key)?;
        entries.push(Entry::new(key.clone()));
    }
    if let Some(cached) = entries.last().and_then(Entry::load) {
        return Ok(Prepared { disk: cached.disk, was_cached: true });
    }
    let mut last: Option<Cached> = None;
    for (number, (entry, step)) in entries.iter().zip(steps).enumerate() {
        let before = last.take();
        last = Some(entry.load_or_make(|| {
            let run = || on_new_thread(|| run_step(number, before.as_ref().map(|before| before.disk)));
            let (disk, mut inputs) = real_files::recording(run);
            inputs.extend(before.into_iter().flat_map(|before| before.inputs));
            let program = step.invocation.program.display();
            Ok((disk.map_err(|why| format!("step {}, `{program}`: {why}", number + 1))?, inputs))
        })?);
    }
    Ok(Prepared { disk: last.expect("there is a step").disk, was_cached: false })
}

/// Returns the disk that `run` makes for a container. `settings` describes all inputs except the `files` that the test copies
/// and the real files that the container reads.
#[cfg(feature = "images")]
pub(crate) fn container_disk(
    settings: &str,
    files: &[InitialFile],
    run: impl FnOnce() -> Result<Snapshot, String> + Send,
) -> Result<Prepared, String> {
    let mut key = new_key() + settings;
    describe_files(files, &mut key)?;
    let entry = Entry::new(key);
    if let Some(cached) = entry.load() {
        return Ok(Prepared { disk: cached.disk, was_cached: true });
    }
    let made = entry.load_or_make(|| {
        let (disk, inputs) = real_files::recording(|| on_new_thread(run));
        Ok((disk?, inputs))
    })?;
    Ok(Prepared { disk: made.disk, was_cached: false })
}

fn new_key() -> String {
    format!("tumult {}, format {FORMAT}\n", env!("CARGO_PKG_VERSION"))
}

/// Calls `run` on a new thread, so that the thread-locals of the test's run stay as they are.
#[expect(clippy::disallowed_methods, reason = "the two threads never run at the same time")]
fn on_new_thread(run: impl FnOnce() -> Result<Snapshot, String> + Send) -> Result<Snapshot, String> {
    let result = std::thread::scope(|scope| scope.spawn(run).join());
    result.unwrap_or_else(|panic| Err(panic.downcast_ref::<String>().cloned().unwrap_or_else(|| "it panicked".into())))
}

/// Appends the declaration of a step to a key.
fn describe(step: &Command, key: &mut String) -> Result<(), String> {
    let executable = Executable::find(step.invocation.clone()).map_err(|error| error.to_string())?;
    let read_only: Vec<_> = step.invocation.read_only.iter().map(|path| std::path::absolute(path).ok()).collect();
    _ = writeln!(key, "{} {:?} {read_only:?}", executable.path(), step.invocation);
    describe_files(step.files(), key)
}

fn describe_files(files: &[InitialFile], key: &mut String) -> Result<(), String> {
    for (path, source) in files {
        let mut hasher = StableHasher::default();
        match source {
            FileSource::Real(real) => hash_tree(real, &mut hasher).map_err(|error| {
                format!("cannot read `{}`: {error}; pass an existing file or directory to `file`", real.display())
            })?,
            other => other.hash(&mut hasher),
        }
        _ = writeln!(key, "{path:?} {:016x}", hasher.finish());
    }
    Ok(())
}

/// Hashes the names, permissions and bytes of a real file or folder, but not its place or its times.
fn hash_tree(path: &Path, hasher: &mut StableHasher) -> io::Result<()> {
    let metadata = path.metadata()?;
    if metadata.is_file() {
        (real_files::is_executable(&metadata), input::read(path, Limit::COPY)?).hash(hasher);
        return Ok(());
    }
    let mut names = path.read_dir()?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
    names.sort();
    names.hash(hasher);
    names.iter().try_for_each(|name| hash_tree(&path.join(name), hasher))
}
