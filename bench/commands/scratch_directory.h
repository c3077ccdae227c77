#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"

namespace strata::bench {

// A new directory "stratabench-XXXXXX" in the user's directory. Its destructor
// removes it with its contents, and nothing else.
class ScratchDirectory {
 public:
  // Fails if `parent` does not exist, or has less than `needed_bytes` free.
  static StatusOr<std::unique_ptr<ScratchDirectory>> Create(
      const std::string& parent, uint64_t needed_bytes);
  ~ScratchDirectory();
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  explicit ScratchDirectory(std::string path) : path_(std::move(path)) {}

  const std::string path_;
};

}  // namespace strata::bench
