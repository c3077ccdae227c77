#ifndef STRATA_ARCHIVE_RESTORE_SCRATCH_STORE_H_
#define STRATA_ARCHIVE_RESTORE_SCRATCH_STORE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "archive/format/archive.h"
#include "archive/restore/plan.h"
#include "base/env.h"
#include "base/status.h"
#include "engine/store/store.h"

namespace strata::archive {

class Replayer;    // archive/restore/replayer.h
class ScratchDir;  // archive/restore/scratch_dir.h

struct Progress {
  std::string_view phase = {};  // such as "downloading the base"
  uint64_t done = 0;
  uint64_t total = 0;
};

// The functions may be null, and are called on the caller's thread.
struct ReplayOptions {
  Env* env = nullptr;
  // Called often. An error, such as Canceled, ends the work.
  std::function<Status(const Progress&)> progress = nullptr;
  // Gets the error of a bad object that was not needed, as another one served.
  std::function<void(const Status&)> warn = nullptr;
  // Skips compactions, so that the history reaches back to the base's.
  bool keep_history = false;
};

// The store as it was at one point of an archive, with its keys, leases and
// users, in a temporary directory that the destructor removes. If the process
// is killed, the next ScratchStore in the same place removes it.
class ScratchStore {
 public:
  // Downloads a base into a new directory below `parent`, and replays. Errors
  // name the object, and the last point that can be restored.
  static StatusOr<std::unique_ptr<ScratchStore>> Open(
      const Archive& archive, const RestorePlan& plan,
      const std::string& parent, const ReplayOptions& options);
  ~ScratchStore();

  // Thread-safe.
  const engine::Store& store() const;
  Position position() const;

 private:
  ScratchStore();

  std::unique_ptr<ScratchDir> dir_;
  std::unique_ptr<Replayer> replayer_;
};

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_RESTORE_SCRATCH_STORE_H_
