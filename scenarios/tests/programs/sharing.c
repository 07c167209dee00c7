/* `sharing serve` and `sharing request` cooperate through a socket, a log and a lock in /shared. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static struct sockaddr_un address = {AF_UNIX, "/shared/socket"};

/* A child appends, so that each run needs new process ids. */
static void append(int log) {
    if (fork() == 0) _exit(flock(log, LOCK_EX) || dprintf(log, "%d\n", getpid()) < 0 || flock(log, LOCK_UN));
    wait(NULL);
}

static void serve(int log) {
    int listener = socket(AF_UNIX, SOCK_STREAM, 0), *requests = shmat(shmget(IPC_PRIVATE, 4, 0600), NULL, 0);
    unlink(address.sun_path);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 4)) _exit(1);
    for (char byte;;) {
        int client = accept(listener, NULL, NULL);
        while (read(client, &byte, 1) == 1) {
            append(log);
            dprintf(client, "%d %ld", ++*requests, (long)lseek(log, 0, SEEK_END));
        }
        close(client);
    }
}

static void request(int log) {
    for (char response[32];; usleep(50000)) {
        int server = socket(AF_UNIX, SOCK_STREAM, 0), len;
        connect(server, (void *)&address, sizeof address);
        while (write(server, "?", 1) == 1 && (len = read(server, response, sizeof response)) > 0) {
            printf("%.*s\n", len, response);
            append(log);
            usleep(250000);
        }
        close(server);
    }
}

int main(int count, char **words) {
    int log = open("/shared/log", O_CREAT | O_RDWR | O_APPEND, 0600);
    signal(SIGPIPE, SIG_IGN);
    setvbuf(stdout, NULL, _IOLBF, 0);
    (count > 1 && strcmp(words[1], "serve") == 0 ? serve : request)(log);
}
