// A counter with a protocol that no decoder knows. Its server greets first, and its client then sends PING, as in NATS.
// `lines` is the server. `lines add` and `lines set` write with retries, and then expect the value 1.
// `lines pool` has two tests that share a connection, and only the second retries.
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct sockaddr_in address = {.sin_family = AF_INET};

static int connection = -1;

static void disconnect(void) {
  close(connection);
  connection = -1;
}

static int ask(const char *command) {
  char line[32] = "";
  return dprintf(connection, "%s\r\n", command) > 0 && read(connection, line, 31) > 0 ? atoi(line) : -1;
}

static int reconnect(void) {
  char greeting[32];
  connection = socket(AF_INET, SOCK_STREAM, 0);
  return !connect(connection, (void *)&address, sizeof address) && read(connection, greeting, 31) > 0 && ask("PING") >= 0;
}

static int call(const char *command, int tries) {
  for (int value; tries-- > 0; disconnect())
    if ((connection >= 0 || reconnect()) && (value = ask(command)) >= 0) return value;
  return -1;
}

int main(int argc, char **argv) {
  signal(SIGPIPE, SIG_IGN);
  address.sin_port = htons(8080);
  if (argc > 1) {
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (*argv[1] == 'p') {
      dprintf(1, call("get", 1) == 0 ? "ok 1 - reads\n" : "not ok 1 - reads\n  Error: ECONNRESET\n");
      dprintf(1, call("add", 3) == 1 ? "ok 2 - adds\n" : "not ok 2 - adds\n");
      return 0;
    }
    if (call(argv[1], 3) < 0) return 1;
    disconnect();
    return call("get", 3) != 1;
  }
  int listener = socket(AF_INET, SOCK_STREAM, 0), value = 0;
  if (bind(listener, (void *)&address, sizeof address) || listen(listener, 8)) return 1;
  for (int fd; (fd = accept(listener, 0, 0)) >= 0; close(fd))
    for (char line[32]; dprintf(fd, "%d\n", value) > 0 && read(fd, line, sizeof line) > 0;)
      value = *line == 's' ? 1 : value + (*line == 'a');
  return 1;
}
