// Signals between processes, timers and `signalfd`.

CASE(signal_names_its_sender) {
    sigset_t set = block(SIGUSR1);
    siginfo_t info;
    pid_t child = CHILD(kill(getppid(), SIGUSR1); kill(getppid(), SIGUSR1));
    SHOW(status_of(child, 0));
    SHOW(sigwaitinfo(&set, &info));
    SHOW(info.si_code == SI_USER && info.si_pid == child && info.si_uid == getuid());
    SHOW(sigtimedwait(&set, &info, &(struct timespec){0, 1000000}));
    SHOW(kill(getpid(), 65));
}

CASE(handler_interrupts_or_restarts_a_wait) {
    struct gate gate = new_gate();
    pid_t child = CHILD(await(gate));
    // The timer repeats, because a busy machine may deliver the first signal before the wait.
    handle(SIGALRM, 0);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 5000}, {0, 5000}}, NULL);
    SHOW(waitpid(child, NULL, 0));
    SHOW(pause());
    handle(SIGALRM, SA_RESTART);
    SHOW(poll(NULL, 0, -1));
    SHOW(usleep(900000));
    CHILD(usleep(30000); release(gate));
    SHOW(waitpid(child, NULL, 0) == child);
}

CASE(alarm_and_interval_timer_are_one) {
    struct itimerval old;
    SHOW(alarm(1000));
    SHOW((alarm(500) + 50) / 100);
    SHOW(setitimer(ITIMER_REAL, &(struct itimerval){{7, 0}, {1000, 0}}, &old));
    SHOW((old.it_value.tv_sec + 50) / 100);
    SHOW(getitimer(ITIMER_REAL, &old) ?: old.it_interval.tv_sec);
    SHOW(setitimer(ITIMER_REAL, &(struct itimerval){{0, 0}, {0, 1000000}}, NULL));
    SHOW(setitimer(9, &old, NULL));
    alarm(0);
    SHOW(getitimer(ITIMER_REAL, &old) ?: old.it_value.tv_sec + old.it_interval.tv_sec);
    IN_CHILD(ualarm(1000, 0); idle());
}

CASE(created_timer_sends_its_value) {
    sigset_t set = block(SIGUSR1);
    timer_t timer;
    siginfo_t info;
    struct itimerspec left;
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1, .sigev_value.sival_int = 42};
    SHOW(timer_create(CLOCK_MONOTONIC, &event, &timer));
    SHOW(timer_settime(timer, 0, &(struct itimerspec){{1000, 0}, {0, 1000000}}, NULL));
    SHOW(sigwaitinfo(&set, &info));
    printf("%d %d\n", info.si_code, info.si_value.sival_int);
    SHOW(timer_getoverrun(timer));
    SHOW(timer_gettime(timer, &left) ?: (left.it_value.tv_sec + 50) / 100);
    IN_CHILD(SHOW(timer_gettime(timer, &left)));
    SHOW(timer_settime(timer, TIMER_ABSTIME, &(struct itimerspec){{0, 0}, {0, 1}}, NULL));
    SHOW(sigwaitinfo(&set, NULL));
    SHOW(timer_delete(timer));
    SHOW(timer_delete(timer));
}

CASE(signalfd_reads_the_signals_of_its_reader) {
    sigset_t set = block(SIGUSR2);
    block(SIGUSR1);
    struct signalfd_siginfo info[3];
    int fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC), epoll = epoll_create1(0);
    struct epoll_event event = {EPOLLIN};
    epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    SHOW(fcntl(fd, F_GETFD));
    kill(getpid(), SIGUSR1);
    SHOW(read(fd, info, sizeof info));
    SHOW(epoll_wait(epoll, &event, 1, 0));
    pid_t child = CHILD(usleep(1000); kill(getppid(), SIGUSR2));
    SHOW(epoll_wait(epoll, &event, 1, -1));
    SHOW(status_of(child, 0));
    IN_CHILD(SHOW(read(fd, info, sizeof info)); raise(SIGUSR2); SHOW(read(fd, info, sizeof info)));
    SHOW(read(fd, info, 127));
    sigaddset(&set, SIGUSR1);
    SHOW(signalfd(fd, &set, 0) == fd);
    SHOW(read(fd, info, sizeof info));
    printf("%d %d %d %d\n", info[0].ssi_signo, info[1].ssi_signo, info[1].ssi_code, info[1].ssi_pid == child);
    SHOW(epoll_wait(epoll, &event, 1, 0));
    SHOW(signalfd(epoll, &set, 0));
}
