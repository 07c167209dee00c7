// Prints a digest of the answers to the queries behind `isatty`: those of its standard output, or
// with an argument those of a new pseudo-terminal.
#include <asm/termbits.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

int main(int count, char **words) {
    int fd = count > 1 ? open(words[1], O_RDWR | O_NOCTTY) : 1;
    if (count > 1 && ioctl(fd, TIOCSWINSZ, &(struct winsize){.ws_row = 24, .ws_col = 80})) return 2;
    unsigned long requests[] = {TCGETS, TCGETS2, TIOCGWINSZ}, digest = 0;
    for (int index = 0; index < 3; index++) {
        unsigned char answer[64];
        memset(answer, 0xff, sizeof answer);
        if (ioctl(fd, requests[index], answer)) return puts("pipe") < 0;
        for (size_t at = 0; at < sizeof answer; at++) digest = digest * 257 + answer[at];
    }
    return printf("terminal-%lx\n", digest) < 0;
}
