/* System V IPC, robust mutexes and priority inheritance. */
#include "probe.h"

#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>

static int change(int id, short by, short flags) { return semop(id, &(struct sembuf){0, by, flags}, 1); }

static void await_waiter(int id, int command) {
    while (MUST(semctl(id, 0, command)) == 0) nap();
}

static void semaphores(void) {
    struct semid_ds status;
    int id = MUST(semget(IPC_PRIVATE, 2, 0600));
    SHOW("no wait", change(id, -1, IPC_NOWAIT));
    SHOW("timeout", semtimedop(id, (struct sembuf[]){{1, 1, IPC_NOWAIT}, {0, -1, 0}}, 2, &SPEC(2)));
    SHOW("all or nothing", semctl(id, 1, GETVAL));
    pid_t child = CHILD(MUST(change(id, -1, SEM_UNDO)));
    await_waiter(id, GETNCNT), change(id, 1, 0);
    SHOW("undone at exit", change(id, -1, 0));
    reap(child), semctl(id, 0, SETVAL, 1);
    child = CHILD(SHOW("brief zero", change(id, 0, 0)));
    await_waiter(id, GETZCNT), change(id, -1, 0), change(id, 1, 0), reap(child);
    semctl(id, 0, IPC_STAT, &status);
    CHECK("times", labs(status.sem_otime - time(NULL)) < 100 && labs(status.sem_ctime - time(NULL)) < 100);
    handle(SIGUSR1, count_signal, SA_RESTART);
    child = CHILD(SHOW("interrupted", change(id, -2, 0)));
    await_waiter(id, GETNCNT), kill(child, SIGUSR1), reap(child);
    child = CHILD(SHOW("removed", change(id, -2, 0)));
    await_waiter(id, GETNCNT), semctl(id, 0, IPC_RMID), reap(child);
}

static void messages(void) {
    struct message { long type; char text[4]; } got;
    struct msqid_ds status;
    int id = MUST(msgget(IPC_PRIVATE, 0600));
    SHOW("empty queue", msgrcv(id, &got, 4, 0, IPC_NOWAIT));
    msgctl(id, IPC_STAT, &status), status.msg_qbytes = 6;
    SHOW("resize", msgctl(id, IPC_SET, &status));
    pid_t child = CHILD(nap(); for (int i = 1; i <= 3; i++) MUST(msgsnd(id, &(struct message){i, "abc"}, 3, 0)));
    for (int type = 2; type <= 3; type++) show_text("by type", got.text, msgrcv(id, &got, 4, type, 0));
    reap(child);
    SHOW("full queue", msgsnd(id, &got, 4, IPC_NOWAIT));
    msgctl(id, IPC_STAT, &status);
    CHECK("status", status.msg_qnum == 1 && status.msg_lspid == child && labs(status.msg_rtime - time(NULL)) < 100);
    msgctl(id, IPC_RMID, NULL);
}

static void segments(void) {
    struct shmid_ds status;
    int id = MUST(shmget(IPC_PRIVATE, 4096, 0600));
    shmdt(shmat(id, NULL, 0)), shmctl(id, IPC_STAT, &status), status.shm_perm.mode = 0640;
    shmctl(id, IPC_SET, &status), shmctl(id, IPC_STAT, &status);
    CHECK("segment", status.shm_perm.mode == 0640 && labs(status.shm_dtime - time(NULL)) < 100);
    shmctl(id, IPC_RMID, NULL);
}

static pthread_mutex_t *mutex;
static int locked[2], counter;

static void *abandon(void *unused) { return pthread_mutex_lock(mutex), put(locked[1], "x"), nap(), unused; }

static void *recover(void *label) {
    take_byte(locked[0]);
    SHOW_ERROR((char *)label, pthread_mutex_lock(mutex));
    return pthread_mutex_consistent(mutex), pthread_mutex_unlock(mutex), NULL;
}

static void *increment(void *unused) {
    for (int i = 0, seen; i < 10; i++)
        pthread_mutex_lock(mutex), seen = counter, sched_yield(), counter = seen + 1, pthread_mutex_unlock(mutex);
    return unused;
}

static void mutexes(int protocol) {
    pthread_mutexattr_t kind;
    struct timespec limit;
    mutex = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pthread_mutexattr_init(&kind), pthread_mutexattr_setprotocol(&kind, protocol);
    pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST), pthread_mutexattr_setpshared(&kind, 1);
    SHOW_ERROR("init", pthread_mutex_init(mutex, &kind));
    pthread_t one = start_thread(abandon, NULL);
    recover("thread exits"), pthread_join(one, NULL);
    pid_t child = CHILD(abandon(NULL), raise(SIGKILL));
    recover("process is killed"), waitpid(child, NULL, 0);
    reap(CHILD(start_thread(recover, "first thread exits"), abandon(NULL), syscall(SYS_exit, 0)));

    one = start_thread(increment, NULL);
    pthread_t other = start_thread(increment, NULL);
    increment(NULL), pthread_join(one, NULL), pthread_join(other, NULL);
    SHOW("increments", counter);
    pthread_mutex_lock(mutex);
    reap(CHILD(SHOW_ERROR("timed lock", pthread_mutex_timedlock(mutex, deadline(&limit, CLOCK_REALTIME, 2)))));
    SHOW_ERROR("unlock", pthread_mutex_unlock(mutex));
}

int main(void) {
    MUST(pipe(locked));
    semaphores(), messages(), segments();
    mutexes(PTHREAD_PRIO_NONE), mutexes(PTHREAD_PRIO_INHERIT);
}
