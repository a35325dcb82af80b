//! Properties that an incarnation of a hosted process can query about itself and its machine. They are the same for the
//! same seed, on any machine.

use std::collections::BTreeMap;
use std::ffi::{CStr, CString, c_char};

use super::process::Process;
use tumult_base::{Key, VecMap};
use tumult_runtime::runtime::{self, isolation};

/// The initial environment of each incarnation; a process declaration can add variables.
const ENVIRONMENT: [(&str, &str); 5] =
    [("HOME", "/root"), ("LANG", "C.UTF-8"), ("PATH", "/usr/local/bin:/usr/bin:/bin"), ("TZ", "UTC"), ("USER", "user")];

/// The release of Linux that every machine reports.
pub(super) const RELEASE: &str = "6.1.0";

/// The memory that every hosted process reports as its own, in KiB.
pub(super) const MEMORY_KIB: u64 = 65_536;

/// CPU time in nanoseconds that is charged for each turn of a thread. A constant makes CPU time depend only on the run.
const TURN_NS: u64 = 1_000;

/// A number that a process can set and read again, and on which nothing in the simulation depends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Setting {
    Dumpable,
    IoPriority,
    NoHugePages,
    NoNewPrivileges,
    Personality,
    Policy,
    TimerSlack,
}

/// The properties of one incarnation.
#[derive(Debug)]
pub(super) struct Identity {
    pub(super) environment: Environment,
    /// CPU masks of threads that have set an affinity, one bit per core.
    pub(super) affinity: VecMap<u32, Vec<u8>>,
    /// Changed resource limits: soft and hard.
    pub(super) limits: VecMap<u32, (u64, u64)>,
    pub(super) niceness: i32,
    /// The values of the settings that the process has changed.
    pub(super) settings: VecMap<Setting, usize>,
    /// The random bytes of `AT_RANDOM`.
    pub(super) random: Box<[u8; 16]>,
}

impl Identity {
    /// A process of an image gets the name of its `container` instead of the usual variables.
    pub(super) fn new(key: &Key, environment: &[(String, String)], container: Option<&str>) -> Self {
        let mut random = Box::new([0; 16]);
        key.child("auxiliary vector").stream().fill(&mut *random);
        let mut environment_of = Environment::default();
        let fixed =
            ENVIRONMENT.into_iter().filter(|_| container.is_none()).chain(container.map(|name| ("HOSTNAME", name)));
        for (name, value) in fixed.chain(environment.iter().map(|(name, value)| (name.as_str(), value.as_str()))) {
            let value = CString::new(value).unwrap_or_default();
            environment_of.set(name.as_bytes(), value);
        }
        Self {
            environment: environment_of,
            affinity: VecMap::new(),
            limits: VecMap::new(),
            niceness: 0,
            settings: VecMap::new(),
            random,
        }
    }

    /// Takes over the limits, the niceness and the settings of a parent.
    pub(super) fn inherit(&mut self, parent: &Self) {
        (self.limits, self.niceness) = (parent.limits.clone(), parent.niceness);
        self.settings.clone_from(&parent.settings);
    }
}

/// Environment variables by name. C code keeps pointers to values, so a returned value stays at its address for as long
/// as the incarnation exists.
#[derive(Debug, Default)]
pub(super) struct Environment {
    variables: BTreeMap<Vec<u8>, CString>,
    former: Vec<CString>,
    table: Table,
}

/// All variables in the layout of C's `environ`: texts `NAME=value`, and a null-terminated list of pointers to them.
#[derive(Debug, Default)]
struct Table {
    texts: Vec<CString>,
    pointers: Vec<*const c_char>,
    /// Earlier versions, which the program may still be reading.
    former: Vec<(Vec<CString>, Vec<*const c_char>)>,
}

unsafe extern "C" {
    /// The program's global variable, which std's `env::vars` and C code read without a call.
    static mut environ: *const *const c_char;
}

/// Returns the value of `environ`.
pub(super) fn shown() -> *const *const c_char {
    // SAFETY: as for any reader of `environ`, the program must not change the real environment at the same time.
    unsafe { environ }
}

