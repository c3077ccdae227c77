#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/env.h"
#include "base/status.h"

namespace strata::node {

// An empty directory for work in progress, which the destructor removes. It is
// locked, so that one that a killed process left behind can be recognized.
class ScratchDir {
 public:
  // Replaces one that was left at `path`. FailedPrecondition if it is in use,
  // or `path` is something else.
  static StatusOr<std::unique_ptr<ScratchDir>> At(Env* env,
                                                  const std::string& path);
  // Names it after the random `id`, and removes those left in `parent`.
  static StatusOr<std::unique_ptr<ScratchDir>> Below(Env* env,
                                                     const std::string& parent,
                                                     uint64_t id);
  ~ScratchDir();
  ScratchDir(const ScratchDir&) = delete;
  ScratchDir& operator=(const ScratchDir&) = delete;

  std::string Path(const std::string& name) const {
    return JoinPath(path_, name);
  }

 private:
  ScratchDir(Env* env, std::string path, std::unique_ptr<File> lock)
      : env_(env), path_(std::move(path)), lock_(std::move(lock)) {}

  Env* const env_;
  const std::string path_;
  const std::unique_ptr<File> lock_;
};

}  // namespace strata::node
