// Fails by one bit of the source that its argument names, which it reads before any other call.

#ifdef BARE
// Without libc, the bit is the first of AT_RANDOM, whose key is 25.
__asm__(".globl _start; _start: mov %rsp, %rdi; call start");

void start(long *word) {
    for (word += *word + 2; *word++;) {}
    while (*word != 25) word += 2;
    __asm__ volatile("syscall" : : "a"(231), "D"(*(char *)word[1] & 1));
}
#else
#include <sys/auxv.h>
#include <sys/random.h>
#include <time.h>

int main(int count, char **arguments) {
    long drawn = 0;
    switch (arguments[count - 1][0]) {
    case 'a': return *(char *)getauxval(AT_RANDOM) & 1;
    case 'r': return getrandom(&drawn, sizeof drawn, GRND_NONBLOCK) < 0 || drawn & 1;
    case 'c': return time(0) / 86400 & 1;
    default: return 0;
    }
}
#endif
