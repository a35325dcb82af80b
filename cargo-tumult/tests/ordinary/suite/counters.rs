//! Tests of the package for an instrumented build. Their threads make no call and no atomic operation while they count.

use std::cell::UnsafeCell;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

struct Counter(UnsafeCell<u64>);

// SAFETY: none, this is the planted defect.
unsafe impl Sync for Counter {}

impl Counter {
    fn add_one(&self) -> u64 {
        // SAFETY: only if no other thread counts.
        unsafe {
            *self.0.get() += 1;
            *self.0.get()
        }
    }
}

/// Returns the greatest result of `count` on two threads.
fn count_twice(count: fn() -> u64) -> u64 {
    [count, count].map(std::thread::spawn).map(|thread| thread.join().unwrap()).into_iter().max().unwrap()
}

#[test]
fn racy_counter() {
    static COUNTER: Counter = Counter(UnsafeCell::new(0));
    assert_eq!(count_twice(|| COUNTER.add_one()), 2);
}

#[test]
fn correct_locked_counter() {
    static COUNTER: Mutex<Counter> = Mutex::new(Counter(UnsafeCell::new(0)));
    assert_eq!(count_twice(|| COUNTER.lock().unwrap().add_one()), 2);
}

#[test]
fn correct_spinning_thread() {
    static IS_SET: AtomicBool = AtomicBool::new(false);
    let setter = std::thread::spawn(|| IS_SET.store(true, Ordering::Release));
    while !IS_SET.load(Ordering::Acquire) {}
    setter.join().unwrap();
}

fn sum_of_few(values: &[u64]) -> u64 {
    values.iter().sum()
}

fn sum_of_many(values: &[u64]) -> u64 {
    values[1..].iter().sum()
}

#[test]
fn sum_of_a_random_list() {
    use std::hash::{BuildHasher as _, RandomState};
    let values = vec![1; (RandomState::new().hash_one(0) % 8) as usize];
    let sum = if values.len() < 7 { sum_of_few } else { sum_of_many };
    assert_eq!(sum(&values), values.len() as u64);
}
