/* Opens a FIFO that the test has created on the host. */
#include "probe.h"

int main(void) {
    for (int mode = O_RDONLY; mode <= O_RDWR; mode++) SHOW("open", open("/scenario/fifo", mode | O_NONBLOCK));
}
