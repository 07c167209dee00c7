// A counter over UDP, and its only client, whose n-th request must return n.
#include "common.h"

struct message { int request, count; };

static const char *bug;

static int has(const char *name) { return !FIXED && !strcmp(bug, name); }

static void serve(int peer) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    socklen_t size = sizeof address;
    if (bind(peer, (struct sockaddr *)&address, size)) abort();
    if (access("count", F_OK)) commit("count", 0);
    flush(".");
    int count = load("count"), last = has("retry") ? 0 : count;
    for (struct message message; recvfrom(peer, &message, sizeof message, 0, (struct sockaddr *)&address, &size) > 0;) {
        step();
        // Bug `retry`: the last request is forgotten in a restart, so its retry counts twice.
        if (message.request > last) {
            last = message.request;
            store("count", ++count);
        }
        // Bug `unsynced`: the response precedes the sync.
        if (!has("unsynced")) flush("count");
        message.count = count - (last - message.request);
        sendto(peer, &message, sizeof message, 0, (struct sockaddr *)&address, size);
        if (has("unsynced")) flush("count");
    }
}

static void use(int peer) {
    struct addrinfo *server, hints = {.ai_family = AF_INET};
    while (getaddrinfo("app", "7000", &hints, &server)) {
        // Bug `lookup`: the name of a stopped server does not resolve.
        if (has("lookup")) abort();
        work(50);
    }
    struct pollfd readable = {.fd = peer, .events = POLLIN};
    for (int request = load("done") + 1;; request++) {
        work(300);
        struct message sent = {request, 0}, received;
        for (int is_answered = 0; !is_answered;) {
            sendto(peer, &sent, sizeof sent, 0, server->ai_addr, server->ai_addrlen);
            while (!is_answered && poll(&readable, 1, 2 * PACE) > 0 && read(peer, &received, sizeof received) > 0) {
                // Bug `stale`: after a timeout, a request gets the response to an earlier one.
                is_answered = has("stale") || received.request == request;
            }
        }
        require(received.count == request);
        commit("done", request);
    }
}

int main(int argc, char **argv) {
    bug = start(argc, argv);
    int peer = socket(AF_INET, SOCK_DGRAM, 0);
    if (argc > 2) use(peer);
    serve(peer);
}
