//! Character devices, such as `/dev/null`.

use crate::calls::ANSWERS;
use crate::errno::Errno;
use crate::object::{Object, WaitMode};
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
}

impl Device {
    pub(super) fn at(path: &str) -> Option<Self> {
        [Self::Null, Self::Zero, Self::Full, Self::Random, Self::Urandom, Self::Antithesis]
            .into_iter()
            .find(|it| it.path() == path)
    }

    pub(crate) const fn path(self) -> &'static str {
        match self {
            Self::Null => "/dev/null",
            Self::Zero => "/dev/zero",
            Self::Full => "/dev/full",
            Self::Random => "/dev/random",
            Self::Urandom => "/dev/urandom",
            Self::Antithesis => crate::ASSERTIONS,
        }
    }

    /// Returns the device number that Linux uses.
    pub(super) const fn number(self) -> libc::dev_t {
        let minor = match self {
            Self::Null | Self::Antithesis => 3,
            Self::Zero => 5,
            Self::Full => 7,
            Self::Random => 8,
            Self::Urandom => 9,
        };
        libc::makedev(1, minor)
    }

    pub(crate) fn fill(self, into: &mut [u8]) -> usize {
        match self {
            Self::Null | Self::Antithesis => return 0,
            Self::Zero | Self::Full => into.fill(0),
            Self::Random | Self::Urandom if into.is_empty() => {}
            Self::Random | Self::Urandom => (ANSWERS.fill)(into),
        }
        into.len()
    }
}

impl Object for Device {
    fn what(&self) -> &'static str {
        "a device"
    }
    fn read(&self, _me: &Thread, into: &mut [u8], _how: WaitMode) -> Result<usize, Errno> {
        Ok(self.fill(into))
    }
    fn write(&self, _me: &Thread, from: &[u8], _how: WaitMode) -> Result<usize, Errno> {
        if *self == Self::Full { Err(Errno(libc::ENOSPC)) } else { Ok(from.len()) }
    }
}
