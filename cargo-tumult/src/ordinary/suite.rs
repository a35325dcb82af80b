//! [`Suite`]: builds the tests of a workspace, and makes their requests.

use std::collections::BTreeSet;
use std::path::PathBuf;

use tumult_base::judge::Obligation;
use tumult_runner::command::{Request, Servers, VariationKind};
use tumult_runner::search::census::{CRATE, Finding, Tally};
use tumult_runner::search::orphaned_pins;

use super::args::{Build, Filter, Machine, Shown, Test};
use super::kinds;
use super::listing::{self, Listed};
use super::request::RequestBuilder as _;
use super::settings::Settings;
use super::{binaries, doctests};
use crate::error::Error;
use crate::instrument;
use crate::output::say;
use crate::record::Record;
use crate::workspace::Workspace;

/// A workspace with the options that build and start its tests.
#[derive(Debug)]
pub(super) struct Suite<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) build: &'a Build,
    pub(super) machine: &'a Machine,
    /// The options of `build`, with a selection of packages.
    pub(super) options: Vec<String>,
    pub(super) shown: Shown,
}

impl Suite<'_> {
    /// Builds the tests, and returns the requests of those that the options select, and of their groups.
    pub(super) fn select(&self, args: &Test) -> Result<(Vec<Request>, Vec<Request>), Error> {
        Request::on(self.machine)?;
        let targets = args.targets.options();
        let mut tests = if args.targets.doc { vec![] } else { self.tests(&targets)? };
        let (mut unused_filters, mut orphans, mut merged) = (vec![], vec![], vec![]);
        if args.targets.doc || targets.is_empty() && args.filter.allows_doctests() && !self.build.is_instrumented() {
            tests.extend(self.doctests(&|name| args.filter.selects(name, false))?);
            merged = self.selected_merged_doctests(&tests, &args.filter)?;
            if !args.targets.doc {
                unused_filters = self.unused_filters(&tests)?;
                orphans = self.orphaned_pins(&tests);
            }
        }
        let (mut single, mut groups) = (vec![], vec![]);
        let is_selected = |it: &Listed| {
            args.filter.selects(it.name_in_harness(), it.is_ignored) || !merged.is_empty() && doctests::is_merged(it)
        };
        for test in tests.iter().filter(|it| !it.members.is_empty() || is_selected(it)) {
            if self.settings(test)?.iter().rev().find_map(|it| it.skip) != Some(true) {
                if test.members.is_empty() { &mut single } else { &mut groups }.push(self.search_request(test, args)?);
            }
        }
        if single.is_empty() {
            let why =
                if tests.is_empty() { "the selected targets contain no tests" } else { "the filters select none" };
            return Err(Error::new(format!("find a test: {why}; `--list --include-ignored` prints all tests")));
        }
        let selected = tests.iter().filter(|it| is_selected(it)).map(Listed::name_in_harness);
        unused_filters
            .extend(args.filter.unused(&selected.chain(merged.iter().map(String::as_str)).collect::<Vec<_>>()));
        let is_in_part = |(n, it): &(usize, Request)| args.partition.is_none_or(|part| part.contains(*n, &it.name));
        let mut single: Vec<Request> =
            single.into_iter().enumerate().filter(is_in_part).map(|(_, request)| request).collect();
        if single.is_empty() {
            return Err(Error::new("find a test: this shard is empty; divide the tests into fewer shards"));
        }
        let unused =
            |filter| format!("the filter `{filter}` matches no test that runs; `--list --include-ignored` prints all");
        single[0].warnings.extend(unused_filters.into_iter().map(|filter| (Obligation::Filter, unused(filter))));
        single[0].warnings.extend(orphans.into_iter().map(|text| (Obligation::Pin, text)));
        groups.retain(|group| {
            args.search.seed.is_none()
                && group.varies.contains(&VariationKind::Tests)
                && members(group, &single).count() > 1
        });
        name_earlier_tests(&mut single, &groups);
        Ok((single, groups))
    }

    /// Builds the target of the test with this `name` in results, and returns its tests; none if there is no such target.
    pub(super) fn tests_beside(&self, package: &str, name: &str) -> Result<Vec<Listed>, Error> {
        let label = name.split("::").next().unwrap_or(name);
        let mut tests = match self.workspace.package(package).and_then(|found| binaries::target_options(found, label)) {
            Some(target) => self.tests(&target)?,
            None if label == doctests::LABEL => self.doctests(&|_| false)?,
            None => vec![],
        };
        tests.retain(|test| test.binary.package == package);
        Ok(tests)
    }

    /// Returns the same requests for an instrumented build. Those whose build fails stay as they are.
    pub(super) fn instrumented(&self, plain: &[Request], args: &Test) -> Result<Vec<Request>, Error> {
        let suite = Self { options: [&self.options[..], &[instrument::OPTION.to_owned()]].concat(), ..*self };
        let mut all = vec![];
        for of_target in plain.chunk_by(|a, b| (&a.package, a.label()) == (&b.package, b.label())) {
            let tests = suite.tests_beside(&of_target[0].package, &of_target[0].name);
            let tests = tests.inspect_err(|error| say(format_args!("note: {error}"))).unwrap_or_default();
            for old in of_target {
                let test = tests.iter().find(|test| test.name() == old.name);
                let mut new = test.map_or_else(|| Ok(old.clone()), |test| suite.search_request(test, args))?;
                new.may_instrument = false;
                new.warnings.clone_from(&old.warnings);
                all.push(new);
            }
        }
        Ok(all)
    }

    fn tests(&self, targets: &[String]) -> Result<Vec<Listed>, Error> {
        let binaries = binaries::build(self.workspace, self.build, &self.options, targets, self.shown)?;
        Ok(binaries.into_iter().map(listing::list).collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
    }

    fn doctests(&self, is_selected: &dyn Fn(&str) -> bool) -> Result<Vec<Listed>, Error> {
        if !self.shown.quiet {
            say("    Building doctests");
        }
        // Commands that run at the same time have different folders of artifacts.
        let name = tumult_base::stable_hash(self.workspace.out()?.as_os_str().as_encoded_bytes()) as u32;
        doctests::build(&self.options, &self.target_folder().join(format!("tumult-doctests/{name:08x}")), is_selected)
    }

    fn target_folder(&self) -> PathBuf {
        self.build
            .target_dir
            .iter()
            .flat_map(std::path::absolute)
            .next()
            .unwrap_or_else(|| self.workspace.target_folder())
    }

    fn settings(&self, test: &Listed) -> Result<Vec<Settings>, Error> {
        let all = Settings::of_package(self.workspace, &test.binary.package)?;
        Ok(all.into_iter().filter(|table| applies(table, test)).collect())
    }

    /// Returns the doctests that a filter names, and that are none of the `tests` because they are merged with others.
    fn selected_merged_doctests(&self, tests: &[Listed], filter: &Filter) -> Result<Vec<String>, Error> {
        if !filter.has_names() || !tests.iter().any(doctests::is_merged) {
            return Ok(vec![]);
        }
        let mut names = doctests::names(&self.options)?;
        names.retain(|name| filter.selects(name, false) && tests.iter().all(|test| test.name_in_harness() != name));
        Ok(names)
    }

    /// Returns the stored filters that match none of the `tests`, which are all those of their packages.
    fn unused_filters(&self, tests: &[Listed]) -> Result<Vec<String>, Error> {
        let packages: BTreeSet<&str> = tests.iter().map(|test| &*test.binary.package).collect();
        let has_all = self.options.iter().any(|it| it == "--workspace")
            && self.options.iter().all(|it| it != "--exclude")
            || packages.len() == self.workspace.package_count();
        let (mut used, mut unused) = (BTreeSet::new(), BTreeSet::new());
        for package in packages {
            for table in Settings::of_package(self.workspace, package)? {
                let may_apply_elsewhere = table.is_of_workspace && !has_all;
                let is_used = tests.iter().any(|test| test.binary.package == package && applies(&table, test));
                if is_used || may_apply_elsewhere { &mut used } else { &mut unused }.insert(table.filter);
            }
        }
        Ok(unused.difference(&used).cloned().collect())
    }

    /// Describes the files of pins that belong to none of the `tests`, which are all those of their packages.
    fn orphaned_pins(&self, tests: &[Listed]) -> Vec<String> {
        let roots: BTreeSet<_> =
            tests.iter().filter_map(|it| Some(self.workspace.package(&it.binary.package)?.root())).collect();
        roots
            .into_iter()
            .flat_map(|root| orphaned_pins(root, CRATE, &|| tests.iter().map(Listed::name).collect()))
            .collect()
    }

    /// Returns the request of a test with its machine, which suffices for a replay.
    pub(super) fn request(&self, test: &Listed) -> Result<Request, Error> {
        let stored: Vec<Settings> = self.settings(test)?;
        let with_stored = stored.iter().rfold(self.machine.clone(), |above, it| it.below(above));
        let servers: Servers = stored.iter().rfold((&self.machine.servers).into(), |above, it| it.servers_below(above));
        // A replay reads the stored settings again.
        let machine = Request { servers, ..Request::replayed_with(&with_stored, &self.machine.options())? };
        let mut folders = self.workspace.folders();
        folders.extend(self.build.target_dir.iter().map(|_| self.target_folder()));
        Ok(machine.for_test(test, &self.options, &folders))
    }

    fn search_request(&self, test: &Listed, args: &Test) -> Result<Request, Error> {
        let mut request = self.request(test)?;
        // The tests of such a project may rely on running alone.
        let is_serial =
            test.binary.start.variable(THREADS) == Some("1") || std::env::var(THREADS).is_ok_and(|it| it == "1");
        let is_isolated = is_serial || self.workspace.uses_nextest();
        request.varies =
            VariationKind::ALL.into_iter().filter(|kind| *kind != VariationKind::Tests || !is_isolated).collect();
        for stored in self.settings(test)? {
            request.varies = kinds::changed(&request.varies, &stored.vary, &stored.no_vary);
            request.allowed.extend(stored.allowed);
            request.seeds = stored.seeds.map(u64::from).or(request.seeds);
            request.denies_unsupported = stored.deny_unsupported.unwrap_or(request.denies_unsupported);
            request.must_pass = stored.must_pass.unwrap_or(request.must_pass);
            request.denies_slow_threads = stored.deny_slow_threads.unwrap_or(request.denies_slow_threads);
        }
        request.apply(&args.search);
        // A native run would find no server, or change the data of a real one.
        (request.runs_natively, request.shows_output) =
            (!args.no_native && request.servers.is_empty(), args.shown.nocapture && test.members.is_empty());
        request.shares_servers = !request.servers.is_empty();
        request.may_instrument = !self.build.is_instrumented() && test.binary.label != doctests::LABEL;
        Ok(request)
    }
}

