// Loaded into the nodes of a soak test with LD_PRELOAD. Once a second, it uses two links in the working directory. Links hold the
// numbers because they are read and replaced in one step.
//
//   clock-offset   The test sets it to the seconds by which the time of day is wrong for JavaScript.
//   malloc-bytes   This library sets it to the bytes that are allocated and not freed yet. It needs jemalloc.
#define _GNU_SOURCE
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

int mallctl(const char *name, void *value, size_t *size, void *replacement, size_t replacement_size) __attribute__((weak));

static _Atomic long offset_seconds;

int gettimeofday(struct timeval *restrict result, void *restrict zone) {
  struct timespec now;
  if (clock_gettime(CLOCK_REALTIME, &now) != 0) return -1;
  result->tv_sec = now.tv_sec + offset_seconds;
  result->tv_usec = now.tv_nsec / 1000;
  return 0;
}

static void update(void) {
  char text[32] = "";
  offset_seconds = readlink("clock-offset", text, sizeof text - 1) > 0 ? atol(text) : 0;
  // Writing the epoch makes jemalloc refresh its statistics.
  uint64_t epoch = 1;
  size_t allocated = 0, size = sizeof allocated;
  mallctl("epoch", NULL, NULL, &epoch, sizeof epoch);
  mallctl("stats.allocated", &allocated, &size, NULL, 0);
  snprintf(text, sizeof text, "%zu", allocated);
  unlink("malloc-bytes.new");
  if (symlink(text, "malloc-bytes.new") == 0) rename("malloc-bytes.new", "malloc-bytes");
}

static void *watch(void *unused) {
  for (;;) {
    sleep(1);
    update();
  }
}

__attribute__((constructor)) static void start(void) {
  if (mallctl == NULL) {
    fputs("The soak test needs jemalloc, as in the image. Install the package libjemalloc2.\n", stderr);
    exit(1);
  }
  update();
  pthread_t thread;
  pthread_create(&thread, NULL, watch, NULL);
}
