//! Recognizes systems that imitate Linux or the processor, and on which no setting lets executables run.

/// Returns the cause and the fix for an executable that has not started, if this is such a system.
pub(crate) fn obstacle() -> Option<&'static str> {
    obstacle_in(&std::fs::read_to_string("/proc/version").unwrap_or_default(), &processor())
}

fn obstacle_in(kernel: &str, processor: &str) -> Option<&'static str> {
    // Older releases of gVisor have only their fixed date.
    if kernel.contains("-gvisor") || kernel.contains("#1 SMP Sun Jan 10 15:06:54 PST 2016") {
        Some(
            "this system is gVisor, which lacks parts of Linux that executables need; use a virtual machine, or a container \
             with the runtime `runc`",
        )
    } else if processor.contains("VirtualApple") {
        Some(
            "this system translates x86-64 code with Rosetta, whose processes cannot be traced; use an x86-64 machine, or a \
             virtual machine that emulates one as a whole",
        )
    } else {
        None
    }
}

/// Returns the processor's name. Under Rosetta, `/proc/cpuinfo` may describe the real one.
fn processor() -> String {
    let parts = [0x8000_0002, 0x8000_0003, 0x8000_0004].map(std::arch::x86_64::__cpuid);
    let words = parts.into_iter().flat_map(|part| [part.eax, part.ebx, part.ecx, part.edx]);
    words.flat_map(u32::to_le_bytes).take_while(|byte| *byte != 0).map(char::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_emulators_are_named() {
        let (linux, amd) = ("Linux version 4.4.0-210-generic #242-Ubuntu SMP Fri Apr 16 09:57:56 UTC 2021", "AMD EPYC");
        for gvisor in ["Linux version 4.4.0 #1 SMP Sun Jan 10 15:06:54 PST 2016", "Linux version 4.19.0-gvisor"] {
            assert!(obstacle_in(gvisor, amd).unwrap().contains("gVisor"));
        }
        assert!(obstacle_in(linux, "VirtualApple @ 2.50GHz").unwrap().contains("Rosetta"));
        assert_eq!(obstacle_in(linux, amd), None);
    }

    #[test]
    fn processor_has_the_name_that_the_kernel_shows() {
        let name = processor();
        assert!(!name.is_empty() && std::fs::read_to_string("/proc/cpuinfo").unwrap().contains(name.trim()), "{name}");
    }
}
