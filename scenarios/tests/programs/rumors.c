// A Maelstrom node for the workload `echo`, which starts a rumor for each request.
//
// Usage: rumors NODES once|always. With `once`, a node forwards a rumor to all others when it first
// receives it, and acknowledges every copy. With `always`, it forwards every copy.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char line[1024], me[64], from[64], type[64], seen[1 << 16];

static char *field(const char *key, char *value) {
    const char *found = strstr(line, key);
    value[0] = 0;
    if (found) sscanf(found + strlen(key), "%63[^\",}]", value);
    return value;
}

static void send_to(const char *to, const char *body) {
    printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{%s}}\n", me, to, body);
    fflush(stdout);
}

int main(int count, char **arguments) {
    if (count != 3) return 2;
    int nodes = atoi(arguments[1]), once = !strcmp(arguments[2], "once"), started = 0;
    while (fgets(line, sizeof line, stdin)) {
        char body[512], id[64], text[64], peer[16];
        field("\"dest\":\"", me), field("\"src\":\"", from), field("\"type\":\"", type), field("\"msg_id\":", id);
        if (strstr(type, "_ok")) continue;
        int is_rumor = !strcmp(type, "rumor");
        if (once || !is_rumor) {
            sprintf(body, "\"type\":\"%s_ok\",\"in_reply_to\":%s,\"echo\":\"%s\"", type, id, field("\"echo\":\"", text));
            send_to(from, body);
        }
        int rumor = is_rumor ? atoi(id) : ++started * nodes + atoi(me + 1);
        if (!strcmp(type, "init") || (once && seen[rumor])) continue;
        seen[rumor] = 1;
        for (int other = 1; other <= nodes; other++) {
            sprintf(peer, "n%d", other);
            sprintf(body, "\"type\":\"rumor\",\"msg_id\":%d", rumor);
            if (strcmp(peer, me)) send_to(peer, body);
        }
    }
}
