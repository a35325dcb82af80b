// Locks of files, shared memory, and descriptors in messages.

static int lock(int fd, int command, short type, off_t start) {
    return fcntl(fd, command, &(struct flock){.l_type = type, .l_start = start, .l_len = 1});
}

CASE(record_lock_belongs_to_a_process) {
    int fd = new_file("file", "");
    SHOW(lock(fd, F_SETLK, F_WRLCK, 0));
    IN_CHILD(
        struct flock found = {.l_type = F_RDLCK};
        SHOW(fcntl(fd, F_GETLK, &found));
        SHOW(found.l_type == F_WRLCK && found.l_len == 1 && found.l_pid == getppid());
        SHOW(lock(fd, F_SETLK, F_RDLCK, 0));
        SHOW(lock(fd, F_SETLK, F_WRLCK, 1));
        close(fd)
    );
    IN_CHILD(SHOW(lock(fd, F_SETLK, F_RDLCK, 0)); SHOW(lock(fd, F_SETLK, F_WRLCK, 1)));
    pid_t child = CHILD(_exit(lock(fd, F_SETLKW, F_WRLCK, 0)));
    usleep(20000);
    SHOW(waitpid(child, NULL, WNOHANG));
    close(open("file", O_RDONLY));
    SHOW(status_of(child, 0));
}

// Holds one byte and waits for the other. Returns the error.
static int lock_crosswise(int fd, int own, struct gate locked, struct gate both) {
    lock(fd, F_SETLK, F_WRLCK, own);
    release(locked);
    await(both);
    return lock(fd, F_SETLKW, F_WRLCK, !own) ? errno : 0;
}

CASE(deadlock_of_record_locks_is_detected) {
    int fd = new_file("file", "");
    struct gate a = new_gate(), b = new_gate();
    pid_t first = CHILD(_exit(lock_crosswise(fd, 0, a, b))), second = CHILD(_exit(lock_crosswise(fd, 1, b, a)));
    SHOW((status_of(first, 0) + status_of(second, 0)) >> 8);
}

CASE(flock_belongs_to_an_open_file) {
    int fd = new_file("file", ""), other = open("file", O_RDWR);
    SHOW(flock(fd, LOCK_EX));
    SHOW(lock(fd, F_OFD_SETLK, F_WRLCK, 0));
    IN_CHILD(SHOW(flock(fd, LOCK_EX | LOCK_NB)); SHOW(flock(other, LOCK_SH | LOCK_NB)));
    pid_t child = CHILD(idle());
    close(fd);
    SHOW(flock(other, LOCK_SH | LOCK_NB));
    SHOW(lock(other, F_OFD_SETLK, F_WRLCK, 0));
    SHOW(killed(child));
    SHOW(flock(other, LOCK_SH | LOCK_NB));
    SHOW(lock(other, F_OFD_SETLK, F_WRLCK, 0));
}

static void *map(int flags, int fd) {
    return mmap(NULL, 4096, PROT_READ | PROT_WRITE, flags, fd, 0);
}

CASE(only_shared_mappings_show_the_stores_of_a_child) {
    int fd = new_file("file", "abc");
    char *all[] = {map(MAP_SHARED | MAP_ANONYMOUS, -1), map(MAP_PRIVATE | MAP_ANONYMOUS, -1), map(MAP_SHARED, fd),
                   map(MAP_PRIVATE, fd)};
    // Until its first store, a private mapping may show the changes of its file.
    all[3][0] = 'p';
    IN_CHILD(for (int n = 0; n < 4; n++) all[n][0] = '0' + n; munmap(all[0], 4096));
    for (int n = 0; n < 4; n++) printf("'%s'\n", all[n]);
    show_read(fd, 9);
    IN_CHILD(((char *)map(MAP_SHARED, open("file", O_RDWR)))[1] = 'x'; SHOW(pwrite(fd, "y", 1, 2)); raise(SIGKILL));
    puts(all[2]);
}

CASE(named_shared_memory) {
    char name[40];
    sprintf(name, "/tumult-conformance-%d", getpid());
    int fd = shm_open(name, O_RDWR | O_CREAT | O_EXCL, 0600);
    SHOW(ftruncate(fd, 4096));
    char *memory = map(MAP_SHARED, fd);
    IN_CHILD(strcpy(map(MAP_SHARED, shm_open(name, O_RDWR, 0)), "by name"));
    SHOW(shm_unlink(name));
    SHOW(shm_open(name, O_RDWR, 0));
    puts(memory);
}

