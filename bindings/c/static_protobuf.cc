// Lets Debian's libprotobuf.a and libleveldb.a be linked into a shared library.
// A private protobuf is needed because the shared one keeps one registry of
// message types per process, and aborts if the program has etcd's messages too.
//
// The archives are compiled for executables, which breaks in two places:
//
// 1. They read `stderr` as if it were in the same module. The link redirects
//    them to a local copy (--wrap=stderr).
// 2. arena.o, alone, uses a thread-local storage model that only executables
//    support. The embedded store creates no Arena, but generated code mentions
//    Arena's methods. They are defined here, so that arena.o is not linked.
//    None of them can run: the functions that construct an Arena are left
//    undefined, so code that constructs one fails to link.
#include <google/protobuf/arena.h>

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <typeinfo>
#include <utility>

extern "C" {
extern FILE* __real_stderr;
FILE* __wrap_stderr = nullptr;
}

namespace {

// Runs before the constructors of protobuf's globals, which may log.
__attribute__((constructor(101))) void CopyStderr() {
  __wrap_stderr = __real_stderr;
}

}  // namespace

namespace google::protobuf {

void* Arena::AllocateAlignedWithHook(size_t, const std::type_info*) {
  std::terminate();
}
void* Arena::AllocateAlignedWithHookForArray(size_t, const std::type_info*) {
  std::terminate();
}
std::pair<void*, internal::SerialArena::CleanupNode*>
Arena::AllocateAlignedWithCleanup(size_t, const std::type_info*) {
  std::terminate();
}

namespace internal {

__thread ThreadSafeArena::ThreadCache ThreadSafeArena::thread_cache_ = {};
ThreadSafeArena::~ThreadSafeArena() { std::terminate(); }
void ThreadSafeArena::AddCleanup(void*, void (*)(void*)) { std::terminate(); }
uint64_t ThreadSafeArena::SpaceAllocated() const { std::terminate(); }
uint64_t ThreadSafeArena::SpaceUsed() const { std::terminate(); }

}  // namespace internal
}  // namespace google::protobuf
