//! System V semaphores.

use std::cell::{Cell, RefMut};
use std::ffi::c_int;
use std::ops::ControlFlow::{self, Break, Continue};
use std::rc::Rc;

use libc::{EINVAL, key_t, pid_t, sembuf, semid_ds, timespec};
use tumult_kernel::task::Waiters;

use super::shared_memory::{IPC_64, change_access, new_access};
use super::time::timeout;
use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;
use crate::wait::{self, Interrupts};
use tumult_base::VecMap;

// The default limits of Linux: of a value, of the semaphores in a set, and of the operations of a call.
const VALUE_MAX: c_int = 32_767;
const SET_LEN_MAX: u32 = 32_000;
const OPERATIONS_MAX: usize = 500;

#[derive(Clone, Default)]
struct Semaphore {
    value: c_int,
    last_user: pid_t,
    /// The number that is added when a process ends.
    undo: VecMap<pid_t, c_int>,
}

/// A call of `semop`.
struct Call {
    process: pid_t,
    operations: Vec<sembuf>,
    state: Cell<State>,
}

/// The result of a call, or the operation at which it waits.
type State = ControlFlow<Result<(), Errno>, sembuf>;

struct Set {
    status: semid_ds,
    all: Vec<Semaphore>,
    /// The calls that have not returned, oldest first.
    calls: Vec<Rc<Call>>,
    waiters: Waiters,
}

/// The sets of a machine, by their IDs.
#[derive(Default)]
pub(crate) struct Semaphores {
    sets: VecMap<c_int, Set>,
    last_id: c_int,
}

impl Semaphores {
    /// Reverts the operations with `SEM_UNDO` of a process that ends.
    pub(crate) fn undo(&mut self, pid: pid_t) {
        for set in self.sets.values_mut() {
            for it in &mut set.all {
                if let Some(change) = it.undo.remove(&pid) {
                    it.value = (it.value + change).clamp(0, VALUE_MAX);
                }
            }
            set.calls.retain(|call| call.process != pid);
            set.complete_calls();
        }
    }
}

impl Call {
    /// Performs all operations, or none.
    fn perform(&self, all: &mut [Semaphore]) -> State {
        let mut changed = VecMap::new();
        for operation in &self.operations {
            let (index, change) = (usize::from(operation.sem_num), c_int::from(operation.sem_op));
            let has = |flag: c_int| c_int::from(operation.sem_flg) & flag != 0;
            let it = changed.get_or_insert(index, all[index].clone());
            (it.value, it.last_user) = (it.value + change, self.process);
            if it.value > VALUE_MAX {
                return Break(Err(Errno(libc::ERANGE)));
            }
            if it.value < 0 || change == 0 && it.value != 0 {
                return if has(libc::IPC_NOWAIT) { Break(Err(Errno(libc::EAGAIN))) } else { Continue(*operation) };
            }
            if has(libc::SEM_UNDO) {
                *it.undo.get_or_default(self.process) -= change;
            }
        }
        for (index, semaphore) in changed {
            all[index] = semaphore;
        }
        Break(Ok(()))
    }
}

impl Set {
    /// Performs the calls that need not wait any more. Their own threads could miss a value that soon changes again.
    fn complete_calls(&mut self) {
        let mut completes = |call: &Rc<Call>| {
            call.state.set(call.perform(&mut self.all));
            call.state.get().is_break()
        };
        while self.calls.iter().filter(|call| call.state.get().is_continue()).any(&mut completes) {
            wait::wake_all(self.waiters.take());
        }
    }

    /// Sets the values from the semaphore `first` on.
    fn assign(&mut self, me: &Thread, first: usize, values: &[u16]) -> Result<(), Errno> {
        if values.iter().any(|value| c_int::from(*value) > VALUE_MAX) {
            return Err(Errno(libc::ERANGE));
        }
        for (it, value) in self.all[first..].iter_mut().zip(values) {
            *it = Semaphore { value: (*value).into(), last_user: me.process.pid(), undo: VecMap::new() };
        }
        self.status.sem_ctime = seconds(me);
        self.complete_calls();
        Ok(())
    }
}

fn seconds(me: &Thread) -> i64 {
    me.process.wall_ns() / 1_000_000_000
}

