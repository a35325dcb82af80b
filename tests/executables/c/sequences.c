// Draws sequences of calls on files and on loopback sockets, and prints a line with the results of each.
// Usage: sequences FIRST COUNT, in an empty directory. No call blocks, and all ports are its own.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { CALLS = 24 };
static unsigned long state;
static char data[20000];
// For ext4, a preallocated block is data or a hole, depending on whether it is cached. So is the last block after a hole
// that ends exactly with the file, depending on the version of Linux.
static int has_unclear_holes;

static int below(int bound) {
    state = state * 6364136223846793005 + 1442695040888963407;
    return (state >> 33) % bound;
}

#define ANY(...) ((int[]){__VA_ARGS__})[below(sizeof (int[]){__VA_ARGS__} / sizeof(int))]
// Makes a call, and prints its description and its result.
#define SHOW(call, ...) (printf(" " __VA_ARGS__), result(call))

static long result(long value) {
    value < 0 ? printf("=E%d", errno) : printf("=%ld", value);
    return value;
}

static void show_data(long len) {
    unsigned sum = 0;
    for (long n = 0; n < len; n++) sum = sum * 31 + data[n];
    if (len > 0) printf(":%x", sum);
}

static int replace(int *slot, int fd) {
    if (fd < 0) return -1;
    close(*slot), *slot = fd;
    return 0;
}

static void file_call(int *fds) {
    static const char *const names[] = {"a", "a", "b", "b", "c", "d/a"};
    int n = below(2), fd = fds[n], at = ANY(0, 0, 1, 4095, 4096, 8192, 40000), len = ANY(0, 1, 100, 4096, 9000), how;
    const char *name = names[below(6)], *other = names[below(6)], *key = below(2) ? "user.x" : "user.y";
    char path[40];
    struct stat status;
    sprintf(path, "/proc/self/fd/%d", fd);
    switch (below(20)) {
    case 0: case 1:
        how = ANY(O_RDONLY, O_WRONLY, O_RDWR, O_RDWR);
        how |= ANY(0, O_CREAT, O_CREAT, O_CREAT | O_EXCL, O_TRUNC, O_APPEND, O_CREAT | O_DSYNC);
        SHOW(replace(fds + n, open(name, how, 0644)), "open(%d,%s,%o)", n, name, how);
        break;
    case 2:
        how = O_TMPFILE | ANY(O_RDONLY, O_WRONLY, O_RDWR, O_RDWR | O_EXCL), name = below(4) ? "d" : name;
        SHOW(replace(fds + n, open(name, how, 0600)), "open(%d,%s,%o)", n, name, how);
        break;
    case 3: SHOW(write(fd, data, len), "write(%d,%d)", n, len); break;
    case 4: case 5:
        how = ANY(0, 0, 0, RWF_DSYNC, RWF_APPEND), at = below(4) ? at : -1;
        SHOW(pwritev2(fd, &(struct iovec){data, len}, 1, at, how), "pwritev2(%d,%d,%d,%d)", n, len, at, how);
        break;
    case 6: show_data(SHOW(read(fd, data, len), "read(%d,%d)", n, len)); break;
    case 7: show_data(SHOW(pread(fd, data, len, at), "pread(%d,%d,%d)", n, len, at)); break;
    case 8:
        how = has_unclear_holes || below(2) ? ANY(SEEK_SET, SEEK_CUR, SEEK_END) : ANY(SEEK_DATA, SEEK_HOLE);
        SHOW(lseek(fd, at, how), "lseek(%d,%d,%d)", n, at, how);
        break;
    case 9: SHOW(ftruncate(fd, at), "ftruncate(%d,%d)", n, at); break;
    case 10:
        how = ANY(0, FALLOC_FL_KEEP_SIZE, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE, FALLOC_FL_ZERO_RANGE);
        has_unclear_holes |= !(how & FALLOC_FL_PUNCH_HOLE) || (!fstat(fd, &status) && at + len == status.st_size);
        SHOW(fallocate(fd, how, at, len), "fallocate(%d,%d,%d,%d)", n, how, at, len);
        break;
    case 11: case 12:
        how = ANY(0, RENAME_NOREPLACE, RENAME_EXCHANGE);
        SHOW(renameat2(AT_FDCWD, name, AT_FDCWD, other, how), "rename(%s,%s,%d)", name, other, how);
        break;
    case 13: SHOW(linkat(AT_FDCWD, path, AT_FDCWD, name, AT_SYMLINK_FOLLOW), "linkat(%d,%s)", n, name); break;
    case 14:
        how = open(name, ANY(O_RDONLY, O_PATH));
        SHOW(fdatasync(how), "fdatasync(%s)", name), close(how);
        SHOW(unlink(name), "unlink(%s)", name);
        break;
    case 15:
        if (!SHOW(fstat(fd, &status), "fstat(%d)", n)) printf(":%ld,%ld,%o", status.st_size, status.st_nlink, status.st_mode);
        SHOW(stat(name, &status) ?: status.st_size, "stat(%s)", name);
        break;
    case 16:
        how = below(3);
        SHOW(fsetxattr(fd, key, data, len, how), "fsetxattr(%d,%s,%d,%d)", n, key, len, how);
        break;
    case 17:
        how = SHOW(getxattr(name, key, data, len), "getxattr(%s,%s,%d)", name, key, len);
        show_data(len ? how : 0);
        SHOW(flistxattr(fd, data, len), "flistxattr(%d,%d)", n, len);
        break;
    case 18: SHOW(removexattr(name, key), "removexattr(%s,%s)", name, key); break;
    default: SHOW(copy_file_range(fd, &(off_t){at}, fds[!n], NULL, len, 0), "copy_file_range(%d,%d,%d)", n, at, len);
    }
}

