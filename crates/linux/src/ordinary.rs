//! Ordinary machines, on which tests run that were not written for a simulation: real folders, and threads that are late.

use std::cell::Cell;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use tumult_base::{Error, Key, Kind, OrderBy, ProcessId, Seed, Time, Variation, scale_draw};
use tumult_interpose::outside;
use tumult_kernel::disk::{Imported, ImportedKind, Of, Source};
use tumult_runtime::runtime::executables::{DOCKER_PORT, PathUse};
use tumult_runtime::runtime::steps::Act;
use tumult_runtime::runtime::{self, Run};
use tumult_runtime::time::sleep;

use crate::busy;
use crate::files::{Entry, canonical, copy_to_disk, names, omit_from_hash, with_disk};
use crate::programs::Programs;
use crate::thread::Thread;
use crate::wait::block_on;
use crate::{stalls, steps};

/// One of this many turns begins late, by less than 2 to this power in microseconds. The mean for all turns is 3 µs, about
/// the time of a real switch of threads.
const DELAY_ODDS: u64 = 16;
const DELAY_BITS: u64 = 8;
/// A little more than a packet takes on the loopback.
const LAST_SEGMENT: Duration = Duration::from_micros(25);
/// The slot of a thread's draws for delays. No other decision uses it.
const DELAY_SLOT: u64 = 3;
/// The turns after which a thread of a stress test counts as being in a loop.
const LOOP_TURNS: u64 = 256;

/// The ends of the paths at which Docker and Podman listen.
const ENGINE_SOCKETS: [&str; 2] = ["/docker.sock", "/podman.sock"];

/// The settings of an ordinary machine.
#[derive(Debug)]
pub(crate) struct Ordinary {
    /// The real folders, as absolute paths without dots.
    pub(crate) folders: Vec<String>,
    pub(crate) directory: Option<String>,
    pub(crate) environment: Vec<(String, String)>,
    /// The calendar time at the start of the run.
    start_ns: i64,
    /// The instant of the last write to a TCP stream, and the bytes of all writes then.
    sent: Cell<(Time, usize)>,
}

/// Lets the next incarnations of a process run on an ordinary machine. `directory` is also one of the real folders.
///
/// # Errors
/// Names a folder that cannot be read.
pub fn make_ordinary(
    run: &Run,
    process: ProcessId,
    (folders, directory): (&[PathBuf], Option<&Path>),
    environment: &[(String, String)],
) -> Result<(), Error> {
    let mut paths = vec![];
    for folder in folders.iter().map(PathBuf::as_path).chain(directory) {
        paths.extend(spellings(folder)?);
    }
    let directory = directory.map(spellings).transpose()?.map(|[_, without_links]| without_links);
    let mut world = run.world.borrow_mut();
    world.processes.get_mut(process).clock.set_default_tick(1);
    // This also creates the standard directories if there is no folder.
    copy_to_disk(&mut world, process, "/", None)?;
    for path in &paths {
        world.disks.get_mut(process).add_mount_points(path);
        world.disks.get_mut(process).attach(path);
    }
    for path in paths.iter().chain(&outside(source_folders)) {
        omit_from_hash(&mut world, path);
    }
    let start_ns = world.config().epoch_ns;
    drop(world);
    let ordinary = Ordinary {
        folders: paths,
        directory,
        environment: environment.to_vec(),
        start_ns,
        sent: Cell::new((Time::ZERO, 0)),
    };
    Programs::of(run).ordinary.borrow_mut().insert(process, Rc::new(ordinary));
    Ok(())
}

/// Returns the folders with the sources of dependencies and of std, which the messages of panics name.
#[expect(clippy::disallowed_methods, reason = "the result keeps these variables from changing the hash")]
fn source_folders() -> Vec<String> {
    let home = |variable: &str, default: &str| {
        std::env::var_os(variable).map(PathBuf::from).or_else(|| Some(std::env::home_dir()?.join(default)))
    };
    let (cargo, rustup) = (home("CARGO_HOME", ".cargo"), home("RUSTUP_HOME", ".rustup"));
    // The name of a registry's folder depends on the mirror.
    let registries = cargo.iter().flat_map(|home| home.join("registry/src").read_dir()).flatten().flatten();
    let all = registries.map(|entry| entry.path()).chain(cargo.clone()).chain(rustup);
    all.filter_map(|path| path.to_str().map(canonical)).collect()
}

/// Returns the absolute path of a real folder as it is written, and without symbolic links.
fn spellings(folder: &Path) -> Result<[String; 2], Error> {
    let found = outside(|| {
        folder.read_dir()?;
        Ok::<_, std::io::Error>([std::path::absolute(folder)?, folder.canonicalize()?])
    });
    let texts = found.map_err(|error| error.to_string()).and_then(|[written, resolved]| {
        let (written, resolved) = written.to_str().zip(resolved.to_str()).ok_or("its path is not UTF-8")?;
        // After a link, `..` leads to another folder than its spelling suggests.
        Ok([canonical(if written.contains("..") { resolved } else { written }), resolved.to_owned()])
    });
    texts.map_err(|why| {
        let message = format!("mount `{}` on the default machine: {why}; check that it exists", folder.display());
        Error::new(Kind::Config, message)
    })
}

