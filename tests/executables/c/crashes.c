// A program that crashes or hangs as its argument says. Tests find its lines by the comments at their ends.

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

static pthread_mutex_t first = PTHREAD_MUTEX_INITIALIZER, second = PTHREAD_MUTEX_INITIALIZER;

void store_order(int *order) {
    *order = 7; // the fault
}

void serve(void) {
    puts("serving");
    fflush(stdout);
    store_order(NULL); // its caller
}

void on_fault(int signal) {
    abort(); // the handler
}

void run_generated_code(void) {
    void *code = mmap(NULL, 4096, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    // The instructions `push rax` and `ud2`.
    memcpy(code, "\x50\x0f\x0b", 3);
    ((void (*)(void))code)(); // the call of generated code
}

void *lock_backwards(void *unused) {
    pthread_mutex_lock(&second);
    sleep(1);
    pthread_mutex_lock(&first); // the wait of the thread
    return NULL;
}

void lock_forwards(void) {
    pthread_t thread;
    pthread_mutex_lock(&first);
    pthread_create(&thread, NULL, lock_backwards, NULL);
    sleep(1);
    fputs("locking\n", stderr);
    pthread_mutex_lock(&second); // the wait of main
}

int main(int count, char **arguments) {
    const char *what = arguments[1];
    if (!strcmp(what, "deadlock")) {
        lock_forwards();
    } else if (!strcmp(what, "handled")) {
        signal(SIGSEGV, on_fault);
        serve();
    } else if (!strcmp(what, "generated")) {
        run_generated_code();
    } else if (!strcmp(what, "fault")) {
        serve();
    } else if (!strcmp(what, "talkative")) {
        for (int line = 0; line < 2500; line++) {
            dprintf(1, "line %d\n", line); // the output
        }
        return 1;
    } else if (!strcmp(what, "child")) {
        if (fork() == 0) {
            serve();
        }
        wait(NULL);
    } else if (!strcmp(what, "failing child")) {
        if (fork() == 0) {
            exit(1);
        }
        wait(NULL);
    }
    return 0;
}
