/* Sends and receives control messages. */
#include "probe.h"

static _Alignas(struct cmsghdr) char control[2048];
static struct msghdr received;

static inline long send_control(int fd, char *text, int level, int type, const void *data, size_t size) {
    struct cmsghdr header = {.cmsg_len = CMSG_LEN(size), .cmsg_level = level, .cmsg_type = type};
    memcpy(mempcpy(control, &header, sizeof header), data, size);
    struct iovec payload = {text, strlen(text)};
    return sendmsg(fd, &(struct msghdr){NULL, 0, &payload, 1, control, CMSG_SPACE(size), 0}, 0);
}

/* Prints the data, the flags and the headers of the control messages. */
static inline void show_message(const char *label, int fd, size_t room, int flags) {
    static char text[64];
    static struct iovec data = {text, sizeof text};
    received = (struct msghdr){NULL, 0, &data, 1, control, room, 0};
    show_text(label, text, MUST(recvmsg(fd, &received, flags)));
    printf("  flags %x, %zu bytes of control messages\n", received.msg_flags, received.msg_controllen);
    for (struct cmsghdr *c = CMSG_FIRSTHDR(&received); c; c = CMSG_NXTHDR(&received, c))
        printf("  level %d, type %d, length %zu\n", c->cmsg_level, c->cmsg_type, c->cmsg_len);
}

/* Returns the data of a control message of the last show_message. */
static inline void *control_data(int level, int type) {
    for (struct cmsghdr *c = CMSG_FIRSTHDR(&received); c; c = CMSG_NXTHDR(&received, c))
        if (c->cmsg_level == level && c->cmsg_type == type) return CMSG_DATA(c);
    printf("no control message of type %d\n", type);
    _exit(1);
}
