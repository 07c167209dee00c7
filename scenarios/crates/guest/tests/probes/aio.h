/* Kernel AIO without libaio. */
#include <linux/aio_abi.h>

static aio_context_t context;

#define REQUEST(opcode, fd, buffer, ...) \
    (&(struct iocb){.aio_lio_opcode = IOCB_CMD_##opcode, .aio_fildes = fd, .aio_buf = (uintptr_t)(buffer), __VA_ARGS__})

static inline long submit(struct iocb *request) { return syscall(SYS_io_submit, context, 1L, &request); }

static inline long get_events(long min, long max, struct io_event *events, struct timespec *timeout) {
    return syscall(SYS_io_getevents, context, min, max, events, timeout);
}

static inline long next_result(void) {
    struct io_event event;
    MUST(get_events(1, 1, &event, NULL) - 1);
    return event.res;
}

static inline long perform(struct iocb *request) { return MUST(submit(request)), next_result(); }
