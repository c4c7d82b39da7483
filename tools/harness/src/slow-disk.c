// Loaded into a program with LD_PRELOAD, this makes a local disk sync like a network volume. A sync is an fsync,
// an fdatasync, or a positioned write to a file that was opened with O_DSYNC or O_SYNC. slow-disk.ts sets these variables:
//
//   SLOW_DISK_DELAY_US     is added to each sync. The syncs of different threads overlap.
//   SLOW_DISK_SYNCS_PER_S  limits the syncs of one process. 0 means no limit.
//   SLOW_DISK_COUNTS       names a folder. Each process counts its syncs there, as one native 64-bit integer in a
//                          file that is named after its ID.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_S 1000000000LL

static int64_t delay_ns, gap_ns;
static _Atomic int64_t next_start_ns, *count;

static void fail(const char *subject) {
  perror(subject);
  _exit(1);
}

static const char *setting(const char *name) {
  const char *value = getenv(name);
  errno = EINVAL;
  if (value == NULL) fail(name);
  return value;
}

__attribute__((constructor)) static void configure(void) {
  int64_t rate = atoll(setting("SLOW_DISK_SYNCS_PER_S"));
  gap_ns = rate > 0 ? NS_PER_S / rate : 0;
  delay_ns = atoll(setting("SLOW_DISK_DELAY_US")) * 1000;
  char path[4096];
  snprintf(path, sizeof path, "%s/%d", setting("SLOW_DISK_COUNTS"), getpid());
  int fd = open(path, O_RDWR | O_CREAT, 0644);
  if (fd < 0 || ftruncate(fd, sizeof *count) != 0) fail(path);
  count = mmap(NULL, sizeof *count, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (count == MAP_FAILED) fail(path);
  close(fd);
}

// Each sync reserves the next free start time, and sleeps until the delay has passed after that time.
static void wait_for_disk(void) {
  ++*count;
  if (delay_ns == 0 && gap_ns == 0) return;
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  int64_t now = time.tv_sec * NS_PER_S + time.tv_nsec, earliest = next_start_ns, start;
  do start = earliest > now ? earliest : now;
  while (!atomic_compare_exchange_weak(&next_start_ns, &earliest, start + gap_ns));
  time = (struct timespec){(start + delay_ns) / NS_PER_S, (start + delay_ns) % NS_PER_S};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL) == EINTR) continue;
}

// O_SYNC includes the bit of O_DSYNC.
static int syncs_each_write(int fd) {
  int flags = fcntl(fd, F_GETFL);
  return flags >= 0 && (flags & O_DSYNC);
}

#define SLOW(is_sync, type, name, parameters, arguments) \
  type name parameters {                                 \
    static type(*next) parameters;                       \
    if (next == NULL) next = dlsym(RTLD_NEXT, #name);    \
    if (is_sync) wait_for_disk();                        \
    return next arguments;                               \
  }

SLOW(1, int, fsync, (int fd), (fd))
SLOW(1, int, fdatasync, (int fd), (fd))
SLOW(syncs_each_write(fd), ssize_t, pwrite64, (int fd, const void *from, size_t size, off64_t at), (fd, from, size, at))
SLOW(syncs_each_write(fd), ssize_t, pwritev64, (int fd, const struct iovec *parts, int length, off64_t at), (fd, parts, length, at))
