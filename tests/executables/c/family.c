// Checks of child processes. They also hold on the real kernel, and print one line each.
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/shm.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// Runs statements in a child, which then exits with 0. The value is the ID of the child.
#define CHILD(...) ({ pid_t pid = fork(); assert(pid >= 0); if (pid == 0) { __VA_ARGS__; _exit(0); } pid; })

static char *self;
static volatile siginfo_t last;

static int status_of(pid_t child, int options) {
    int status;
    assert(waitpid(child, &status, options) == child);
    return status;
}

static void note(int signal, siginfo_t *info, void *context) {
    *(siginfo_t *)&last = *info;
}

static void handle(int signal, int flags) {
    struct sigaction action = {.sa_sigaction = note, .sa_flags = SA_SIGINFO | flags};
    assert(sigaction(signal, &action, NULL) == 0);
}

static void *wait_forever(void *unused) {
    for (;;) pause();
}

static void statuses(void) {
    int own = 1, ends[2];
    pid_t parent = getpid(), child = CHILD(own = 2; _exit(getppid() == parent ? 7 : 8));
    assert(status_of(child, 0) == W_EXITCODE(7, 0) && own == 1);
    assert(wait(NULL) == -1 && errno == ECHILD && kill(child, 0) == -1 && errno == ESRCH);
    assert(WTERMSIG(status_of(CHILD(*(volatile int *)8 = 1), 0)) == SIGSEGV);

    // A kill ends all threads, and closes the descriptors that they wait for.
    pthread_t other;
    assert(pipe(ends) == 0);
    child = CHILD(pthread_create(&other, NULL, wait_forever, NULL); own = read(ends[0], &own, 1));
    assert(close(ends[1]) == 0 && usleep(10000) == 0 && waitpid(child, NULL, WNOHANG) == 0);
    assert(kill(child, SIGSTOP) == 0 && WSTOPSIG(status_of(child, WUNTRACED)) == SIGSTOP);
    assert(kill(child, SIGCONT) == 0 && WIFCONTINUED(status_of(child, WCONTINUED)));
    handle(SIGCHLD, SA_RESTART);
    assert(kill(child, SIGKILL) == 0 && read(ends[0], &own, 1) == 0 && close(ends[0]) == 0);
    siginfo_t info;
    assert(waitid(P_PID, child, &info, WEXITED | WNOWAIT) == 0 && info.si_code == CLD_KILLED && info.si_pid == child);
    assert(status_of(child, 0) == SIGKILL && last.si_signo == SIGCHLD && last.si_pid == child && last.si_status == SIGKILL);

    signal(SIGCHLD, SIG_IGN);
    assert(waitpid(CHILD(usleep(1000)), NULL, 0) == -1 && errno == ECHILD);
    signal(SIGCHLD, SIG_DFL);
    puts("statuses");
}

static void groups(void) {
    pid_t first = CHILD(pause()), second = CHILD(pause());
    assert(getpgid(first) == getpgrp() && setpgid(first, 0) == 0 && setpgid(second, first) == 0);
    assert(kill(-first, SIGTERM) == 0 && status_of(first, 0) == SIGTERM && status_of(second, 0) == SIGTERM);
    assert(status_of(CHILD(assert(setsid() == getpid() && getsid(0) == getpid() && setsid() == -1)), 0) == 0);

    // The grandchild holds the pipe until it gets the signal.
    int ends[2], ready[2];
    char byte;
    assert(pipe(ends) == 0 && pipe(ready) == 0);
    first = CHILD(CHILD(prctl(PR_SET_PDEATHSIG, SIGKILL); assert(write(ready[1], "x", 1) == 1); pause());
                  assert(read(ready[0], &byte, 1) == 1));
    assert(close(ends[1]) == 0 && status_of(first, 0) == 0 && read(ends[0], &byte, 1) == 0);
    puts("groups");
}

static void *replace_program(void *unused) {
    execl(self, "other name", "replaced", NULL);
    abort();
}

