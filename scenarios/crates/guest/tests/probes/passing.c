/* Descriptors and credentials on Unix sockets. */
#include "ancillary.h"
#include <sys/resource.h>
#include <sys/un.h>

static long pass(int fd, char *text, int *fds, int count) {
    return send_control(fd, text, SOL_SOCKET, SCM_RIGHTS, fds, count * sizeof *fds);
}

static int passed(int index) { return ((int *)control_data(SOL_SOCKET, SCM_RIGHTS))[index]; }

static void descriptors(int type) {
    int s[2], p[2], many[254] = {0};
    MUST(socketpair(AF_UNIX, type, 0, s));
    reap(CHILD(int file = MUST(open("file", O_RDWR | O_CREAT | O_TRUNC, 0600)); MUST(pipe(p)); put(p[1], "pipe");
               put(file, "real"); MUST(pass(s[0], "x", (int[]){p[0], file}, 2)); put(s[0], "y")));
    show_message("peek after the sender has exited", s[1], 64, MSG_PEEK);
    int file = passed(1);
    show_message("receive", s[1], 64, MSG_CMSG_CLOEXEC);
    SHOW("F_GETFD", fcntl(passed(0), F_GETFD));
    for (int i = 0; i < 2; i++) show_read("the pipe", passed(0));
    put(passed(1), "ly");
    SHOW("the copies share an offset", lseek(file, 0, SEEK_CUR));
    show_message("later data", s[1], 64, 0);
    SHOW("a closed descriptor", pass(s[0], "x", (int[]){BAD_FD}, 1));
    SHOW("too many descriptors", pass(s[0], "x", many, 254));
    SHOW("an unknown type", send_control(s[0], "x", SOL_SOCKET, 999, many, 4));

    MUST(pipe(p));
    for (int i = 0; i < 4; i++) MUST(pass(s[0], "z", (int[]){file, p[1]}, 2));
    close(p[1]);
    show_message("room for one", s[1], CMSG_LEN(4), 0);
    show_read("plain read", s[1]);
    reap(CHILD(MUST(setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, 3})); show_message("at the limit", s[1], 64, 0)));
    show_poll("pipe with its writer in flight", p[0]);
    MUST(pass(s[0], "its own end", s, 1));
    close_pair(s);
    show_read("pipe after the socket is closed", p[0]);
}

static void check_process(const char *label, struct ucred *who, pid_t pid) {
    CHECK(label, who->pid == pid && who->uid == getuid() && who->gid == getgid());
}

static void check_peer(const char *label, int fd, pid_t pid) {
    struct ucred peer;
    MUST(getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}));
    check_process(label, &peer, pid);
}

static void credentials(void) {
    struct sockaddr_un name = {AF_UNIX, "socket"};
    int listener = MUST(socket(AF_UNIX, SOCK_STREAM, 0)), client = MUST(socket(AF_UNIX, SOCK_STREAM, 0));
    MUST(bind(listener, &name, sizeof name));
    MUST(listen(listener, 1));
    pid_t child = CHILD(MUST(connect(client, &name, sizeof name)); put(client, "child"));
    MUST(waitid(P_PID, child, &(siginfo_t){0}, WEXITED | WNOWAIT));
    int server = MUST(accept(listener, NULL, NULL));
    check_peer("the server sees who connected", server, child);
    check_peer("the client sees who listened", client, getpid());
    struct ucred own = {getpid(), getuid(), getgid()};
    SHOW("explicit credentials", send_control(client, "parent", SOL_SOCKET, SCM_CREDENTIALS, &own, sizeof own));
    MUST(set_option(server, SOL_SOCKET, SO_PASSCRED, 1));
    for (int i = 0; i < 2; i++) {
        show_message("data of one sender", server, 64, 0);
        check_process("it names the sender", control_data(SOL_SOCKET, SCM_CREDENTIALS), i ? getpid() : child);
    }
    reap(child);
}

int main(void) {
    descriptors(SOCK_STREAM);
    descriptors(SOCK_DGRAM);
    descriptors(SOCK_SEQPACKET);
    credentials();
}
