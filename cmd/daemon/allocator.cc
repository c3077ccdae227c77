// stratad and stratautl allocate with jemalloc: the C library's malloc takes a
// sixth of the CPU time of a put or a replay. A program that embeds the store
// keeps its own.

#include <jemalloc/jemalloc.h>
#include <malloc.h>

// Without a background thread, jemalloc returns memory to the system only
// during allocator calls, so an idle member would never return any.
const char* malloc_conf =
    "background_thread:true,max_background_threads:1,dirty_decay_ms:2000";

// conda-forge's jemalloc replaces free() but not aligned_alloc(), which Asio
// calls, and crashes on the C library's blocks. Weak, because a static jemalloc
// may define it too.
// NOLINTNEXTLINE
extern "C" [[gnu::weak]] void* aligned_alloc(size_t align,
                                             size_t size) noexcept {
  return memalign(align, size);
}
