/* Executes its arguments as steps, each a word and one operand. It is linked statically, so that it is a whole image. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/io_uring.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static void must(int has_succeeded, const char *what) {
    if (has_succeeded) return;
    printf("%s: %s\n", what, strerrorname_np(errno));
    exit(1);
}

static long millis(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static struct addrinfo *resolve(const char *name, int family) {
    struct addrinfo *found, hints = {.ai_family = family, .ai_socktype = SOCK_STREAM};
    return getaddrinfo(name, "80", &hints, &found) ? NULL : found;
}

static int dial(struct addrinfo *to) {
    int fd = socket(to->ai_family, SOCK_STREAM, 0);
    if (connect(fd, to->ai_addr, to->ai_addrlen) == 0) return fd;
    int cause = errno;
    close(fd);
    errno = cause;
    return -1;
}

/* It has no SO_REUSEADDR, and closes first. */
static void serve(const char *address) {
    struct addrinfo *own = resolve(address, AF_UNSPEC);
    int listener = socket(own->ai_family, SOCK_STREAM, 0);
    must(bind(listener, own->ai_addr, own->ai_addrlen) == 0 && listen(listener, 8) == 0, "bind");
    for (;;) {
        int fd = accept(listener, NULL, NULL);
        send(fd, "x", 1, MSG_NOSIGNAL);
        close(fd);
    }
}

/* Reports each change of the number of a name's addresses. */
static void count_addresses(const char *name) {
    for (int last = -1;; usleep(100000)) {
        int count = 0;
        for (struct addrinfo *one = resolve(name, AF_INET); one; one = one->ai_next) count++;
        if (count != last) printf("addresses %d\n", last = count);
    }
}

static void report_state(void) {
    const char *files[] = {"/mark", "/scratch/mark", "/dev/shm/mark", "/dev/mark"};
    printf("pid %d kept", getpid());
    for (int index = 0; index < 4; index++)
        if (open(files[index], O_CREAT | O_EXCL, 0600) < 0) printf(" %s", files[index]);
    if (mkdir("/scratch/locked", 0700) || open("/scratch/locked/file", O_CREAT, 0600) < 0) printf(" locked");
    chmod("/scratch/locked", 0500);
    if (shmget(77, 4096, IPC_CREAT | IPC_EXCL | 0600) < 0) printf(" segment");
    const char *generated[] = {"/etc/hosts", "/etc/resolv.conf", "/etc/hostname"};
    for (int index = 0; index < 3; index++) {
        char text[999] = "";
        int fd = open(generated[index], O_RDWR | O_APPEND);
        must(read(fd, text, sizeof text - 1) > 0 && write(fd, "# added\n", 8) == 8, generated[index]);
        if (strstr(text, "added")) printf(" %s", generated[index]);
    }
    puts(".");
}

static void list(const char *path) {
    struct dirent **entries;
    int count = scandir(path, &entries, NULL, alphasort);
    printf("%s has", path);
    for (int index = 2; index < count; index++) printf(" %s", entries[index]->d_name);
    puts(count < 0 ? " gone." : ".");
}

/* Asks io_uring for a feature. `fixed` uses a registered file. */
static int use_ring(const char *how) {
    struct io_uring_params params = {.flags = strcmp(how, "thread") ? 0 : IORING_SETUP_SQPOLL};
    int ring = syscall(SYS_io_uring_setup, 4, &params), file = 1, access = PROT_READ | PROT_WRITE;
    if (ring < 0) return -1;
    if (strcmp(how, "fixed")) return syscall(SYS_io_uring_register, ring, IORING_REGISTER_FILES, &file, 1);
    char *queue = mmap(0, params.sq_off.array + 16, access, MAP_SHARED, ring, IORING_OFF_SQ_RING);
    struct io_uring_sqe *entry = mmap(0, 4 * sizeof *entry, access, MAP_SHARED, ring, IORING_OFF_SQES);
    *entry = (struct io_uring_sqe){.opcode = IORING_OP_FSYNC, .flags = IOSQE_FIXED_FILE};
    *(unsigned *)(queue + params.sq_off.tail) = 1;
    return syscall(SYS_io_uring_enter, ring, 1, 1, IORING_ENTER_GETEVENTS, NULL, 0) - 1;
}

static void step(const char *word, char *operand) {
#define IS(name) (strcmp(word, name) == 0)
    char byte;
    if IS("say") puts(operand);
    else if IS("exit") exit(atoi(operand));
    else if IS("sleep") usleep(atof(operand) * 1e6);
    else if IS("has") must(access(operand, F_OK) == 0, operand);
    else if IS("touch") must(close(open(operand, O_CREAT | O_WRONLY, 0644)) == 0, operand);
    else if IS("open") must(open(operand, O_RDONLY) >= 0, operand);
    else if IS("unlink") must(unlink(operand) == 0, operand);
    else if IS("mkdir") must(mkdir(operand, 0777) == 0, operand);
    else if IS("rmdir") must(rmdir(operand) == 0, operand);
    else if IS("rename") { char *from = strsep(&operand, ":"); must(rename(from, operand) == 0, from); }
    else if IS("chroot") must(chroot(operand) == 0, "chroot");
    else if IS("once") { if (open(operand, O_CREAT | O_EXCL, 0644) >= 0) exit(sleep(2)); }
    else if IS("list") list(operand);
    else if IS("state") report_state();
    else if IS("serve") serve(operand);
    else if IS("count") count_addresses(operand);
    else if IS("resolve") { errno = ENOENT; must(resolve(operand, AF_INET) != NULL, "host not found"); }
    else if IS("connect") must(dial(resolve(operand, AF_INET)) >= 0, "connect");
    else if IS("connect6") must(read(dial(resolve(operand, AF_INET6)), &byte, 1) == 1, "connect");
    else if IS("need-ring") must(use_ring(operand) == 0, "io_uring");
    else if IS("try-ring") use_ring(operand);
    else if IS("fork") for (int left = atoi(operand); left > 0; left--) {
        int child = fork();
        must(child >= 0, "fork");
        if (child == 0) pause();
    }
    else if IS("map") must(mmap(0, atol(operand) << 30, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != MAP_FAILED, "map");
    else if IS("grow") must(ftruncate(open("/large", O_CREAT | O_WRONLY, 0644), atol(operand) << 20) == 0, "grow");
    else if IS("exchange") {
        struct addrinfo *to = resolve(operand, AF_INET);
        long start = millis();
        for (int round = 0; round < 100; round++) {
            int fd = dial(to);
            must(read(fd, &byte, 1) == 1 && close(fd) == 0, "exchange");
        }
        printf("100 exchanges in %s\n", millis() - start < 200 ? "under 200ms" : "more time");
    }
    else must(0, word);
}

int main(int count, char **words) {
    setlinebuf(stdout);
    for (int index = 1; index + 1 < count; index += 2) step(words[index], words[index + 1]);
    return 0;
}
