// Does what its first argument says. The checks also hold on the real kernel, and print one line each.
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <fenv.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static __thread long own;
static long total;
static int ends[2];
static sigjmp_buf escape;
static volatile sig_atomic_t handled;

static void handle(int signal, void (*handler)(int, siginfo_t *, void *), int flags) {
    struct sigaction action = {.sa_sigaction = handler, .sa_flags = SA_SIGINFO | flags};
    assert(sigaction(signal, &action, NULL) == 0);
}

// Each thread keeps its own thread-local and its own mode of rounding while others run.
static void *count(void *rounding) {
    fesetround((long)rounding);
    for (int n = 0; n < 50; n++) {
        pthread_mutex_lock(&lock);
        long before = total;
        sched_yield();
        total = before + 1;
        own++;
        pthread_mutex_unlock(&lock);
        assert(fegetround() == (long)rounding);
    }
    return (void *)own;
}

static void *sleep_forever(void *unused) {
    for (;;) sleep(1000);
}

static void threads(void) {
    long roundings[] = {FE_UPWARD, FE_DOWNWARD, FE_TOWARDZERO};
    pthread_t all[3];
    for (int n = 0; n < 3; n++) assert(pthread_create(&all[n], NULL, count, (void *)roundings[n]) == 0);
    for (int n = 0; n < 3; n++) {
        void *result;
        assert(pthread_join(all[n], &result) == 0 && (long)result == 50);
    }
    assert(total == 150 && own == 0 && fegetround() == FE_TONEAREST);

    void *result;
    assert(pthread_create(all, NULL, sleep_forever, NULL) == 0 && usleep(1000) == 0 && setuid(getuid()) == 0);
    assert(pthread_cancel(all[0]) == 0 && pthread_join(all[0], &result) == 0 && result == PTHREAD_CANCELED);
    puts("threads");
}

static void fill_pipe(int signal, siginfo_t *info, void *context) {
    assert(info->si_signo == signal && write(ends[1], "x", 1) == 1);
    fesetround(FE_UPWARD);
    handled++;
}

static void *interrupt(void *thread) {
    usleep(100000);
    pthread_kill((pthread_t)thread, SIGUSR1);
    return NULL;
}

static void interrupt_soon(int flags) {
    pthread_t other;
    handle(SIGUSR1, fill_pipe, flags);
    assert(pthread_create(&other, NULL, interrupt, (void *)pthread_self()) == 0 && pthread_detach(other) == 0);
}

static void signals(void) {
    char byte;
    assert(pipe(ends) == 0);
    interrupt_soon(SA_RESTART);
    assert(read(ends[0], &byte, 1) == 1 && handled == 1 && fegetround() == FE_TONEAREST);
    interrupt_soon(0);
    assert(read(ends[0], &byte, 1) == -1 && errno == EINTR && handled == 2);
    interrupt_soon(SA_RESTART);
    struct timespec span = {100, 0};
    assert(nanosleep(&span, &span) == -1 && errno == EINTR && span.tv_sec > 50 && span.tv_sec <= 100);

    sigset_t one, none;
    sigemptyset(&none), sigemptyset(&one), sigaddset(&one, SIGUSR1);
    sigprocmask(SIG_BLOCK, &one, NULL);
    assert(raise(SIGUSR1) == 0 && handled == 3);
    assert(sigsuspend(&none) == -1 && errno == EINTR && handled == 4);

    handle(SIGPIPE, (void *)SIG_IGN, 0);
    assert(close(ends[0]) == 0 && write(ends[1], "x", 1) == -1 && errno == EPIPE);
    puts("signals");
}

static char handler_stack[1 << 16];

static void leave(int signal, siginfo_t *info, void *context) {
    char local;
    assert(info->si_addr == (void *)8 && &local > handler_stack && &local < handler_stack + sizeof handler_stack);
    siglongjmp(escape, 1);
}

static void skip(int signal, siginfo_t *info, void *context) {
    ((ucontext_t *)context)->uc_mcontext.gregs[REG_RIP] += 2;
    ((ucontext_t *)context)->uc_mcontext.gregs[REG_RAX] = 42;
}

