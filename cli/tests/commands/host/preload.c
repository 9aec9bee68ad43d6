// A library for LD_PRELOAD that fails one call on the files below a directory, simulates bad
// blocks, or shifts a clock.
// PRELOAD_DIR is that directory. PRELOAD_CONTROL is a file with a `struct control`, which the test
// changes while the process runs. See preload.rs.

#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

// What a call does. An error applies only to the calls that can return it.
enum { OPENS = 1, ALLOCATES = 2, CHANGES = 4, ANY = 8, WRITES = ALLOCATES | CHANGES };

enum { MAX_BAD_BLOCKS = 8 };

struct control {
    // The calls so far that are of one of the `kinds`.
    _Atomic int64_t calls;
    // The number of the call that fails, from 1; 0 for none.
    int64_t fail_at;
    // 0 ends the process before the call. -1 blocks the call until the value changes.
    int64_t error;
    // Whether all later calls fail too.
    int64_t lasts;
    int64_t kinds;
    int64_t monotonic_shift_s;
    int64_t wall_shift_s;
    // The bytes that cannot be read. The list ends at inode 0.
    struct { int64_t inode, offset; } bad[MAX_BAD_BLOCKS];
};

enum { MAX_DESCRIPTORS = 4096 };

static volatile struct control *control;
static const char *directory;
static _Atomic char is_watched[MAX_DESCRIPTORS];

#define REAL(name) \
    ({ static __typeof__(name) *real; real ? real : (real = dlsym(RTLD_NEXT, #name)); })

__attribute__((constructor)) static void map_control(void) {
    int file = open(getenv("PRELOAD_CONTROL"), O_RDWR);
    void *mapped = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) abort();
    REAL(close)(file);
    directory = getenv("PRELOAD_DIR");
    control = mapped;
}

static int has_path(const char *path) {
    return control && strncmp(path, directory, strlen(directory)) == 0;
}

static int has_file(int file) { return file >= 0 && file < MAX_DESCRIPTORS && is_watched[file]; }

static int fails(int kinds) {
    if (!((kinds | ANY) & control->kinds)) return 0;
    int64_t number = ++control->calls, at = control->fail_at;
    if (at == 0 || number < at || (number > at && !control->lasts)) return 0;
    if (control->error == 0) _exit(137);
    if (control->error == -1) {
        while (control->error == -1) usleep(20000);
        return 0;
    }
    errno = (int)control->error;
    return 1;
}

// Whether a read of `length` bytes meets a bad block. It starts at `at`, or if that is negative, at
// the position of the file.
static int is_bad(int file, off64_t at, size_t length) {
    struct stat status;
    if (!has_file(file) || !control->bad[0].inode || fstat(file, &status) != 0) return 0;
    if (at < 0) at = lseek64(file, 0, SEEK_CUR);
    for (int n = 0; n < MAX_BAD_BLOCKS; n++) {
        int64_t distance = control->bad[n].offset - at;
        if ((ino_t)control->bad[n].inode == status.st_ino && distance >= 0 &&
            (size_t)distance < length) {
            errno = EIO;
            return 1;
        }
    }
    return 0;
}

int open64(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int mode = va_arg(rest, int), watched = has_path(path);
    va_end(rest);
    int creates = watched && flags & O_CREAT && (flags & O_TRUNC || access(path, F_OK) != 0);
    if (watched && fails(OPENS | (creates ? WRITES : 0))) return -1;
    int file = REAL(open64)(path, flags, mode);
    if (file >= 0 && file < MAX_DESCRIPTORS) is_watched[file] = (char)watched;
    return file;
}

int close(int file) {
    if (has_file(file)) is_watched[file] = 0;
    return REAL(close)(file);
}

DIR *opendir(const char *path) {
    return has_path(path) && fails(OPENS) ? NULL : REAL(opendir)(path);
}

int mkdir(const char *path, mode_t mode);

#define WRAP(type, name, is_hit, kinds, parameters, arguments) \
    type name parameters { return (is_hit) && fails(kinds) ? -1 : REAL(name) arguments; }

#define WRAP_READ(name, is_hit, kinds, is_bad, parameters, arguments) \
    ssize_t name parameters { \
        return ((is_hit) && fails(kinds)) || (is_bad) ? -1 : REAL(name) arguments; \
    }

WRAP_READ(read, has_file(f), 0, is_bad(f, -1, n), (int f, void *to, size_t n), (f, to, n))
WRAP_READ(pread64, has_file(f), 0, is_bad(f, at, n), (int f, void *to, size_t n, off64_t at),
          (f, to, n, at))
WRAP_READ(copy_file_range, has_file(to), WRITES, is_bad(from, a ? *a : -1, n),
          (int from, off64_t *a, int to, off64_t *b, size_t n, unsigned flags),
          (from, a, to, b, n, flags))
WRAP(ssize_t, write, has_file(f), WRITES, (int f, const void *from, size_t n), (f, from, n))
WRAP(ssize_t, pwrite64, has_file(f), WRITES, (int f, const void *from, size_t n, off64_t at),
     (f, from, n, at))
WRAP(int, ftruncate64, has_file(f), WRITES, (int f, off64_t length), (f, length))
WRAP(int, fsync, has_file(f), WRITES, (int f), (f))
WRAP(int, fdatasync, has_file(f), WRITES, (int f), (f))
WRAP(int, mkdir, has_path(path) && access(path, F_OK) != 0, WRITES,
     (const char *path, mode_t mode), (path, mode))
WRAP(int, rename, has_path(to), WRITES, (const char *from, const char *to), (from, to))
WRAP(int, linkat, has_path(to), WRITES, (int a, const char *from, int b, const char *to, int flags),
     (a, from, b, to, flags))
WRAP(int, unlink, has_path(path), CHANGES, (const char *path), (path))

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = REAL(clock_gettime)(clock, time);
    if (control && clock == CLOCK_MONOTONIC) time->tv_sec += control->monotonic_shift_s;
    if (control && clock == CLOCK_REALTIME) time->tv_sec += control->wall_shift_s;
    return result;
}
