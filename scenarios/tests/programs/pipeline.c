// `pipeline serve` is a store with the protocol of Redis, on port 8080. Each request is `NAME WORD KEY`. It adds 1
// to its key if it contains `add`, and otherwise sets that to 1, unless it is `GET`.
// `pipeline NAME WORD KEY...` sends such requests in one write, sends them again after an error, and prints the
// responses. With $REPORTS, it also prints that error and fails.
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct sockaddr_in address = {.sin_family = AF_INET};

static int execute(const char *name, const char *word, const char *key) {
    static struct { char key[64]; int value; } all[64];
    int i = 0;
    while (i < 63 && *all[i].key && strcmp(all[i].key, key)) i++;
    strcpy(all[i].key, key);
    if (strcmp(name, "GET")) all[i].value = strstr(word, "add") ? all[i].value + 1 : 1;
    return all[i].value;
}

static int serve(void) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 16)) return 1;
    for (int fd; (fd = accept(listener, 0, 0)) >= 0; close(fd)) {
        char requests[1024] = "", responses[256] = "", name[64], word[64], key[64];
        if (read(fd, requests, sizeof requests - 1) <= 0) continue;
        for (char *next = requests; (next = strchr(next, '*')); next++) {
            if (sscanf(next, "*3 $%*d %63s $%*d %63s $%*d %63s", name, word, key) != 3) break;
            sprintf(responses + strlen(responses), ":%d\r\n", execute(name, word, key));
        }
        dprintf(fd, "%s", responses);
    }
    return 1;
}

int main(int count, char **words) {
    address.sin_port = htons(8080);
    if (count == 2) return serve();
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    char requests[1024] = "", responses[256] = "";
    for (int i = 1; i < count; i++) {
        sprintf(requests + strlen(requests), "%s$%zu\r\n%s\r\n", i % 3 == 1 ? "*3\r\n" : "", strlen(words[i]), words[i]);
    }
    for (int errors = 0; errors < 3; errors++) {
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        if (!connect(fd, (void *)&address, sizeof address) && dprintf(fd, "%s", requests) > 0 &&
            read(fd, responses, sizeof responses - 1) > 0) {
            if (errors && getenv("REPORTS")) return puts("Error: read ECONNRESET"), 1;
            return printf("%d\n", atoi(responses + 1)) < 0;
        }
        close(fd);
    }
    return 1;
}
