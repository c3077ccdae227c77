#include "tests/library/host/faults.h"

#include <dlfcn.h>
#include <sys/mman.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <new>

namespace strata::host_test {
namespace {

Fault current;
std::atomic<bool> armed = false;
std::atomic<int64_t> requests = 0;

bool Fails(Resource resource) {
  if (!armed || resource != current.resource) return false;
  const int64_t number = ++requests;
  return current.persistent ? number >= current.nth : number == current.nth;
}

void* Allocate(size_t size, size_t alignment) {
  if (Fails(Resource::kMemoryThrowing)) throw std::bad_alloc();
  void* memory = nullptr;
  while (Fails(Resource::kMemory) ||
         posix_memalign(&memory, std::max(alignment, sizeof(void*)), size) !=
             0) {
    const std::new_handler handler = std::get_new_handler();
    if (handler == nullptr) throw std::bad_alloc();
    handler();
  }
  return memory;
}

// Calls the C library's function `name`, or returns `failure`.
template <typename Result, typename... Args>
Result Intercept(Resource resource, Result failure, const char* name,
                 Args... args) {
  if (Fails(resource)) {
    errno = resource == Resource::kDescriptor ? EMFILE : ENOMEM;
    return failure;
  }
  return reinterpret_cast<Result (*)(Args...)>(dlsym(RTLD_NEXT, name))(args...);
}

}  // namespace

void BeginShortage(const Fault& fault) {
  current = fault;
  requests = 0;
  armed = true;
}

int64_t EndShortage() {
  armed = false;
  return requests;
}

// The labels give these the names of the C library's functions.
int OpenAt(int directory, const char* path, int flags, int mode) asm("openat");
int OpenAt(int directory, const char* path, int flags, int mode) {
  return Intercept(Resource::kDescriptor, -1, "openat", directory, path, flags,
                   mode);
}

int Socket(int family, int type, int protocol) asm("socket");
int Socket(int family, int type, int protocol) {
  return Intercept(Resource::kDescriptor, -1, "socket", family, type, protocol);
}

int CreateEpoll(int flags) asm("epoll_create1");
int CreateEpoll(int flags) {
  return Intercept(Resource::kDescriptor, -1, "epoll_create1", flags);
}

constexpr int kNghttp2NoMemory = -901;

int NewHttp2Option(void** option) asm("nghttp2_option_new");
int NewHttp2Option(void** option) {
  return Intercept(Resource::kHttp2Memory, kNghttp2NoMemory,
                   "nghttp2_option_new", option);
}

int SubmitHttp2Settings(void* session, uint8_t flags, const void* settings,
                        size_t count) asm("nghttp2_submit_settings");
int SubmitHttp2Settings(void* session, uint8_t flags, const void* settings,
                        size_t count) {
  return Intercept(Resource::kHttp2Memory, kNghttp2NoMemory,
                   "nghttp2_submit_settings", session, flags, settings, count);
}

int CreateThread(void* thread, void* options, void* body,
                 void* argument) asm("pthread_create");
int CreateThread(void* thread, void* options, void* body, void* argument) {
  return Intercept(Resource::kThread, EAGAIN, "pthread_create", thread, options,
                   body, argument);
}

void* Map(void* at, size_t size, int protection, int flags, int file,
          off_t offset) asm("mmap");
void* Map(void* at, size_t size, int protection, int flags, int file,
          off_t offset) {
  return Intercept(Resource::kMapping, MAP_FAILED, "mmap", at, size, protection,
                   flags, file, offset);
}

}  // namespace strata::host_test

// The standard operator delete calls free.
// NOLINTBEGIN(misc-new-delete-overloads)
void* operator new(size_t size) {
  return strata::host_test::Allocate(size, alignof(std::max_align_t));
}
void* operator new(size_t size, std::align_val_t alignment) {
  return strata::host_test::Allocate(size, static_cast<size_t>(alignment));
}
// NOLINTEND(misc-new-delete-overloads)
