#!/usr/bin/env bash
# Runs tests under valgrind's memcheck, and fails at the first error: an invalid read or write, a use of uninitialised
# memory, or an invalid free.
#
#   scripts/checks/valgrind.sh [FILTER...]     runs matching tests of tests/tests/hosted instead of the default ones
#
# Some features cannot run under valgrind:
# - switches of the stack and the thread pointer: each hosted thread gets a kernel thread (TUMULT_HANDOVER=futex);
# - traps of system calls and of the time-stamp counter: they are off (TUMULT_TRAPS=off);
# - switches at atomic operations, which rewrite the running code: their tests are skipped;
# - forked processes that change their personality: only tests without a search run;
# - tests that pass invalid addresses to the real kernel on purpose: they are skipped.
#
# Leaks are not checked, because the memory of a killed process is leaked on purpose. As root on Debian, the script
# installs valgrind if it is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh
root=$PWD

command -v valgrind >/dev/null || install_package valgrind

# Builds test targets if necessary and prints the path of the executable that the first argument names.
# Without `-p`, or with `-p tumult-features`, this reuses what CI has built.
executable() {
  cargo test --quiet --no-run --message-format=json "${@:2}" | executable_of "$1"
}

memcheck() {
  # The watchdog measures real time, and programs run fifty times slower here, so it is off.
  TUMULT_HANDOVER=futex TUMULT_TRAPS=off TUMULT_WATCHDOG=off RUST_BACKTRACE=0 \
    timeout 600 valgrind --quiet --error-exitcode=99 --leak-check=no --fair-sched=yes --num-callers=40 \
    --suppressions="$root/scripts/checks/valgrind.supp" "$@"
}

# Native code: the modules of the library that contain unsafe code.
packages=(-p tumult-interpose -p tumult-runtime -p tumult-features)
memcheck "$(executable tumult_interpose "${packages[@]}" --lib)" --quiet --test-threads=1 --skip getrandom_rejects_the_same_arguments_as_the_kernel \
  --skip atomics:: --skip arch::x86_64::tests::stub_ hook:: linux::
memcheck "$(executable tumult_runtime "${packages[@]}" --lib)" --quiet --test-threads=1 task:: runtime::
memcheck "$(executable simulated "${packages[@]}" --test simulated)" --quiet --test-threads=1 spawn:: time:: own_thread::

# Unmodified programs: threads, locks, output, files, sockets, signals.
hosted=$(executable hosted --test hosted)
if [ $# = 0 ]; then
  set -- threads::channels threads::thread_interleaving threads::thread_locals output::lines ends:: \
    locks::mutex_excludes_other_threads locks::condition_variable epoll::level epoll::one_shot unix::unix_datagrams tcp::echo \
    files::names::match_the_real_system::metadata files::maps::match_the_real_system::mremap_extends_a_mapping signals::signal_handler
fi
cd tests
memcheck "$hosted" --quiet --test-threads=1 "$@"
echo "valgrind found nothing."
