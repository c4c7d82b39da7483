// Loaded into a server with LD_PRELOAD. While a file named hang-syncs, hang-writes or hang-reads exists in the working directory, these
// system calls block their thread, as with a device that does not respond. Sockets and pipes do not use them.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sys/uio.h>
#include <unistd.h>

#define HANGING(flag, type, name, parameters, arguments)                    \
  type name parameters {                                                    \
    while (access(flag, F_OK) == 0) usleep(20000);                          \
    return ((type(*) parameters)dlsym(RTLD_NEXT, #name))arguments;          \
  }

HANGING("hang-syncs", int, fsync, (int fd), (fd))
HANGING("hang-syncs", int, fdatasync, (int fd), (fd))
HANGING("hang-writes", ssize_t, pwrite64, (int fd, const void *from, size_t size, off64_t at), (fd, from, size, at))
HANGING("hang-writes", ssize_t, pwritev64, (int fd, const struct iovec *parts, int count, off64_t at), (fd, parts, count, at))
HANGING("hang-reads", ssize_t, pread64, (int fd, void *into, size_t size, off64_t at), (fd, into, size, at))
