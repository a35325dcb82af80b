//! [`Root`]: the file system of a container, which consists of an image and mounts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;

use tumult_executables::real_files::{is_executable, note_use};
use tumult_kernel::disk::{GENERATED_FILES, Imported, ImportedKind, RootSource, Source};

use crate::Image;
use crate::tree::clean;

/// A path of a container that has other content or other rights than its parent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    /// The absolute path.
    pub target: String,
    /// The content with which it begins. All changes stay on the simulated disk.
    pub content: Mounted,
    /// Whether it refuses changes.
    pub is_read_only: bool,
}

/// The content of a [`Mount`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mounted {
    /// The files that the image has there, as in a new volume.
    Image,
    /// A real file or directory, as in a bind mount. A missing one is an empty directory.
    Real(PathBuf),
    /// An empty directory.
    Empty,
    /// A directory that is empty again at each start, like a `tmpfs`.
    Temporary(Tmpfs),
}

/// The options of a `tmpfs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tmpfs {
    /// Whether its files can be executed.
    pub allows_programs: bool,
    /// The permissions of its directory.
    pub mode: u16,
    /// The user and the group of its directory.
    pub owner: (u32, u32),
}

impl Tmpfs {
    /// The default options of Docker, which include `noexec`.
    pub const DEFAULT: Self = Self { allows_programs: false, mode: 0o1777, owner: (0, 0) };
}

impl Mounted {
    /// A `tmpfs` with the default options.
    pub const TEMPORARY: Self = Self::Temporary(Tmpfs::DEFAULT);

    const fn is_temporary(&self) -> bool {
        matches!(self, Self::Temporary(_))
    }
}

/// The file system of one machine.
#[derive(Debug)]
pub struct Root {
    image: Arc<Image>,
    /// The mounts, with targets that have no links. Of two at the same target, the later one counts.
    mounts: Vec<Mount>,
    /// The working directory, without links. It exists even if the image lacks it.
    directory: String,
    /// The container that it has replaced, whose image has filled their common volumes.
    former: Option<Rc<Self>>,
}

impl Root {
    /// Combines an image with the mounts that each container has, with those of the image, and with `mounts`.
    pub fn new(image: &Arc<Image>, mounts: &[Mount], directory: &str) -> Self {
        let writable = |target: &str, content| Mount { target: target.to_owned(), content, is_read_only: false };
        let mut all = vec![writable("/", Mounted::Image), writable("/dev/shm", Mounted::TEMPORARY)];
        all.extend(["/dev", "/proc", "/sys"].map(|target| writable(target, Mounted::Empty)));
        let volumes = image.config.volumes.keys().map(|target| writable(target, Mounted::Image));
        for Mount { target, content, is_read_only } in volumes.chain(mounts.iter().cloned()) {
            let content = match content {
                // The real machine names a mapped file by this path.
                Mounted::Real(real) => Mounted::Real(real.canonicalize().unwrap_or(real)),
                other => other,
            };
            all.push(Mount { target: image.resolve(&target), content, is_read_only });
        }
        Self { image: Arc::clone(image), mounts: all, directory: image.resolve(directory), former: None }
    }

    /// Makes this the file system of a container that replaces the `former` one.
    #[must_use]
    pub fn replacing(self, former: &Rc<Self>) -> Self {
        Self { former: Some(Rc::clone(former)), ..self }
    }

    /// Returns the image.
    pub const fn image(&self) -> &Arc<Image> {
        &self.image
    }

    /// Returns the paths of the volumes and bind mounts that the former container has had too.
    pub fn inherited_mounts(&self) -> impl Iterator<Item = &str> {
        let is_lasting = |mount: &&Mount| mount.target != "/" && !mount.content.is_temporary();
        let former = self.former.iter().flat_map(|former| &former.mounts);
        let is_common = move |mount: &&Mount| former.clone().any(|other| other.target == mount.target);
        self.mounts.iter().filter(is_lasting).filter(is_common).map(|mount| &*mount.target)
    }

    /// Returns the image that has the first content of a mount.
    fn image_of(&self, mount: &Mount) -> &Arc<Image> {
        let former = self.former.as_ref().filter(|_| self.inherited_mounts().any(|target| target == mount.target));
        former.map_or(&self.image, |former| &former.image)
    }

    /// Returns the innermost mount of a path, and the rest of the path.
    fn mount_of<'a>(&self, path: &'a str) -> (&Mount, &'a str) {
        let within = self.mounts.iter().filter_map(|mount| Some((mount, below(&mount.target, path)?)));
        within.max_by_key(|(mount, _)| mount.target.len()).expect("the root is a mount")
    }

    /// Returns the paths that exist in any case, with all their parents.
    fn fixed_paths(&self) -> impl Iterator<Item = &str> {
        self.mounts.iter().map(|mount| &*mount.target).chain([&*self.directory, "/etc"])
    }
}