fn applies(table: &Settings, test: &Listed) -> bool {
    format!("{}::{}", test.binary.label, test.name_in_harness()).contains(&table.filter)
}

/// The variable with the number of tests that the harness runs at a time.
const THREADS: &str = "RUST_TEST_THREADS";

/// Returns the `single` tests that can run in a group, each with its index there.
fn members<'a>(group: &'a Request, single: &'a [Request]) -> impl Iterator<Item = (usize, &'a Request)> {
    let fitting =
        single.iter().filter(|test| test.has_machine_of(group) && test.varies.contains(&VariationKind::Tests));
    fitting.filter_map(|test| Some((group.group.iter().position(|it| it.name == test.name_in_harness)?, test)))
}

/// Tells each test of the `groups` which others run just before it under `cargo test`.
fn name_earlier_tests(single: &mut [Request], groups: &[Request]) {
    const EARLIER_MAX: usize = 64;
    for group in groups {
        let names: Vec<String> = members(group, single).map(|(_, test)| test.name_in_harness.clone()).collect();
        for test in single.iter_mut().filter(|test| test.has_machine_of(group)) {
            if let Some(index) = names.iter().position(|name| *name == test.name_in_harness) {
                test.earlier = names[index.saturating_sub(EARLIER_MAX)..index].to_vec();
            }
        }
    }
}

/// Lets those members take part in a group that have passed alone, and are no simulations themselves.
pub(super) fn admit(group: &mut Request, single: &[Request], records: &[Record]) {
    for (index, test) in members(&group.clone(), single) {
        let record = records.iter().find(|it| (&it.package, &it.test) == (&test.package, &test.name));
        let verdict = record.and_then(|it| it.verdict.as_ref()).filter(|it| it.seeds.is_some());
        group.group[index].has_passed = verdict.is_some_and(|it| matches!(it.finding, Finding::Passed | Finding::Slow));
        group.group[index].is_stress_test = verdict.and_then(|it| it.seeds).is_some_and(Tally::is_stress_test);
    }
}
