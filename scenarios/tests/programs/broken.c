// Serves HTTP on port 8080. After its first restart, it responds in the way that its argument names.
// `correct` recovers. So does `session`, which redirects / to a page that only this process has.
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#define IS(name) !strcmp(mode, name)

static void respond(int fd, const char *status, const char *location) {
    dprintf(fd, "HTTP/1.1 %s\r\nLocation: %s\r\nContent-Length: 0\r\n\r\n", status, location);
}

int main(int argc, char **argv) {
    const char *mode = argv[argc - 1];
    int has_restarted = open("/data/lock", O_CREAT | O_EXCL, 0644) < 0;
    unsigned id;
    char page[40];
    if (getrandom(&id, sizeof id, 0) < 0) return 10;
    sprintf(page, "/session/%u", id);

    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8080)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) return 11;
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0; close(fd)) {
        char request[999] = "";
        if (read(fd, request, sizeof request - 1) <= 0) continue;
        int is_root = strstr(request, "GET / ") == request;
        if (IS("session") && !strstr(request, page)) respond(fd, is_root ? "302 Found" : "404 Not Found", page);
        else if (!has_restarted || IS("correct") || IS("session")) respond(fd, "200 OK", "/");
        else if (IS("redirect")) respond(fd, is_root ? "302 Found" : "200 OK", "/error");
        else if (IS("limit")) respond(fd, "429 Too Many Requests", "/");
        else if (IS("truncate")) dprintf(fd, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\n<html>\r\n");
        else if (IS("hang")) pause();
        else respond(fd, "500 Error", "/");
    }
}
