/* /proc agrees with the system calls. */
#include "probe.h"
#include <dirent.h>
#include <stdarg.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

/* The results of these three functions are never freed. */
__attribute__((format(printf, 1, 2))) static char *format(const char *pattern, ...) {
    char *text;
    va_list arguments;
    va_start(arguments, pattern);
    MUST(vasprintf(&text, pattern, arguments));
    va_end(arguments);
    return text;
}

static char *content(const char *path) {
    char *text = NULL;
    FILE *file = fdopen(MUST(open(path, O_RDONLY)), "r");
    MUST(getdelim(&text, &(size_t){0}, 0, file));
    fclose(file);
    return text;
}

static char *target(const char *path) {
    char *text = calloc(1, 4096);
    MUST(readlink(path, text, 4095));
    return text;
}

static char *fd_path(int fd) { return format("/proc/self/fd/%d", fd); }

static unsigned long inode(int fd) {
    struct stat status;
    MUST(fstat(fd, &status));
    return status.st_ino;
}

static int lists(DIR *directory, int number) {
    rewinddir(directory);
    for (struct dirent *entry; (entry = readdir(directory));)
        if (atoi(entry->d_name) == number) return 1;
    return 0;
}

static void paths(void) {
    struct statfs system;
    SHOW("access", access("/proc/self/status", R_OK));
    int self = MUST(open("/proc/self", O_PATH));
    SHOW_OK("openat", openat(self, "stat", O_RDONLY));
    SHOW("faccessat", faccessat(self, "../sys//kernel/./ostype", R_OK, 0));
    SHOW("missing", openat(self, "missing", O_RDONLY));
    SHOW("below a file", openat(self, "stat/x", O_RDONLY));
    SHOW("leading zero", access(format("/proc/0%d", getpid()), F_OK));
    CHECK("cannot create", open("/proc/new", O_CREAT | O_WRONLY, 0600) < 0 && mkdir("/sys/new", 0700) < 0);
    MUST(statfs("/proc/uptime", &system));
    SHOW("type", system.f_type);
    reap(CHILD(MUST(chdir("/proc/self")); CHECK("relative", atoi(content("stat")) == getpid())));
    CHECK("through root", atoi(content("/proc/self/root/proc/self/stat")) == getpid());
}

static void *named_thread(void *argument) {
    char name[16];
    take_byte(*(int *)argument);
    MUST(prctl(PR_GET_NAME, name));
    printf("name: %s, comm: %s", name, content("/proc/thread-self/comm"));
    CHECK("thread-self", !strcmp(target("/proc/thread-self"), format("%d/task/%d", getpid(), gettid())));
    CHECK("thread listed", lists(opendir("/proc/self/task"), gettid()));
    CHECK("thread listed as a process", lists(opendir("/proc"), gettid()));
    CHECK("two threads", strstr(content("/proc/self/status"), "\nThreads:\t2\n"));
    return NULL;
}

static void processes(void) {
    int go[2], fields = 1;
    MUST(pipe(go));
    DIR *all = opendir("/proc");
    pid_t child = CHILD(take_byte(go[0]));
    MUST(setpgid(child, child));
    CHECK("child listed", lists(all, child));
    char *path = format("/proc/%d/stat", child);
    for (char *c = content(path); *c; c++) fields += *c == ' ';
    SHOW("fields", fields);
    put(go[1], "x");
    MUST(waitid(P_PID, child, &(siginfo_t){0}, WEXITED | WNOWAIT));
    CHECK("zombie", strstr(content(path), format("%d (probe) Z %d %d ", child, getpid(), child)));
    reap(child);
    SHOW("after wait", access(path, F_OK));
    CHECK("listed after wait", lists(all, child));

    pthread_t thread = start_thread(named_thread, go);
    SHOW_ERROR("rename a thread", pthread_setname_np(thread, "worker"));
    put(go[1], "x");
    pthread_join(thread, NULL);

    MUST(setrlimit(RLIMIT_NOFILE, &(struct rlimit){200, 300}));
    printf("%.73s\n", strstr(content("/proc/self/limits"), "Max open files"));
    put(MUST(open("/proc/self/oom_score_adj", O_WRONLY | O_TRUNC)), "1000\n");
    SHOW("oom_score_adj", atoi(content("/proc/self/oom_score_adj")));
    CHECK("oom_score", atoi(content("/proc/self/oom_score")) > 1300);
    int score = MUST(open("/proc/self/oom_score_adj", O_RDWR));
    SHOW("out of range", write(score, "1001", 4));
    SHOW("no number", write(score, "x", 1));
    show_read("unchanged", score);
    put(MUST(open("/proc/self/coredump_filter", O_WRONLY)), "0xf07");
    reap(CHILD(printf("inherited: %s", content("/proc/self/oom_score_adj"));
               printf("inherited: %s", content("/proc/self/coredump_filter"));
               put(MUST(open("/proc/self/coredump_filter", O_WRONLY)), "0")));
    printf("not shared: %s", content("/proc/self/coredump_filter"));
}

