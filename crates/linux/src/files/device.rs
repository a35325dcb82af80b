//! Character devices, such as `/dev/null`.

use std::rc::Rc;

use super::Flags;
use crate::calls::ANSWERS;
use crate::errno::Errno;
use crate::object::{Object, WaitMode};
use crate::objects::assertions::Assertions;
use crate::objects::terminal::Terminal;
use crate::thread::Thread;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Device {
    Null,
    Zero,
    Full,
    Random,
    Urandom,
    /// The file for [assertions](crate::objects::assertions), whose open object is another one.
    Antithesis,
    // The open objects of these are ends of [terminals](crate::objects::terminal).
    NewTerminal,
    OwnTerminal,
    Terminal(u32),
}

impl Device {
    /// The devices that lie directly in `/dev`.
    pub(super) const NAMED: [Self; 8] = [
        Self::Null,
        Self::Zero,
        Self::Full,
        Self::Random,
        Self::Urandom,
        Self::Antithesis,
        Self::NewTerminal,
        Self::OwnTerminal,
    ];

    pub(super) fn at(me: &Thread, path: &str) -> Option<Self> {
        let numbered =
            path.strip_prefix("/dev/pts/").and_then(|number| me.machine().terminals.get(number.parse().ok()?));
        let found =
            Self::NAMED.into_iter().chain(numbered.map(|it| Self::Terminal(it.number))).find(|it| it.name() == path)?;
        // In other programs, the functions of libc for terminals would bypass the simulation.
        let is_terminal = matches!(found, Self::NewTerminal | Self::OwnTerminal | Self::Terminal(_));
        (!is_terminal || me.process.remote.is_some()).then_some(found)
    }

    pub(crate) fn terminal(self, me: &Thread) -> Option<Rc<Terminal>> {
        if let Self::Terminal(number) = self { me.machine().terminals.get(number) } else { None }
    }

    /// Returns its path.
    pub(crate) fn name(self) -> String {
        String::from(match self {
            Self::Null => "/dev/null",
            Self::Zero => "/dev/zero",
            Self::Full => "/dev/full",
            Self::Random => "/dev/random",
            Self::Urandom => "/dev/urandom",
            Self::Antithesis => crate::ASSERTIONS,
            Self::NewTerminal => "/dev/ptmx",
            Self::OwnTerminal => "/dev/tty",
            Self::Terminal(number) => return format!("/dev/pts/{number}"),
        })
    }

    /// Returns the device number that Linux uses.
    pub(super) const fn number(self) -> libc::dev_t {
        let (major, minor) = match self {
            Self::Null => (1, 3),
            // glibc flushes each line for the numbers of terminals. The SDK for C++ never flushes, and servers never exit.
            Self::Antithesis => (143, 0),
            Self::Zero => (1, 5),
            Self::Full => (1, 7),
            Self::Random => (1, 8),
            Self::Urandom => (1, 9),
            Self::OwnTerminal => (5, 0),
            Self::NewTerminal => (5, 2),
            Self::Terminal(number) => (136, number),
        };
        libc::makedev(major, minor)
    }

    pub(crate) fn open(self, me: &Thread, flags: Flags) -> Result<Rc<dyn Object>, Errno> {
        let terminals = &me.machine().terminals;
        let terminal = match self {
            Self::Antithesis => return Ok(Rc::new(Assertions::default())),
            Self::NewTerminal => return Ok(Rc::new(terminals.create(me))),
            Self::OwnTerminal => terminals.of_session(me.process.family.session.get()),
            Self::Terminal(number) => terminals.get(number),
            _ => return Ok(Rc::new(self)),
        };
        Ok(Rc::new(terminal.ok_or(Errno(libc::ENXIO))?.open(me, flags)?))
    }

    pub(crate) fn fill(self, into: &mut [u8]) -> usize {
        match self {
            Self::Zero | Self::Full => into.fill(0),
            Self::Random | Self::Urandom if into.is_empty() => {}
            Self::Random | Self::Urandom => {
                (ANSWERS.fill)(into);
                crate::steps::on_random(into);
            }
            _ => return 0,
        }
        into.len()
    }
}

impl Object for Device {
    fn what(&self) -> &'static str {
        "a device"
    }
    fn path(&self) -> Option<String> {
        Some(self.name())
    }
    fn read(&self, _me: &Thread, into: &mut [u8], _how: WaitMode) -> Result<usize, Errno> {
        Ok(self.fill(into))
    }
    fn write(&self, _me: &Thread, from: &[u8], _how: WaitMode) -> Result<usize, Errno> {
        if *self == Self::Full { Err(Errno(libc::ENOSPC)) } else { Ok(from.len()) }
    }
}