impl Source for Ordinary {
    fn entry(&self, path: &str) -> Option<Imported> {
        // The artifacts change from run to run.
        if ["/dev", "/proc", "/sys"].contains(&path) || path.ends_with("/target/tumult") {
            return None;
        }
        let (modified_ns, path) = (self.modified_ns(path), names::to_real(path));
        let imported = |kind, mode| Some(Imported { modified_ns, ..Imported::new(kind, mode) });
        let mut metadata = path.symlink_metadata().ok()?;
        if metadata.is_symlink() {
            // A link out of the real folders would lead nowhere, so it appears as its target.
            match path.canonicalize() {
                Ok(target) if !self.folders.iter().any(|folder| target.starts_with(folder)) => {
                    metadata = target.metadata().ok()?;
                }
                _ => return imported(ImportedKind::Link(names::from_real(path.read_link().ok()?)), 0o777),
            }
        }
        // The other permissions depend on the machine on which the file was checked out.
        let mode = if metadata.permissions().mode() & 0o100 == 0 { 0o644 } else { 0o755 };
        match metadata.file_type() {
            kind if kind.is_file() => imported(ImportedKind::File { len: metadata.len() }, mode),
            kind if kind.is_dir() => imported(ImportedKind::Directory, 0o755),
            _ => None,
        }
    }

    fn names(&self, path: &str) -> Vec<String> {
        let entries = std::fs::read_dir(names::to_real(path)).into_iter().flatten().flatten();
        let mut names: Vec<_> = entries.map(|entry| names::from_real(entry.file_name())).collect();
        names.order();
        names
    }

    fn real_path(&self, path: &str) -> String {
        path.to_owned()
    }
}

impl Ordinary {
    /// A file must be older than the run. Later times keep their order, and are compressed into the last day before it.
    fn modified_ns(&self, path: &str) -> Option<i64> {
        const DAY_NS: i64 = 86_400_000_000_000;
        /// 27 years become one day.
        const COMPRESSION: i64 = 10_000;
        let metadata = names::to_real(path).metadata().ok()?;
        let (real, last_day) =
            (metadata.mtime().checked_mul(1_000_000_000)? + metadata.mtime_nsec(), self.start_ns - DAY_NS);
        // With another time, Python would ignore its bytecode, and compile each package again in every run.
        if path.contains("/site-packages/") {
            return Some(real);
        }
        Some(real.min(last_day + (real.saturating_sub(last_day) / COMPRESSION).min(DAY_NS)))
    }
}

/// Imports the files of the working directory that a run has not used, so that a copy of its disk is complete. Caches such
/// as cargo's target folder stay out, and so does all beyond a gigabyte.
pub fn import_working_directory(run: &Run, process: ProcessId) {
    let Some(ordinary) = Programs::of(run).ordinary.borrow().get(&process).cloned() else { return };
    let mut world = run.world.borrow_mut();
    let (disk, mut room) = (world.disks.get_mut(process), 1_u64 << 30);
    let mut folders: Vec<String> = ordinary.directory.iter().cloned().collect();
    outside(|| {
        while let Some(folder) = folders.pop() {
            disk.import_names(&folder, &*ordinary);
            let entries = disk.read_dir(&folder).unwrap_or_default();
            let is_cache = entries.iter().any(|entry| &*entry.name == "CACHEDIR.TAG");
            for entry in entries.iter().filter(|_| !is_cache) {
                let path = format!("{folder}/{}", entry.name);
                if entry.metadata.is_dir {
                    folders.push(path);
                } else if let Some(real) = disk.missing_bytes(Of::Path(&path))
                    && let Some(left) = room.checked_sub(entry.metadata.len)
                    && let Ok(bytes) = std::fs::read(names::to_real(real))
                {
                    room = left;
                    disk.import_bytes(Of::Path(&path), &bytes);
                }
            }
        }
    });
}

/// Orders the entries of a directory by a hash of their names, as ext4 does, if the run varies that.
pub(crate) fn vary_order(path: &str, entries: &mut [Entry]) {
    note_use(path, PathUse::Listing);
    steps::note(|| (entries.len() > 1).then(|| Act::Lists(path.to_owned())));
    for variation in &runtime::current().executables.borrow().setup.variations {
        if let Variation::DirectoryOrder(salt) = variation {
            let key = Key::root(Seed(*salt));
            entries.sort_by_cached_key(|entry| key.child(&entry.name).counter().draw(0, 0));
        }
    }
}