static void descriptors(void) {
    int ends[2], memory = MUST(memfd_create("m", 0)), deleted = MUST(open("gone", O_CREAT | O_WRONLY, 0600));
    put(memory, "memory"), put(deleted, "deleted");
    MUST(unlink("gone"));
    show_read("memfd", MUST(open(fd_path(memory), O_RDONLY)));
    SHOW("the host's entries", access("/.host/process/stat", F_OK));
    puts(target(fd_path(memory)));
    show_read("deleted file", MUST(open(format("/dev/fd/%d", deleted), O_RDONLY)));
    CHECK("position", strstr(content(format("/proc/self/fdinfo/%d", memory)), "pos:\t6\n"));
    MUST(pipe(ends));
    CHECK("pipe", !strcmp(target(fd_path(ends[0])), format("pipe:[%lu]", inode(ends[0]))));
    reap(CHILD(close_pair(ends); put(MUST(open(format("/proc/%d/fd/%d", getppid(), ends[1]), O_WRONLY)), "child")));
    show_read("the parent's pipe", ends[0]);
    DIR *all = opendir("/proc/self/fd");
    CHECK("lists itself", lists(all, dirfd(all)));
    close(memory);
    CHECK("lists a closed one", lists(all, memory));
}

static void sockets(void) {
    struct sockaddr_in address;
    struct stat status;
    int fd = bound_socket(SOCK_STREAM, &address);
    MUST(listen(fd, 1));
    MUST(stat(fd_path(fd), &status));
    CHECK("stat of a socket", S_ISSOCK(status.st_mode) && status.st_ino == inode(fd));
    CHECK("socket", !strcmp(target(fd_path(fd)), format("socket:[%lu]", inode(fd))));
    SHOW("reopen a socket", open(format("/proc/%d/fd/%d", getpid(), fd), O_RDWR));
    char *line = strstr(content("/proc/net/tcp"), format("0100007F:%04X 00000000:0000 0A", ntohs(address.sin_port)));
    CHECK("listener", line && strstr(strtok(line, "\n"), format(" %lu ", inode(fd))));
}

static void machine(void) {
    char before[64] = "", after[64] = "";
    struct stat status;
    int fd = MUST(open("/proc/uptime", O_RDONLY));
    MUST(read(fd, before, 63));
    nanosleep(&SPEC(20), NULL);
    MUST(lseek(fd, 0, SEEK_SET));
    MUST(read(fd, after, 63));
    CHECK("uptime advances", atof(after) > atof(before));
    const char *boot = "/proc/sys/kernel/random/boot_id", *uuid = "/proc/sys/kernel/random/uuid";
    CHECK("same boot_id", !strcmp(content(boot), content(boot)));
    CHECK("same uuid", !strcmp(content(uuid), content(uuid)));
    printf("uuid: %zu bytes, version %c\n", strlen(content(uuid)), content(uuid)[14]);
    MUST(stat("/proc", &status));
    char *mount = format(" %u:%u / /proc ", major(status.st_dev), minor(status.st_dev));
    CHECK("mountinfo", strstr(content("/proc/self/mountinfo"), mount));
    CHECK("mounts", strstr(content("/proc/mounts"), " /proc proc "));
    printf("loopback: %s", content("/sys/class/net/lo/type"));
}

int main(void) {
    paths();
    processes();
    descriptors();
    sockets();
    machine();
}