// The program that `programs` starts.
static int replaced(char **arguments) {
    struct sigaction handled, ignored;
    sigaction(SIGUSR1, NULL, &handled), sigaction(SIGUSR2, NULL, &ignored);
    assert(handled.sa_handler == SIG_DFL && ignored.sa_handler == SIG_IGN && gettid() == getpid());
    assert(fcntl(20, F_GETFD) == 0 && fcntl(21, F_GETFD) == -1 && !strcmp(getenv("INHERITED"), "yes"));
    return strcmp(arguments[0], "other name") ? 4 : 3;
}

static void programs(void) {
    pthread_t other;
    pid_t child;
    handle(SIGUSR1, 0), signal(SIGUSR2, SIG_IGN), setenv("INHERITED", "yes", 1);
    assert(dup2(1, 20) == 20 && dup3(1, 21, O_CLOEXEC) == 21);
    assert(status_of(CHILD(pthread_create(&other, NULL, replace_program, NULL); pause()), 0) == W_EXITCODE(3, 0));
    char *arguments[] = {"name", "replaced", NULL};
    assert(posix_spawn(&child, self, NULL, NULL, arguments, environ) == 0 && status_of(child, 0) == W_EXITCODE(4, 0));
    assert(posix_spawn(&child, "missing", NULL, NULL, arguments, environ) == ENOENT);

    FILE *script = fopen("script", "w");
    assert(fputs("#!/bin/sh -e\ntest \"$0 $1\" = './script replaced'\nexit 5\n", script) >= 0 && fclose(script) == 0);
    assert(execv("./script", arguments) == -1 && errno == EACCES && system("chmod +x script") == 0);
    assert(status_of(CHILD(execv("./script", arguments)), 0) == W_EXITCODE(5, 0));
    assert(truncate("script", 1) == 0 && execv("./script", arguments) == -1 && errno == ENOEXEC && unlink("script") == 0);
    assert(system("cp /bin/sh copy && ./copy -c 'exit 6'") == W_EXITCODE(6, 0));
    puts("programs");
}

static void memory(void) {
    const int writable = PROT_READ | PROT_WRITE;
    sem_t *anonymous = mmap(NULL, 4096, writable, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert(sem_init(anonymous, 1, 0) == 0);
    pid_t child = CHILD(usleep(10000); sem_post(anonymous));
    assert(sem_wait(anonymous) == 0 && status_of(child, 0) == 0);

    // The child has the same words at other addresses.
    int file = memfd_create("shared", 0), id = shmget(IPC_PRIVATE, 100, 0600);
    assert(ftruncate(file, 8192) == 0);
    sem_t *mapped = mmap(NULL, 8192, writable, MAP_SHARED, file, 0) + 4096, *segment = shmat(id, NULL, 0);
    assert(sem_init(mapped, 1, 0) == 0 && sem_init(segment, 1, 0) == 0 && shmctl(id, IPC_RMID, NULL) == 0);
    child = CHILD(sem_wait(mmap(NULL, 4096, writable, MAP_SHARED, file, 4096)); usleep(10000); sem_post(shmat(id, NULL, 0)));
    struct shmid_ds status;
    assert(usleep(10000) == 0 && shmctl(id, IPC_STAT, &status) == 0 && status.shm_nattch == 2 && status.shm_segsz == 100);
    assert(sem_post(mapped) == 0 && sem_wait(segment) == 0 && status_of(child, 0) == 0);
    assert(shmdt(segment) == 0 && shmctl(id, IPC_STAT, &status) == -1 && errno == EINVAL);

    struct flock lock = {.l_type = F_WRLCK};
    assert(fcntl(file, F_SETLK, &lock) == 0);
    child = CHILD(assert(fcntl(file, F_GETLK, &lock) == 0 && lock.l_pid == getppid()); close(file));
    assert(status_of(child, 0) == 0 && status_of(CHILD(assert(fcntl(file, F_SETLK, &lock) == -1)), 0) == 0);
    puts("memory");
}

static void timers(void) {
    sem_t never;
    struct itimerval soon = {.it_value.tv_usec = 20000}, left;
    handle(SIGALRM, 0);
    assert(alarm(100) == 0 && status_of(CHILD(assert(alarm(0) == 0)), 0) == 0 && alarm(0) > 50);
    // The timer repeats, as a busy machine may miss the first signal.
    soon.it_interval = soon.it_value;
    assert(setitimer(ITIMER_REAL, &soon, NULL) == 0 && sem_init(&never, 0, 0) == 0);
    assert(sem_wait(&never) == -1 && errno == EINTR && last.si_signo == SIGALRM && pause() == -1);
    assert(setitimer(ITIMER_REAL, &(struct itimerval){0}, &left) == 0 && left.it_interval.tv_usec == 20000);

    sigset_t set;
    sigemptyset(&set), sigaddset(&set, SIGUSR1), sigprocmask(SIG_BLOCK, &set, NULL);
    struct pollfd reader = {.fd = signalfd(-1, &set, 0), .events = POLLIN};
    struct signalfd_siginfo info;
    assert(poll(&reader, 1, 0) == 0);
    pid_t child = CHILD(usleep(10000); kill(getppid(), SIGUSR1));
    assert(poll(&reader, 1, -1) == 1 && read(reader.fd, &info, sizeof info) == sizeof info);
    assert(info.ssi_signo == SIGUSR1 && info.ssi_pid == child && status_of(child, 0) == 0);

    timer_t timer;
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1, .sigev_value.sival_int = 9};
    assert(timer_create(CLOCK_MONOTONIC, &event, &timer) == 0);
    assert(timer_settime(timer, 0, &(struct itimerspec){.it_value.tv_nsec = 1000000}, NULL) == 0);
    assert(read(reader.fd, &info, sizeof info) > 0 && info.ssi_code == SI_TIMER && info.ssi_int == 9 && timer_delete(timer) == 0);
    puts("timers");
}