static void faults(void) {
    stack_t stack = {.ss_sp = handler_stack, .ss_size = sizeof handler_stack};
    assert(sigaltstack(&stack, NULL) == 0);
    handle(SIGSEGV, leave, SA_ONSTACK);
    if (!sigsetjmp(escape, 1)) {
        *(volatile int *)8 = 1;
        abort();
    }
    handle(SIGILL, skip, 0);
    long result = 0;
    __asm__ volatile("ud2" : "+a"(result));
    assert(result == 42);
    assert(syscall(SYS_getcwd, 0x7654321000, 100) == -1 && errno == EFAULT);
    puts("faults");
}

static void memory(void) {
    const int writable = PROT_READ | PROT_WRITE, anonymous = MAP_PRIVATE | MAP_ANONYMOUS;
    char *first = mmap(NULL, 8192, writable, anonymous, -1, 0);
    first[0] = first[4096] = 1;
    assert(mmap(first, 4096, writable, anonymous, -1, 0) != first && first[0] == 1);
    char *moved = mremap(first, 4096, 1 << 20, MREMAP_MAYMOVE);
    assert(moved != first && moved[0] == 1 && moved[4096] == 0 && first[4096] == 1);
    assert(madvise(moved, 4096, MADV_DONTNEED) == 0 && moved[0] == 0);

    char text[3] = "";
    int file = open("mapped", O_RDWR | O_CREAT | O_TRUNC, 0600);
    assert(write(file, "ab", 2) == 2);
    char *shared = mmap(NULL, 2, writable, MAP_SHARED, file, 0);
    shared[1] = 'c';
    assert(pread(file, text, 2, 0) == 2 && strcmp(text, "ac") == 0);
    assert(strcmp(mmap(NULL, 2, PROT_READ, MAP_PRIVATE, file, 0), "ac") == 0);
    puts("memory");
}

static long ns(struct timespec time) {
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

// All ways to read a clock agree, and a loop that waits for one ends.
static void clocks(void) {
    struct timespec first, last, wall;
    struct timeval day;
    time_t stored, seconds = time(&stored);
    assert(syscall(SYS_clock_gettime, CLOCK_REALTIME, &first) == 0 && gettimeofday(&day, NULL) == 0);
    assert(clock_gettime(CLOCK_REALTIME, &wall) == 0 && syscall(SYS_clock_gettime, CLOCK_REALTIME, &last) == 0);
    assert(stored == seconds && seconds <= day.tv_sec && day.tv_sec - seconds < 100);
    assert(ns(first) / 1000 <= day.tv_sec * 1000000 + day.tv_usec && day.tv_sec * 1000000 + day.tv_usec <= ns(wall) / 1000);
    assert(ns(wall) <= ns(last) && syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &first) == 0);
    do assert(clock_gettime(CLOCK_MONOTONIC, &last) == 0 && ns(last) >= ns(first));
    while (ns(last) < ns(first) + 1000000);
    assert(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &first) == 0 && ns(last) <= ns(first));
    assert(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &last) == 0 && clock_gettime(99, &last) == -1 && errno == EINVAL);
    puts("clocks");
}

static void *outlive(void *unused) {
    usleep(1000);
    puts("last thread");
    return NULL;
}

static void say_goodbye(int signal, siginfo_t *info, void *context) {
    _exit(write(1, "goodbye\n", 8) == 8 ? 0 : 1);
}

static void *set_flag(void *unused) {
    usleep(1000);
    handled = 1;
    return NULL;
}

// Only memory shows the progress of the first loop. The second one cannot end by itself.
static void loops(void) {
    pthread_t other;
    __asm__ volatile("1: incq %0; cmpq $100000000, %0; jne 1b" : "+m"(total));
    puts("counted");
    assert(pthread_create(&other, NULL, set_flag, NULL) == 0);
    while (!handled) {}
    puts("waited");
}

