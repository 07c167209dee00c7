// Runs three processes on one database. Each opens connections with random settings, and then writes,
// checkpoints and checks at random.
#include <sqlite3.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { INSERT, COUNT, INTEGRITY, STATEMENTS };

// ?1 is the id of the connection, and ?2 the size of a value. The integrity check also verifies the values.
static const char *const SQL[STATEMENTS] = {
    [INSERT] = "INSERT INTO t VALUES (?1, ?2, format('%.*c', ?2, 'x'))",
    [COUNT] = "SELECT count(*) FROM t WHERE id = ?1",
    [INTEGRITY] = "SELECT integrity_check = 'ok' FROM pragma_integrity_check",
};

static int below(int limit) { return random() % limit; }

static bool execute(sqlite3_stmt *statement, int *value) {
    if (sqlite3_step(statement) == SQLITE_ROW) *value = sqlite3_column_int(statement, 0);
    return sqlite3_reset(statement) == SQLITE_OK;
}

static bool checkpoint(sqlite3 *db) {
    int blocking[] = {SQLITE_CHECKPOINT_FULL, SQLITE_CHECKPOINT_RESTART, SQLITE_CHECKPOINT_TRUNCATE};
    int mode = below(20) ? SQLITE_CHECKPOINT_PASSIVE : blocking[below(3)];
    int code = sqlite3_wal_checkpoint_v2(db, "main", mode, NULL, NULL);
    return code == SQLITE_OK || code == SQLITE_BUSY;
}

// Returns false at the first error, because the outcome of a failed write is unknown.
static bool work(sqlite3 *db, sqlite3_stmt **statements) {
    int writes = below(60), pause_micros = 2000 << below(4), rows = 0, value = 0;
    for (int step = 1; step <= 200; step++) {
        bool is_write = below(100) < writes;
        if (sqlite3_bind_int(statements[INSERT], 2, 1 + below(2000 << below(4)))) return false;
        if (!(is_write ? execute(statements[INSERT], &value) : checkpoint(db))) return false;
        rows += is_write;
        if (step % 10 == 0) {
            if (!execute(statements[COUNT], &value)) return false;
            if (value != rows) printf("wrong count: %d of %d rows\n", value, rows);
        }
        if (step % 50 == 0) {
            if (!execute(statements[INTEGRITY], &value)) return false;
            puts(value ? "integrity ok" : "integrity violated");
        }
        usleep(below(pause_micros));
    }
    return true;
}

static void run_connection(const char *path) {
    sqlite3 *db;
    sqlite3_stmt *statements[STATEMENTS] = {0};
    sqlite3_int64 id;
    sqlite3_randomness(sizeof id, &id);
    srandom(id);
    bool ok = !sqlite3_open(path, &db) && !sqlite3_busy_timeout(db, 10000);
    if (ok && below(2)) ok = !sqlite3_exec(db, "PRAGMA synchronous = NORMAL", NULL, NULL, NULL);
    for (int i = 0; ok && i < STATEMENTS; i++) {
        ok = !sqlite3_prepare_v2(db, SQL[i], -1, &statements[i], NULL);
        if (ok && i != INTEGRITY) ok = !sqlite3_bind_int64(statements[i], 1, id);
    }
    if (!ok || !work(db, statements)) printf("error: %s\n", sqlite3_errmsg(db));
    for (int i = 0; i < STATEMENTS; i++) sqlite3_finalize(statements[i]);
    sqlite3_close(db);
}

int main(int argc, char **argv) {
    if (argc != 2) return fputs("usage: connections DATABASE\n", stderr), 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 0; i < 2; i++) {
        pid_t child = fork();
        if (child < 0) return perror("fork"), 1;
        if (child == 0) break;
    }
    for (;;) {
        run_connection(argv[1]);
        usleep(50000);
    }
}