static void files(void) {
    mkdir("d", 0755), has_unclear_holes = 0;
    int fds[2] = {open("a", O_RDWR | O_CREAT, 0644), open("b", O_RDWR | O_CREAT, 0644)};
    for (int call = 0; call < CALLS; call++) memset(data, 'a' + call, sizeof data), file_call(fds);
    close(fds[0]), close(fds[1]), unlink("a"), unlink("b"), unlink("c"), unlink("d/a");
}

static int option(int fd, int level, int name) {
    unsigned char value[4];
    return getsockopt(fd, level, name, value, &(socklen_t){4}) ?: value[0];
}

static void socket_call(int *fds, int is_stream) {
    int n = below(2), fd = fds[n], len = ANY(1, 1, 100, 5000), how;
    struct pollfd polled = {fd, POLLIN | POLLOUT | POLLRDHUP};
    struct sockaddr_in peer;
    if (fd < 0) return;
    switch (below(16)) {
    case 0 ... 3: SHOW(send(fd, data, len, MSG_NOSIGNAL), "send(%d,%d)", n, len); break;
    case 4 ... 8:
        how = ANY(0, 0, MSG_PEEK), len = ANY(1, 100, sizeof data);
        show_data(SHOW(recv(fd, data, len, how), "recv(%d,%d,%d)", n, len, how));
        break;
    case 9: case 10: SHOW((poll(&polled, 1, 0), polled.revents), "poll(%d)", n); break;
    case 11: SHOW(ioctl(fd, FIONREAD, &how) ?: how, "unread(%d)", n); break;
    case 12: SHOW(option(fd, SOL_SOCKET, SO_ERROR), "error(%d)", n); break;
    case 13: SHOW(getpeername(fd, &peer, &(socklen_t){sizeof peer}), "peer(%d)", n); break;
    case 14:
        how = below(3);
        if (is_stream) SHOW(shutdown(fd, how), "shutdown(%d,%d)", n, how);
        break;
    default:
        how = below(3) == 0;
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){how, 0}, sizeof(struct linger));
        SHOW(close(fd), "close(%d,%d)", n, how), fds[n] = -1;
    }
}

// An address of its own keeps a datagram for a closed port from reaching another program.
static int bound(int type, struct sockaddr_in *address) {
    int fd = socket(AF_INET, type | SOCK_NONBLOCK, 0);
    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = inet_addr("127.84.0.1")};
    if (bind(fd, address, sizeof *address) || getsockname(fd, address, &(socklen_t){sizeof *address})) exit(1);
    // Nagle's algorithm is off in the simulation.
    if (type == SOCK_STREAM) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return fd;
}

static void sockets(int type) {
    struct sockaddr_in at[2];
    int fds[2] = {bound(type, at), bound(type, at + 1)}, is_stream = type == SOCK_STREAM;
    SHOW(is_stream ? listen(fds[1], 1) : connect(fds[1], at, sizeof *at), "%s", is_stream ? "tcp" : "udp");
    SHOW(connect(fds[0], at + 1, sizeof *at), "connect");
    if (is_stream) {
        SHOW(replace(fds + 1, accept4(fds[1], NULL, NULL, SOCK_NONBLOCK)), "accept");
        SHOW(option(fds[0], IPPROTO_TCP, TCP_INFO), "state");
    }
    for (int call = 0; call < CALLS; call++) memset(data, 'a' + call, sizeof data), socket_call(fds, is_stream);
    close(fds[0]), close(fds[1]);
}

int main(int count, char **arguments) {
    if (count != 3) return 2;
    umask(022);
    for (long first = atol(arguments[1]), number = first; number < first + atol(arguments[2]); number++) {
        state = number * 0x9e3779b97f4a7c15;
        printf("%ld:", number);
        number % 2 ? files() : sockets(number % 8 ? SOCK_STREAM : SOCK_DGRAM);
        puts("");
    }
}