CASE(system_v_segment_counts_its_processes) {
    struct shmid_ds state;
    int id = shmget(IPC_PRIVATE, 5000, 0600);
    char *memory = shmat(id, NULL, 0);
    IN_CHILD(strcpy(shmat(id, NULL, 0), "attached"); SHOW(shmctl(id, IPC_STAT, &state) ?: state.shm_nattch));
    puts(memory);
    SHOW(shmctl(id, IPC_STAT, &state) ?: state.shm_nattch);
    SHOW(state.shm_segsz);
    SHOW(state.shm_cpid == getpid());
    IN_CHILD(*(volatile char *)shmat(id, NULL, SHM_RDONLY) = 0);
    SHOW(shmctl(id, IPC_RMID, NULL));
    puts(memory);
    SHOW(shmdt(memory + 1));
    SHOW(shmdt(memory));
    SHOW(shmctl(id, IPC_STAT, &state));
    SHOW(shmget(IPC_PRIVATE, 0, 0600));
}

CASE(locks_in_shared_memory_work_between_processes) {
    struct {
        pthread_mutex_t mutex;
        sem_t done;
        int total;
    } *shared = map(MAP_SHARED | MAP_ANONYMOUS, -1);
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_mutex_init(&shared->mutex, &attributes);
    sem_init(&shared->done, 1, 0);
    for (int n = 0; n < 3; n++) CHILD(
        for (int round = 0; round < 10; round++) {
            pthread_mutex_lock(&shared->mutex);
            int before = shared->total;
            usleep(10);
            shared->total = before + 1;
            pthread_mutex_unlock(&shared->mutex);
        }
        sem_post(&shared->done)
    );
    for (int n = 0; n < 3; n++) SHOW(sem_wait(&shared->done));
    SHOW(shared->total);
}

static int send_descriptors(int socket, const char *text, int *fds, int count) {
    long room[8] = {0};
    struct msghdr message = {.msg_iov = &(struct iovec){(char *)text, strlen(text)}, .msg_iovlen = 1,
                             .msg_control = room, .msg_controllen = CMSG_SPACE(count * sizeof(int))};
    *CMSG_FIRSTHDR(&message) = (struct cmsghdr){CMSG_LEN(count * sizeof(int)), SOL_SOCKET, SCM_RIGHTS};
    memcpy(CMSG_DATA(CMSG_FIRSTHDR(&message)), fds, count * sizeof(int));
    return sendmsg(socket, &message, 0);
}

// Prints a message, for which there is room for `count` descriptors. Returns the first one.
static int receive_descriptors(int socket, int count, int flags) {
    long room[8] = {0};
    char text[20] = "";
    struct msghdr message = {.msg_iov = &(struct iovec){text, 19}, .msg_iovlen = 1, .msg_control = room,
                             .msg_controllen = count ? CMSG_LEN(count * sizeof(int)) : 0};
    SHOW(recvmsg(socket, &message, flags));
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    printf("'%s' %d %zu\n", text, message.msg_flags & MSG_CTRUNC, header ? header->cmsg_len : 0);
    return header ? *(int *)CMSG_DATA(header) : -1;
}

static void pass_descriptors(int type) {
    int pair[2];
    socketpair(AF_UNIX, type, 0, pair);
    IN_CHILD(
        int fd = new_file("file", "abcdef");
        show_read(fd, 2);
        SHOW(send_descriptors(pair[0], "bad", (int[]){99}, 1));
        SHOW(send_descriptors(pair[0], "one", (int[]){fd}, 1));
        SHOW(send_descriptors(pair[0], "three", (int[]){fd, fd, fd}, 3));
        SHOW(write(pair[0], "plain", 5))
    );
    int fd = receive_descriptors(pair[1], 4, MSG_CMSG_CLOEXEC);
    SHOW(fcntl(fd, F_GETFD));
    show_read(fd, 2);
    fd = receive_descriptors(pair[1], 2, 0);
    SHOW(fcntl(fd, F_GETFD));
    show_read(fd, 2);
    receive_descriptors(pair[1], 2, 0);
    // A descriptor stays open while it is in a message, and is closed if the receiver has no room for it.
    struct gate gate = new_gate();
    SHOW(send_descriptors(pair[0], "pipe", gate.ends + 1, 1));
    close(gate.ends[1]);
    SHOW(poll(&(struct pollfd){gate.ends[0], POLLIN}, 1, 0));
    receive_descriptors(pair[1], 0, 0);
    SHOW(poll(&(struct pollfd){gate.ends[0], POLLIN}, 1, 0));
}

CASE(stream_passes_descriptors) {
    pass_descriptors(SOCK_STREAM);
}

CASE(datagram_passes_descriptors) {
    pass_descriptors(SOCK_DGRAM);
}

CASE(packet_passes_descriptors) {
    pass_descriptors(SOCK_SEQPACKET);
}

CASE(pair_keeps_packets_apart_and_ends_with_its_peer) {
    int pair[2];
    char byte;
    socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair);
    IN_CHILD(for (int n = 0; n < 3; n++) SHOW(write(pair[0], "abcdef" + n, 3)));
    close(pair[0]);
    show_read(pair[1], 2);
    show_read(pair[1], 9);
    SHOW(recv(pair[1], &byte, 1, MSG_TRUNC));
    show_read(pair[1], 9);
}