/// Notes the use of a path, if the test collects them.
pub(crate) fn note_use(path: &str, how: PathUse) {
    if let Some(paths) = &mut runtime::current().executables.borrow_mut().file_use.used_paths {
        paths.insert((canonical(path), how));
    }
}

/// Notes how a file is opened for the first time.
pub(crate) fn note_open(path: &str, truncates: bool) {
    if let Some(paths) = &mut runtime::current().executables.borrow_mut().file_use.used_paths
        && !paths.contains(&(canonical(path), PathUse::FirstOpen { truncates: !truncates }))
    {
        paths.insert((canonical(path), PathUse::FirstOpen { truncates }));
    }
}

/// Notes the lookup of a path of the disk if the real machine lacks it, or if only that has it and the call `needs` a file.
pub(crate) fn note_lookup(me: &Thread, path: &str, needs: bool) {
    if ENGINE_SOCKETS.iter().any(|name| path.ends_with(name)) && with_disk(me, |disk| disk.metadata(path).is_err()) {
        runtime::current().executables.borrow_mut().note_unserved(me.process.id, DOCKER_PORT);
    }
    steps::note(|| {
        let exists = with_disk(me, |disk| disk.metadata(path).is_ok());
        let is_hidden =
            !me.machine().ordinary.as_ref()?.folders.iter().any(|folder| Path::new(path).starts_with(folder));
        if names::to_real(path).exists() {
            (needs && !exists && is_hidden).then(|| Act::Misses(canonical(path)))
        } else {
            Some(Act::Uses { path: canonical(path), exists })
        }
    });
}

/// Returns whether the thread repeats the same steps in a stress test. It has met the usual disturbances many times by then, and
/// each of them makes other threads spin or wait, which takes further calls. So it is preempted less often, is never late, and
/// wastes no yields.
#[inline]
pub(crate) fn is_in_stress_loop(me: &Thread) -> bool {
    me.machine().ordinary.is_some()
        && me.turns.get() > LOOP_TURNS
        && runtime::current().executables.borrow().is_stress_test()
}

/// Begins a turn of a thread. It may stall, and on an ordinary machine it sometimes waits for a core first.
#[inline]
pub(crate) fn may_be_late(me: &Thread) {
    stalls::may_stall_at_switch(me);
    if me.machine().ordinary.is_some() && !is_in_stress_loop(me) {
        draw_delay(me);
    }
}

#[inline(never)]
fn draw_delay(me: &Thread) {
    // A thread that is late would miss the suspensions of the others.
    if !busy::can_be_delayed(me) || runtime::current().executables.borrow().varies(Variation::Atomics) {
        return;
    }
    let draw = |number: u64| me.choices.get().draw(3 * me.turns.get() + number, DELAY_SLOT);
    if runtime::with(|w| w.net.draws_latencies(w.now())) && draw(2).is_multiple_of(DELAY_ODDS) {
        // Each power of two is equally likely.
        let least_us = 1 << scale_draw(draw(0), DELAY_BITS);
        busy::delay(me, Duration::from_micros(least_us + scale_draw(draw(1), least_us)), "a core", || false);
    }
}

/// Lets the start of a thread take time if its process has had many, so that a loop which starts them until a deadline ends.
pub(crate) fn begin_thread(me: &Thread) {
    const FREE_THREADS: u32 = 1_000;
    const START_US: u64 = 100;
    if me.number > FREE_THREADS && me.machine().ordinary.is_some() {
        busy::suspend(me, START_US);
    }
}

/// Waits until the last packet has arrived. On the loopback of Linux, a listener has a connection when `connect` returns, and a
/// datagram arrives during `send`. Tests rely on both.
pub(crate) fn await_arrival(me: &Thread, why: &'static str) {
    if me.machine().ordinary.is_some() {
        block_on(why, sleep(LAST_SEGMENT));
    }
}

/// Lets bulk data on TCP take time. Otherwise a thread could fill its buffers before a reset arrives.
pub(crate) fn count_sent(me: &Thread, len: usize) {
    const BATCH: usize = 64 << 10;
    let Some(sent) = me.machine().ordinary.as_ref().map(|it| &it.sent) else { return };
    let ((now, realism), (instant, before)) = (runtime::with(|w| (w.now(), w.realism())), sent.get());
    // Without latency, an exchange of small messages would take no time at all.
    let len = if realism == tumult_kernel::Realism::Typical { len.max(BATCH / 8) } else { len };
    sent.set((now, len + if instant == now { before } else { 0 }));
    if sent.get().1 > BATCH {
        await_arrival(me, "bytes to be sent");
    }
}

/// Decides whether the bytes that the thread sends next over TCP arrive in two pieces.
pub(crate) fn may_split_write(me: &Thread) {
    if me.machine().ordinary.is_some() {
        runtime::with(|w| {
            let by = (me.process.id, &*w.processes.get(me.process.id).name);
            w.net.tcp.common.splits_next = w.sites.draw_split(by);
        });
    }
}
