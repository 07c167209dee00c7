// A client without a server. A shell would need a system call for each byte of a request.
//   refuser WORD [FIRST]  fails the requests that contain WORD, from the FIRST request on; the others return null
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv) {
    setlinebuf(stdout);
    int number = 1, first = argc > 2 ? atoi(argv[2]) : 1;
    for (char line[256]; fgets(line, sizeof line, stdin); number++) {
        int fails = number >= first && strstr(line, argv[1]);
        // A failed final read is repeated almost at once.
        if (fails) usleep(50000);
        puts(fails ? "{\"type\":\"fail\"}" : "{\"type\":\"ok\",\"value\":null}");
    }
}
