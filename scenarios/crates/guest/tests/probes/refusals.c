/* Features that the host may have, and a machine lacks. Runs only under the supervisor. */
#include "probe.h"
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <termios.h>

int main(void) {
    struct termios settings;
    int master = MUST(posix_openpt(O_RDWR | O_NOCTTY));
    MUST(tcgetattr(master, &settings));
    settings.c_lflag |= TOSTOP;
    SHOW("TOSTOP", tcsetattr(master, TCSANOW, &settings));

    struct {
        struct nlmsghdr header;
        struct nlmsgerr body;
    } message = {.header = {sizeof message, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, 0, 0}};
    int fd = MUST(socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG));
    MUST(write(fd, &message, sizeof message)), MUST(read(fd, &message, sizeof message));
    SHOW_ERROR("diagnostics", -message.body.error);
}
