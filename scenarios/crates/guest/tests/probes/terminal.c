/* Pseudo-terminals. */
#include "probe.h"
#include <termios.h>

static int master, slave;

static void open_terminal(void) {
    master = MUST(posix_openpt(O_RDWR | O_NOCTTY));
    MUST(grantpt(master)), MUST(unlockpt(master));
    slave = MUST(open(ptsname(master), O_RDWR | O_NOCTTY));
}

/* Reads byte by byte, because Linux delivers output in pieces. */
static void show_bytes(const char *label, int fd, int count) {
    printf("%s:", label);
    for (char byte; count-- > 0 && read(fd, &byte, 1) == 1;) printf(" %02x", byte);
    puts("");
}

static void data(void) {
    struct termios settings;
    open_terminal();
    const char *name = ttyname(slave);
    CHECK("ttyname", name && !strcmp(name, ptsname(master)));
    show_poll("idle master", master);
    put(master, "ax\177b\rcd\4\4");
    show_bytes("edited line", slave, 3);
    show_read("line without a newline", slave);
    show_read("end of file", slave);
    show_bytes("echo", master, 10);
    put(slave, "o\n");
    show_bytes("output", master, 3);
    MUST(tcgetattr(slave, &settings));
    cfmakeraw(&settings);
    MUST(tcsetattr(slave, TCSAFLUSH, &settings));
    put(master, "\3\r\177");
    show_bytes("raw input", slave, 3);
    settings.c_cc[VMIN] = 0;
    MUST(tcsetattr(slave, TCSANOW, &settings));
    show_read("VMIN of 0", slave);
    pid_t child = CHILD(write_pattern(slave, 100000));
    close(slave);
    char block[4096];
    long total = 0;
    for (long n; (n = read(master, block, sizeof block)) > 0;) total += n;
    printf("%ld bytes, then %s\n", total, error_name(errno));
    reap(child);
    slave = MUST(ioctl(master, TIOCGPTPEER, O_RDWR | O_NOCTTY));
    close(master);
    show_read("read after a hang-up", slave);
    SHOW("write after a hang-up", write(slave, "x", 1));
}

static void extensions(void) {
    struct termios settings;
    open_terminal();
    put(master, "a b_c \27\26\3\26\1\177\22\n");
    show_bytes("word erase and literal next", slave, 4);
    show_bytes("their echo, and a reprint", master, 42);
    put(master, "\23x\n");
    show_bytes("input after a stop", slave, 2);
    set_nonblocking(slave, 1);
    SHOW("stopped write", write(slave, "o", 1));
    show_poll("stopped master", master);
    set_nonblocking(slave, 0);
    put(master, "\21"), put(slave, "o");
    show_bytes("restarted output", master, 4);

    MUST(tcgetattr(slave, &settings));
    settings.c_iflag |= IUTF8 | IUCLC | IXANY, settings.c_oflag |= OLCUC, settings.c_lflag &= ~ECHOKE;
    settings.c_cc[VEOL2] = ';';
    MUST(tcsetattr(slave, TCSANOW, &settings));
    put(master, "\23x\25A\303\251\177;");
    show_read("kill, case, UTF-8 and a second delimiter", slave);
    show_bytes("their echo", master, 12);

    cfmakeraw(&settings);
    settings.c_cc[VMIN] = 3;
    MUST(tcsetattr(slave, TCSANOW, &settings));
    put(master, "ab"), nap();
    show_poll("below VMIN", slave);
    show_bytes("a smaller read", slave, 1);
    pid_t child = CHILD(nap(); put(master, "c"); nap(); put(master, "d"));
    show_read("VMIN of 3", slave);
    reap(child);
    settings.c_cc[VTIME] = 1;
    MUST(tcsetattr(slave, TCSANOW, &settings));
    int64_t start = now(CLOCK_MONOTONIC);
    put(master, "e");
    show_read("VTIME after a byte", slave);
    CHECK("waited", ms_since(start) >= 50);
}

/* Starts a session whose leader exits with the number of the first signal that it gets. */
static pid_t start_session(void) {
    open_terminal();
    pid_t child = CHILD(close(master); MUST(setsid()); MUST(ioctl(slave, TIOCSCTTY, 0));
                        handle(SIGINT, _exit, 0); handle(SIGHUP, _exit, 0); handle(SIGWINCH, _exit, 0);
                        if (write(MUST(open("/dev/tty", O_WRONLY)), "x", 1)) for (;;) pause());
    take_byte(master), nap();
    return child;
}

int main(void) {
    data();
    extensions();
    pid_t child = start_session();
    put(master, "\3");
    show_exit("interrupt character", child);
    child = start_session();
    MUST(ioctl(master, TIOCSWINSZ, &(struct winsize){.ws_row = 24, .ws_col = 80}));
    show_exit("new window size", child);
    child = start_session();
    close(master);
    show_exit("closed master", child);
}
