/* Generated links of io_uring operations on a file, a pipe and a socket pair. A link runs in order, so its results are fixed. */
#include "uring.h"

static uint64_t state = FIRST_SEED;

static unsigned below(unsigned bound) {
    state = state * 6364136223846793005 + 1442695040888963407;
    return (state >> 33) % bound;
}

int main(void) {
    static char input[8][64], output[64];
    static struct iovec vectors[8][2];
    static struct __kernel_timespec soon = {0, 1000};
    ring r = open_ring(8, 0);
    int ends[2], pair[2], file = MUST(open("file", O_CREAT | O_RDWR, 0600)), read_only = MUST(open("file", O_RDONLY));
    MUST(pipe(ends)), MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
    for (int round = 0; round < 300; round++) {
        int count = 1 + below(8), unread_bytes = unread(ends[0]);
        char label[64];
        int used = sprintf(label, "%d", round);
        memset(input, 0, sizeof input);
        for (unsigned at = 0; at < sizeof output; at++) output[at] = 'a' + below(26);
        for (int id = 0; id < count; id++) {
            int fd = (int[]){file, file, file, file, read_only, BAD_FD}[below(6)];
            unsigned len = below(40), kind = below(12);
            uint64_t offset = below(4) ? below(300) : (uint64_t)-1;
            char *bytes = kind == 2 ? input[id] : output;
            vectors[id][0] = (struct iovec){bytes, len / 2}, vectors[id][1] = (struct iovec){bytes + 32, len / 3};
            sqe entry = OP(NOP);
            switch (kind) {
            case 0: entry = OP(READ, .fd = fd, .addr = ADDRESS(input[id]), .len = len, .off = offset); break;
            case 1: entry = OP(WRITE, .fd = fd, .addr = ADDRESS(output), .len = len, .off = offset); break;
            case 2: entry = OP(READV, .fd = fd, .addr = ADDRESS(vectors[id]), .len = 2, .off = offset); break;
            case 3: entry = OP(WRITEV, .fd = fd, .addr = ADDRESS(vectors[id]), .len = 2, .off = offset); break;
            case 4: entry = OP(FSYNC, .fd = fd, .fsync_flags = below(2)); break;
            case 5: entry = OP(FALLOCATE, .fd = file, .off = below(300), .addr = 1 + len); break;
            case 6: entry = OP(WRITE, .fd = ends[1], .addr = ADDRESS(output), .len = len); break;
            case 7: // Only a read that cannot block.
                if (unread_bytes > 0) entry = OP(READ, .fd = ends[0], .addr = ADDRESS(input[id]), .len = len);
                unread_bytes -= len;
                break;
            case 8: entry = OP(SEND, .fd = below(5) ? pair[0] : fd, .addr = ADDRESS(output), .len = len); break;
            case 9: entry = OP(RECV, .fd = pair[1], .addr = ADDRESS(input[id]), .len = 1 + 3 * len / 2, .msg_flags = MSG_DONTWAIT); break;
            case 10: entry = OP(TIMEOUT, .addr = ADDRESS(&soon), .len = 1); break;
            }
            if (id < count - 1) entry.flags = below(2) ? IOSQE_IO_LINK : IOSQE_IO_HARDLINK;
            push(&r, id, entry);
            used += sprintf(label + used, " %u%s", entry.opcode, entry.flags == IOSQE_IO_HARDLINK ? "h" : "");
        }
        show_results(label, &r, count);
        uint32_t sum = 0;
        for (unsigned at = 0; at < sizeof input; at++) sum = sum * 31 + input[at / 64][at % 64];
        printf("data %08x, position %ld\n", sum, (long)lseek(file, 0, SEEK_CUR));
    }
}
