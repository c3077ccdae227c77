#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/env.h"
#include "base/posix/mapping_faults.h"
#include "base/posix/posix_env.h"
#include "base/status.h"

namespace strata {

// A file through which processes share memory and locks. The locks belong to
// this object, and end with it or its process. A forked child has neither them
// nor the memory. No method waits. Thread-safe, except for Map.
class SharedFile {
 public:
  // Requires write permission for the file and for the directory of `env`.
  static StatusOr<std::unique_ptr<SharedFile>> Open(DirectoryEnv* env,
                                                    const std::string& path,
                                                    OpenMode mode);
  ~SharedFile();

  // Allocates the first `size` bytes, and maps them for writing. Call once.
  StatusOr<void*> Map(size_t size);

  // Exclusive locks, by number. False if another object holds it.
  StatusOr<bool> TryLock(uint32_t lock);
  void Unlock(uint32_t lock);
  // The process of another object that holds one of `count` locks; 0: none.
  StatusOr<int> Holder(uint32_t first_lock, uint32_t count = 1) const;

  // flock(2), which is independent of the numbered locks. Unavailable, naming
  // the holder, if it conflicts.
  Status LockWhole(bool exclusive);

 private:
  explicit SharedFile(std::unique_ptr<File> file);

  const std::unique_ptr<File> file_;
  const int descriptor_;
  void* memory_ = nullptr;
  size_t size_ = 0;
  std::optional<MappingGuard> guard_;
};

}  // namespace strata
