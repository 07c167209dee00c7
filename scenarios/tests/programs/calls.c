// A server that applies numbered requests, and its client. The second argument selects a defect.
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static const char *mode;

static int is(const char *name) { return strcmp(mode, name) == 0; }

static void set(int fd, int level, int option, int value) { setsockopt(fd, level, option, &value, sizeof value); }

static void serve(void) {
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(7000)};
    struct pollfd fds[256] = {{.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN}};
    set(fds[0].fd, SOL_SOCKET, SO_REUSEADDR, 1);
    if (bind(fds[0].fd, (struct sockaddr *)&any, sizeof any) || listen(fds[0].fd, 8)) exit(2);
    for (int count = 1, last = 0; count < 256;) {
        poll(fds, count, -1);
        if (fds[0].revents) fds[count++] = (struct pollfd){.fd = accept(fds[0].fd, NULL, NULL), .events = POLLIN};
        for (int i = 1, request; i < count; i++) {
            if (!fds[i].revents) continue;
            ssize_t length = read(fds[i].fd, &request, sizeof request);
            if (length <= 0) {
                if (length < 0) perror("read");
                close(fds[i].fd);
                fds[i].fd = -1;
                continue;
            }
            if (request == last && is("repeats")) puts("BUG: applied twice");
            last = request;
            send(fds[i].fd, &request, sizeof request, 0);
        }
    }
}

static void supervise(void) {
    for (;;) {
        if (fork() == 0) serve();
        wait(NULL);
        if (is("wraps")) exit(137);
        if (is("neglects")) pause();
    }
}

static int dial(void) {
    static struct addrinfo *server;
    if (!server || !is("caches")) {
        int error = getaddrinfo("server", "7000", &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &server);
        if (error) {
            puts(error == EAI_AGAIN ? "EAI_AGAIN" : error == EAI_NONAME ? "EAI_NONAME" : "another error");
            return -1;
        }
    }
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (!is("waits")) set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 500);
    if (connect(fd, server->ai_addr, server->ai_addrlen) == 0) return fd;
    close(fd);
    return -1;
}

static void on_stall(int number) {
    (void)number;
    puts("BUG: no progress");
}

static void call(int reconnects) {
    signal(SIGALRM, on_stall);
    for (int fd = -1, request = 1, response;; usleep(400000)) {
        if (fd < 0) fd = dial();
        int ok = fd >= 0 && write(fd, &request, sizeof request) > 0 && read(fd, &response, sizeof response) > 0;
        if (ok) {
            request++;
            alarm(3);
        } else {
            if (fd >= 0) perror("call");
            if (is("exits")) exit(1);
            while (is("gives-up")) pause();
        }
        if (!ok || reconnects) {
            close(fd);
            fd = -1;
        }
    }
}

int main(int argc, char **argv) {
    mode = argc > 2 ? argv[2] : "";
    setlinebuf(stdout);
    signal(SIGPIPE, SIG_IGN);
    if (strcmp(argv[1], "serve") == 0) supervise();
    call(strcmp(argv[1], "redial") == 0);
}
