#include <sys/random.h>

#include <cerrno>
#include <cstring>

#include "base/check.h"
#include "base/random.h"

// Separate from the rest of Random, so that code that must be deterministic
// (raft) does not link it.
namespace strata {

uint64_t Random::SeedFromSystem() {
  uint64_t seed = 0;
  FillFromSystem({reinterpret_cast<char*>(&seed), sizeof seed});
  return seed;
}

void Random::FillFromSystem(std::span<char> bytes) {
  while (!bytes.empty()) {
    const ssize_t got = getrandom(bytes.data(), bytes.size(), 0);
    CHECK(got > 0 || errno == EINTR) << "getrandom: " << std::strerror(errno);
    if (got > 0) bytes = bytes.subspan(static_cast<size_t>(got));
  }
}

}  // namespace strata
