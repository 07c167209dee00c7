/* A register on three replicas, whose only client reads and writes majorities. The replicas also
   elect a leader. The first argument is `client` or a replica's number, and the second a mistake. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { NODES = 3, CLIENT = 0 };

struct message {
    long from, request, version, value, term, leads;
};

static const char *mistake = "";
static int fd;

static int is(const char *name) { return !strcmp(mistake, name); }

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void broadcast(const struct message *message) {
    for (long node = 1; node <= NODES; node++) {
        struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(7000), .sin_addr = {htonl(0x0a000000 + node)}};
        if (node != message->from) sendto(fd, message, sizeof *message, 0, (struct sockaddr *)&to, sizeof to);
    }
}

static int receive(struct message *message, struct sockaddr_in *from, long until) {
    long left = until - now();
    return left > 0 && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, left) > 0 &&
           recvfrom(fd, message, sizeof *message, 0, (struct sockaddr *)from, &(socklen_t){sizeof *from}) > 0;
}

static void save(int file, const struct message *state, int syncs) {
    if (pwrite(file, state, sizeof *state, 0) != sizeof *state) exit(1);
    if (syncs && fsync(file) != 0 && !is("ignores-failed-sync")) exit(1);
}

static int replica(long me) {
    struct sockaddr_in from = {.sin_family = AF_INET, .sin_port = htons(7000)};
    struct message data = {0}, election = {0}, message;
    int data_file = open("/data/data", O_RDWR | O_CREAT, 0600), term_file = open("/data/term", O_RDWR | O_CREAT, 0600);
    if (read(data_file, &data, sizeof data) < 0 || read(term_file, &election, sizeof election) < 0) return 1;
    /* The state may be visible and not durable. */
    save(data_file, &data, 1);
    save(term_file, &election, 1);
    if (is("small-term") && election.term > 3) puts("BUG: the stored term is too large");
    if (is("empty-after-restart")) data.version = data.value = 0;
    if (bind(fd, (struct sockaddr *)&from, sizeof from) != 0) return 1;
    for (long until = now() + 250; is("needs-peer-at-start") && election.term > 0;) {
        if (!receive(&message, &from, until)) puts("BUG: no peer answers");
        else if (message.from == CLIENT) continue;
        break;
    }
    puts("ready");
    election.from = me, election.leads = 0;
    long heard = now(), beat = now(), terms[NODES + 1] = {0}, is_catching_up = 0;
    for (;;) {
        if (!receive(&message, &from, beat)) {
            if (!election.leads && now() > heard + 200 + 200 * me) {
                election.term++, election.leads = 1;
                save(term_file, &election, 1);
                printf("leader in term %ld\n", election.term);
            }
            broadcast(&election);
            beat = now() + 200;
        } else if (message.from == CLIENT) {
            is_catching_up |= is("bulk-mode") && message.version > data.version + 3;
            if (is("no-snapshots") && message.version > data.version + 5000) puts("BUG: the log is compacted");
            if (message.version > data.version) save(data_file, &message, !is_catching_up), data = message;
            data.from = me, data.request = message.request;
            sendto(fd, &data, sizeof data, 0, (struct sockaddr *)&from, sizeof from);
        } else {
            /* Packets are reordered only by faults, which this check does not expect. */
            if (is("volatile-term") && message.term < terms[message.from]) puts("BUG: a term has decreased");
            terms[message.from] = message.term;
            if (!message.leads || message.term < election.term) continue;
            if (election.leads && message.term == election.term && message.from > me) continue;
            heard = now();
            if (message.term == election.term && !election.leads) continue;
            election.term = message.term, election.leads = 0;
            save(term_file, &election, !is("volatile-term"));
            printf("follower in term %ld\n", election.term);
        }
    }
}

/* Sends a state to the replicas, and replaces it by the newest that a quorum has. */
static int exchange(struct message *state) {
    static long requests;
    struct message response, request = *state;
    struct sockaddr_in from;
    int responders = 0;
    request.from = CLIENT, request.request = ++requests;
    broadcast(&request);
    for (long until = now() + 100; __builtin_popcount(responders) < (is("needs-all") ? NODES : 2);) {
        if (!receive(&response, &from, until)) return 0;
        if (response.request != requests) continue;
        responders |= 1 << response.from;
        if (response.version > state->version) *state = response;
    }
    return 1;
}

static int client(void) {
    long writes = 0;
    for (char line[200]; fgets(line, sizeof line, stdin);) {
        struct message state = {0};
        if (strstr(line, "\"write\"")) state.version = ++writes, state.value = atol(strstr(line, "\"value\":") + 8);
        /* A read writes its result back. It ignores a newer state that it sees then, which may lack a quorum. */
        if ((state.version == 0 && !exchange(&state)) || !exchange((struct message[]){state})) puts("{\"type\":\"info\"}");
        else if (state.version == 0) puts("{\"type\":\"ok\",\"value\":null}");
        else printf("{\"type\":\"ok\",\"value\":%ld}\n", state.value);
    }
    return 0;
}

int main(int argc, char **argv) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc > 2) mistake = argv[2];
    fd = socket(AF_INET, SOCK_DGRAM, 0);
    return strcmp(argv[1], "client") ? replica(atol(argv[1])) : client();
}
