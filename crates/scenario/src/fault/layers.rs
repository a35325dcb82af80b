//! Settings that several faults can change at once. The latest active fault determines the value; healing the last
//! fault restores the original value.

use tumult_base::{ClockChange, DiskChangeInternals as _, Effect};

/// Identifies a setting: the ID of its process, or from [`OF_NAMES`] on that of its name, and the number of the
/// setting.
type Setting = (u32, usize);

const OF_NAMES: usize = 64;

/// Returns the setting that an effect changes; `None` for effects that accumulate or have IDs of their own.
pub(super) fn setting(effect: &Effect) -> Option<Setting> {
    Some(match effect {
        Effect::Clock(p, ClockChange::Drift(_)) => (p.0, 0),
        Effect::Descriptors(p, _) => (p.0, 1),
        Effect::Disk(p, change) => (p.0, 2 + change.setting()),
        Effect::StealCpu(p, _) => (p.0, 32),
        Effect::PressMemory(p, _) => (p.0, 33),
        Effect::SlowThreads(p, _) => (p.0, 34),
        Effect::Load(p, _) => (p.0, 35),
        Effect::Name(name, change) => (name.0, OF_NAMES + change.setting()),
        _ => return None,
    })
}

#[derive(Debug)]
struct Layer {
    setting: Setting,
    /// The effect that restores the value from before all faults.
    base: Effect,
    /// The active faults that change the setting, oldest first.
    faults: Vec<(usize, Effect)>,
}

/// All settings that active faults currently change.
#[derive(Debug, Default)]
pub(super) struct Layers(Vec<Layer>);

impl Layers {
    /// Records that a fault changes a setting. `base` returns the original value; it is called only for the first
    /// fault.
    pub(super) fn push(&mut self, fault: usize, effect: &Effect, base: impl FnOnce() -> Effect) {
        let Some(setting) = setting(effect) else { return };
        match self.0.iter_mut().find(|layer| layer.setting == setting) {
            Some(layer) => layer.faults.push((fault, effect.clone())),
            None => self.0.push(Layer { setting, base: base(), faults: vec![(fault, effect.clone())] }),
        }
    }

    /// Whether an active fault changes the same setting as `effect`.
    pub(super) fn holds(&self, effect: &Effect) -> bool {
        setting(effect).is_some_and(|setting| self.0.iter().any(|layer| layer.setting == setting))
    }

    /// Removes a healed fault. Returns the effect that must now be applied, if any.
    pub(super) fn lift(&mut self, fault: usize, effect: &Effect) -> Option<Effect> {
        let setting = setting(effect)?;
        let at = self.0.iter().position(|layer| layer.setting == setting)?;
        let layer = &mut self.0[at];
        let was_youngest = layer.faults.last().is_some_and(|(f, _)| *f == fault);
        layer.faults.retain(|(f, _)| *f != fault);
        match layer.faults.last() {
            Some((_, below)) => was_youngest.then(|| below.clone()),
            None => Some(self.0.remove(at).base),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{DiskChange, ProcessId};

    fn drift(ppb: i64) -> Effect {
        Effect::Clock(ProcessId(0), ClockChange::Drift(ppb))
    }

    #[test]
    fn latest_fault_takes_precedence_and_the_original_value_is_restored() {
        let mut layers = Layers::default();
        layers.push(1, &drift(100), || drift(5));
        layers.push(2, &drift(200), || unreachable!("the original value is known"));
        assert_eq!(layers.lift(1, &drift(0)), None, "the later fault stays active");
        assert_eq!(layers.lift(2, &drift(0)), Some(drift(5)));
        layers.push(3, &drift(100), || drift(7));
        layers.push(4, &drift(200), || unreachable!("the original value is known"));
        assert_eq!(layers.lift(4, &drift(0)), Some(drift(100)));
        assert_eq!(layers.lift(3, &drift(0)), Some(drift(7)));
        assert_eq!(layers.lift(3, &drift(0)), None);
    }

    #[test]
    fn settings_are_independent() {
        let stall = Effect::Disk(ProcessId(0), DiskChange::Stall(true));
        let mut layers = Layers::default();
        layers.push(1, &drift(100), || drift(0));
        layers.push(1, &stall, || Effect::Disk(ProcessId(0), DiskChange::Stall(false)));
        assert_eq!(layers.lift(1, &drift(0)), Some(drift(0)));
        assert_eq!(layers.lift(1, &stall), Some(Effect::Disk(ProcessId(0), DiskChange::Stall(false))));
        assert_eq!(setting(&Effect::Kill(ProcessId(0))), None);
    }
}
