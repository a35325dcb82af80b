// Prints whether options of loopback sockets have their effects.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static char data[1 << 20];
static int listener, client;

static int with_option(int type, int level, int name, int value) {
    int fd = socket(AF_INET, type, 0);
    setsockopt(fd, level, name, &value, sizeof value);
    return fd;
}

// Connects two new sockets that have an option.
static void begin(int type, int level, int name, int value) {
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    listener = with_option(type, level, name, value), client = with_option(type, level, name, value);
    bind(listener, (void *)&at, sizeof at), listen(listener, 1);
    getsockname(listener, (void *)&at, &(socklen_t){sizeof at});
    connect(client, (void *)&at, sizeof at);
}

static int arrives(int fd, int ms) { return poll(&(struct pollfd){fd, POLLIN}, 1, ms); }

int main(void) {
    begin(SOCK_STREAM, SOL_SOCKET, SO_SNDBUF, 4096);
    printf("small send buffer: %d\n", send(client, data, sizeof data, MSG_DONTWAIT) < 500000);

    begin(SOCK_STREAM, SOL_SOCKET, SO_RCVBUF, 4096);
    int server = accept(listener, 0, 0), count = 0;
    send(client, data, sizeof data, MSG_DONTWAIT), usleep(10000);
    printf("small receive buffer: %d\n", recv(server, data, sizeof data, MSG_PEEK) < 10000);
    setsockopt(client, SOL_SOCKET, SO_LINGER, &(struct linger){1, 2}, sizeof(struct linger));
    time_t before = time(0);
    close(client);
    printf("close lingers: %d\n", time(0) - before >= 2);

    begin(SOCK_STREAM, IPPROTO_TCP, TCP_DEFER_ACCEPT, 5);
    printf("accept waits for data: %d\n", !arrives(listener, 300) && write(client, "x", 1) && arrives(listener, 10));
    begin(SOCK_STREAM, IPPROTO_TCP, TCP_DEFER_ACCEPT, 1);
    printf("but not forever: %d\n", !arrives(listener, 300) && arrives(listener, 2000));

    begin(SOCK_STREAM, IPPROTO_TCP, TCP_CORK, 1);
    server = accept(listener, 0, 0);
    printf("cork holds: %d\n", write(client, "x", 1) && !arrives(server, 100) && arrives(server, 300));

    begin(SOCK_DGRAM, SOL_SOCKET, SO_RCVBUF, 4096);
    for (int n = 0; n < 50; n++) write(client, data, 1200);
    while (arrives(listener, 10)) count += read(listener, data, 1200) > 0;
    printf("few datagrams: %d\n", count < 10);
}
