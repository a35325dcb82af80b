//! Programs run with mimalloc as the global allocator.

mod common;

use tumult_sim::Sim;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tumult_sim::test(seeds = 10, checked)]
fn mimalloc_serves_all_threads(sim: &mut Sim) {
    common::threads_allocate_and_free(sim);
}

#[tumult_sim::test(seeds = 1000)]
fn heaps_of_mimalloc_grow(sim: &mut Sim) {
    common::heaps_grow(sim);
}

#[test]
fn own_statics_are_refused_with_mimalloc() {
    let message = common::refusal_of_own_statics();
    assert!(message.contains("allocator") && message.contains("`.shares_statics()`"), "{message}");
}
