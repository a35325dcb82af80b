// Prints the address of a host. The image `musl` has nothing but this program and its linker.
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>

int main(int count, char **words) {
    struct addrinfo *found;
    if (count < 2 || getaddrinfo(words[1], NULL, NULL, &found) != 0) {
        return 1;
    }
    printf("%s %s\n", words[1], inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
    return 0;
}
