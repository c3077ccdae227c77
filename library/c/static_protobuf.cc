// Lets Debian's libprotobuf.a and libleveldb.a be linked into a shared library.
// A private protobuf is needed because the shared one keeps one registry of
// message types per process, and aborts if the program has etcd's messages too.
//
// The archives are compiled for executables, which breaks in two places:
//
// 1. They read `stderr` as if it were in the same module. The link redirects
//    them to a local copy (--wrap=stderr).
// 2. arena.o, alone, uses a thread-local storage model that only executables
//    support. So this file implements Arena, and arena.o is not linked. Code
//    that needs a function that is missing here pulls in arena.o, and fails to
//    link.
//
// The alternative is to build protobuf from source as position-independent
// code. That would add minutes to every build, and lose Debian's security
// updates. This file depends on protobuf's private layout, so the assertion
// below stops the build for any other version.
//
// A member's client ports use one Arena per request. This one takes each
// allocation from the heap, ignores ArenaOptions, and is thread-safe, like
// protobuf's.
#include <google/protobuf/arena.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <new>
#include <typeinfo>
#include <utility>

static_assert(GOOGLE_PROTOBUF_VERSION / 1000 == 3021,
              "check this file against the new arena.h and arena_impl.h");

extern "C" {
extern FILE* __real_stderr;
FILE* __wrap_stderr = nullptr;
}

namespace {

// Runs before the constructors of protobuf's globals, which may log.
__attribute__((constructor(101))) void CopyStderr() {
  __wrap_stderr = __real_stderr;
}

using google::protobuf::internal::SerialArena;

// Precedes the bytes of each allocation. They form a list, newest first, whose
// head is kept in ThreadSafeArena::threads_; no inline code reads that field.
struct alignas(std::max_align_t) Allocation {
  static Allocation* First(const std::atomic<SerialArena*>& list) {
    return reinterpret_cast<Allocation*>(list.load());
  }

  Allocation* next = nullptr;
  size_t size = 0;
  SerialArena::CleanupNode cleanup = {};
};

}  // namespace

namespace google::protobuf {
namespace internal {

// The inline fast paths need either a cache that matches the arena's id, which
// is 0 or 1 here, or a hint. So they are never taken.
__thread ThreadSafeArena::ThreadCache ThreadSafeArena::thread_cache_ = {
    0, UINT64_MAX, nullptr};

void ThreadSafeArena::Init() {
  threads_ = nullptr;
  hint_ = nullptr;
}

void ThreadSafeArena::InitializeWithPolicy(void*, size_t, AllocationPolicy) {
  Init();
}

// A destructor may use other objects of the arena, so all run before any memory
// is freed.
ThreadSafeArena::~ThreadSafeArena() {
  Allocation* const first = Allocation::First(threads_);
  for (Allocation* each = first; each != nullptr; each = each->next) {
    const auto [object, destroy] = each->cleanup;
    if (destroy != nullptr) destroy(object);
  }
  for (Allocation* each = first; each != nullptr;) {
    ::operator delete(std::exchange(each, each->next));
  }
}

std::pair<void*, SerialArena::CleanupNode*>
ThreadSafeArena::AllocateAlignedWithCleanup(size_t n, const std::type_info*) {
  auto* const added =
      new (::operator new(sizeof(Allocation) + n)) Allocation{.size = n};
  SerialArena* first = threads_;
  do {
    added->next = reinterpret_cast<Allocation*>(first);
  } while (!threads_.compare_exchange_weak(
      first, reinterpret_cast<SerialArena*>(added)));
  return {added + 1, &added->cleanup};
}

void ThreadSafeArena::AddCleanup(void* elem, void (*cleanup)(void*)) {
  *AllocateAlignedWithCleanup(0, nullptr).second = {elem, cleanup};
}

uint64_t ThreadSafeArena::SpaceUsed() const {
  uint64_t bytes = 0;
  for (const Allocation* each = Allocation::First(threads_); each != nullptr;
       each = each->next) {
    bytes += each->size;
  }
  return bytes;
}

uint64_t ThreadSafeArena::SpaceAllocated() const { return SpaceUsed(); }

}  // namespace internal

std::pair<void*, internal::SerialArena::CleanupNode*>
Arena::AllocateAlignedWithCleanup(size_t n, const std::type_info* type) {
  return impl_.AllocateAlignedWithCleanup(n, type);
}

void* Arena::AllocateAlignedWithHook(size_t n, const std::type_info* type) {
  return AllocateAlignedWithCleanup(n, type).first;
}

void* Arena::AllocateAlignedWithHookForArray(size_t n,
                                             const std::type_info* type) {
  return AllocateAlignedWithHook(n, type);
}

}  // namespace google::protobuf
