#pragma once

#include <cstdint>

// Makes the nth request for a resource fail, on whichever thread it happens. A
// program that links this has its own operator new, openat, pthread_create and
// so on.
namespace strata::host_test {

enum class Resource {
  kMemory,  // operator new calls the new-handler, as the standard one does
  kMemoryThrowing,  // operator new throws immediately
  kHttp2Memory,     // malloc fails while nghttp2 sets up a session
  kDescriptor,
  kThread,
  kMapping,
};

struct Fault {
  Resource resource = Resource::kMemory;
  bool persistent = false;  // all later requests fail too
  int64_t nth = INT64_MAX;
};

void BeginShortage(const Fault& fault);
// Returns the number of requests since BeginShortage.
int64_t EndShortage();

}  // namespace strata::host_test
