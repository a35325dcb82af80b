//! The marks of a build without the simulator.

/// A site that has no effect.
#[derive(Debug)]
pub struct SiteInfo;

#[expect(clippy::unused_self, reason = "the methods have the signatures of a simulated site")]
impl SiteInfo {
    #[inline]
    pub const fn reach(&self, _condition: bool) {}

    #[inline]
    pub const fn refuse(&self, _condition: bool) {}

    #[inline]
    #[must_use]
    pub const fn fires(&self, _probability: f64) -> bool {
        false
    }
}

#[inline]
pub(crate) const fn reach_point(_name: &str) -> bool {
    false
}

#[doc(hidden)]
#[macro_export]
macro_rules! __site {
    ($kind:ident, $name:literal) => {{
        const _: &str = $name;
        &$crate::site::SiteInfo
    }};
}
