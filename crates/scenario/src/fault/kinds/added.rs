//! The latest kinds of faults, of any family. A new kind goes at the end of this file.

family! {
    /// Limits the number of open files and sockets; opening another one fails with EMFILE.
    DescriptorLimit(process: P, descriptors: u32) {
        /// The number of files and sockets that a process can have open is limited.
        kind: DescriptorLimit = "descriptor-limit" in Resources,
        text: [PROCESS, number()],
        draw: |d| What::DescriptorLimit(d.target(), d.below(17) as u32),
        effects: |m| m.pair(Effect::Descriptors(*process, *descriptors), Effect::Descriptors(*process, u32::MAX)),
        harm: Harm::Useless(process),
        /// Limits the number of files and sockets that the process can have open; opening another one fails with
        /// EMFILE.
        pub fn descriptor_limit(process: ProcessId, descriptors: u32);
    }

    /// Loses the message with this number, counted from 0, from the first process to the second.
    LoseMessage(from: P, to: P, index: u64) {
        /// One message from one process to another is lost.
        kind: LoseMessage = "lose-message" in Network,
        text: [PROCESS, PROCESS.after_mark("->"), number().after_hash()],
        instant: "a lost message has no duration; remove `for`, or use `cut`",
        weight: 0,
        needs: Needs::Processes(2),
        draw: |d| {
            let (from, to) = d.two();
            What::LoseMessage(from, to, d.below(1_000))
        },
        effects: |m| {
            m.overlay([*from], [*to], false, LinkChange::LoseMessage(*index));
            // The message is lost even if the faults are healed before it is sent.
            m.heal.clear();
        },
        /// Loses the message with this number, counted from 0, that `from` sends to `to`. Reports show the number of
        /// each message as `#3`. A segment of a stream counts as a message.
        ///
        /// # Panics
        /// If `from` and `to` are the same process.
        pub fn lose_message(from: ProcessId, to: ProcessId, number: u64);
    }
}
