/* The outgoing connection to each other node. Any message may be dropped, because its sender repeats it. */
#include "server.h"
#include <netdb.h>
#include <netinet/tcp.h>

enum { SILENCE_MS = 2000, MAX_QUEUED = 64 * 1024 };

static struct peer {
    bool is_open;
    int socket;
    char *queue;
    size_t queued;
    raft_time next_attempt;
} peers[NODES + 1];

static void disconnect(struct peer *peer) {
    close(peer->socket);
    peer->is_open = false;
    peer->queued = 0;
}

static bool resolve(raft_id id, struct sockaddr_in *address) {
    char name[] = {'n', '0' + id, 0};
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    if (getaddrinfo(name, NULL, &hints, &found) != 0) return false;
    memcpy(address, found->ai_addr, sizeof *address);
    address->sin_port = htons(PEER_PORT);
    freeaddrinfo(found);
    return true;
}

static void dial(raft_id id) {
    struct peer *peer = &peers[id];
    raft_time time = now();
    if (time < peer->next_attempt) return;
    peer->next_attempt = time + TICK_MS;
    struct sockaddr_in address;
    if (!resolve(id, &address)) return;
    peer->socket = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (peer->socket < 0) err(1, "cannot create a socket");
    peer->is_open = true;
    setsockopt(peer->socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){SILENCE_MS}, sizeof(int));
    int status = connect(peer->socket, (struct sockaddr *)&address, sizeof address);
    if (status != 0 && errno != EINPROGRESS) disconnect(peer);
}

static void enqueue(struct peer *peer, const void *data, size_t size) {
    if (size == 0) return;
    peer->queue = realloc(peer->queue, peer->queued + size);
    memcpy(peer->queue + peer->queued, data, size);
    peer->queued += size;
}

void peer_send(raft_id id, struct frame frame, const void *body) {
    struct peer *peer = &peers[id];
    if (!peer->is_open) dial(id);
    if (!peer->is_open) return;
    if (peer->queued > MAX_QUEUED) return;
    frame.sender = self;
    enqueue(peer, &frame, sizeof frame);
    enqueue(peer, body, frame.body_size);
    peer_flush(id);
}

/* Returns -1 if there is nothing to send. */
int peer_waiting_socket(raft_id id) {
    return peers[id].queued > 0 ? peers[id].socket : -1;
}

void peer_flush(raft_id id) {
    struct peer *peer = &peers[id];
    ssize_t sent = send(peer->socket, peer->queue, peer->queued, MSG_NOSIGNAL);
    if (sent < 0) {
        if (errno != EAGAIN) disconnect(peer);
        return;
    }
    peer->queued -= sent;
    memmove(peer->queue, peer->queue + sent, peer->queued);
}
