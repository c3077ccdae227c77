#pragma once

#include <cstddef>
#include <functional>
#include <string>

// Reading a mapped page raises SIGBUS if the file was truncated or the disk
// fails. The first MappingGuard installs a handler for that signal, which
// forwards every fault outside a guarded mapping to the previous handler.
namespace strata {

// Guards a mapping of `path` while it lives. After a fault in the mapping,
//
//   - IsReadable() or TryAccess() returns false, if it caused the fault;
//   - otherwise, with `zero_on_fault`, the page reads as zeros from then on;
//   - otherwise file and offset are written to standard error, and the signal
//     takes its usual course, which ends the process.
//
// Must be destroyed before the memory is unmapped. Thread-safe.
class MappingGuard {
 public:
  MappingGuard(const char* data, size_t size, const std::string& path,
               bool zero_on_fault);
  ~MappingGuard();
  MappingGuard(const MappingGuard&) = delete;
  MappingGuard& operator=(const MappingGuard&) = delete;

  struct Slot;

 private:
  const std::string message_;  // up to the offset
  Slot* const slot_;
};

// Whether the byte at `address` can be read. Costs a few nanoseconds.
// REQUIRES: `address` is in a guarded mapping, or in ordinary memory
bool IsReadable(const char* address);

// Calls `access`. A fault in a guarded mapping ends it, without running
// destructors, and this returns false.
bool TryAccess(const std::function<void()>& access);

}  // namespace strata
