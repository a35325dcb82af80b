//! These bugs need a rare sequence of operations from a proptest strategy.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use proptest::collection::vec;
use proptest::strategy::{Strategy, Union};
use tumult_sim::disk::{self, File};
use tumult_sim::net::rpc;
use tumult_sim::time::sleep;
use tumult_sim::{Sim, task};

use crate::has;

/// The path of each test, and the edits that keep its bug.
pub(crate) const BUGS: &[(&str, [&str; 5])] = &[
    (
        "workloads::read_after_a_rename_returns_the_new_content",
        ["delete-variant", "more-reads", "more-keys", "longer-workload", "operation-log"],
    ),
    (
        "workloads::seat_with_concurrent_bookings_is_sold_once",
        ["login", "drawn-reservations", "third-customer", "meal-field", "slower-link"],
    ),
];

#[derive(Clone, Copy, Debug)]
enum Operation {
    Write(u8, u8),
    Read(u8),
    Delete(u8),
    Rename(u8, u8),
}

fn operation(keys: u8, read_weight: u32, deletes: bool) -> impl Strategy<Value = Operation> {
    let mut variants = vec![
        (2, (0..keys, 0..100_u8).prop_map(|(key, value)| Operation::Write(key, value)).boxed()),
        (read_weight, (0..keys).prop_map(Operation::Read).boxed()),
        (1, (0..keys, 0..keys).prop_map(|(from, to)| Operation::Rename(from, to)).boxed()),
    ];
    variants.extend(deletes.then(|| (1, (0..keys).prop_map(Operation::Delete).boxed())));
    Union::new_weighted(variants)
}

/// A rename evicts only its source from a read cache. A read of a cached target then returns the replaced content.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn read_after_a_rename_returns_the_new_content(sim: &mut Sim) {
    let (fixed, operation_log) = (has("fix"), has("operation-log"));
    let keys = if has("more-keys") { 8 } else { 6 };
    let read_weight = if has("more-reads") { 3 } else { 2 };
    let limit = if has("longer-workload") { 24 } else { 20 };
    let operations = sim.workload(vec(operation(keys, read_weight, has("delete-variant")), 1..limit));

    sim.client("store", async move {
        let path = |key| format!("/{key}");
        let (mut cache, mut expected) = (BTreeMap::new(), BTreeMap::new());
        for operation in operations {
            if operation_log {
                let mut log = File::options().create(true).append(true).open("/log").await?;
                log.write_all(format!("{operation:?}\n").as_bytes()).await?;
            }
            match operation {
                Operation::Write(key, value) => {
                    expected.insert(key, vec![value]);
                    disk::write(path(key), [value]).await?;
                    cache.remove(&key);
                }
                Operation::Read(key) => {
                    if !cache.contains_key(&key) {
                        cache.extend(disk::read(path(key)).await.map(|content| (key, content)));
                    }
                    assert!(cache.get(&key) == expected.get(&key), "a read returned stale content");
                }
                Operation::Delete(key) => {
                    if expected.remove(&key).is_some() {
                        disk::remove_file(path(key)).await?;
                        cache.remove(&key);
                    }
                }
                Operation::Rename(from, to) => {
                    let Some(content) = expected.remove(&from) else { continue };
                    expected.insert(to, content);
                    disk::rename(path(from), path(to)).await?;
                    cache.remove(&from);
                    if fixed {
                        cache.remove(&to);
                    }
                }
            }
        }
        io::Result::Ok(())
    });
    sim.run();
}

/// A seat, and the number of a meal if the customer orders one.
type Booking = (u8, Option<u8>);

/// Sells the seats that are not `reserved`, with one task for each request.
async fn sell_seats(reserved: Vec<u8>, fixed: bool) -> io::Result<()> {
    task::spawn(rpc::Server::<(), ()>::bind(81).await?.serve(|(), _| async {}));
    let taken = Rc::new(RefCell::new(BTreeSet::from_iter(reserved)));
    let server = rpc::Server::<Booking, bool>::bind(80).await?;
    loop {
        let ((seat, meal), reply) = server.next().await?;
        let taken = Rc::clone(&taken);
        task::spawn(async move {
            let free = if fixed { taken.borrow_mut().insert(seat) } else { !taken.borrow().contains(&seat) };
            if free {
                let mut ticket = File::create(format!("/ticket-{seat}")).await?;
                ticket.write_all(format!("meal: {meal:?}\n").as_bytes()).await?;
                ticket.sync_all().await?;
                taken.borrow_mut().insert(seat);
            }
            reply.send(&free)
        });
    }
}

/// An airline marks a seat as taken only after it has saved the ticket. A booking that arrives meanwhile succeeds too.
#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it"]
fn seat_with_concurrent_bookings_is_sold_once(sim: &mut Sim) {
    const SEATS: u8 = 24;
    let (fixed, login) = (has("fix"), has("login"));
    let customers = if has("third-customer") { 3 } else { 2 };
    let reserved = if has("drawn-reservations") { sim.workload(vec(0..SEATS, 0..4)) } else { Vec::new() };
    let booking = if has("meal-field") {
        (0..SEATS, proptest::option::of(0..3_u8)).boxed()
    } else {
        (0..SEATS).prop_map(|seat| (seat, None)).boxed()
    };
    let timeout = Duration::from_secs(1);
    let sold = sim.observe("sold seats", Vec::new());

    sim.process("airline", move || sell_seats(reserved.clone(), fixed));
    for number in 1..=customers {
        let bookings = sim.workload(vec((1..40_u64, booking.clone()), 1..7));
        let sold = sold.clone();
        sim.client(&format!("customer-{number}"), async move {
            if login {
                rpc::Client::<(), ()>::connect("airline:81").await?.call(&(), timeout).await?;
            }
            let airline = rpc::Client::<Booking, bool>::connect("airline:80").await?;
            for (delay, (seat, meal)) in bookings {
                sleep(Duration::from_millis(delay)).await;
                if airline.call(&(seat, meal), timeout).await? {
                    sold.update(|sold| sold.push(seat));
                }
            }
            io::Result::Ok(())
        });
    }
    sim.links().jitter(Duration::from_millis(if has("slower-link") { 8 } else { 5 }));
    sim.run();
    assert_eq!(BTreeSet::from_iter(sold.get()).len(), sold.get().len(), "a seat was sold twice");
}
