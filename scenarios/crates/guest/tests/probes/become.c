// Runs a command as another user, as gosu and su-exec do.
#include <grp.h>
#include <stdlib.h>
#include <unistd.h>

int main(int argc, char **argv) {
    if (argc < 3 || setgroups(0, NULL) || setgid(atoi(argv[1])) || setuid(atoi(argv[1]))) return 1;
    return execvp(argv[2], argv + 2);
}
