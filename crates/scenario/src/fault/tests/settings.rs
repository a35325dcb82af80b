//! Tests of clock, disk and machine faults: healing restores the original values, even if faults overlap.

use super::lab::{Lab, Log, MS};
use tumult_base::{Bytes, DiskChange, ProcessId, Time};
use tumult_runtime::cpu;
use tumult_runtime::disk::{DiskConfig, File};
use tumult_runtime::mem;
use tumult_runtime::time::{SystemTime, sleep};

#[test]
fn clock_step_is_reverted_by_healing() {
    let lab = Lab::new().process("a", |log| async move {
        loop {
            sleep(1000 * MS).await;
            log.borrow_mut().push((SystemTime::now().unix_nanos() / 1_000_000).to_string());
        }
    });
    let lab = lab.arm("f1 at 1.5s clock a +10s for 2s");
    assert_eq!(lab.said(5000), ["injected at 1.500s, took effect, healed at 3.500s"]);
    assert_eq!(*lab.log.borrow(), ["1000", "12000", "13000", "4000", "5000"]);
    let unread = Lab::new().idle("a").arm("f1 at 1s clock a +10s\nf2 at 1s drift a +500ppm");
    assert_eq!(unread.outcomes(5000).iter().filter(|o| o.is_met()).count(), 0, "no process reads the clock");
}

/// Writes a record every 100 ms and logs the result.
async fn write_records(log: Log) {
    for n in 0..u32::MAX {
        let went = async {
            let mut file = File::create(format!("/{n}")).await?;
            file.write_all(&[1 + n as u8; 100]).await?;
            file.sync_all().await?;
            drop(file);
            tumult_runtime::disk::read(format!("/{n}")).await
        };
        let ended = went.await.map_or_else(|e| e.kind().to_string(), |bytes| format!("{} bytes", bytes.len()));
        log.borrow_mut().push(format!("{} {ended}", tumult_runtime::time::now().as_nanos() / 1_000_000_000));
        sleep(100 * MS).await;
    }
}

#[test]
fn disk_faults_take_effect_when_they_affect_an_operation() {
    let faults = [
        ("disk-read-errors a 1", "input/output error"),
        ("disk-write-errors a 1", "input/output error"),
        ("disk-sync-errors a 1", "input/output error"),
        ("disk-full a 50B", "no storage space"),
        ("disk-slow a 900ms", "100 bytes"),
        ("disk-stall a", "100 bytes"),
        ("disk-sync-drops a 1", "input/output error"),
        ("disk-sync-reverts a 1", "input/output error"),
        ("disk-read-only a", "read-only filesystem"),
        ("disk-iops a 5", "100 bytes"),
        ("disk-bandwidth a 1KiB", "100 bytes"),
        ("disk-bit-rot a 1", "100 bytes"),
        ("disk-bit-flips a 1", "100 bytes"),
        ("disk-misdirected-reads a 1", "100 bytes"),
        ("disk-stale-reads a 1", "100 bytes"),
        ("disk-lost-writes a 1", "100 bytes"),
        ("disk-misdirected-writes a 1", "100 bytes"),
        ("descriptor-limit a 0", "too many open files"),
    ];
    for (fault, went) in faults {
        let plan = format!("f1 at 1s {fault} for 1s");
        let lab = Lab::new().process("a", write_records).arm(&plan);
        assert_eq!(lab.said(20_000), ["injected at 1.000s, took effect, healed at 2.000s"], "{fault}");
        let log = lab.log.borrow();
        let after = log.iter().filter(|line| !line.starts_with("0 ") && !line.starts_with("1 "));
        assert!(after.clone().skip(3).all(|line| line.ends_with("100 bytes")), "{fault} is healed: {log:?}");
        assert!(after.count() > 100, "{fault}: {log:?}");
        assert!(log.iter().any(|line| line.starts_with("1 ") && line.contains(went)) || went == "100 bytes", "{log:?}");
        let unused = Lab::new().idle("a").arm(&plan);
        assert_eq!(unused.said(5000), ["injected at 1.000s, no effect, healed at 2.000s"], "{fault}");
    }
}

