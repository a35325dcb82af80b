//! Faults that corrupt a disk without an error. Their kinds share one variant of [`What`].

use super::{Fault, What};
use tumult_base::Zone;

family! {
    /// Corrupts data without an error, with this probability at each operation, within the zone.
    DiskLatent(process: P, latent: Latent, probability: Probability, zone: Zone) {
        /// Stored bits are flipped.
        kind: DiskBitRot = "disk-bit-rot" in Data for Latent::BitRot,
        /// Bits are flipped in the results of reads.
        kind: DiskBitFlips = "disk-bit-flips" in Data for Latent::BitFlip,
        /// Reads return data from another location of a disk.
        kind: DiskMisdirectedReads = "disk-misdirected-reads" in Data for Latent::MisdirectedRead,
        /// Reads return the previous contents.
        kind: DiskStaleReads = "disk-stale-reads" in Data for Latent::StaleRead,
        /// Writes are reported as successful but discarded.
        kind: DiskLostWrites = "disk-lost-writes" in Data for Latent::LostWrite,
        /// Writes go to another location of a disk.
        kind: DiskMisdirectedWrites = "disk-misdirected-writes" in Data for Latent::MisdirectedWrite,
        text: [PROCESS, LATENT, PROBABILITY, ZONE],
        flaw: |_| zone.part.and_then(|part| part.flaw()),
        // A profile adds these kinds if its budget declares replicas, and narrows the zone so that a copy stays intact.
        weight: 0,
        draw: |d| {
            let latent = d.kind.latent().expect("all of these kinds are latent disk faults");
            What::DiskLatent(d.target(), latent, d.up_to(30), Zone::WHOLE)
        },
        effects: |m| m.disk(*process, DiskChange::Latent(*latent, *probability, zone.clone())),
        /// Flips a stored bit at a read from the process's disk, with this probability. The damage stays until the data
        /// is overwritten.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_bit_rot(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>)
            => What::DiskLatent(process, Latent::BitRot, checked(probability), Zone::WHOLE);

        /// Flips a bit in the result of a read from the process's disk, with this probability. The stored data stays
        /// intact.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_bit_flips(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>)
            => What::DiskLatent(process, Latent::BitFlip, checked(probability), Zone::WHOLE);

        /// Makes a read from the process's disk return a sector from another location, with this probability.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_misdirected_reads(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>)
            => What::DiskLatent(process, Latent::MisdirectedRead, checked(probability), Zone::WHOLE);

        /// Makes a read from the process's disk return the previous contents of a sector, with this probability. Only
        /// sectors written since the fault began have previous contents.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_stale_reads(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>)
            => What::DiskLatent(process, Latent::StaleRead, checked(probability), Zone::WHOLE);

        /// Discards a write to the process's disk and reports success, with this probability.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_lost_writes(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>)
            => What::DiskLatent(process, Latent::LostWrite, checked(probability), Zone::WHOLE);

        /// Writes a sector to the wrong location of the process's disk and reports success, with this probability.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_misdirected_writes(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>)
            => What::DiskLatent(process, Latent::MisdirectedWrite, checked(probability), Zone::WHOLE);
    }
}

impl Fault {
    /// Restricts a fault that corrupts a disk to `zone`.
    ///
    /// # Panics
    /// Panics if the fault does not corrupt a disk, or the zone is invalid.
    #[track_caller]
    pub fn within(mut self, zone: Zone) -> Self {
        let kind = self.what.kind();
        let What::DiskLatent(.., old) = &mut self.what else {
            panic!("failed to set the zone of `{kind}`: only faults that corrupt a disk have one, such as disk_bit_rot")
        };
        *old = zone;
        self.checked()
    }
}
