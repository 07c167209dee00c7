/* Locked and resident pages, barriers, and copies between address spaces. */
#include "probe.h"
#include <linux/membarrier.h>

#define PAGE 4096

int main(void) {
    char *pages = mmap(NULL, 3 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), text[4] = "";
    unsigned char resident[3] = {0, 0, 9};
    memset(pages, 'x', 2 * PAGE);
    MUST(munmap(pages + 2 * PAGE, PAGE));
    SHOW("mlock", mlock(pages + 1, PAGE));
    SHOW("mlock of a hole", mlock(pages + 1, 2 * PAGE));
    SHOW("mlock2", mlock2(pages, PAGE, MLOCK_ONFAULT));
    SHOW("mlock2 with bad flags", syscall(SYS_mlock2, pages, PAGE, 8));
    SHOW("mincore", mincore(pages, PAGE + 1, resident));
    printf("resident: %d %d %d\n", resident[0], resident[1], resident[2]);
    SHOW("unaligned mincore", mincore(pages + 1, PAGE, resident));
    SHOW("mincore of a hole", mincore(pages, 3 * PAGE, resident));
    SHOW("mincore to a bad address", mincore(pages, PAGE, bad_address));
    SHOW("munlock", munlock(pages, 2 * PAGE));
    SHOW("munlock of a hole", munlock(pages, 3 * PAGE));
    SHOW("mlockall without flags", mlockall(0));
    SHOW("mlockall with MCL_ONFAULT alone", mlockall(MCL_ONFAULT));
    SHOW("munlockall", munlockall());

    SHOW("query", MUST(syscall(SYS_membarrier, MEMBARRIER_CMD_QUERY, 0, 0)) & MEMBARRIER_CMD_PRIVATE_EXPEDITED);
    SHOW("register", syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0));
    SHOW("barrier", syscall(SYS_membarrier, MEMBARRIER_CMD_PRIVATE_EXPEDITED, 0, 0));
    SHOW("barrier with flags", syscall(SYS_membarrier, MEMBARRIER_CMD_PRIVATE_EXPEDITED, 1, 0));
    SHOW("two commands", syscall(SYS_membarrier, 3, 0, 0));

    struct iovec local = {text, 3}, remote = {pages, 3};
    SHOW("process_vm_writev", process_vm_writev(getpid(), &(struct iovec){"ab", 2}, 1, &remote, 1, 0));
    show_text("process_vm_readv", text, process_vm_readv(getpid(), &local, 1, &remote, 1, 0));
    SHOW("from a bad address", process_vm_readv(getpid(), &local, 1, &(struct iovec){bad_address, 3}, 1, 0));
    SHOW("from no process", process_vm_readv(INT32_MAX, &local, 1, &remote, 1, 0));
}