#[test]
fn disk_returns_to_its_declared_capacity() {
    let lab = Lab::new().idle("a");
    let declared = DiskConfig::default().capacity(Bytes(5000));
    lab.run.world.borrow_mut().disks.configure(ProcessId(0), declared);
    let lab = lab.arm("f1 at 1s disk-full a 10B for 2s\nf2 at 2s disk-full a 10B for 3s");
    assert_eq!(lab.outcomes(4000)[1].skipped, None, "two faults may set the same value");
    let capacity = |lab: &Lab| {
        let change = DiskChange::Capacity(Some(Bytes(1)));
        let disk = &mut lab.run.world.borrow_mut();
        let disk = disk.disks.get_mut(ProcessId(0));
        let before = disk.apply(change);
        disk.apply(before.clone());
        before
    };
    assert_eq!(capacity(&lab), DiskChange::Capacity(Some(Bytes(10))), "f2 is still active");
    lab.run_to(6000);
    assert_eq!(capacity(&lab), DiskChange::Capacity(Some(Bytes(5000))));
}

#[test]
fn overlapping_drifts_restore_the_original_drift() {
    let lab = Lab::new().idle("a");
    let drift = |lab: &Lab| lab.run.world.borrow().processes.get(ProcessId(0)).clock.drift();
    lab.run.world.borrow_mut().processes.get_mut(ProcessId(0)).clock.set_drift(Time::ZERO, 5);
    let lab = lab.arm("f1 at 1s drift a +100ppm for 2s\nf2 at 2s drift a -200ppm for 2s");
    let seen = [500, 1500, 2500, 3500, 4500].map(|ms| {
        lab.run_to(ms);
        drift(&lab)
    });
    assert_eq!(seen, [5, 100_000, -200_000, -200_000, 5]);
}

#[test]
fn drift_takes_effect_when_a_timer_is_set() {
    let lab = Lab::new().process("a", |_| async {
        loop {
            sleep(100 * MS).await;
        }
    });
    assert!(lab.arm("f1 at 1s drift a +500ppm").outcomes(2000)[0].is_met());
}

#[test]
fn machine_faults_take_effect_when_a_process_uses_the_resource() {
    for fault in ["cpu-theft a 0.5", "memory-pressure a 0.5"] {
        let plan = format!("f1 at 1s {fault} for 1s");
        let busy = Lab::new().process("a", |_| async {
            loop {
                cpu::work(100 * MS).await;
                let _ = mem::try_reserve(Bytes(3 << 30));
            }
        });
        assert_eq!(busy.arm(&plan).said(5000), ["injected at 1.000s, took effect, healed at 2.000s"], "{fault}");
        let unused = Lab::new().process("a", |_| async { sleep(3000 * MS).await });
        assert_eq!(unused.arm(&plan).said(5000), ["injected at 1.000s, no effect, healed at 2.000s"], "{fault}");
    }
}

#[test]
fn overlapping_cpu_thefts_restore_the_earlier_share() {
    let lab = Lab::new().process("a", |log| async move {
        loop {
            let begun = tumult_runtime::time::now();
            cpu::work(10 * MS).await;
            log.borrow_mut().push(((tumult_runtime::time::now() - begun).as_millis()).to_string());
            sleep(1000 * MS).await;
        }
    });
    let lab = lab
        .arm("f1 at 0.5s cpu-theft a 0.9 for 3s\nf2 at 1.5s cpu-theft a 0.5 for 1s\nf3 at 1.6s cpu-theft a 0 for 1ms");
    lab.run_to(5000);
    assert_eq!(*lab.log.borrow(), ["10", "100", "20", "100", "10"], "the latest active fault applies");
}
