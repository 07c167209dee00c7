/* inotify: the events of each file operation, the flags of watches, and reading. */
#include "probe.h"
#include <sys/inotify.h>
#include <sys/un.h>

static int instance;

/* Prints the queued events. "=" marks one with the cookie of its predecessor. */
static void events(const char *label) {
    _Alignas(struct inotify_event) char bytes[4096];
    long len = read(instance, bytes, sizeof bytes);
    uint32_t cookie = 0;
    printf("%s:", label);
    for (long at = 0; at < len;) {
        struct inotify_event *event = (void *)(bytes + at);
        printf(" %s%d/%x/%s", cookie && cookie == event->cookie ? "=" : "", event->wd, event->mask,
               event->len ? event->name : "");
        cookie = event->cookie;
        at += sizeof *event + event->len;
    }
    puts("");
}

#define AFTER(call) (MUST(call), events(#call))

static int watch(const char *path, uint32_t mask) { return inotify_add_watch(instance, path, mask); }

static void operations(void) {
    int fd, copy;
    MUST(mkdir("d", 0777));
    SHOW("watch of a directory", watch("d", IN_ALL_EVENTS));
    AFTER(fd = open("d/a", O_CREAT | O_RDWR, 0666));
    put(fd, "merged with");
    AFTER(write(fd, "the next", 8));
    SHOW("watch of a file", watch("d/a", IN_ALL_EVENTS));
    AFTER(pread(fd, &(char){0}, 1, 0));
    AFTER(read(fd, &(char){0}, 1));
    SHOW("failed write", pwrite(fd, "x", 1, -1));
    AFTER(fchmod(fd, 0600));
    AFTER(ftruncate(fd, 1));
    AFTER(futimens(fd, NULL));
    AFTER(rename("d/a", "d/b"));
    AFTER(copy = dup(fd));
    reap(CHILD(close(fd)));
    AFTER(close(fd));
    AFTER(close(copy));
    reap(CHILD(MUST(open("d/b", O_RDONLY))));
    events("exit with an open file");
    AFTER(link("d/b", "d/c"));
    AFTER(unlink("d/c"));
    AFTER(symlink("b", "d/c"));
    AFTER(mkfifo("d/fifo", 0666));
    AFTER(renameat2(AT_FDCWD, "d/c", AT_FDCWD, "d/fifo", RENAME_EXCHANGE));
    AFTER(rename("d/c", "d/b"));
    AFTER(rename("d/b", "outside"));
    struct sockaddr_un name = {AF_UNIX, "d/socket"};
    AFTER(bind(socket(AF_UNIX, SOCK_STREAM, 0), &name, sizeof name));
    AFTER(mkdir("d/sub", 0777));
    AFTER(close(open("d/sub", O_RDONLY)));
    AFTER(rmdir("d/sub"));
    AFTER(inotify_rm_watch(instance, 1));
}

static void flags(void) {
    int fd = MUST(creat("f", 0666));
    SHOW("empty mask", watch("f", 0));
    SHOW("missing file", watch("missing", IN_OPEN));
    SHOW("IN_ONLYDIR", watch("f", IN_OPEN | IN_ONLYDIR));
    SHOW("another kind of descriptor", inotify_add_watch(fd, "f", IN_OPEN));
    SHOW("bad descriptor", inotify_add_watch(BAD_FD, "f", IN_OPEN));
    SHOW("unknown watch", inotify_rm_watch(instance, 99));
    SHOW("IN_ONESHOT", watch("f", IN_MODIFY | IN_ONESHOT));
    SHOW("IN_MASK_CREATE", watch("f", IN_MODIFY | IN_MASK_CREATE));
    AFTER(write(fd, "x", 1));
    MUST(watch("f", IN_DELETE_SELF));
    SHOW("IN_MASK_ADD", watch("f", IN_ATTRIB | IN_MASK_ADD));
    MUST(watch(".", IN_MODIFY | IN_EXCL_UNLINK));
    AFTER(unlink("f"));
    AFTER(write(fd, "x", 1));
    AFTER(close(fd));
}

static void reading(void) {
    MUST(watch(".", IN_CREATE));
    show_poll("empty", instance);
    show_read("nonblocking read", instance);
    MUST(mkdir("sixteen-letters.", 0777));
    show_poll("with an event", instance);
    SHOW("FIONREAD", unread(instance));
    SHOW("short buffer", read(instance, (char[47]){0}, 47));
    events("the event stays");
    set_nonblocking(instance, 0);
    pid_t child = CHILD(nap(); MUST(open("late", O_CREAT | O_RDONLY, 0666)));
    events("blocking read");
    reap(child);
}

int main(void) {
    SHOW("unknown flag", inotify_init1(1));
    instance = MUST(inotify_init1(IN_NONBLOCK));
    operations();
    flags();
    reading();
}