impl Image {
    /// Returns the path of the program with this `name` in the image's own `PATH`.
    pub fn find_program(&self, name: &str) -> Option<String> {
        let (_, directories) = self.config.variables().filter(|(variable, _)| *variable == "PATH").last()?;
        let mut candidates = directories.split(':').map(|directory| format!("{directory}/{name}"));
        candidates.find(|path| self.real_path(&self.resolve(path)).is_some())
    }

    /// Returns an absolute path without dots and links.
    pub fn resolve(&self, path: &str) -> String {
        self.tree.resolve(path).unwrap_or_else(|| clean(path))
    }
}

/// Returns the relative path from `directory` to `path`, if that lies within it.
fn below<'a>(directory: &str, path: &'a str) -> Option<&'a str> {
    let rest = path.strip_prefix(directory.trim_end_matches('/'))?;
    if rest.is_empty() { Some(rest) } else { rest.strip_prefix('/') }
}

/// Unlike `join`, this appends no slash to a mounted file.
fn joined(real: &Path, rest: &str) -> PathBuf {
    if rest.is_empty() { real.to_owned() } else { real.join(rest) }
}

/// Describes a real file without the attributes that depend on the machine on which it was checked out.
fn real_entry(path: &Path) -> Option<Imported> {
    note_use(&path.to_string_lossy());
    let metadata = path.symlink_metadata().ok()?;
    let mode = if is_executable(&metadata) { 0o755 } else { 0o644 };
    match metadata.file_type() {
        kind if kind.is_dir() => Some(Imported::DIRECTORY),
        kind if kind.is_file() => Some(Imported::new(ImportedKind::File { len: metadata.len() }, mode)),
        _ => Some(Imported::new(ImportedKind::Link(path.read_link().ok()?.to_str()?.to_owned()), 0o777)),
    }
}

impl Source for Root {
    fn entry(&self, path: &str) -> Option<Imported> {
        let (mount, rest) = self.mount_of(path);
        let found = match &mount.content {
            Mounted::Image if GENERATED_FILES.contains(&path) => None,
            Mounted::Image => {
                // Each image numbers its linked files by itself.
                let image = self.image_of(mount);
                let (entry, is_own) = (image.tree.entry(path), Arc::ptr_eq(image, &self.image));
                entry.map(|entry| Imported { hard_links: entry.hard_links.filter(|_| is_own), ..entry })
            }
            Mounted::Real(real) => real_entry(&joined(real, rest)),
            Mounted::Empty | Mounted::Temporary(_) => None,
        };
        let (mode, owner) = match &mount.content {
            Mounted::Temporary(options) if rest.is_empty() => (options.mode, Some(options.owner)),
            // A real directory belongs to the user of the machine, like the files in it.
            Mounted::Real(_) => (0o755, None),
            _ => (0o755, Some((0, 0))),
        };
        let is_fixed = || self.fixed_paths().any(|fixed| below(path, fixed).is_some());
        found.or_else(|| is_fixed().then_some(Imported { mode, owner, ..Imported::DIRECTORY }))
    }

    fn names(&self, path: &str) -> Vec<String> {
        let fixed = self.fixed_paths().filter_map(|fixed| below(path, fixed)?.split('/').next());
        let mut names: BTreeSet<String> = fixed.filter(|name| !name.is_empty()).map(str::to_owned).collect();
        let (mount, rest) = self.mount_of(path);
        match &mount.content {
            Mounted::Image => names.extend(self.image_of(mount).tree.names(path).map(str::to_owned)),
            Mounted::Real(real) => {
                let entries = joined(real, rest).read_dir().into_iter().flatten().flatten();
                names.extend(entries.filter_map(|entry| entry.file_name().into_string().ok()));
            }
            Mounted::Empty | Mounted::Temporary(_) => {}
        }
        names.into_iter().collect()
    }

    fn real_path(&self, path: &str) -> String {
        match self.mount_of(path) {
            (Mount { content: Mounted::Real(real), .. }, rest) => joined(real, rest).display().to_string(),
            (mount, _) => self.image_of(mount).real_path(path).expect("only a regular file has bytes"),
        }
    }
}

impl RootSource for Root {
    fn is_read_only(&self, path: &str) -> bool {
        self.mount_of(path).0.is_read_only
    }

    fn forbids_programs(&self, path: &str) -> bool {
        matches!(self.mount_of(path).0.content, Mounted::Temporary(options) if !options.allows_programs)
    }

    fn mount_point(&self, path: &str) -> &str {
        &self.mount_of(path).0.target
    }

    fn is_temporary(&self, path: &str) -> bool {
        self.mount_of(path).0.content.is_temporary() && self.entry(path).is_none()
    }

    fn temporary_directories(&self) -> Vec<&str> {
        self.mounts.iter().filter(|mount| mount.content.is_temporary()).map(|mount| &*mount.target).collect()
    }
}
