//! The watcher sees the atomic operations of this program. Each processor has further tests of its instructions.

use std::cell::RefCell;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use super::super::Image;
use super::super::executable::Executable;
use super::code::Parts;
use super::{Description, Operation, set_watcher};
use crate::linux::arch;

/// Returns the code of this program, and its functions.
#[allow(dead_code, reason = "only a decoder needs it")]
pub(crate) fn own_code() -> (Vec<u8>, Vec<Range<usize>>) {
    let Parts { code, functions, .. } = Parts::read(&Executable::read().unwrap()).unwrap();
    (code, functions)
}

#[test]
fn nearly_all_operations_of_this_program_have_a_window() {
    let executable = Executable::read().unwrap();
    let (windows, omitted) = Parts::read(&executable).unwrap().windows(&executable);
    assert!(windows.len() > 100 && omitted * 50 < windows.len(), "{} windows, {omitted} omitted", windows.len());
}

thread_local! {
    static SEEN: RefCell<Vec<(Operation, usize)>> = const { RefCell::new(vec![]) };
}

/// Notes the operation, and changes all registers and flags that a function may change.
extern "C" fn note(description: Description, _: usize, value: usize, _: usize) {
    SEEN.with_borrow_mut(|seen| seen.push((description.operation(), value)));
    arch::change_registers();
}

/// Calls `f` in an image, with a watcher. Returns its result, and the operations on the address that it returns too.
pub(crate) fn watched<R>(f: impl FnOnce() -> (R, usize)) -> (R, Vec<Operation>) {
    let image = Image::new().unwrap();
    set_watcher(Some(note));
    let (result, address) = image.call(f);
    set_watcher(None);
    (result, SEEN.take().into_iter().filter(|(_, value)| *value == address).map(|(operation, _)| operation).collect())
}

#[test]
fn watcher_sees_operations_on_the_heap_on_the_stack_and_in_statics() {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    #[expect(clippy::inline_always, reason = "each caller needs instructions with its kind of address")]
    #[inline(always)]
    fn change(count: &AtomicU64) -> (u64, usize) {
        count.fetch_add(2, Ordering::SeqCst);
        let _ = count.compare_exchange(2, 5, Ordering::SeqCst, Ordering::SeqCst);
        (count.swap(7, Ordering::SeqCst), count.as_ptr().addr())
    }
    let expected = (5, vec![Operation::Update, Operation::CompareExchange, Operation::Swap]);
    assert_eq!(watched(|| change(&Box::default())), expected);
    assert_eq!(watched(|| change(&AtomicU64::new(0))), expected);
    assert_eq!(watched(|| change(&COUNT)), expected);
}
