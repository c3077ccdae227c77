#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "base/env.h"
#include "base/status.h"
#include "strata/storage_options.h"

namespace strata::archive {

struct Progress {
  std::string_view phase = {};  // such as "replaying"; empty: as before
  uint64_t done = 0;
  uint64_t total = 0;
};

// The functions may be null, and are called on the caller's thread.
struct ReplayOptions {
  Env* env = nullptr;
  // Called often. An error, such as Canceled, ends the work.
  std::function<Status(const Progress&)> progress = nullptr;
  // Gets the error of a bad object that was not needed, as another one served.
  // A restore also reports here what its user may not expect.
  std::function<void(const Status&)> warn = nullptr;
  // Skips compactions, so that the history reaches back to the base's.
  bool keep_history = false;
  // The key index of a larger base is kept in a file. 0: a quarter of the
  // memory.
  uint64_t resident_bytes = 0;
  // Of the database that the base and the entries are written to.
  Compression compression = Compression::kNone;
  // For a restore: does not repeat the purges that followed its point.
  bool keep_purged = false;
  // For a restore: accepts a point before authentication was turned on.
  bool disable_auth = false;

  Status Report(const Progress& now) const {
    return progress == nullptr ? Status::Ok() : progress(now);
  }
  void Warn(const Status& status) const {
    if (warn != nullptr) warn(status);
  }
};

}  // namespace strata::archive
