// stratad allocates with jemalloc: the C library's malloc takes a sixth of a
// put's processor time. A program that embeds the store keeps its own.

#include <jemalloc/jemalloc.h>

// Without a thread of its own jemalloc gives memory back to the system while
// it serves a call, and an idle member would give back none.
const char* malloc_conf =
    "background_thread:true,max_background_threads:1,dirty_decay_ms:2000";
