// Preloaded into a server, to inject faults into Node's thread pool. While the file $HANG exists,
// writes at an offset block. If the file $LOSE exists, it is removed and one wake-up of the pool is
// lost, as with glibc's bug 25847.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

static __thread pthread_cond_t *last_awaited;
// The condition variable of the pool: the one that a thread waited for before it wrote.
static pthread_cond_t *volatile pool;

// On x86-64, dlsym alone can return an obsolete version of the condition variables.
static void *original(const char *name) {
  void *found = dlvsym(RTLD_NEXT, name, "GLIBC_2.3.2");
  return found ? found : dlsym(RTLD_NEXT, name);
}

int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex) {
  last_awaited = condition;
  return ((typeof(pthread_cond_wait) *)original("pthread_cond_wait"))(condition, mutex);
}

int pthread_cond_signal(pthread_cond_t *condition) {
  if (condition == pool && unlink(getenv("LOSE")) == 0) return 0;
  return ((typeof(pthread_cond_signal) *)original("pthread_cond_signal"))(condition);
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) {
  if (gettid() != getpid()) pool = last_awaited;
  while (access(getenv("HANG"), F_OK) == 0) usleep(10000);
  return ((typeof(pwrite64) *)original("pwrite64"))(fd, bytes, count, offset);
}

ssize_t pwrite(int fd, const void *bytes, size_t count, off_t offset) { return pwrite64(fd, bytes, count, offset); }
