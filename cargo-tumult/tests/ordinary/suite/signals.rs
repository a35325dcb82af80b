//! A test whose threads catch signals faster than they handle them.

use std::process::Command;

unsafe extern "C" {
    fn signal(number: i32, handler: extern "C" fn(i32)) -> usize;
}

#[test]
fn many_children_end_at_once() {
    const SIGCHLD: i32 = 17;
    extern "C" fn ignore(_: i32) {}
    // SAFETY: the handler does nothing.
    unsafe { signal(SIGCHLD, ignore) };
    let mut children: Vec<_> = (0..20).map(|_| Command::new("true").spawn().unwrap()).collect();
    while !children.is_empty() {
        children.retain_mut(|child| child.try_wait().unwrap().is_none());
    }
}
