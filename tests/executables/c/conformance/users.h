// Users, capabilities and permissions. The simulated user is root if the real one is.
#include <dirent.h>
#include <grp.h>
#include <linux/capability.h>
#include <sys/inotify.h>
#include <sys/syscall.h>

static void become(int id) {
    if (geteuid() == 0 && (chmod(".", 0777) || setgroups(0, NULL) || setgid(id) || setuid(id))) abort();
}

// Returns whether the process has `CAP_CHOWN`: 1 as effective, and 2 as permitted.
static int chown_capability(void) {
    struct __user_cap_data_struct sets[2];
    if (syscall(SYS_capget, &(struct __user_cap_header_struct){_LINUX_CAPABILITY_VERSION_3}, sets)) return -1;
    return (sets[0].effective & 1) | (sets[0].permitted & 1) << 1;
}

CASE(ordinary_user_has_no_privileges) {
    become(1000);
    SHOW(setresuid(getuid(), geteuid(), -1));
    SHOW(seteuid(0));
    SHOW(setregid(0, -1));
    SHOW(setgroups(0, NULL));
    SHOW(chroot("."));
    SHOW(chown_capability());
    SHOW(prctl(PR_GET_SECUREBITS));
    SHOW(prctl(PR_SET_SECUREBITS, 1L));
    SHOW(prctl(PR_CAPBSET_DROP, 0L));
}

CASE(permissions_are_enforced) {
    become(1000);
    mkdir("d", 0755);
    SHOW(fchmod(new_file("d/f", "text"), 0400));
    SHOW(open("d/f", O_RDONLY) > 0);
    SHOW(open("d/f", O_RDONLY | O_TRUNC));
    SHOW(truncate("d/f", 0));
    SHOW(access("d/f", W_OK));
    SHOW(chown("d/f", 0, -1));
    SHOW(chown("d/f", getuid(), getgid()));
    chmod("d", 0500);
    SHOW(mkdir("d/e", 0700));
    SHOW(mkdir("d/f", 0700));
    SHOW(unlink("d/f"));
    SHOW(unlink("d/missing"));
    SHOW(rename("d/f", "g"));
    SHOW(symlink("f", "d/l"));
    chmod("d", 0600);
    SHOW(access("d/f", F_OK));
    SHOW(chdir("d"));
    SHOW(inotify_add_watch(inotify_init(), "d", IN_CREATE));
    chmod("d", 0300);
    SHOW(inotify_add_watch(inotify_init(), "d", IN_CREATE));
    chmod("d", 0700);
    SHOW(unlink("d/f"));
}

static void *end_at_once(void *nothing) {
    return nothing;
}

CASE(limit_of_processes_counts_threads) {
    pthread_t thread;
    become(1000);
    SHOW(pthread_create(&thread, NULL, end_at_once, NULL) ?: pthread_join(thread, NULL));
    SHOW(setrlimit(RLIMIT_NPROC, &(struct rlimit){0, 0}));
    SHOW(pthread_create(&thread, NULL, end_at_once, NULL));
    SHOW(fork());
}

CASE(root_gives_up_its_privileges) {
    struct stat file;
    SHOW(geteuid() == 0);
    if (geteuid() != 0) return;
    mkdir("sticky", 0777);
    SHOW(chown("sticky", 0, 7) || chmod("sticky", 03777));
    SHOW(fchown(new_file("sticky/f", "text"), 33, -1));
    SHOW(stat("sticky/f", &file) ?: file.st_uid * 100 + file.st_gid);
    SHOW(seteuid(34) ?: chown_capability());
    SHOW(open("sticky/f", O_RDONLY));
    SHOW(access("sticky/f", R_OK));
    SHOW(unlink("sticky/f"));
    SHOW(chmod("sticky/f", 0777));
    SHOW(utimes("sticky/f", NULL));
    SHOW(seteuid(0) ?: chown_capability());
    IN_CHILD(prctl(PR_SET_KEEPCAPS, 1L); SHOW(setuid(33) ?: chown_capability()));
    IN_CHILD(become(33); SHOW(chown_capability()); SHOW(setuid(0)); SHOW(kill(getppid(), 0)); SHOW(unlink("sticky/f")));
}
