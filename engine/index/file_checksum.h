#ifndef STRATA_ENGINE_INDEX_FILE_CHECKSUM_H_
#define STRATA_ENGINE_INDEX_FILE_CHECKSUM_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <future>
#include <vector>

#include "base/env.h"
#include "base/loop.h"
#include "base/status.h"

namespace strata::engine {

// The CRC-32C of a file's first bytes. A helper thread begins at once, and the
// owner joins in when it needs the result. The bytes are read, not mapped: a
// disk error in a mapping would kill the process.
class FileChecksum {
 public:
  // `file` must outlive this object. `helper` may be null.
  FileChecksum(const File* file, uint64_t bytes, Loop* helper);
  // Waits for the helper, which takes no further part.
  ~FileChecksum();

  StatusOr<uint32_t> Finish();

 private:
  uint64_t BytesOfPart(size_t part) const;
  void ReadParts();

  const File* const file_;
  const uint64_t bytes_;
  const uint64_t part_bytes_;
  // Each is written by the thread that has taken its number from next_.
  std::vector<StatusOr<uint32_t>> parts_;
  std::atomic<size_t> next_{0};
  std::future<void> helped_;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_FILE_CHECKSUM_H_
