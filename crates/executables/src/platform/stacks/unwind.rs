//! Finds the return addresses of a thread, from the tables that exceptions use. Where code has no table, as in musl, the
//! stack is searched.

use std::cell::{OnceCell, RefCell};
use std::rc::Rc;

use addr2line::gimli::{
    BaseAddresses, CfaRule, EhFrame, EhFrameHdr, LittleEndian, RegisterRule, UnwindContext, UnwindSection as _,
};

use super::module::Module;
use super::{Address, go};
use crate::confinement::SIGNAL_RETURN;
use crate::image::Image;
use crate::space::{self, Mapping, PAGE};
use crate::tracee::{Registers, Tracee};

/// Maximum number of frames.
const FRAMES_MAX: usize = 100;
/// Maximum number of words between a function without a table and the address of its caller.
const SEARCHED_WORDS_MAX: u64 = 512;

/// The registers, by their numbers in DWARF.
type State = [u64; 17];
const RSP: usize = 7;
const RIP: usize = 16;
/// The registers in a `ucontext_t`, and their offset.
const SIGNAL_CONTEXT: [usize; 17] = [8, 9, 10, 11, 12, 13, 14, 15, 5, 4, 6, 3, 1, 0, 2, RSP, RIP];
const SIGNAL_CONTEXT_OFFSET: u64 = 40;

/// The way from a function to its caller.
#[derive(Clone, Debug)]
pub(super) struct Rule {
    /// The stack pointer of the caller is the value of this register, plus this offset.
    base: (usize, i64),
    /// The registers that are saved, with their offsets from there. The outermost function saves no `RIP`.
    saved: Vec<(usize, i64)>,
}

impl Rule {
    /// Reads the rule for an address from the tables of its module.
    pub(super) fn of(module: &Module, address: u64) -> Option<Self> {
        if let Some(size) = module.go().and_then(|go| go.frame_size(address)) {
            let saved = if size == go::Size::Outermost { vec![] } else { vec![(RIP, -8)] };
            let size = if let go::Size::Bytes(size) = size { size } else { 0 };
            return Some(Self { base: (RSP, size + 8), saved });
        }
        let (start, bytes) = module.section(".eh_frame")?;
        let (table, bases) = (EhFrame::new(bytes, LittleEndian), BaseAddresses::default().set_eh_frame(start));
        let entry = if let Some((start, bytes)) = module.section(".eh_frame_hdr") {
            let bases = bases.clone().set_eh_frame_hdr(start);
            let index = EhFrameHdr::new(bytes, LittleEndian).parse(&bases, 8).ok()?;
            index.table()?.fde_for_address(&table, &bases, address, EhFrame::cie_from_offset).ok()?
        } else {
            table.fde_for_address(&bases, address, EhFrame::cie_from_offset).ok()?
        };
        let mut context = UnwindContext::new();
        let row = entry.unwind_info_for_address(&table, &bases, &mut context, address).ok()?;
        let &CfaRule::RegisterAndOffset { register, offset } = row.cfa() else { return None };
        let saved = row.registers().filter_map(|(register, rule)| match rule {
            RegisterRule::Offset(offset) if usize::from(register.0) <= RIP => Some((register.0.into(), *offset)),
            _ => None,
        });
        Some(Self { base: (register.0.into(), offset), saved: saved.collect() })
    }
}

