/* The steps of the storage tests. The argument selects one. */
#include "../probes/probe.h"

#include "../probes/aio.h"
#include <assert.h>
#include <sys/un.h>
#include <sys/xattr.h>

#define IS(text) (!strcmp(step, text))
#define FAILS(call, error) assert((call) == -1 && errno == (error))

static _Alignas(4096) char block[4096];

static void direct(void) {
    int fd = MUST(open("file", O_RDWR | O_CREAT | O_DIRECT, 0644)), copy = dup(fd);
    assert((fcntl(copy, F_GETFL) & (O_DIRECT | O_NOATIME)) == O_DIRECT);
    assert(write(fd, memset(block, 'x', 4096), 4096) == 4096);
    FAILS(pwrite(fd, block, 512, 1), EINVAL);
    FAILS(pwrite(fd, block, 3, 0), EINVAL);
    FAILS(pread(fd, block + 1, 512, 0), EINVAL);
    FAILS(preadv(copy, &(struct iovec){block, 3}, 1, 0), EINVAL);
    assert(read(fd, block, 3) == 0 && pread(fd, block, 512, 512) == 512);
    assert(perform(REQUEST(PWRITE, fd, block, .aio_nbytes = 3)) == -EINVAL);
    assert(perform(REQUEST(PWRITE, fd, block, .aio_nbytes = 4096, .aio_offset = 4096, .aio_rw_flags = RWF_NOWAIT)) == -EAGAIN);
    MUST(fcntl(copy, F_SETFL, 0));
    assert(pwrite(fd, "abc", 3, 1) == 3 && read(open("file", O_RDONLY | O_NOATIME), block, 3) == 3);
    FAILS(read(open("file", O_RDONLY | O_DIRECT), block, 3), EINVAL);
    FAILS(open(".", O_RDONLY | O_DIRECT), EINVAL);

    MUST(fallocate(fd, FALLOC_FL_ZERO_RANGE, 2, 5000));
    assert(lseek(fd, 0, SEEK_END) == 5002 && pread(fd, block, 3, 0) == 3 && !strcmp(block, "xa"));
    FAILS(fallocate(fd, FALLOC_FL_PUNCH_HOLE, 0, 1), EOPNOTSUPP);
    FAILS(fallocate(fd, 0, INT64_MAX, INT64_MAX), EFBIG);
    FAILS(fallocate(open("file", O_RDONLY), 0, 0, 1), EBADF);
    assert(lseek(creat("file", 0644), 0, SEEK_END) == 0);
    puts("done");
}

static void metadata(void) {
    int fd = MUST(creat("file", 0644));
    struct sockaddr_un address = {AF_UNIX, "socket"};
    MUST(mkfifo("fifo", 0640)), MUST(bind(socket(AF_UNIX, SOCK_STREAM, 0), &address, sizeof address));
    MUST(fsync(open(".", O_RDONLY)));
    MUST(chmod("file", 0600)), MUST(fsetxattr(fd, "user.key", "old", 3, 0)), MUST(fsync(fd));
    MUST(fchmod(fd, 0604)), MUST(fsetxattr(fd, "user.key", "new", 3, 0)), MUST(fremovexattr(fd, "user.key"));
    MUST(mkfifo("late", 0640)), MUST(unlink("file")), MUST(fdatasync(fd));
}

static void append(const char *step) {
    int fd = MUST(open("log", O_RDWR | O_DIRECT)), flags = IS("dsync") || IS("unawaited") ? RWF_DSYNC : 0;
    MUST(submit(REQUEST(PWRITE, fd, block, .aio_nbytes = 512, .aio_rw_flags = flags)));
    if (!IS("unawaited")) printf("%ld\n", next_result());
    if (IS("fsync")) printf("%ld\n", perform(REQUEST(FSYNC, fd, 0)));
}

int main(int count, char **arguments) {
    const char *step = arguments[count - 1];
    MUST(syscall(SYS_io_setup, 8, &context));
    if (IS("direct")) direct();
    else if (IS("metadata")) metadata();
    else if (IS("attribute")) show_text("value", block, getxattr("file", "user.key", block, sizeof block));
    else append(step);
}