/// Finds or creates a set.
pub(super) fn semget(me: &Thread, key: key_t, len: u32, flags: c_int) -> Result<c_int, Errno> {
    let (semaphores, has) = (&mut *me.machine().semaphores.borrow_mut(), |flag| flags & flag == flag);
    let found = semaphores.sets.iter().find(|(_, set)| set.status.sem_perm.__key == key && key != libc::IPC_PRIVATE);
    match found {
        Some(_) if has(libc::IPC_CREAT | libc::IPC_EXCL) => Err(Errno(libc::EEXIST)),
        Some((id, set)) if len as usize <= set.all.len() => Ok(*id),
        None if key != libc::IPC_PRIVATE && !has(libc::IPC_CREAT) => Err(Errno(libc::ENOENT)),
        None if (1..=SET_LEN_MAX).contains(&len) => {
            let mut status: semid_ds = zeroed();
            (status.sem_perm, status.sem_nsems, status.sem_ctime) = (new_access(me, flags), len.into(), seconds(me));
            status.sem_perm.__key = key;
            let all = vec![Semaphore::default(); len as usize];
            semaphores.last_id += 1;
            semaphores.sets.insert(semaphores.last_id, Set { status, all, calls: vec![], waiters: Waiters::default() });
            Ok(semaphores.last_id)
        }
        _ => Err(Errno(EINVAL)),
    }
}

pub(super) fn semop(me: &Thread, id: c_int, operations: Ptr<sembuf>, count: usize) -> Result<(), Errno> {
    semtimedop(me, id, operations, count, Ptr::NULL)
}

pub(super) fn semtimedop(
    me: &Thread,
    id: c_int,
    operations: Ptr<sembuf>,
    count: usize,
    limit: Ptr<timespec>,
) -> Result<(), Errno> {
    if count > OPERATIONS_MAX {
        return Err(Errno(libc::E2BIG));
    }
    wait::interleave(me);
    let (operations, semaphores) = (operations.read_slice(me, count)?.into_owned(), &me.machine().semaphores);
    let limit = timeout(me, limit)?;
    let find = || RefMut::filter_map(semaphores.borrow_mut(), |all| all.sets.get_mut(&id)).ok();
    let mut set = find().filter(|_| count > 0).ok_or(Errno(EINVAL))?;
    if operations.iter().any(|operation| usize::from(operation.sem_num) >= set.all.len()) {
        return Err(Errno(libc::EFBIG));
    }
    let call = Rc::new(Call { process: me.process.pid(), state: Cell::new(Continue(operations[0])), operations });
    set.calls.push(Rc::clone(&call));
    set.complete_calls();
    drop(set);
    let waited = wait::interruptible(me, "a semaphore (semop)", limit, Interrupts::ByAny, |me| {
        let Some(mut set) = find().filter(|_| call.state.get().is_continue()) else { return Some(()) };
        set.waiters.add(me.waiter());
        None
    });
    let result = call.state.get().break_value();
    let Some(mut set) = find() else { return result.unwrap_or(Err(Errno(libc::EIDRM))) };
    set.calls.retain(|other| !Rc::ptr_eq(other, &call));
    result.unwrap_or(waited.and(Err(Errno(libc::EAGAIN)))).inspect(|()| set.status.sem_otime = seconds(me))
}

/// Reads, changes or removes a set.
pub(super) fn semctl(me: &Thread, id: c_int, number: u32, command: c_int, argument: usize) -> Result<c_int, Errno> {
    let sets = &mut me.machine().semaphores.borrow_mut().sets;
    let set = sets.get_mut(&id).ok_or(Errno(EINVAL))?;
    let index = Some(number as usize).filter(|index| *index < set.all.len()).ok_or(Errno(EINVAL));
    match command & !IPC_64 {
        libc::GETVAL => return Ok(set.all[index?].value),
        libc::GETPID => return Ok(set.all[index?].last_user),
        kind @ (libc::GETNCNT | libc::GETZCNT) => {
            let wanted = (index?, kind == libc::GETZCNT);
            let blocked = set.calls.iter().filter_map(|call| call.state.get().continue_value());
            return Ok(blocked.filter(|it| (it.sem_num.into(), it.sem_op == 0) == wanted).count() as c_int);
        }
        libc::GETALL => {
            Ptr::new(argument).write_slice(me, &set.all.iter().map(|it| it.value as u16).collect::<Vec<_>>())?;
        }
        libc::SETVAL => set.assign(me, index?, &[u16::try_from(argument as c_int).unwrap_or(u16::MAX)])?,
        libc::SETALL => set.assign(me, 0, &Ptr::new(argument).read_slice(me, set.all.len())?)?,
        libc::IPC_STAT => Ptr::new(argument).write(me, set.status)?,
        libc::IPC_SET => change_access(&mut set.status.sem_perm, Ptr::<semid_ds>::new(argument).read(me)?.sem_perm),
        libc::IPC_RMID => {
            wait::wake_all(set.waiters.take());
            sets.remove(&id);
        }
        _ => return Err(Errno::refused(EINVAL, "`semctl` to list all semaphores")),
    }
    Ok(0)
}