/// The executable mappings of a process, each with its module once that is needed.
#[derive(Debug)]
pub(crate) struct Code(Vec<(Mapping, OnceCell<Option<&'static Module>>)>);

impl Code {
    fn read(tracee: &Tracee) -> Rc<Self> {
        let all = space::real_mappings(tracee).unwrap_or_default().into_iter();
        Rc::new(Self(all.filter(|it| it.attributes.contains('x')).map(|it| (it, OnceCell::new())).collect()))
    }
}

/// The code and the memory of a stopped process.
pub(super) struct Unwinder<'a> {
    tracee: &'a Tracee,
    code: Rc<Code>,
    /// The page that was read last, with its address. One system call thus reads many frames.
    page: RefCell<Option<(usize, Vec<u8>)>>,
}

impl<'a> Unwinder<'a> {
    /// Returns `None` if the process is gone.
    pub(super) fn new(Image { tracee, space, .. }: &'a Image) -> Option<Self> {
        tracee.pid().ok()?;
        let code = match space.try_borrow() {
            Ok(space) => Rc::clone(space.code.get_or_init(|| Code::read(tracee))),
            // The mappings are being changed.
            Err(_) => Code::read(tracee),
        };
        Some(Self { tracee, code, page: RefCell::new(None) })
    }

    /// Returns the frames of the thread with these registers.
    pub(super) fn of_thread(&self, r: &Registers) -> Vec<Address> {
        #[rustfmt::skip]
        let mut state = [r.rax, r.rdx, r.rcx, r.rbx, r.rsi, r.rdi, r.rbp, r.rsp, r.r8, r.r9, r.r10, r.r11, r.r12, r.r13, r.r14, r.r15, r.rip];
        // The tables of glibc's `clone` end before its call, because the new thread has no caller.
        if r.orig_rax == libc::SYS_clone as u64 && r.rax != 0 {
            state[RIP] = state[RIP].wrapping_sub(2);
        }
        // A thread that has made a call is already at the next instruction.
        self.unwind(state, r.orig_rax.cast_signed() >= 0)
    }

    /// Returns the frames of each parked goroutine, if the process is a Go program with symbols.
    pub(super) fn of_goroutines(&self) -> Vec<Vec<Address>> {
        let of_module = |(mapping, _): &(Mapping, _)| {
            let last = mapping.addresses.start.midpoint(mapping.addresses.end) as u64;
            let (module, address) = self.locate(last)?;
            let parked = module.go()?.parked(last.wrapping_sub(address), &|address| self.word(address))?;
            let unwind = |(pc, sp)| {
                let mut state = State::default();
                (state[RIP], state[RSP]) = (pc, sp);
                self.unwind(state, true)
            };
            Some(parked.into_iter().map(unwind).collect())
        };
        self.code.0.iter().find_map(of_module).unwrap_or_default()
    }

    /// `is_after_call` says whether the first frame is in the instruction before its `RIP`.
    fn unwind(&self, mut state: State, mut is_after_call: bool) -> Vec<Address> {
        let (mut frames, mut is_guessed) = (vec![], false);
        for _ in 0..FRAMES_MAX {
            if state[RIP] == SIGNAL_RETURN as u64 {
                let start = state[RSP].wrapping_add(SIGNAL_CONTEXT_OFFSET) as usize;
                let Ok(words) = self.tracee.read_words::<17>(start) else { break };
                SIGNAL_CONTEXT.into_iter().zip(words).for_each(|(register, word)| state[register] = word);
                is_after_call = false;
            }
            let pc = state[RIP].wrapping_sub(is_after_call.into());
            let (module, value) = self.locate(pc).map_or((None, pc), |(module, value)| (Some(module), value));
            frames.push(Address { module, value, is_guessed });
            let rule = module.and_then(|module| module.rule(value));
            (is_after_call, is_guessed) = (true, rule.is_none());
            match rule.map_or_else(|| self.search_caller(state), |rule| self.caller(state, &rule)) {
                Some(caller) if caller[RIP] == SIGNAL_RETURN as u64 || self.mapping(caller[RIP]).is_some() => {
                    state = caller;
                }
                _ => break,
            }
        }
        frames
    }

    fn caller(&self, mut state: State, rule: &Rule) -> Option<State> {
        let top = state.get(rule.base.0)?.wrapping_add_signed(rule.base.1);
        (state[RSP], state[RIP]) = (top, 0);
        for (register, offset) in &rule.saved {
            state[*register] = self.word(top.wrapping_add_signed(*offset))?;
        }
        Some(state)
    }

    /// Continues at the next word of the stack that is the return address of a call out of the code with tables.
    fn search_caller(&self, mut state: State) -> Option<State> {
        let has_rule = |pc: u64| self.locate(pc).is_some_and(|(module, address)| module.rule(address).is_some());
        let is_return = |pc: u64| {
            let mut code = [0; 7];
            let is_read = has_rule(pc.wrapping_sub(1)) && self.tracee.read(pc as usize - code.len(), &mut code).is_ok();
            // `call` with an operand, by the length of the instruction.
            let is_indirect = |len: usize| code[7 - len] == 0xff && code[8 - len] & 0x38 == 0x10;
            // A pointer to a function can follow the last call of another one.
            let rule = self.locate(pc).and_then(|(module, address)| module.rule(address));
            is_read
                && rule.is_none_or(|rule| rule.base != (RSP, 8))
                && match code {
                    [_, _, 0xe8, a, b, c, d] => {
                        let target = pc.wrapping_add_signed(i32::from_le_bytes([a, b, c, d]).into());
                        let mut start = [0; 2];
                        // The stub of a library's function begins with a jump.
                        !has_rule(target)
                            || self.tracee.read(target as usize, &mut start).is_ok() && start == [0xff, 0x25]
                    }
                    _ => [2, 3, 4, 6, 7].into_iter().any(is_indirect),
                }
        };
        for _ in 0..SEARCHED_WORDS_MAX {
            (state[RIP], state[RSP]) = (self.word(state[RSP])?, state[RSP].wrapping_add(8));
            if is_return(state[RIP]) {
                return Some(state);
            }
        }
        None
    }

    /// Returns the module of an instruction, and its address there.
    fn locate(&self, pc: u64) -> Option<(&'static Module, u64)> {
        let (mapping, module) = self.mapping(pc)?;
        let module = (*module.get_or_init(|| mapping.name.starts_with('/').then(|| Module::open(&mapping.name))?))?;
        let offset = u64::from_str_radix(mapping.attributes.split_once(' ')?.1, 16).ok()?;
        Some((module, module.address_of(pc - mapping.addresses.start as u64 + offset)?))
    }

    fn mapping(&self, pc: u64) -> Option<&(Mapping, OnceCell<Option<&'static Module>>)> {
        self.code.0.iter().find(|(mapping, _)| mapping.addresses.contains(&(pc as usize)))
    }

    fn word(&self, address: u64) -> Option<u64> {
        let (start, offset) = (address as usize / PAGE * PAGE, address as usize % PAGE);
        let mut page = self.page.borrow_mut();
        if page.as_ref().is_none_or(|(known, _)| *known != start) {
            let mut bytes = vec![0; PAGE];
            *page = self.tracee.read(start, &mut bytes).ok().map(|()| (start, bytes));
        }
        page.as_ref()?.1[offset..].first_chunk().copied().map(u64::from_le_bytes)
    }
}
