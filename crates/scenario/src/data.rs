//! The contents of a server, which searches compare between runs.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::process::{ProcessFunction as _, program};
use crate::sim::{Process, Sim};
use tumult_base::{ProcessId, VecMap};
use tumult_kernel::disk::Disk;
use tumult_oracle::{Observation, Source};
use tumult_runtime::runtime::{Factory, Run};

/// The name of the process that reads the data of servers.
pub const INSPECTOR: &str = "tumult-inspector";

/// The committed contents of a server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Data {
    /// The rows of all its tables or keys, in any order.
    pub rows: Vec<Row>,
    /// A line for each column, index or other object, if the [`Scope`] asks for them.
    pub schema: Vec<String>,
    /// Each column that refers to another one, and that column, both with their tables.
    pub foreign_keys: Vec<[(String, String); 2]>,
    /// A table or key that was too large to read.
    pub omitted: Option<String>,
    /// The files that hold the data, if it was read from a disk. Its tables and the lines of its schema then begin with
    /// their file and a colon.
    pub files: Vec<String>,
    /// The keys that the server will remove by itself. Each of their rows has the value `expires=yes`.
    pub expiring: Vec<String>,
    /// Whether the server may be a cache, in which a missing key does no harm.
    pub may_be_cache: bool,
}

/// A row of a table, or an element of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Row {
    /// The name of the table or the key.
    pub collection: String,
    /// Its ordinary columns, each as `name=value`, or its only value.
    pub values: Vec<String>,
    /// The columns that the server counts up.
    pub serials: Vec<String>,
    /// The columns that refer to such a column.
    pub references: Vec<String>,
    /// Whether it can be an item of a queue: it belongs to a table, a list or a stream.
    pub is_item: bool,
}

/// The parts of its [`Data`] for which a server is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Scope {
    /// Only the rows.
    Rows,
    /// Also a row for the first element of each list, which shows a change of its order.
    WithOrder,
    /// Also the schema.
    WithSchema,
}

impl Data {
    /// Notes a table or a key that is too large to read. The `count` of its rows still shows a lost or a repeated one.
    pub fn add_too_large(&mut self, collection: &str, count: usize) {
        self.omitted = Some(collection.into());
        self.rows.push(Row { is_item: !self.may_be_cache, ..Row::new(collection, [format!("rows={count}")]) });
    }
}

impl Row {
    /// Creates a row of a table from its columns, each as `name=value`.
    pub fn new(table: &str, values: impl IntoIterator<Item = String>) -> Self {
        Self { collection: table.into(), values: values.into_iter().collect(), is_item: true, ..Self::default() }
    }

    /// Returns a stored value as text. Unless it is text already, its unprintable bytes are escaped.
    pub fn text_of(bytes: &[u8]) -> String {
        let text = str::from_utf8(bytes).ok().filter(|text| text.chars().all(|c| c.is_whitespace() || !c.is_control()));
        text.map_or_else(|| bytes.escape_ascii().to_string(), Into::into)
    }

    /// Returns its columns, without the serial numbers.
    pub fn data(&self) -> impl Iterator<Item = &String> {
        self.values.iter().chain(&self.references)
    }
}

impl FromIterator<Row> for Data {
    fn from_iter<I: IntoIterator<Item = Row>>(rows: I) -> Self {
        Self { rows: rows.into_iter().collect(), ..Self::default() }
    }
}

/// The parts of [`Data`] that only tumult's own crates use.
#[doc(hidden)]
pub trait DataInternals {
    /// Adds the schema and the rows to an observation, as those of the `server` with this number.
    fn add_to(&self, observation: &mut Observation, server: u32);
}

impl DataInternals for Data {
    fn add_to(&self, observation: &mut Observation, server: u32) {
        self.schema.iter().for_each(|object| observation.add_object(object));
        self.foreign_keys.iter().for_each(|columns| observation.add_foreign_key(server, columns));
        for row in &self.rows {
            let source = match (self.may_be_cache, row.is_item) {
                (false, _) => Source::Table(server),
                (true, true) => Source::Queue(server),
                (true, false) => Source::Key(server),
            };
            observation.add_row(source, &row.collection, &row.values, &[&row.serials[..], &row.references].concat());
        }
    }
}

/// The data of each server by its number, or the reason for which it is unknown.
pub type Dumps = VecMap<u32, Result<Data, String>>;

type Reader = Arc<dyn Fn(Scope) -> Result<Data, String> + Send + Sync>;

/// Returns the data in the files of a disk; `None` if it has no such files.
pub type DiskReader = fn(&Disk, Scope) -> Option<Result<Data, String>>;

/// The functions that read the servers of a run.
#[derive(Clone, Default)]
pub(crate) struct Readers {
    by_requests: VecMap<u32, Reader>,
    pub(crate) of_disks: VecMap<u32, DiskReader>,
}

impl Readers {
    pub(crate) fn servers(&self) -> impl Iterator<Item = u32> {
        self.by_requests.keys().copied()
    }

    /// Reads the disks of the `chosen` machines that answer no requests for their data. The run does not notice that.
    pub(crate) fn read_disks(&self, run: &Run, chosen: impl Fn(u32) -> bool, scope: Scope) -> Dumps {
        let mut world = run.world.borrow_mut();
        let readers =
            self.of_disks.iter().filter(|(machine, _)| chosen(**machine) && !self.by_requests.contains_key(machine));
        readers
            .filter_map(|(machine, read)| Some((*machine, read(world.disks.get_mut(ProcessId(*machine)), scope)?)))
            .collect()
    }

    /// Returns a program that reads the `chosen` servers, and the place of its result; `None` without such a server.
    pub(crate) fn program(
        &self,
        chosen: impl Fn(u32) -> bool,
        scope: Scope,
    ) -> Option<(Factory, Rc<RefCell<Option<Dumps>>>)> {
        let mut readers = self.by_requests.clone();
        readers.retain(|server, _| chosen(*server));
        if readers.is_empty() {
            return None;
        }
        let result = Rc::new(RefCell::new(None));
        let shared = Rc::clone(&result);
        let read = move || readers.iter().map(|(server, read)| (*server, read(scope))).collect::<Dumps>();
        Some((program(read).shares_statics().into_factory(move |dumps| _ = shared.replace(Some(dumps))), result))
    }
}

impl Sim {
    /// Tells searches how to read the data of a `server`, so that they can compare it after a race or an interrupted
    /// start. The server presets do this themselves.
    ///
    /// `read` runs as an unmodified [`program`] on a machine of its own, so it can use a blocking client.
    ///
    /// ```
    /// use tumult_sim::{Sim, data::Row};
    ///
    /// let mut sim = Sim::new(1);
    /// let balance = sim.observe("balance", 0);
    /// let store = sim.process("store", || async {});
    /// sim.data_of(store, move |_| Ok([Row::new("accounts", [format!("balance={}", balance.get())])].into_iter().collect()));
    /// ```
    ///
    /// # Panics
    /// Panics if this build cannot run unmodified programs.
    #[track_caller]
    pub fn data_of(&mut self, server: Process, read: impl Fn(Scope) -> Result<Data, String> + Send + Sync + 'static) {
        crate::process::require_programs();
        self.isolate();
        self.readers_mut().by_requests.insert(server.0, Arc::new(read));
    }
}
