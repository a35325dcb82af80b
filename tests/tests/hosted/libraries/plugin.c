// A library for the tests of `dlopen`. Its constructor, its destructors and its functions call libc.

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

int base(void);

int calls;
static pthread_key_t key;
__thread int seven __attribute__((tls_model("initial-exec"))) = 7;

static void note(const char *text) {
    int fd = open("/log", O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (write(fd, text, strlen(text)) < 0) abort();
    close(fd);
}

static void at_end(void) { note("atexit "); }

__attribute__((constructor)) static void begin(void) {
    sleep(1);
    if (pthread_key_create(&key, free) != 0) abort();
    atexit(at_end);
    note("constructor ");
}

__attribute__((destructor)) static void end(void) { note("destructor "); }

int count(void) { return ++calls; }

int count_in_base(void) { return base(); }

int thread_local_number(void) { return seven; }

int process_id(void) { return getpid(); }

int call(int (*function)(void)) { return function() + 1; }
