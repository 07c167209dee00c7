// A counter with a protocol that no decoder knows. Its server greets first, and its client then sends PING, as in NATS.
// `lines` is the server. `lines add` and `lines set` write with retries, and then expect the value 1.
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct sockaddr_in address = {.sin_family = AF_INET};

static int call(const char *command) {
  for (int tries = 0; tries < 3; tries++) {
    char line[32] = "";
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int is_done = !connect(fd, (void *)&address, sizeof address) && read(fd, line, 31) > 0 && dprintf(fd, "PING\r\n") > 0 &&
                  read(fd, line, 31) > 0 && dprintf(fd, "%s\r\n", command) > 0 && read(fd, line, 31) > 0;
    close(fd);
    if (is_done) return atoi(line);
  }
  return -1;
}

int main(int argc, char **argv) {
  signal(SIGPIPE, SIG_IGN);
  address.sin_port = htons(8080);
  if (argc > 1) {
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return call(argv[1]) < 0 || call("get") != 1;
  }
  int listener = socket(AF_INET, SOCK_STREAM, 0), value = 0;
  if (bind(listener, (void *)&address, sizeof address) || listen(listener, 8)) return 1;
  for (int fd; (fd = accept(listener, 0, 0)) >= 0; close(fd))
    for (char line[32]; dprintf(fd, "%d\n", value) > 0 && read(fd, line, sizeof line) > 0;)
      value = *line == 's' ? 1 : value + (*line == 'a');
  return 1;
}
