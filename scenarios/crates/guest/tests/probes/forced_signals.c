/* Instructions that the supervisor emulates through SIGSEGV leave the action and the mask alone. */
#include "probe.h"
#include <cpuid.h>
#include <setjmp.h>
#include <spawn.h>
#include <x86intrin.h>

static sigjmp_buf recovery;
static volatile int was_blocked_in_handler;

static void emulated(void) {
    unsigned a, b, c, d;
    volatile uint64_t ticks = __rdtsc() + __rdtscp(&a);
    __cpuid(1, a, b, c, d);
    (void)ticks;
}

static void recover(int number) {
    emulated();
    was_blocked_in_handler = is_blocked(number);
    siglongjmp(recovery, 1);
}

static void fault(void) {
    if (!sigsetjmp(recovery, 1)) *(volatile int *)bad_address = 1;
}

static void show_state(const char *label, int number) {
    struct sigaction action;
    MUST(sigaction(number, NULL, &action));
    const char *name = action.sa_handler == SIG_DFL ? "default" : action.sa_handler == SIG_IGN ? "ignored" : "handled";
    printf("%s: %s, flags %x, blocked %d\n", label, name, action.sa_flags, is_blocked(number));
}

static void *with_all_blocked(void *unused) {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    emulated();
    show_state("worker", SIGSEGV);
    return unused;
}

static void with_each_mask(const char *label) {
    for (int how = SIG_BLOCK; how <= SIG_UNBLOCK; how++) mask(how, SIGSEGV), emulated(), show_state(label, SIGSEGV);
}

int main(int count, char **words) {
    if (count > 1) return with_each_mask(words[1]), show_state("trap", SIGTRAP), 0;
    with_each_mask("at the start");
    handle(SIGSEGV, recover, 0);
    with_each_mask("with a handler");
    pthread_join(start_thread(with_all_blocked, NULL), NULL);
    fault();
    CHECK("blocked in the handler", was_blocked_in_handler);
    show_state("after a fault", SIGSEGV);
    show_exit("a fault while blocked", CHILD(mask(SIG_BLOCK, SIGSEGV); fault()));
    show_exit("a child", CHILD(with_each_mask("inherited"); fault()));

    handle(SIGSEGV, recover, SA_RESETHAND | SA_NODEFER);
    fault();
    CHECK("blocked in a handler without a mask", was_blocked_in_handler);
    with_each_mask("after a single use");
    show_exit("a second fault", CHILD(fault()));
    show_exit("a sent signal", CHILD(raise(SIGSEGV)));
    show_exit("a breakpoint", CHILD(__asm__("int3")));

    handle(SIGSEGV, SIG_IGN, 0), handle(SIGTRAP, count_signal, 0);
    with_each_mask("ignoring");
    SHOW("an ignored signal", raise(SIGSEGV));
    show_exit("an ignored fault", CHILD(fault()));
    __asm__("int3");
    SHOW("own breakpoints", caught[SIGTRAP]);
    pid_t child;
    MUST(-posix_spawn(&child, "/proc/self/exe", NULL, NULL, (char *[]){words[0], "after exec", NULL}, NULL));
    reap(child);
    SHOW("bad action", syscall(SYS_rt_sigaction, SIGSEGV, bad_address, NULL, 8));
    SHOW("bad size", syscall(SYS_rt_sigaction, SIGSEGV, NULL, NULL, 4));
}
