//! Methods of [`Sim`] for upgrades: the new releases of processes, and rolling upgrades.

use std::cell::Cell;
use std::rc::Rc;

use super::disks::copy_all;
use super::{Process, Sim};
use crate::fault::RollingUpgrade;
use crate::process::{InitialFile, ProcessFunction, error_of_any};
use tumult_kernel::process::Release;
use tumult_runtime::runtime::{self, Factory};

impl Sim {
    /// Declares the function that `process` runs after an [upgrade](crate::fault::Fault::upgrade), such as the executable
    /// of the next version. The process keeps its name, its address and its disk.
    ///
    /// The search `auto` then [deploys](crate::fault::Fault::deploy) it. Its files are put on the disk now; one that the old
    /// release has too is replaced whenever the release changes. The readiness conditions of the old release apply to both.
    /// With another image, the process gets a new container, which keeps only its volumes and the copied files.
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Fault, Sim, disk};
    ///
    /// let mut sim = Sim::new(1);
    /// let db = sim.process("db", || async { disk::write("/format", b"1").await.unwrap() });
    /// sim.new_release(db, || async { assert_eq!(disk::read("/format").await.unwrap(), b"1") });
    /// sim.fault(Fault::upgrade(db).at(Duration::from_secs(1)));
    /// sim.run();
    /// ```
    ///
    /// # Panics
    /// Panics if the process has a new release already, or if `function` has a preparation.
    #[track_caller]
    pub fn new_release<T: 'static>(&mut self, process: Process, function: impl ProcessFunction<T>) {
        if function.is_hosted() {
            self.isolate();
        }
        #[cfg(feature = "executables")]
        assert!(
            function.preparation().is_empty(),
            "failed to declare a new release of `{}`: an upgrade keeps the disk; remove `prepare`",
            self.name(process)
        );
        let files = self.add_files_of_release(process, function.files());
        #[cfg(feature = "images")]
        let containers = self.containers_of(process, function.as_command());
        let factory = self.factory(process, function, error_of_any);
        self.add_release(process, factory, move |release| {
            #[cfg(feature = "images")]
            if let Some(containers) = &containers {
                containers.replace(process, release as usize);
            }
            runtime::with(|world| copy_all(world, process, &files[release as usize]));
        });
    }

    /// Copies the files that only the new release has. Returns those that differ, as the old and as the new release have them.
    #[track_caller]
    fn add_files_of_release(&mut self, process: Process, files: &[InitialFile]) -> [Vec<InitialFile>; 2] {
        let [mut old_files, mut new_files] = [vec![], vec![]];
        for file in files {
            match self.initial_files.iter().rfind(|(of, (path, _))| *of == process && *path == file.0) {
                None => self.copy_files(process, std::slice::from_ref(file)),
                Some((_, old)) if old == file => {}
                Some((_, old)) => {
                    old_files.push(old.clone());
                    new_files.push(file.clone());
                }
            }
        }
        [old_files, new_files]
    }

    /// Lets a process start with its current release. After a change, it first `install`s that.
    #[track_caller]
    fn add_release(&self, process: Process, new: Factory, install: impl Fn(Release) + 'static) {
        let first = if self.config.search.starts_new_release { Release::New } else { Release::Old };
        let former = self.run.world.borrow_mut().processes.get_mut(process).release.replace(first);
        assert!(former.is_none(), "failed to declare a new release of `{}`: it has one already", self.name(process));
        let factory = &mut self.run.factories.borrow_mut()[process.index()];
        let (old, on_disk) = (factory.take().expect("a declared process has a function"), Cell::new(Release::Old));
        *factory = Some(Rc::new(move || {
            let release = runtime::with(|world| world.processes.get(process).release).unwrap_or(Release::Old);
            if on_disk.replace(release) != release {
                install(release);
            }
            if release == Release::New { new() } else { old() }
        }));
    }

    /// Plans the steps of a rolling upgrade, each as a [`fault`](Self::fault).
    /// [`Profile::rolling_upgrade`](crate::fault::Profile::rolling_upgrade) generates one from the seed instead.
    ///
    /// ```
    /// use std::{future::pending, time::Duration};
    /// use tumult_sim::{Sim, fault::RollingUpgrade};
    ///
    /// let mut sim = Sim::new(1);
    /// let nodes = ["n1", "n2", "n3"].map(|name| sim.process(name, pending::<()>));
    /// for node in nodes {
    ///     sim.new_release(node, pending::<()>);
    /// }
    /// sim.rolling_upgrade(RollingUpgrade::new(nodes).every(Duration::from_secs(10)).with_rollback());
    /// assert_eq!(sim.run().ended_at().as_secs_f64(), 62.0);
    /// ```
    ///
    /// # Panics
    /// Panics as `fault` does, or if the downtime is not shorter than the interval.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "a declaration reads better without `&`")]
    pub fn rolling_upgrade(&mut self, upgrade: RollingUpgrade) {
        for step in upgrade.steps(self.now()) {
            self.fault(step);
        }
    }

    /// Returns the names of the processes that have a new release.
    pub(super) fn upgradable(&self) -> Vec<String> {
        let world = self.run.world.borrow();
        world.processes.iter().filter(|(_, p)| p.release.is_some()).map(|(_, p)| p.name.to_string()).collect()
    }
}