// Polls the flag for at most 2^28 cycles, as OpenBLAS polls for work. Returns the cycles, and counts the rounds in `total`.
static unsigned poll_flag(void) {
    unsigned start = __builtin_ia32_rdtsc();
    __asm__ volatile("1: incq %0; mov %1, %%eax; test %%eax, %%eax; jnz 2f; rdtsc; sub %2, %%eax; cmp $1 << 28, %%eax; jb 1b; 2:"
                     : "+m"(total) : "m"(handled), "c"(start) : "rax", "rdx", "cc");
    return (unsigned)__builtin_ia32_rdtsc() - start;
}

// Waits for as many cycles, and yields in each round.
static unsigned wait_yielding(void) {
    unsigned start = __builtin_ia32_rdtsc();
    __asm__ volatile("1: incq %0; xor %%eax, %%eax; mov $24, %%eax; syscall; rdtsc; sub %1, %%eax; cmp $1 << 28, %%eax; jb 1b"
                     : "+m"(total) : "b"(start) : "rax", "rcx", "rdx", "r11", "cc");
    return (unsigned)__builtin_ia32_rdtsc() - start;
}

static void counter(void) {
    pthread_t other;
    unsigned long long start = __builtin_ia32_rdtsc();
    for (volatile int n = 0; n < 8000; n++) __asm__ volatile("xor %%eax, %%eax; rdtsc" ::: "rax", "rdx", "cc");
    printf("%llu\n", __builtin_ia32_rdtsc() - start);
    printf("%u\n", poll_flag());
    printf("%ld\n", total);
    total = 0;
    printf("%u\n", wait_yielding());
    printf("%ld\n", total);
    assert(pthread_create(&other, NULL, set_flag, NULL) == 0);
    printf("%u\n", poll_flag());
}

int main(int count, char **arguments) {
    const char *what = arguments[1];
    pthread_t other;
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (!strcmp(what, "checks")) {
        threads(), signals(), faults(), memory(), clocks();
        pthread_create(&other, NULL, outlive, NULL);
        pthread_exit(NULL);
    } else if (!strcmp(what, "entropy")) {
        unsigned long random;
        memcpy(&random, (void *)getauxval(AT_RANDOM), sizeof random);
        printf("%lx\n%llu %ld %d\n", random, __builtin_ia32_rdtsc(), (long)time(NULL), getpid());
        printf("%p %p %p %p\n", (void *)&other, malloc(1), (void *)main, (void *)printf);
    } else if (!strcmp(what, "join")) {
        handle(SIGTERM, say_goodbye, SA_RESTART);
        pthread_create(&other, NULL, sleep_forever, NULL);
        pthread_join(other, NULL);
    } else if (!strcmp(what, "crash")) {
        *(volatile int *)8 = 1;
    } else if (!strcmp(what, "broken-pipe")) {
        return pipe(ends) || close(ends[0]) || write(ends[1], "x", 1);
    } else if (!strcmp(what, "spin")) {
        for (volatile unsigned long n = 0;; n++) {}
    } else if (!strcmp(what, "loops")) {
        loops();
    } else if (!strcmp(what, "counter")) {
        counter();
    } else if (!strcmp(what, "wait")) {
        while (!handled) {}
    } else if (!strcmp(what, "kill")) {
        int pid = atoi(arguments[2]);
        assert(kill(pid, SIGKILL) == -1 && errno == ESRCH && syscall(SYS_tkill, pid, SIGKILL) == -1 && errno == ESRCH);
    } else if (!strcmp(what, "map")) {
        int file = open(arguments[2], O_RDONLY);
        char *shared = mmap(NULL, 1, PROT_READ, MAP_SHARED, file, 0);
        assert(shared != MAP_FAILED && mprotect(shared, 1, PROT_READ | PROT_WRITE) == -1 && errno == EACCES);
    } else if (!strcmp(what, "fork")) {
        fork();
        sleep_forever(NULL);
    } else if (!strcmp(what, "zombies")) {
        int children = 0;
        for (pid_t child; (child = vfork()) >= 0; children++) {
            if (child == 0) _exit(0);
        }
        printf("%d %d\n", children, errno == EAGAIN);
    } else if (!strcmp(what, "call")) {
        syscall(atol(arguments[2]), arguments[3] ? atol(arguments[3]) : 0, 0, 0, 0, 0, 0);
    } else {
        return 2;
    }
}