impl Environment {
    pub(super) fn get(&self, name: &[u8]) -> Option<&CStr> {
        self.variables.get(name).map(CString::as_c_str)
    }

    /// Returns the variables as `/proc` shows them: `NAME=value` and a zero for each.
    pub(super) fn block(&self) -> Vec<u8> {
        self.texts().into_iter().flat_map(|text| text.into_iter().chain([0])).collect()
    }

    /// Returns `NAME=value` for each variable.
    pub(super) fn texts(&self) -> Vec<Vec<u8>> {
        self.variables.iter().map(|(name, value)| [name, &b"="[..], value.as_bytes()].concat()).collect()
    }

    pub(super) fn set(&mut self, name: &[u8], value: CString) {
        self.former.extend(self.variables.insert(name.to_vec(), value));
        self.table.fill(&self.variables);
    }

    pub(super) fn unset(&mut self, name: &[u8]) {
        self.former.extend(self.variables.remove(name));
        self.table.fill(&self.variables);
    }

    pub(super) fn clear(&mut self) {
        self.former.extend(std::mem::take(&mut self.variables).into_values());
        self.table.fill(&self.variables);
    }

    /// Sets `environ` to these variables if the run has an OS process of its own. Call it on a thread of this
    /// incarnation, or right before one runs. Returns the previous value.
    pub(super) fn show(&self) -> Option<Shown> {
        isolation::isolated().then(|| {
            // SAFETY: the calling thread is the only one that runs in this OS process; the other threads wait.
            let before = unsafe { environ };
            // SAFETY: no other thread runs, and the table exists as long as the incarnation.
            unsafe { environ = self.table.pointers.as_ptr() };
            Shown(before)
        })
    }
}

/// The previous value of `environ`.
#[derive(Debug)]
pub(super) struct Shown(*const *const c_char);

impl Shown {
    /// Restores the previous value.
    pub(super) fn hide(self) {
        // SAFETY: only an isolated run has replaced the value, and no other thread runs in its OS process.
        unsafe { environ = self.0 };
    }
}

impl Table {
    fn fill(&mut self, variables: &BTreeMap<Vec<u8>, CString>) {
        if !isolation::isolated() {
            return;
        }
        let line = |(name, value): (&Vec<u8>, &CString)| {
            // Neither the name nor the value contains a zero byte.
            CString::new([name, &b"="[..], value.as_bytes()].concat()).unwrap_or_default()
        };
        let texts: Vec<CString> = variables.iter().map(line).collect();
        let pointers = texts.iter().map(|text| text.as_ptr()).chain([std::ptr::null()]).collect();
        let before = (std::mem::replace(&mut self.texts, texts), std::mem::replace(&mut self.pointers, pointers));
        self.former.push(before);
    }
}

impl Process {
    pub(super) fn setting(&self, setting: Setting) -> usize {
        self.identity.borrow().settings.get(&setting).copied().unwrap_or(match setting {
            Setting::Dumpable => 1,
            Setting::TimerSlack => 50_000,
            _ => 0,
        })
    }

    pub(super) fn set(&self, setting: Setting, value: usize) {
        self.identity.borrow_mut().settings.insert(setting, value);
    }

    /// Returns the name of the file of an executable.
    pub(super) fn program_name(&self) -> Option<String> {
        self.remote.as_ref()?.executable().rsplit('/').next().map(str::to_owned)
    }

    /// Returns the effective user and group.
    pub(super) fn owner(&self) -> tumult_kernel::disk::Owner {
        let credentials = self.credentials.borrow();
        (credentials.user.effective, credentials.group.effective)
    }

    /// Returns the number of cores of the process's machine, limited to the 8,192 that Linux supports.
    pub(super) fn cores(&self) -> u32 {
        runtime::with(|w| w.machines.cpu(self.id).cores()).min(8192)
    }

    /// Returns the name of the process, which is also the host name of its machine.
    pub(super) fn name(&self) -> String {
        runtime::with(|w| w.processes.get(self.id).name.to_string())
    }
}

/// Returns the CPU time of `turns` turns.
pub(super) fn cpu_ns(turns: u64) -> i64 {
    i64::try_from(turns.saturating_mul(TURN_NS)).unwrap_or(i64::MAX)
}
