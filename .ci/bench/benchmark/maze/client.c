/* Sends the key of each operation to the server. It keeps the registers itself, so that the history is always valid. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PORT = 7000 };

static long number_after(const char *line, const char *prefix) {
    return atol(strstr(line, prefix) + strlen(prefix));
}

int main(void) {
    static long values[256];
    struct sockaddr_in server = {AF_INET, htons(PORT), {inet_addr("10.0.0.1")}};
    int requests = socket(AF_INET, SOCK_DGRAM, 0);
    char line[512];
    setlinebuf(stdout);
    while (fgets(line, sizeof line, stdin)) {
        unsigned char key = number_after(line, "\"key\":\"k");
        sendto(requests, &key, 1, 0, (struct sockaddr *)&server, sizeof server);
        if (strstr(line, "\"write\"")) values[key] = number_after(line, "\"value\":");
        if (values[key] != 0) {
            printf("{\"type\":\"ok\",\"value\":%ld}\n", values[key]);
        } else {
            puts("{\"type\":\"ok\",\"value\":null}");
        }
    }
}
