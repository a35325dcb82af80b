//! The marks of an executable that a simulation traces from another process.
//!
//! Each mark has a record in the section [`SECTION`]: the byte `0`, then its kind, file, line and name, and a zero. The
//! simulator lists the marks from that section, and changes the first byte of each record to [`ENABLED`]. Only an enabled
//! mark makes the system call [`CALL`], so outside a simulation a mark only reads one byte.

use core::sync::atomic::{AtomicU8, Ordering};

use crate::site::SiteInfo;

/// The name of the section. Its number changes with the format.
pub const SECTION: &str = "tumult_marks_1";
/// The first byte of a record in a simulation.
pub const ENABLED: u8 = b'1';
/// The number of the system call, which Linux does not have. Its arguments are an operation, the address and the length of
/// a text, and a value.
pub const CALL: usize = 0x746d;
/// The operation whose text is a record, and whose value is the condition, or the bits of the probability.
pub const VISIT: usize = 0;
/// The operation whose text is the name of a point.
pub const POINT: usize = 1;

/// A site with its record. In a simulation of its own process, the site has the effect.
#[derive(Debug)]
pub struct Mark(pub &'static [AtomicU8], pub &'static SiteInfo);

impl Mark {
    #[inline]
    pub fn reach(&self, condition: bool) {
        if self.visit(condition.into()).is_none() {
            self.1.reach(condition);
        }
    }

    #[inline]
    pub fn refuse(&self, condition: bool) {
        if condition && self.visit(1).is_none() {
            self.1.refuse(true);
        }
    }

    #[inline]
    #[must_use]
    #[track_caller]
    pub fn fires(&self, probability: f64) -> bool {
        match self.visit(probability.to_bits()) {
            Some(fires) => fires,
            None => self.1.fires(probability),
        }
    }

    #[inline]
    fn visit(&self, value: u64) -> Option<bool> {
        is_enabled(self.0).then(|| call(VISIT, self.0.as_ptr().cast(), self.0.len(), value))
    }
}

/// Records a point, and returns whether the task must yield to a fault that waits for it.
pub(crate) fn reach_point(name: &str) -> bool {
    if is_enabled(crate::__record!(Point, "")) {
        // The simulator suspends the thread itself.
        call(POINT, name.as_ptr(), name.len(), 0);
        return false;
    }
    crate::site::reach_point(name)
}

#[inline]
fn is_enabled(record: &[AtomicU8]) -> bool {
    record[0].load(Ordering::Relaxed) == ENABLED
}

#[cold]
fn call(operation: usize, text: *const u8, len: usize, value: u64) -> bool {
    let result: usize;
    // SAFETY: the simulator only reads the text, and the instruction changes only the declared registers.
    unsafe {
        core::arch::asm!(
            "syscall",
            inlateout("rax") CALL => result,
            in("rdi") operation, in("rsi") text, in("rdx") len, in("r10") value,
            lateout("rcx") _, lateout("r11") _,
            options(nostack),
        );
    }
    result == 1
}

/// Converts the text of a record. It has no pointers, so that the simulator can read it before the program is relocated.
pub const fn record<const LEN: usize>(text: &str) -> [AtomicU8; LEN] {
    let (mut record, mut at) = ([const { AtomicU8::new(0) }; LEN], 0);
    while at < LEN {
        record[at] = AtomicU8::new(text.as_bytes()[at]);
        at += 1;
    }
    record
}

/// Returns the kind, the file, the line and the name in a record.
pub fn parse(record: &[u8]) -> Option<(&str, &str, u32, &str)> {
    let text = core::str::from_utf8(record.get(1..)?.split(|byte| *byte == 0).next()?).ok()?;
    let mut parts = text.splitn(4, '\n');
    Some((parts.next()?, parts.next()?, parts.next()?.parse().ok()?, parts.next()?))
}

#[doc(hidden)]
#[macro_export]
macro_rules! __record {
    ($kind:ident, $name:literal) => {{
        const TEXT: &str = ::core::concat!(
            "0",
            ::core::stringify!($kind),
            "\n",
            ::core::file!(),
            "\n",
            ::core::line!(),
            "\n",
            $name,
            "\0"
        );
        #[used]
        #[unsafe(link_section = "tumult_marks_1")]
        static RECORD: [::core::sync::atomic::AtomicU8; TEXT.len()] = $crate::traced::record(TEXT);
        &RECORD
    }};
}

#[doc(hidden)]
#[macro_export]
macro_rules! __mark {
    ($kind:ident, $name:literal) => {
        $crate::traced::Mark($crate::__record!($kind, $name), $crate::__site!($kind, $name))
    };
}
