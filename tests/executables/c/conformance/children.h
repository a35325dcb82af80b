// Waits, groups, sessions and orphans.

CASE(wait_statuses) {
    IN_CHILD(_exit(3));
    IN_CHILD(_exit(256 + 7));
    IN_CHILD(abort());
    IN_CHILD(*(volatile int *)8 = 0);
    IN_CHILD(raise(SIGUSR1));
    IN_CHILD(raise(SIGWINCH); raise(SIGURG); raise(SIGCHLD); raise(SIGCONT));
    SHOW(killed(CHILD(idle())));
    SHOW(wait(NULL));
    SHOW(waitpid(getpid(), NULL, WNOHANG));
    SHOW(waitpid(-1, NULL, 0x100));
}

CASE(zombie_stays_until_a_wait) {
    struct gate gate = new_gate();
    pid_t child = CHILD(await(gate); _exit(5));
    siginfo_t info = {.si_pid = 1};
    SHOW(waitpid(child, NULL, WNOHANG));
    SHOW(waitid(P_ALL, 0, &info, WEXITED | WNOHANG));
    SHOW(info.si_pid);
    release(gate);
    SHOW(waitid(P_PID, child, &info, WEXITED | WNOWAIT));
    printf("%d %d %d %d\n", info.si_signo, info.si_code, info.si_status, info.si_pid == child);
    SHOW(kill(child, SIGKILL));
    SHOW(getpgid(child) == getpgrp());
    SHOW(status_of(child, WNOHANG));
    SHOW(kill(child, 0));
    SHOW(waitid(P_ALL, 0, &info, WNOHANG));
}

CASE(stop_and_continue) {
    struct gate gate = new_gate();
    pid_t child = CHILD(await(gate); idle());
    kill(child, SIGSTOP);
    SHOW(status_of(child, WUNTRACED));
    SHOW(waitpid(child, NULL, WUNTRACED | WNOHANG));
    release(gate);
    usleep(20000);
    SHOW(poll(&(struct pollfd){gate.ends[0], POLLIN}, 1, 0));
    kill(child, SIGCONT);
    SHOW(status_of(child, WCONTINUED));
    kill(child, SIGSTOP);
    SHOW(status_of(child, WUNTRACED));
    kill(child, SIGTERM);
    usleep(20000);
    SHOW(waitpid(child, NULL, WNOHANG));
    kill(child, SIGCONT);
    SHOW(status_of(child, 0));
    child = CHILD(raise(SIGSTOP));
    SHOW(status_of(child, WUNTRACED));
    SHOW(killed(child));
}

CASE(signal_and_wait_reach_a_group) {
    pid_t leader = CHILD(idle()), member = CHILD(idle()), other = CHILD(idle());
    SHOW(setpgid(leader, 0));
    SHOW(setpgid(member, leader));
    SHOW(setpgid(other, other + 1000000));
    SHOW(getpgid(member) == leader && getpgid(other) == getpid() && getsid(member) == getsid(0));
    SHOW(killpg(leader, SIGTERM));
    SHOW(status_of(-leader, 0));
    SHOW(status_of(-leader, 0));
    SHOW(waitpid(-leader, NULL, 0));
    SHOW(killpg(leader, 0));
    handle(SIGUSR1, 0);
    SHOW(kill(0, SIGUSR1));
    SHOW(handled);
    SHOW(status_of(0, 0));
}

CASE(sessions) {
    SHOW(setsid());
    struct gate gate = new_gate();
    pid_t group = getpgrp();
    pid_t child = CHILD(
        SHOW(setpgid(getppid(), 0));
        SHOW(setsid() == getpid() && getsid(0) == getpid() && getpgrp() == getpid());
        SHOW(setsid());
        SHOW(setpgid(0, group));
        SHOW(setpgid(0, 0));
        release(gate);
        idle()
    );
    await(gate);
    SHOW(setpgid(child, group));
    SHOW(killed(child));
}

CASE(orphan_gets_its_signal_and_another_parent) {
    struct gate ready = new_gate(), done = new_gate();
    pid_t parent = CHILD(
        pid_t first = getpid();
        CHILD(
            sigset_t set = block(SIGUSR2);
            SHOW(getppid() == first);
            prctl(PR_SET_PDEATHSIG, SIGUSR2);
            release(ready);
            SHOW(sigwaitinfo(&set, NULL));
            SHOW(getppid() == first);
            release(done)
        );
        await(ready)
    );
    await(done);
    SHOW(status_of(parent, 0));
    SHOW(wait(NULL));
}

CASE(sigchld_describes_the_child) {
    sigset_t set = block(SIGCHLD);
    siginfo_t info;
    pid_t child = CHILD(raise(SIGSTOP); idle());
    int next[] = {SIGCONT, SIGTERM, 0};
    for (int n = 0; n < 3; n++) {
        SHOW(sigwaitinfo(&set, &info));
        printf("%d %d %d %d\n", info.si_code, info.si_status, info.si_pid == child, info.si_uid == getuid());
        kill(child, next[n]);
    }
    SHOW(status_of(child, 0));
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = count_signal, .sa_flags = SA_NOCLDSTOP}, NULL);
    child = CHILD(raise(SIGSTOP));
    SHOW(status_of(child, WUNTRACED));
    SHOW(is_pending(SIGCHLD));
    SHOW(killed(child));
    SHOW(sigwaitinfo(&set, NULL));
}

CASE(ignored_sigchld_leaves_no_zombie) {
    signal(SIGCHLD, SIG_IGN);
    CHILD(usleep(1000));
    SHOW(wait(NULL));
    handle(SIGCHLD, SA_NOCLDWAIT | SA_RESTART);
    CHILD(usleep(1000));
    SHOW(wait(NULL));
    SHOW(handled);
}

static void *exit_with_9(void *unused) {
    exit(9);
}
static void *idle_thread(void *unused) {
    idle();
}
static void *exec_true(void *unused) {
    _exit(execl("/bin/true", "true", NULL));
}

CASE(thread_ends_or_replaces_its_whole_process) {
    pthread_t thread;
    IN_CHILD(pthread_create(&thread, NULL, exit_with_9, NULL); idle());
    IN_CHILD(pthread_create(&thread, NULL, exec_true, NULL); idle());
    IN_CHILD(pthread_create(&thread, NULL, idle_thread, NULL); exec_true(NULL));
    // The child of a process with threads has only one.
    pthread_create(&thread, NULL, idle_thread, NULL);
    IN_CHILD(pthread_exit(NULL));
}