// Sends or receives up to 9 bytes with one descriptor.
static int transfer(int socket, char *text, int *fd, int sends) {
    _Alignas(struct cmsghdr) char room[CMSG_SPACE(sizeof *fd)] = {0};
    struct iovec part = {text, sends ? strlen(text) : 9};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = room, .msg_controllen = sizeof room};
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    if (sends) {
        *header = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof *fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(header), fd, sizeof *fd);
        return sendmsg(socket, &message, 0);
    }
    int len = recvmsg(socket, &message, 0);
    *fd = message.msg_controllen ? *(int *)CMSG_DATA(header) : -1;
    return len;
}

static void descriptors(void) {
    int types[] = {SOCK_STREAM, SOCK_DGRAM}, pair[2], ends[2], fd;
    char text[10];
    for (int n = 0; n < 2; n++) {
        assert(socketpair(AF_UNIX, types[n], 0, pair) == 0);
        pid_t child = CHILD(assert(pipe(ends) == 0 && write(ends[1], "piped", 5) == 5);
                            assert(transfer(pair[1], "ab", ends, 1) == 2 && write(pair[1], "c", 1) == 1));
        assert(status_of(child, 0) == 0 && transfer(pair[0], text, &fd, 0) == 2);
        assert(read(fd, text, 9) == 5 && !memcmp(text, "piped", 5) && read(fd, text, 9) == 0);
        assert(transfer(pair[0], text, &fd, 0) == 1 && fd == -1);

        // A file that nobody can receive any more is closed.
        assert(pipe(ends) == 0 && transfer(pair[1], "a", &ends[1], 1) == 1 && close(ends[1]) == 0);
        assert(close(pair[0]) == 0 && read(ends[0], text, 1) == 0);
    }
    assert(close(0) == 0 && open("/dev/null", O_RDONLY) == 0);
    puts("descriptors");
}

int main(int count, char **arguments) {
    self = arguments[0];
    if (count > 1 && !strcmp(arguments[1], "replaced")) return replaced(arguments);
    setvbuf(stdout, NULL, _IOLBF, 0);
    statuses(), groups(), programs(), memory(), timers(), descriptors();
}
