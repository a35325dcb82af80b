// The state that `fork` and `execve` pass on.

static void show_state(void) {
    struct sigaction caught, ignored;
    struct itimerval timer;
    struct rlimit files;
    sigset_t mask;
    sigaction(SIGUSR1, NULL, &caught);
    sigaction(SIGUSR2, NULL, &ignored);
    sigprocmask(SIG_BLOCK, NULL, &mask);
    getitimer(ITIMER_REAL, &timer);
    getrlimit(RLIMIT_NOFILE, &files);
    SHOW(caught.sa_handler == SIG_DFL);
    SHOW(ignored.sa_handler == SIG_IGN);
    SHOW(sigismember(&mask, SIGHUP));
    SHOW(is_pending(SIGHUP));
    SHOW(timer.it_value.tv_sec > 0);
    SHOW(files.rlim_cur);
    SHOW(umask(027));
    SHOW(fcntl(20, F_GETFD));
    SHOW(fcntl(21, F_GETFD));
    puts(strrchr(getcwd(NULL, 0), '/'));
}

static int after_exec(char **arguments) {
    char name[16];
    prctl(PR_GET_NAME, name);
    printf("name '%s'\n", name);
    for (; *arguments; arguments++) printf("argument '%s'\n", *arguments);
    for (char **variable = environ; *variable; variable++) printf("variable '%s'\n", *variable);
    show_state();
    return 0;
}

static void change_state(void) {
    handle(SIGUSR1, 0);
    signal(SIGUSR2, SIG_IGN);
    block(SIGHUP);
    raise(SIGHUP);
    alarm(1000);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){100, 100});
    umask(027);
    dup2(1, 20);
    dup3(1, 21, O_CLOEXEC);
    mkdir("inner", 0700);
    SHOW(chdir("inner"));
}

CASE(fork_and_exec_pass_on_state) {
    change_state();
    IN_CHILD(show_state(); umask(0); close(20); SHOW(chdir("/")));
    show_state();
    execve(self, (char *[]){"other", "after-exec", "a b", "", NULL}, (char *[]){"B=1", "A", "B=2", NULL});
}

CASE(posix_spawn_applies_its_actions) {
    change_state();
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addclose(&actions, 20);
    posix_spawn_file_actions_addopen(&actions, 21, "created", O_CREAT | O_WRONLY, 0666);
    pid_t child;
    int error = posix_spawn(&child, self, &actions, NULL, (char *[]){self, "after-exec", NULL}, (char *[]){NULL});
    show("child", error ? -1 : status_of(child, 0));
    struct stat created;
    SHOW(stat("created", &created) ?: created.st_mode);
    SHOW(posix_spawn(&child, "missing", NULL, NULL, (char *[]){"missing", NULL}, environ));
    SHOW(wait(NULL));
    SHOW(system("exit 4"));
    FILE *output = popen("echo one; exit 2", "r");
    show_read(fileno(output), 99);
    SHOW(pclose(output));
}

static void new_script(const char *path, const char *text) {
    close(new_file(path, text));
    chmod(path, 0700);
}

CASE(exec_runs_scripts_and_rejects_other_files) {
    close(new_file("plain", "#!/bin/sh\n"));
    new_script("text", "echo\n");
    new_script("script", "#! /bin/echo  one two \nrest");
    new_script("broken", "#!/missing\n");
    SHOW(execl("missing", "x", NULL));
    SHOW(execl("plain", "x", NULL));
    SHOW(execl("plain/below", "x", NULL));
    SHOW(execl(".", "x", NULL));
    SHOW(execl("text", "x", NULL));
    SHOW(execl("broken", "x", NULL));
    IN_CHILD(execl("./script", "x", "three", NULL));
    SHOW(symlink("/bin/echo", "link"));
    IN_CHILD(execl("link", "echo", "linked", NULL));
    IN_CHILD(execl("/proc/self/exe", "x", "no such case", NULL));
}

CASE(processes_share_an_open_file) {
    int fd = new_file("file", "abcdef");
    IN_CHILD(show_read(fd, 2); fcntl(fd, F_SETFL, O_APPEND); fcntl(fd, F_SETFD, FD_CLOEXEC); close(fd));
    show_read(fd, 2);
    SHOW(fcntl(fd, F_GETFL) & O_APPEND);
    SHOW(fcntl(fd, F_GETFD));
    IN_CHILD(SHOW(unlink("file")); SHOW(write(fd, "gh", 2)));
    SHOW(lseek(fd, 0, SEEK_CUR));
}

CASE(pipe_ends_with_its_last_process) {
    struct gate data = new_gate(), gate = new_gate();
    pid_t child = CHILD(await(gate); release(data); idle());
    close(data.ends[1]);
    SHOW(poll(&(struct pollfd){data.ends[0], POLLIN}, 1, 0));
    release(gate);
    show_read(data.ends[0], 9);
    SHOW(killed(child));
    show_read(data.ends[0], 9);
    close(gate.ends[0]);
    IN_CHILD(release(gate));
    IN_CHILD(signal(SIGPIPE, SIG_IGN); SHOW(write(gate.ends[1], "x", 1)));
}

CASE(processes_share_an_epoll_instance) {
    struct gate gate = new_gate(), other = new_gate();
    int epoll = epoll_create1(0);
    struct epoll_event event = {EPOLLIN, {.u32 = 7}};
    IN_CHILD(SHOW(epoll_ctl(epoll, EPOLL_CTL_ADD, gate.ends[0], &event)));
    pid_t child = CHILD(await(other); release(gate); idle());
    // The registration lasts as long as the child has the pipe.
    close(gate.ends[0]);
    release(other);
    SHOW(epoll_wait(epoll, &event, 1, -1));
    SHOW(killed(child));
    SHOW(epoll_wait(epoll, &event, 1, 0));
}

CASE(proc_has_the_auxiliary_vector_of_the_stack) {
    unsigned long entries[64][2] = {0};
    SHOW(read(open("/proc/self/auxv", O_RDONLY), entries, sizeof entries) > 0);
    unsigned long kinds[] = {AT_EXECFN, AT_PHDR, AT_ENTRY, AT_BASE, AT_RANDOM, AT_PAGESZ, AT_SYSINFO_EHDR, AT_NULL};
    for (unsigned long *kind = kinds; *kind != AT_NULL; kind++) {
        int n = 0;
        while (entries[n][0] != AT_NULL && entries[n][0] != *kind) n++;
        SHOW(entries[n][0] == *kind && entries[n][1] == getauxval(*kind));
    }
}
