/* Kernel AIO on a buffered file, and the arguments of syncs. */
#include "probe.h"

#include "aio.h"
#include <sys/eventfd.h>

struct ring {
    unsigned id, slots, head, tail, magic, compatible, incompatible, header;
    struct io_event events[];
};

static struct io_event events[4];
static char text[16];

static void transfers(int fd) {
    struct iovec parts[] = {{"ab", 2}, {"cd", 2}};
    SHOW("write", perform(REQUEST(PWRITE, fd, "hello", .aio_nbytes = 5, .aio_rw_flags = RWF_DSYNC)));
    SHOW("append", perform(REQUEST(PWRITEV, fd, parts, .aio_nbytes = 2, .aio_rw_flags = RWF_APPEND)));
    show_text("read", text, perform(REQUEST(PREAD, fd, text, .aio_nbytes = 16, .aio_offset = 1)));
    SHOW("position", lseek(fd, 0, SEEK_CUR));
    SHOW("fsync", perform(REQUEST(FSYNC, fd, 0)));
    SHOW("bad buffer", perform(REQUEST(PREAD, fd, bad_address, .aio_nbytes = 1)));
    SHOW("bad request", submit(bad_address));
    SHOW("bad descriptor", submit(REQUEST(PREAD, BAD_FD, text)));
    SHOW("read-only", submit(REQUEST(PWRITE, open("file", O_RDONLY), text)));
    SHOW("bad opcode", submit(REQUEST(NOOP, fd, 0)));
    SHOW("bad flag", submit(REQUEST(PREAD, fd, text, .aio_rw_flags = 1 << 30)));
    SHOW("bad offset", submit(REQUEST(PREAD, fd, text, .aio_offset = -1)));
    SHOW("fsync of a range", submit(REQUEST(FSYNC, fd, 0, .aio_nbytes = 1)));
    SHOW("no eventfd", submit(REQUEST(FSYNC, fd, 0, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = fd)));
    struct iocb *batch[] = {REQUEST(FDSYNC, fd, 0), REQUEST(PREAD, fd, text), REQUEST(PREAD, BAD_FD, text)};
    SHOW("partial batch", syscall(SYS_io_submit, context, 3L, batch));
    SHOW("cancel a sync", syscall(SYS_io_cancel, context, batch[0], events));
    SHOW("both events", get_events(2, 4, events, NULL));
}

static void user_ring(int fd) {
    volatile struct ring *ring = (void *)context;
    int counter = MUST(eventfd(0, 0)), queued = 0;
    struct iocb *request = REQUEST(FDSYNC, fd, 0, .aio_data = 7, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = counter);
    printf("ring: %x %u %u\n", ring->magic, ring->incompatible, ring->header);
    MUST(submit(request));
    await(counter, POLLIN);
    SHOW("unread", ring->tail - ring->head);
    CHECK("event", ring->events[ring->head].data == 7 && ring->events[ring->head].obj == (uintptr_t)request);
    ring->head = ring->tail;
    SHOW("consumed", get_events(1, 1, events, &SPEC(1)));
    while (submit(REQUEST(PREAD, fd, text, .aio_data = queued)) == 1) queued++;
    SHOW_ERROR("full ring", errno);
    struct io_event *all = calloc(queued + 1, sizeof *all);
    CHECK("drained", get_events(0, queued + 1, all, NULL) == queued && all[queued - 1].data == queued - 1u);
}

static void *wait_for_event(void *unused) { return SHOW("poll", next_result() & POLLIN), unused; }

static void waits(void) {
    int ends[2];
    MUST(pipe(ends));
    struct iocb *request = REQUEST(POLL, ends[0], POLLIN);
    MUST(submit(request));
    SHOW("cancel a poll", syscall(SYS_io_cancel, context, request, events));
    SHOW("its result", next_result());
    pthread_t thread = start_thread(wait_for_event, NULL);
    nap(), MUST(submit(request)), put(ends[1], "x"), pthread_join(thread, NULL);
    handle(SIGUSR1, count_signal, SA_RESTART), mask(SIG_BLOCK, SIGUSR1), raise(SIGUSR1);
    uint64_t none = 0, signals[] = {(uintptr_t)&none, 8};
    SHOW("interrupted", syscall(SYS_io_pgetevents, context, 1L, 1L, events, NULL, signals));
    CHECK("handled and blocked again", caught[SIGUSR1] && is_blocked(SIGUSR1));
    SHOW("bad bounds", get_events(2, 1, events, NULL));
    SHOW("sync_file_range of a pipe", sync_file_range(ends[0], 0, 0, SYNC_FILE_RANGE_WRITE));
    SHOW("syncfs of a pipe", syncfs(ends[0]));
}

int main(void) {
    int fd = MUST(open("file", O_RDWR | O_CREAT, 0644));
    SHOW("no events", syscall(SYS_io_setup, 0, &context));
    SHOW("setup", syscall(SYS_io_setup, 8, &context));
    SHOW("id in use", syscall(SYS_io_setup, 8, &context));
    transfers(fd), user_ring(fd), waits();
    reap(CHILD(SHOW("in a child", submit(REQUEST(FSYNC, fd, 0)))));
    MUST(submit(REQUEST(FSYNC, fd, 0)));
    SHOW("destroy", syscall(SYS_io_destroy, context));
    SHOW("destroyed", get_events(0, 1, events, NULL));
    SHOW("syncfs of a bad descriptor", syncfs(BAD_FD));
    SHOW("sync_file_range with a bad flag", sync_file_range(fd, 0, 0, 8));
    SHOW("sync_file_range with a bad length", sync_file_range(fd, 1, -1, SYNC_FILE_RANGE_WRITE));
}
