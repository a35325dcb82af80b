// Has a planted defect behind five rare steps, and prints a line at each. With an argument, the defect is repaired.
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

int main(int count, char **arguments) {
    const char *steps[] = {"retrying", "reconnecting", "electing", "recovering", "repairing"};
    for (int n = 0; n < 5; n++) {
        unsigned request;
        usleep(10000);
        if (getrandom(&request, sizeof request, 0) < 0 || request % 6 != 0) return 0;
        dprintf(2, "request %u: %s\n", request, steps[n]);
    }
    if (count == 1) abort();
}
