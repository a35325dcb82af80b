// Keeps state in each kind of memory that a fork does not simply copy, and prints it in each round.
// The argument is the number of further shared mappings.
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/wait.h>
#include <unistd.h>

// The threads are more than a worker prepares.
enum { ROUNDS = 20, THREADS = 4 * ROUNDS, PAGE = 4096, LEN = ROUNDS * PAGE, KINDS = 6 };

static char *map(int flags, int fd) {
    if (fd >= 0 && ftruncate(fd, LEN) != 0) abort();
    char *pages = mmap(NULL, LEN, PROT_READ | PROT_WRITE, fd < 0 ? flags | MAP_ANONYMOUS : flags, fd, 0);
    close(fd);
    return pages;
}

static char *advised(int advice) {
    char *pages = map(MAP_PRIVATE, -1);
    if (madvise(pages, LEN, advice) != 0) abort();
    return pages;
}

static void *nap(void *number) {
    usleep(25000 * (long)number);
    return number;
}

int main(int count, char **arguments) {
    for (int n = count > 1 ? atoi(arguments[1]) : 0; n > 0; n--) map(MAP_SHARED, -1);
    char *kinds[KINDS] = {
        map(MAP_SHARED, -1),
        advised(MADV_WIPEONFORK),
        advised(MADV_DONTFORK),
        map(MAP_SHARED, memfd_create("state", 0)),
        map(MAP_SHARED, open("/state", O_RDWR | O_CREAT, 0600)),
        shmat(shmget(IPC_PRIVATE, LEN, 0600), NULL, 0),
    };
    pthread_t threads[THREADS];
    for (long n = 0; n < THREADS; n++) pthread_create(&threads[n], NULL, nap, (void *)n);
    // A shorter start would not be worth a snapshot.
    for (int n = 0; n < 500; n++) getppid();
    dprintf(1, "ready\n");
    for (int round = 1; round < ROUNDS; round++) {
        // The second page was a hole before.
        for (int n = 0; n < KINDS; n++) dprintf(1, "%d %d\n", ++kinds[n][0], ++kinds[n][round * PAGE]);
        if (fork() == 0) {
            dprintf(1, "child %d %d %d\n", ++kinds[0][0], kinds[1][0], msync(kinds[2], PAGE, MS_ASYNC));
            _exit(0);
        }
        wait(NULL);
        usleep(100000);
    }
    for (int n = 0; n < THREADS; n++) pthread_join(threads[n], NULL);
}
