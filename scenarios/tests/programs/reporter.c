// Reports assertions as the Antithesis SDKs do: through libvoidstar.so if it exists, or to a file.
#include <dlfcn.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define LIBRARY "/usr/lib/libvoidstar.so"
#define IS(word) (strcmp(mode, word) == 0)

#ifdef STATIC // As in musl.
#define dlopen(path, flags) NULL
#endif

static const char *mode;
static const char *id = "balance";
static void *library;
static FILE *file;

static void emit(const char *record) {
    if (library) {
        void (*json_data)(const char *, size_t) = dlsym(library, "fuzz_json_data");
        json_data(record, strlen(record));
    } else if (IS("threads")) {
        dprintf(fileno(file), "%s", record);
        usleep(1000);
        dprintf(fileno(file), "\n");
    } else {
        fprintf(file, "%s\n", record);
    }
}

static void *always(void *condition) {
    char record[200];
    sprintf(record,
            "{\"antithesis_assert\":{\"id\":\"%s\",\"assert_type\":\"always\",\"must_hit\":true,"
            "\"hit\":true,\"condition\":%s}}",
            id, (char *)condition);
    emit(record);
    return NULL;
}

int main(int count, char **words) {
    struct stat status;
    mode = words[1];
    if (stat(LIBRARY, &status) == 0 && !(library = dlopen(LIBRARY, RTLD_NOW))) abort();
    file = fopen(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), "a");
    if (IS("setup")) {
        emit("{\"antithesis_setup\":{\"status\":\"complete\"}}");
    } else if (IS("buffered")) {
        always("false");
        pause();
    } else if (IS("exhausted")) {
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, 3});
        always("false");
    } else if (IS("threads")) {
        pthread_t thread;
        pthread_create(&thread, NULL, always, words[count - 1]);
        always("true");
        pthread_join(thread, NULL);
    } else if (IS("choose")) {
        unsigned long choice;
        if (getrandom(&choice, sizeof choice, 0) < 0) abort();
        sleep(1);
        if (library) choice = ((unsigned long (*)(void))dlsym(library, "fuzz_get_random"))();
        printf("choice %lu\n", choice);
    } else if (IS("segv")) {
        *(volatile int *)8 = 0;
    } else if (IS("abort")) {
        fputs("fatal: broken index\n", stderr);
        abort();
    } else if (IS("listen")) {
        listen(socket(AF_INET, SOCK_STREAM, 0), 1);
        pause();
    } else {
        if (count > 2) id = words[2];
        always(words[1]);
    }
}
