/* Metadata that natively depends on the file system or the user. The argument selects a case. */
#include "probe.h"
#include <assert.h>
#include <dirent.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#define FAILS(call, error) assert((call) == -1 && errno == (error))

static struct stat status(const char *path) {
    struct stat status;
    MUST(stat(path, &status));
    return status;
}

static void attributes(void) {
    char text[16];
    int fd = MUST(creat("f", 0666));
    FAILS(fsetxattr(fd, "user.a", "one", 3, XATTR_REPLACE), ENODATA);
    MUST(fsetxattr(fd, "user.a", "one", 3, 0));
    FAILS(setxattr("f", "user.a", "two", 3, XATTR_CREATE), EEXIST);
    FAILS(setxattr("f", "other.a", "", 0, 0), EOPNOTSUPP);
    FAILS(setxattr("/scenario/probe", "user.a", "", 0, 0), EROFS);
    MUST(symlink("f", "link"));
    FAILS(lsetxattr("link", "user.a", "", 0, 0), EPERM);
    FAILS(getxattr("f", "user.a", text, 2), ERANGE);
    assert(getxattr("f", "user.a", NULL, 0) == 3);
    assert(getxattr("link", "user.a", text, 16) == 3 && !memcmp(text, "one", 3));
    assert(listxattr("f", text, 16) == 7 && !strcmp(text, "user.a"));
    MUST(removexattr("f", "user.a"));
    FAILS(fgetxattr(fd, "user.a", text, 16), ENODATA);
}

static void usage(const char *directory) {
    struct statvfs before, after;
    MUST(chdir(directory));
    MUST(statvfs(".", &before));
    int fd = MUST(open("f", O_CREAT | O_RDWR, 0666));
    sleep(1);
    MUST(write_pattern(fd, 3 * 4096));
    MUST(fstatvfs(fd, &after));
    assert(before.f_bavail - after.f_bavail == 3 && status("f").st_blocks == 24);
    assert(status("f").st_mtime == status("f").st_atime + 1);
    sleep(1);
    take_byte(MUST(open("f", O_RDONLY | O_NOATIME)));
    for (int i = 0; i < 2; i++) sleep(1), MUST(pread(fd, &(char){0}, 1, 0));
    assert(status("f").st_atime == status("f").st_mtime + 2);
    MUST(mkdir("d", 0777) | mkdir("d/e", 0777));
    assert(status("d").st_nlink == 3);
}

static void owners(void) {
    MUST(mkdir("d", 0777));
    assert(status("d").st_uid == getuid() && status(".").st_gid == getgid());
    if (getuid() == 0) {
        MUST(chown("d", 5, 6) | chmod("d", 02777));
        MUST(setgid(7));
        MUST(setuid(5));
        MUST(creat("d/f", 0666));
        assert(status("d").st_uid == 5 && status("d/f").st_uid == 5 && status("d/f").st_gid == 6);
    }
    FAILS(chown("d", 9, -1), EPERM);
    FAILS(chown("d", -1, 9), EPERM);
    MUST(chown("d", -1, getgid()));
}

static void list(const char *path) {
    DIR *dir = opendir(path);
    for (struct dirent *entry; (entry = readdir(dir));) printf("%s ", entry->d_name);
    puts("");
}

static void order(void) {
    for (char name[] = "a"; name[0] < 'm'; name[0]++) MUST(mkdir(name, 0777));
    list(".");
}

static void checkout(void) {
    struct stat own = status("/scenario/a");
    list("/scenario");
    printf("%o %ld %ld\n", own.st_mode, own.st_mtime, own.st_ctime);
    printf("%ld\n", status("/scenario/site-packages/a").st_mtime);
}

/* Prints the synced state of a file. On the first boot, it then changes that without a sync. */
static void durable(void) {
    char names[32];
    int fd = open("f", O_CREAT | O_EXCL | O_WRONLY, 0666);
    if (fd >= 0) {
        sleep(1);
        put(fd, "x");
        MUST(fsetxattr(fd, "user.kept", "", 0, 0));
        sync();
    }
    printf("%ld %ld %ld\n", status("f").st_ino, status("f").st_mtime, listxattr("f", names, sizeof names));
    MUST(setxattr("f", "user.lost", "", 0, 0));
    MUST(unlink("f"));
}

int main(int count, char **arguments) {
    const char *name = arguments[count - 1];
    if (!strcmp(name, "attributes")) attributes();
    else if (!strcmp(name, "usage")) usage("/data"), usage("/tmp"), usage("/dev/shm");
    else if (!strcmp(name, "owners")) owners();
    else if (!strcmp(name, "order")) order();
    else if (!strcmp(name, "checkout")) checkout();
    else if (!strcmp(name, "durable")) durable();
    else return 1;
}
