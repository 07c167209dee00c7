// `ballots --port N` is an HTTP server for the client in counter.c. A `POST` to `/ROUTE/KEY` is a vote, and a `GET` counts them.
// A repeated vote for the key 1 counts twice, unless $DEDUPLICATE is `yes`.
// The words in the image's file /version stand for changes of the code:
//   fixed   ignores a repeated vote       aborts  crashes on it
//   region  needs $REGION                 listen  calls its option `--listen`
#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char version[256];
static struct { char key[32]; int votes; } all[64];

int main(int argc, char **argv) {
  signal(SIGPIPE, SIG_IGN);
  if (read(open("/version", O_RDONLY), version, sizeof version - 1) < 0) return 1;
  if (argc != 3 || strcmp(argv[1], strstr(version, "listen") ? "--listen" : "--port")) return puts("error: unknown option"), 1;
  if (strstr(version, "region") && !getenv("REGION")) return puts("error: REGION is not set"), 1;
  int is_fixed = strstr(version, "fixed") || !strcmp(getenv("DEDUPLICATE") ?: "", "yes");
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = {AF_INET, htons(atoi(argv[2]))};
  if (bind(listener, (void *)&address, sizeof address) || listen(listener, 64)) return 1;
  for (int fd; (fd = accept(listener, 0, 0)) >= 0; close(fd)) {
    char request[1024] = "", key[32] = "";
    int i = 0;
    if (read(fd, request, sizeof request - 1) <= 0) continue;
    sscanf(request, "%*s /%*[a-z]/%31[^? ]", key);
    while (i < 63 && *all[i].key && strcmp(all[i].key, key)) i++;
    strcpy(all[i].key, key);
    if (*request == 'P') all[i].votes = is_fixed || atoi(key) != 1 ? 1 : all[i].votes + 1;
    if (all[i].votes > 1 && strstr(version, "aborts")) abort();
    dprintf(fd, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n%d", all[i].votes % 10);
  }
  return 1;
}
