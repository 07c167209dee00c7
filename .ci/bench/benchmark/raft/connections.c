/* Incoming connections. A node sends frames. A client sends one line, and receives one. */
#include "server.h"
#include <netinet/in.h>
#include <poll.h>

enum { IDLE_MS = 5000, CHUNK = 64 * 1024 };

static struct connection {
    enum role { FREE, PEER, CLIENT } role;
    int socket;
    char *input;
    size_t size;
    raft_time last_input;
} connections[SLOTS];

static int peer_listener, client_listener;

static int listen_on(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0) err(1, "cannot bind port %d", port);
    if (listen(listener, SLOTS) != 0) err(1, "cannot listen");
    return listener;
}

void connections_listen(void) {
    peer_listener = listen_on(PEER_PORT);
    client_listener = listen_on(CLIENT_PORT);
}

static void admit(int listener, enum role role) {
    int socket = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    if (socket < 0) return;
    for (int slot = 0; slot < SLOTS; slot++) {
        struct connection *connection = &connections[slot];
        if (connection->role != FREE) continue;
        connection->role = role;
        connection->socket = socket;
        connection->last_input = now();
        return;
    }
    close(socket);
}

static void release(int slot) {
    request_cancel(slot);
    close(connections[slot].socket);
    connections[slot].role = FREE;
    connections[slot].size = 0;
}

/* A response that does not fit into the socket lacks its line break, so the client does not accept it. */
void connection_respond(int slot, const char *text) {
    send(connections[slot].socket, text, strlen(text), MSG_NOSIGNAL);
    release(slot);
}

static void parse_frames(struct connection *connection) {
    while (connection->size >= sizeof(struct frame)) {
        const struct frame *frame = (const struct frame *)connection->input;
        if (frame->kind < CONSENSUS || frame->kind > READ_INDEX) errx(1, "a peer has sent an invalid frame");
        size_t length = sizeof *frame + frame->body_size;
        if (connection->size < length) return;
        if (frame->kind == CONSENSUS) {
            consensus_receive(frame, frame + 1);
        } else {
            requests_receive(frame, frame + 1);
        }
        connection->size -= length;
        memmove(connection->input, connection->input + length, connection->size);
    }
}

static void parse_line(int slot) {
    struct connection *connection = &connections[slot];
    char *end = memchr(connection->input, '\n', connection->size);
    if (!end) return;
    *end = 0;
    connection->size = 0;
    request_begin(slot, connection->input);
}

static void receive(int slot) {
    struct connection *connection = &connections[slot];
    connection->input = realloc(connection->input, connection->size + CHUNK);
    ssize_t received = recv(connection->socket, connection->input + connection->size, CHUNK, 0);
    if (received < 0 && errno == EAGAIN) return;
    if (received <= 0) {
        release(slot);
        return;
    }
    connection->size += received;
    connection->last_input = now();
    if (connection->role == PEER) {
        parse_frames(connection);
    } else {
        parse_line(slot);
    }
}

void connections_poll(int timeout_ms) {
    struct pollfd events[SLOTS + NODES + 2];
    struct pollfd *outgoing = &events[SLOTS];
    struct pollfd *listeners = &outgoing[NODES];
    raft_time time = now();
    for (int slot = 0; slot < SLOTS; slot++) {
        struct connection *connection = &connections[slot];
        if (connection->role != FREE && time - connection->last_input > IDLE_MS) release(slot);
        events[slot] = (struct pollfd){connection->role == FREE ? -1 : connection->socket, POLLIN};
    }
    for (int i = 0; i < NODES; i++) outgoing[i] = (struct pollfd){peer_waiting_socket(i + 1), POLLOUT};
    listeners[0] = (struct pollfd){peer_listener, POLLIN};
    listeners[1] = (struct pollfd){client_listener, POLLIN};
    if (poll(events, sizeof events / sizeof *events, timeout_ms) <= 0) return;

    for (int i = 0; i < NODES; i++) {
        if (outgoing[i].revents) peer_flush(i + 1);
    }
    for (int slot = 0; slot < SLOTS; slot++) {
        if (events[slot].revents) receive(slot);
    }
    if (listeners[0].revents) admit(peer_listener, PEER);
    if (listeners[1].revents) admit(client_listener, CLIENT);
}
