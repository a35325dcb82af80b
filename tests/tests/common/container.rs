//! Imitates the filter of system calls that a container has.

/// The calls that Docker forbids, and that a simulator could want.
pub(crate) const FORBIDDEN: [libc::c_long; 5] =
    [libc::SYS_personality, libc::SYS_unshare, libc::SYS_setns, libc::SYS_perf_event_open, libc::SYS_pidfd_getfd];

/// Lets these system calls fail with EPERM, for the calling thread and its children.
pub(crate) fn forbid(numbers: &[libc::c_long]) {
    let instruction = |code: u32, jf, k| libc::sock_filter { code: code as u16, jt: 0, jf, k };
    let mut filter = vec![instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0)];
    for number in numbers {
        filter.push(instruction(libc::BPF_JMP | libc::BPF_JEQ, 1, *number as u32));
        filter.push(instruction(libc::BPF_RET, 0, libc::SECCOMP_RET_ERRNO | libc::EPERM as u32));
    }
    filter.push(instruction(libc::BPF_RET, 0, libc::SECCOMP_RET_ALLOW));
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    // SAFETY: the kernel copies the filter, which affects only this thread and its children.
    unsafe {
        assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_u64, 0_u64, 0_u64, 0_u64), 0);
        assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, u64::from(libc::SECCOMP_MODE_FILTER), &raw const program), 0);
    }
}
