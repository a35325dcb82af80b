//! The marks of a build that a simulation cannot reach from another process.

pub(crate) use crate::site::reach_point;

#[doc(hidden)]
#[macro_export]
macro_rules! __mark {
    ($kind:ident, $name:literal) => {
        $crate::__site!($kind, $name)
    };
}
